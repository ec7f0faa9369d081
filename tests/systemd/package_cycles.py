"""The packages' life on one machine: install, upgrade under load, downgrade, remove, purge; deb, then rpm."""

import os
import time

import machines
from machines import Failure, Load
from one_node import SERVICES, reports


def install(machine, tally, old):
    machine.sh("DEBIAN_FRONTEND=noninteractive dpkg -i /packages/%s" % old)
    for unit in (*SERVICES, "rq-gateway.socket", "rq.target"):
        tally.check(machine.show(unit, "ActiveState") == "active", "install: %s is not active" % unit)
    tally.check(machine.sh("systemctl is-enabled rq.target") == "enabled", "install: rq.target is not enabled")
    machine.wait_ready()
    status, body = machine.execute("CREATE TABLE t(id INTEGER PRIMARY KEY)")
    tally.check(status == 200, "install: %s" % body)


def upgrade(machine, tally, new):
    machine.sh("echo '# a local edit' >>/etc/rq/rq.conf")
    pids = [machine.show(s, "MainPID") for s in SERVICES]
    load = Load([machine], writers=2, readers=1).start()
    machine.sh("DEBIAN_FRONTEND=noninteractive dpkg -i /packages/%s" % new)
    time.sleep(0.5)
    reports(load, machine, tally, "upgrade under load")
    now = [machine.show(s, "MainPID") for s in SERVICES]
    tally.check(all(a != b for a, b in zip(pids, now)), "upgrade: a service was not restarted")
    tally.check(machine.ok("grep -q 'a local edit' /etc/rq/rq.conf"), "upgrade: a local edit is gone")
    machine.sh("systemctl stop rq.target " + " ".join(SERVICES))
    machine.sh("DEBIAN_FRONTEND=noninteractive dpkg -i /packages/%s" % new)
    tally.check(machine.show("rq-store", "ActiveState") == "inactive", "upgrade: what was stopped was started")
    machine.sh("systemctl start rq.target")
    machine.wait_ready()
    machine.sh("echo x >>/etc/rq/rq.conf; systemctl restart rq-consensus", check=False)
    tally.check(machine.show("rq-consensus", "ActiveState") == "failed", "upgrade: rq-consensus takes a wrong line")
    machine.sh("sed -i '$d' /etc/rq/rq.conf; /usr/lib/rq/restart-services")
    machine.wait_ready()


def downgrade(machine, tally, old):
    """The newer one has said that older ones can't read its files."""
    _status, _body = machine.execute("INSERT INTO t(id) VALUES(77)")
    problem = machine.sh("DEBIAN_FRONTEND=noninteractive dpkg -i --force-confold /packages/%s; echo exit $?" % old, check=False)
    tally.check("exit 0" not in problem.splitlines() and "cannot read" in problem and "nothing was changed" in problem.lower(),
                "downgrade: %s" % problem)
    tally.check(machine.ok("dpkg-query -W -f='${db:Status-Status}' rq-server | grep -qx installed"), "downgrade: the package is left half installed: %s"
                % machine.sh("dpkg -l rq-server | tail -1"))
    tally.check(machine.query("SELECT count(*) FROM t WHERE id = 77") == 1, "downgrade: the node does not serve on")


def remove(machine, tally):
    machine.sh("DEBIAN_FRONTEND=noninteractive dpkg -r rq-server")
    for unit in (*SERVICES, "rq-gateway.socket", "rq.target"):
        tally.check(machine.show(unit, "ActiveState") == "inactive", "remove: %s" % unit)
    tally.check(not machine.ok("nc -z 127.0.0.1 4001"), "remove: the port is open")
    tally.check(machine.ok("test -e /etc/rq/rq.conf -a -d /var/lib/rq/store"), "remove: configuration or data are gone")
    tally.check(not machine.ok("test -e /run/rq/credentials"), "remove: copies of keys stay")


def install_again(machine, tally, new):
    machine.sh("DEBIAN_FRONTEND=noninteractive dpkg -i /packages/%s" % new)
    machine.wait_ready()
    tally.check(machine.query("SELECT count(*) FROM t WHERE id = 77") == 1, "installed after a removal: the data is not there")


