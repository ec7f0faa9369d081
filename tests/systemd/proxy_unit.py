"""The package rq-proxy and its units, in front of a node with HTTPS and authentication."""

import base64
import json
import os

import machines
from http_api.http_tls import make_certificates
from machines import Failure, NetClient

UNIT = "rq-proxy@app"
EXPOSURE = 12   # tenths, by systemd-analyze security
USERS = [{"username": "app", "password": "a", "perms": ["execute", "query"]},
         {"username": "proxy", "password": "p", "perms": ["ready", "status"]}]
AS_APP = {"Authorization": "Basic " + base64.b64encode(b"app:a").decode()}


def select(machine, text="x", address=("127.0.0.1", 4000), headers=AS_APP):
    """The value that comes back, or the response."""
    response = NetClient(machine.network, address, 60).request("POST", "/db/query", json.dumps([["SELECT ?", text]]), headers)
    return json.loads(response.body)["results"][0]["values"][0][0] if response.status == 200 else (response.status, response.body)


def installs_no_node(machine, tally):
    machine.sh("dpkg -i /packages/rq-proxy_*.deb")
    tally.check(not machine.ok("command -v rqd || test -e /etc/rq -o -e /var/lib/rq"), "rq-proxy installs parts of a node")
    tally.check(machine.sh("systemctl list-units --no-legend 'rq*'") == "", "the installation starts a unit")
    tally.check(machine.sh("stat -c '%a %U %G' /etc/rq-proxy") == "750 root rq-proxy", "the permissions of /etc/rq-proxy")
    tally.check(machine.ok("test -e /usr/share/man/man8/rq-proxy.8.gz"), "the man page is missing")


def start_node(machine, tally):
    machine.sh("mkdir -p /etc/rq/credentials/gateway && cp /certificates/http-cert.pem /certificates/http-key.pem /etc/rq/credentials/gateway")
    machine.write_file("/etc/rq/credentials/gateway/users.json", json.dumps(USERS))
    files = {"http-cert": "http-cert.pem", "http-key": "http-key.pem", "auth": "users.json"}
    machine.write_file("/etc/rq/rq.conf", "node-id = n1\nhttp-adv-addr = 127.0.0.1:4001\n" +
                       "".join("%s = /etc/rq/credentials/gateway/%s\n" % pair for pair in files.items()))
    machine.sh("dpkg -i /packages/rq-server_*.deb && systemctl start rq.target")
    tally.check("proxy" not in machine.sh("dpkg -L rq-server | grep -v -e haproxy -e '/doc/rq-server/.*[.]md$'"), "rq-server contains files of the proxy")


def starts_on_demand(machine, tally):
    machine.sh("cd /etc/rq-proxy && cp /certificates/http-ca.pem ca.pem && echo p >password && chgrp rq-proxy password && chmod 640 password && "
               "sed 's|^#RQ_|RQ_|; s|^RQ_PROXY_NODES=.*|RQ_PROXY_NODES=https://127.0.0.1:4001|' /usr/share/rq-proxy/example.conf >app.conf")
    text = machine.sh("systemd-analyze verify --man=no %s.service %s.socket" % (UNIT, UNIT), check=False)
    tally.check(text == "", "systemd-analyze verify: " + text)
    machine.sh("systemctl enable --now %s.socket" % UNIT)
    tally.check(machine.show(UNIT, "ActiveState") == "inactive", "the proxy runs before the first connection")
    for address in (("127.0.0.1", 4000), machine.root + "/run/rq-proxy/app.sock"):
        found = select(machine, address=address)
        tally.check(found == "x", "a query at %s: %s" % (address, found))
    tally.check(select(machine, headers={})[0] == 401, "a client without credentials is served")


def is_sandboxed(machine, tally):
    large = "x" * (3 << 20)
    tally.check(select(machine, large) == large, "the proxy cannot buffer a large request")
    tally.check(machine.sh("ps -o user:20= -p " + machine.show(UNIT, "MainPID")) == "rq-proxy", "the proxy's user")
    text = machine.sh("systemd-analyze security --no-pager --threshold=%d %s.service >/tmp/score; echo $?; tail -1 /tmp/score" % (EXPOSURE, UNIT))
    print("   " + text.splitlines()[-1].strip(), flush=True)
    tally.check(text.startswith("0"), "exposure of the proxy: " + text)


def reloads(machine, tally):
    machine.sh("systemctl reload " + UNIT)
    tally.check(machine.wait("journalctl -u %s | grep -q 'Reloaded the TLS files'" % UNIT), "the reload: " + machine.journal("-u", UNIT))


def restarts(machine, tally):
    """The port stays open, so the next request waits for the new process."""
    for name, command in (("a kill", "systemctl kill -s KILL " + UNIT), ("a hang", "systemctl kill -s STOP " + UNIT),
                          ("an upgrade", "dpkg -i /packages/rq-proxy_*.deb")):
        before = machine.show(UNIT, "MainPID")
        machine.sh(command)
        machine.wait("test ! -e /proc/" + before)
        found = select(machine)
        tally.check(found == "x" and machine.show(UNIT, "MainPID") != before, "after %s: %s" % (name, found))


def refuses_a_bad_configuration(machine, tally):
    machine.sh("echo RQ_PROXY_NODES= >/etc/rq-proxy/bad.conf; mkdir /etc/systemd/system/rq-proxy@bad.socket.d")
    machine.write_file("/etc/systemd/system/rq-proxy@bad.socket.d/port.conf", "[Socket]\nListenStream=\nListenStream=127.0.0.1:4010\n")
    tally.check(not machine.ok("systemctl daemon-reload; systemctl start rq-proxy@bad"), "an instance without nodes starts")
    tally.check(machine.wait("journalctl -u rq-proxy@bad | grep -q -e '-nodes is missing'"), "the journal: " + machine.journal("-u rq-proxy@bad"))
    tally.check(machine.show("rq-proxy@bad", "ActiveState") == "failed" and select(machine) == "x", "only the bad instance has failed")


def is_removed(machine, tally):
    machine.sh("dpkg --purge rq-proxy")
    left = machine.sh("pgrep -x rq-proxy; ss -Hltn 'sport = :4000'; find /etc/systemd/system -type l -name 'rq-proxy*'", check=False)
    tally.check(left == "" and machine.ok("test -e /etc/rq-proxy/app.conf"), "after the purge: " + left)


def works_from_the_rpm(machine, tally):
    machine.sh("rpm --nodeps -i /packages/rq-proxy-*.rpm && systemctl enable --now %s.socket" % UNIT)
    tally.check(select(machine) == "x", "a query through the proxy of the rpm")
    machine.sh("rpm -e rq-proxy")
    tally.check(not machine.ok("pgrep -x rq-proxy"), "the proxy runs after rpm -e")


def test(tree, work, packages, tally):
    certificates = os.path.join(work, "proxy-certificates")
    make_certificates(certificates)
    machine = machines.Machine("proxy", tree, work, binds=((packages, "/packages", False), (certificates, "/certificates", False)))
    try:
        machine.boot()
        for step in (installs_no_node, start_node, starts_on_demand, is_sandboxed, reloads, restarts, refuses_a_bad_configuration, is_removed, works_from_the_rpm):
            step(machine, tally)
    except (Failure, machines.HttpFailure, ValueError, KeyError) as e:
        tally.check(False, "rq-proxy: %s" % e)
        print(machine.sh("systemctl status 'rq-*' --no-pager -n 8", check=False)[-3000:])
    finally:
        machine.kill()
