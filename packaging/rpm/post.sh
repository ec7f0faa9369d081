if [ -s /etc/rq/rq.conf.before ]; then
  mv -f /etc/rq/rq.conf.before /etc/rq/rq.conf
elif [ -e /etc/rq/rq.conf.before ]; then
  rm /etc/rq/rq.conf.before
  mv /etc/rq/rq.conf /etc/rq/rq.conf.rpmnew
  echo "rq-server: the node can't start: /etc/rq/rq.conf is gone, which said who needs a password for the data in /var/lib/rq." >&2
  echo "rq-server: Put it back. Or, to serve the data to everybody: mv /etc/rq/rq.conf.rpmnew /etc/rq/rq.conf" >&2
fi
# What rqctl install has copied would shadow the package.
takes_over=
if [ -e /usr/local/lib/rq/setup ]; then sh /usr/local/lib/rq/setup yield server && takes_over=yes; fi
if [ -x /usr/bin/systemd-sysusers ]; then systemd-sysusers rq.conf || :; fi
if [ -x /usr/bin/systemd-tmpfiles ]; then systemd-tmpfiles --create rq.conf || :; fi
# The services read it as the group rq. One that was written under umask 027 is root's alone.
for file in /etc/rq /etc/rq/*.conf; do
  case $(stat -Lc '%A %G' "$file" 2>/dev/null) in
  "" | ???????r* | ????r*" rq") ;;
  *) chgrp rq "$file" && chmod g+rX "$file" || : ;;
  esac
done
mkdir -p /var/lib/rq
echo "@RQ_READERS_SINCE@" >/var/lib/rq/readers-since
if [ -x /usr/bin/journalctl ]; then journalctl --update-catalog >/dev/null 2>&1 || :; fi
if [ -x /usr/bin/systemctl ]; then
  systemctl daemon-reload >/dev/null 2>&1 || :
  if [ $1 -eq 1 ]; then systemctl --no-reload preset rq.target >/dev/null 2>&1 || :; fi
  if [ -n "$takes_over" ]; then /usr/lib/rq/restart-services >/dev/null 2>&1 || :; fi
fi