def purge(machine, tally, new):
    """Without its configuration, which asks for passwords, data is served by no later installation."""
    again = "DEBIAN_FRONTEND=noninteractive dpkg -i /packages/%s" % new
    machine.sh("""cp /etc/rq/rq.conf /tmp/rq.conf; umask 027; echo '[{"username": "a", "password": "b", "perms": ["all"]}]' >/etc/rq/credentials/gateway/users.json
        echo 'auth = /etc/rq/credentials/gateway/users.json' >>/etc/rq/rq.conf; sed -e s/400/500/ /etc/rq/rq.conf >/etc/rq/two.conf
        mkdir -p /etc/systemd/system/rq-gateway.socket.d; printf '[Socket]\nListenStream=127.0.0.9:4001\n' >/etc/systemd/system/rq-gateway.socket.d/address.conf
        chgrp rq /etc/rq/two.conf; systemctl daemon-reload; systemctl restart rq-gateway.socket rq.target; systemctl enable --now rq@two.target""")
    ask = "printf 'GET /db/query?q=SELECT(1) HTTP/1.0\\r\\n\\r\\n' | nc -N -w5 %s 2>/dev/null | head -1"
    ways = ("127.0.0.1 4001", "127.0.0.9 4001", "-U /run/rq/http.sock", "-U /run/rq-two/http.sock")
    text = machine.sh("dpkg -P rq-server")
    tally.check("data and configuration stay" in text and "rm -rf /var/lib/rq /var/lib/rq-two /etc/rq/rq.conf /etc/rq/two.conf" in text, "purge: %s" % text)
    machine.sh("mv /etc/rq/rq.conf /tmp/kept.conf")
    text = machine.sh(again)
    tally.check("the node can't start: /etc/rq/rq.conf is gone" in text and "cp /usr/share/rq-server/rq.conf" in text, "old data without a configuration: %s" % text)
    machine.sh("systemctl start rq.target", check=False)
    text = machine.sh("rqd doctor --quick", check=False)
    tally.check("CRITICAL - config: cannot read configuration file /etc/rq/rq.conf" in text and "restore the file" in text, "without a configuration: rqd doctor says: %s" % text)
    for way in ways[:3]:
        tally.check(not machine.sh(ask % way, check=False), "old data without a configuration: %s answers" % way)
    machine.sh("mv /tmp/kept.conf /etc/rq/rq.conf; systemctl start rq.target")
    for way in ways:
        tally.check(machine.wait("%s | grep -q ' 401 '" % (ask % way), 30), "installed after a purge: %s answers %s" % (way, machine.sh(ask % way, check=False)))
    machine.sh("mv /tmp/rq.conf /etc/rq/ && systemctl restart rq.target")
    machine.wait_ready()
    tally.check(machine.query("SELECT count(*) FROM t WHERE id = 77") == 1, "installed again: the data is not there")
    machine.sh("systemctl stop rq.target 'rq-*' && mv /var/lib/rq /var/lib/rq.moved && mkdir /var/lib/rq && mount -t tmpfs none /var/lib/rq && cp -a /var/lib/rq.moved/. /var/lib/rq")
    machine.sh("RQ_PURGE_DATA=yes dpkg -P rq-server")
    tally.check(not machine.sh("ls -A /var/lib/rq"), "purge: data on a disk of its own is there although it was told to go")
    machine.sh("umount /var/lib/rq && rm -r /var/lib/rq /var/lib/rq.moved")
    machine.sh("DEBIAN_FRONTEND=noninteractive dpkg -i /packages/%s" % new)
    machine.wait_ready()
    machine.sh("systemctl stop rq.target 'rq-*' && mv /var/lib/rq /var/lib/rq.moved && ln -s rq.moved /var/lib/rq")
    machine.sh("RQ_PURGE_DATA=yes dpkg -P rq-server")
    tally.check(not machine.sh("ls -A /var/lib/rq.moved"), "purge: data behind a link is there although it was told to go")
    machine.sh("rm -r /var/lib/rq /var/lib/rq.moved")
    machine.sh("DEBIAN_FRONTEND=noninteractive dpkg -i /packages/%s" % new)
    machine.wait_ready()
    machine.sh("touch /etc/rq/credentials/gateway/users.json; RQ_PURGE_DATA=yes dpkg -P rq-server")    # while the keys are being copied
    tally.check(not machine.ok("test -e /var/lib/rq"), "purge: data is there although it was told to go")
    tally.check(machine.wait("! pgrep -f 'give-credential[s]'", 60), "purge: keys are still being copied")
    failed = machine.sh("systemctl --failed --no-legend")
    tally.check(not failed, "purge: a unit failed: %s" % failed)
    machine.sh("rm /etc/rq/credentials/gateway/users.json; rmdir -p /etc/rq/credentials/gateway", check=False)
    left = machine.sh("find /etc/systemd /var/lib/systemd/deb-systemd-helper-enabled \\( -name 'rq-[a-su-z]*' -o -name 'rq.*' \\) 2>/dev/null; ls -d /etc/rq /run/rq 2>/dev/null",
                      check=False)
    tally.check(not left, "purge: left behind: %s" % left)


