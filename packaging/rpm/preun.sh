if [ $1 -eq 0 ]; then
  # An edited rq.conf stays under this name; one as shipped does, too. It says who is asked for a password: data isn't served without.
  if [ -e /etc/rq/rq.conf ]; then cp -p /etc/rq/rq.conf /etc/rq/rq.conf.rpmsave; fi
  if [ -x /usr/bin/systemctl ]; then
    systemctl --no-reload disable --now rq.target >/dev/null 2>&1 || :
    for at in '' '@*'; do
      systemctl stop "rq$at.target" "rq-cdc$at.service" "rq-discovery$at.service" "rq-backup$at.service" "rq-gateway$at.socket" \
        "rq-gateway$at.service" "rq-consensus$at.service" "rq-store$at.service" "rq-port-closed$at.target" >/dev/null 2>&1 || :
    done
    systemctl stop 'rq-mirror@*.service' >/dev/null 2>&1 || :
    # A copy of keys that is under way would outlive the package. systemd counts one that is stopped as failed.
    systemctl stop 'rq-credentials@*.path' 'rq-credentials-changed@*.service' >/dev/null 2>&1 || :
    systemctl stop 'rq-credentials@*.service' >/dev/null 2>&1 || :
    systemctl reset-failed 'rq-credentials*' >/dev/null 2>&1 || :
  fi
fi