def configured_before(machine, tally, new):
    """Who lays the configuration down first gets the node that it tells of, and is asked nothing; also under a umask that hides it from the services."""
    machine.sh("umask 027; mkdir -p /etc/rq && printf 'node-id = db1\nhttp-addr = localhost:4001\n' >/etc/rq/rq.conf && DEBIAN_FRONTEND=noninteractive dpkg -i /packages/%s" % new)
    machine.wait_ready()
    node = machine.client().request("GET", "/status?key=store.node_id").body
    tally.check(node == b'"db1"', "configured before the installation: the node is %s" % node)
    machine.sh("RQ_PURGE_DATA=yes dpkg -P rq-server")
    tally.check(not machine.ok("test -e /etc/rq"), "configured before the installation: the configuration stays after a purge")


def rpm_cycle(machine, tally, old, new):
    """Debian's rpm, with the real scriptlets and the real systemd."""
    machine.sh("rpm --nodeps -i /packages/%s" % old)
    tally.check(machine.sh("systemctl is-enabled rq.target") == "enabled", "rpm: the preset was not applied")
    machine.sh("systemctl start rq.target")
    machine.wait_ready()
    machine.execute("CREATE TABLE t(id INTEGER PRIMARY KEY)")
    machine.sh("echo '# a local edit' >>/etc/rq/rq.conf")
    load = Load([machine], writers=2, readers=1).start()
    machine.sh("rpm --nodeps -U /packages/%s" % new)
    time.sleep(0.5)
    reports(load, machine, tally, "rpm upgrade under load")
    tally.check(machine.ok("grep -q 'a local edit' /etc/rq/rq.conf"), "rpm: a local edit is gone")
    verify = machine.sh("rpm -V --nodeps rq-server | grep -v 'c /etc/rq/rq.conf' || true")
    tally.check(not verify, "rpm -V: %s" % verify)
    machine.execute("INSERT INTO t(id) VALUES(77)")
    problem = machine.sh("rpm --nodeps --oldpackage -U /packages/%s; echo exit $?" % old, check=False)
    tally.check("exit 0" not in problem.splitlines() and "cannot read" in problem, "rpm downgrade: %s" % problem)
    machine.sh("rpm -e rq-server")
    tally.check(not machine.ok("systemctl -q is-active rq-gateway.service"), "rpm -e: runs on")
    tally.check(machine.ok("test -d /var/lib/rq/store -a -e /etc/rq/rq.conf.rpmsave"), "rpm -e: data or configuration is gone")
    machine.sh("rpm --nodeps -i /packages/%s" % new)
    tally.check(machine.ok("grep -q 'a local edit' /etc/rq/rq.conf"), "rpm installed again: users and certificates of rq.conf don't count any more")
    tally.check(machine.ok("test ! -e /etc/rq/rq.conf.rpmsave -a ! -e /etc/rq/rq.conf.before"), "rpm installed again: %s" % machine.sh("ls /etc/rq"))
    machine.sh("systemctl start rq.target")
    machine.wait_ready()
    tally.check(machine.query("SELECT count(*) FROM t WHERE id = 77") == 1, "rpm installed again: the data is not there")
    machine.sh("rpm -e rq-server; rm /etc/rq/rq.conf.rpmsave")
    text = machine.sh("rpm --nodeps -i /packages/%s" % new)
    tally.check("the node can't start: /etc/rq/rq.conf is gone" in text and machine.ok("test ! -e /etc/rq/rq.conf -a -e /etc/rq/rq.conf.rpmnew"),
                "rpm: old data without a configuration: %s %s" % (text, machine.sh("ls /etc/rq")))


def test(tree, work, packages, tally):
    """packages: folder with old and new files of both kinds; names by sorted order."""
    names = sorted(os.listdir(packages))
    old, new = [n for n in names if n.endswith(".deb")]
    old_rpm, new_rpm = [n for n in names if n.endswith(".rpm")]
    machine = machines.Machine("packages", tree, work, binds=((packages, "/packages", False),))
    for steps in (((install, old), (upgrade, new), (downgrade, old), (remove,), (install_again, new), (purge, new), (configured_before, new)), ((rpm_cycle, old_rpm, new_rpm),)):
        try:
            machine.boot()
            for step, *arguments in steps:
                begin = time.monotonic()
                step(machine, tally, *arguments)
                print("   %s: %.1f s" % (step.__name__, time.monotonic() - begin), flush=True)
        except (Failure, machines.HttpFailure, ValueError, KeyError) as e:
            tally.check(False, "%s: %s" % (step.__name__, e))
            print(machine.sh("systemctl status 'rq-*' --no-pager -n 8", check=False)[-3000:])
        finally:
            machine.kill()
