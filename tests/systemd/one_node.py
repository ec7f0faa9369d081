"""One machine with the package in it: the units' life, their sandboxes, and the HTTP contract inside them."""

import argparse
import json
import os
import re
import threading
import time

import libraries
import machines
import renewals
from machines import Failure, Load, NetClient

SERVICES = ("rq-store", "rq-consensus", "rq-gateway")

# Tenths of systemd-analyze's exposure.
EXPOSURE = {"rq-store": 3, "rq-gateway": 3, "rq-consensus": 10, "rq-backup": 11, "rq-discovery": 11, "rq-cdc": 11, "rq-mirror@app": 11}

# What each sandbox must refuse; everything named in ALLOWED must work there.
REFUSED_TO_ALL = ("netlink_socket packet_socket connect_public write_state_root read_credentials read_shadow write_etc write_usr read_root_home "
                  "write_sysctl kernel_log writable_code new_user_namespace real_time higher_priority set_clock set_hostname mount ptrace "
                  "bpf keyctl kill_init proc_init").split()
REFUSED = {
    "store": "inet_socket inet6_socket connect_localhost connect_private consensus_folder write_consensus unlink_consensus_socket".split(),
    "consensus": "store_folder write_store write_gateway unlink_store_socket".split(),
    "gateway": "inet_socket inet6_socket connect_localhost connect_private store_folder consensus_folder write_store write_consensus write_run "
               "unlink_store_socket unlink_consensus_socket".split(),
}
ALLOWED = {
    "store": "store_folder write_store write_run connect_store read_config lower_priority".split(),
    "consensus": "inet_socket connect_localhost connect_private consensus_folder write_consensus write_run connect_store read_config".split(),
    "gateway": "write_gateway connect_store connect_consensus read_config".split(),
}


def starts(machine, tally, state):
    tally.check(state == "running", "boot: system state is %s" % state)
    machine.wait_ready()
    for unit in (*SERVICES, "rq-gateway.socket", "rq.target"):
        tally.check(machine.show(unit, "ActiveState") == "active", "boot: %s is not active" % unit)
    tally.check(not machine.sh("systemctl --failed --no-legend"), "boot: a unit failed")
    for service in SERVICES:
        tally.check(machine.show(service, "User") == service, "%s: runs as %s" % (service, machine.show(service, "User")))
        folder = "/var/lib/rq/" + service[3:]
        if service != "rq-gateway":
            tally.check(machine.sh("stat -c '%%U %%a' %s" % folder) == service + " 700", "%s: owner or mode" % folder)
    tally.check(machine.sh("stat -c '%U %G %a' /run/rq/store.sock") == "rq-store rq 660", "store.sock: owner or mode")
    tally.check(machine.sh("stat -c '%U %G %a' /run/rq/consensus.sock") == "rq-consensus rq 660", "consensus.sock: owner or mode")
    tally.check(machine.wait("systemctl show -P StatusText rq-consensus | grep -Eq '^leader of 1, term [0-9]+, index [0-9]+'"),
                "STATUS of rq-consensus: %r" % machine.show("rq-consensus", "StatusText"))
    verify = machine.sh("systemd-analyze verify --man=no rq.target rq@x.target 2>&1 | grep -i 'rq' || true")
    tally.check(not verify, "systemd-analyze verify: %s" % verify)


def answers(machine, tally):
    status, body = machine.execute("CREATE TABLE t(id INTEGER PRIMARY KEY)")
    tally.check(status == 200 and "error" not in body, "TCP: %d %s" % (status, body))
    response = machine.unix_client().request("GET", "/db/query?q=SELECT%201")
    tally.check(response.status == 200 and b"[[1]]" in response.body, "unix socket: %d %s" % (response.status, response.body))
    tally.check(machine.ok("ss -ltn | grep -q '127.0.0.1:4001' && ss -ltn | grep -q '\\[::1\\]:4001'"), "localhost: IPv4 and IPv6")
    machine.sh("useradd -M stranger 2>/dev/null || true")
    tally.check(not machine.ok("runuser -u stranger -- nc -NU -w1 /run/rq/store.sock </dev/null"), "store.sock: open to a stranger")
    tally.check(machine.ok("runuser -u stranger -- nc -NU -w1 /run/rq/http.sock </dev/null"), "http.sock: closed to a user")


def reports(load, machine, tally, what):
    load.stop()
    lost, foreign = load.lost(machine)
    print("   %s: %s" % (what, load), flush=True)
    tally.check(not load.failures, "%s: failed requests: %s" % (what, load))
    tally.check(not lost, "%s: LOST %s" % (what, lost[:10]))
    tally.check(not foreign, "%s: rows that nobody wrote: %s" % (what, foreign[:10]))
    tally.check(load.written and load.reads, "%s: no load" % what)
    machine.execute("DELETE FROM t")


def killed(machine, tally):
    """kill -9: whoever was answered keeps it, and the unit is back by itself. A request in flight may fail, no other."""
    for service in SERVICES:
        load = Load([machine], writers=1, readers=1).start()
        before, pid = int(machine.show(service, "NRestarts")), machine.show(service, "MainPID")
        opened = machine.show("rq-gateway.socket", "InvocationID")
        machine.sh("kill -9 " + pid)
        tally.check(machine.wait("test $(systemctl show -P NRestarts %s) -gt %d && systemctl -q is-active %s" % (service, before, service)),
                    "kill -9 %s: not restarted" % service)
        machine.wait_ready()
        time.sleep(0.3)
        load.stop()
        lost, foreign = load.lost(machine)
        print("   kill -9 %s: %s" % (service, load), flush=True)
        tally.check(not lost and not foreign, "kill -9 %s: lost %s, foreign %s" % (service, lost, foreign))
        tally.check(len(load.failures) <= 2, "kill -9 %s: more failed than was in flight: %s" % (service, load))
        tally.check(machine.show("rq-gateway.socket", "InvocationID") == opened, "kill -9 %s: the port was closed" % service)
        others = [s for s in SERVICES if s != service]
        tally.check(all(machine.show(s, "ActiveState") == "active" for s in others), "kill -9 %s: took others along" % service)
        machine.execute("DELETE FROM t")


def hung(machine, tally):
    """SIGSTOP is a hang that nothing inside can end."""
    for service in SERVICES:
        machine.sh("mkdir -p /run/systemd/system/%s.service.d && printf '[Service]\\nWatchdogSec=5s\\n' >/run/systemd/system/%s.service.d/quick.conf"
                   % (service, service))
    machine.sh("systemctl daemon-reload && systemctl restart rq-store rq-consensus rq-gateway")
    machine.wait_ready()
    for service in SERVICES:
        machine.sh("kill -STOP $(systemctl show -P MainPID %s)" % service)
    for service in SERVICES:
        tally.check(machine.wait("journalctl -b -q -u %s | grep -q 'Watchdog timeout'" % service), "hang of %s: not noticed" % service)
        tally.check(machine.wait("systemctl -q is-active " + service), "hang of %s: not restarted: %s" % (service, machine.journal("-u %s -n 12" % service)))
    machine.wait_ready()
    machine.sh("rm -r /run/systemd/system/rq-*.service.d; systemctl daemon-reload; systemctl restart rq-store rq-consensus rq-gateway")
    machine.wait_ready()


def restarted(machine, tally):
    """Any single service, and all: no request fails that can wait."""
    for what in (*SERVICES, "rq.target"):
        pids = [machine.show(s, "MainPID") for s in SERVICES]
        load = Load([machine], writers=2, readers=2).start()
        machine.sh("systemctl restart " + what)
        time.sleep(1)
        changed = sum(a != b for a, b in zip(pids, (machine.show(s, "MainPID") for s in SERVICES)))
        tally.check(changed == (3 if what == "rq.target" else 1), "restart %s: %d processes are others" % (what, changed))
        reports(load, machine, tally, "restart " + what)
    begin = time.monotonic()
    pid = machine.show("rq-gateway", "MainPID")
    machine.sh("systemctl stop rq-gateway.service")
    response = NetClient(machine.network, (machine.ip, 4001), 20).request("GET", "/readyz?timeout=10s")
    tally.check(response.status in (200, 503), "socket activation: %d" % response.status)
    tally.check(machine.show("rq-gateway", "MainPID") not in (pid, "0"), "socket activation: no new process")
    print("   a client started rq-gateway in %.1f s" % (time.monotonic() - begin), flush=True)
    machine.wait_ready()


def stopped(machine, tally):
    """Stopping the node closes its port, even if clients keep connecting or the gateway isn't running."""
    closed = "! systemctl -q is-active rq-gateway.socket rq-gateway.service"
    load = Load([machine], writers=1, readers=2).start()
    machine.sh("systemctl stop rq.target")
    tally.check(machine.wait(closed), "stop under load: the port stays open")
    load.stop()
    machine.sh("systemctl start rq.target")
    machine.wait_ready()
    machine.sh("systemctl stop rq-gateway.service; systemctl stop rq.target")
    tally.check(machine.wait(closed), "stop without a gateway: the port stays open")
    machine.sh("systemctl start rq.target")
    machine.wait_ready()
    machine.execute("DELETE FROM t")


def reloaded(machine, tally):
    machine.sh("cp /etc/rq/rq.conf /tmp/rq.conf")
    machine.sh("echo 'log-level = debug' >>/etc/rq/rq.conf")
    pids = [machine.show(s, "MainPID") for s in SERVICES]
    for service in SERVICES:
        tally.check(machine.ok("systemctl reload " + service), "reload %s" % service)
        tally.check(machine.show(service, "ActiveState") == "active", "reload: %s is not active" % service)
        tally.check(machine.wait("journalctl -b -q -u %s | grep -q 'Configuration read again'" % service, 60), "reload %s: nothing in the journal" % service)
    tally.check(pids == [machine.show(s, "MainPID") for s in SERVICES], "reload: a process is another one")
    machine.sh("echo 'log-levle = info' >>/etc/rq/rq.conf")
    tally.check(machine.sh("systemctl reload rq-store; echo exit $?", check=False).endswith("exit 1"), "reload of an invalid file: it says nothing")
    # In the whole journal: journald looks up the unit of a message, and finds none if the process has ended by then.
    tally.check(machine.wait("journalctl -b -q -n 200 | grep -q log-levle"), "reload of an invalid file: %s" % machine.journal("-u rq-store -n 20"))
    tally.check(machine.show("rq-store", "ActiveState") == "active", "reload of an invalid file: the service ended")
    # 78: systemd doesn't start it again and again.
    machine.sh("systemctl restart rq-consensus", check=False)
    machine.wait("test $(systemctl show -P ActiveState rq-consensus) = failed")
    time.sleep(1)
    tally.check(machine.show("rq-consensus", "ActiveState") == "failed" and machine.show("rq-consensus", "ExecMainStatus") == "78",
                "invalid file: %s, exit status %s" % (machine.show("rq-consensus", "ActiveState"), machine.show("rq-consensus", "ExecMainStatus")))
    tally.check(machine.show("rq-consensus", "NRestarts") == "0", "invalid file: started again and again")
    machine.sh("cp /tmp/rq.conf /etc/rq/rq.conf; systemctl reset-failed; systemctl start rq.target")
    machine.wait_ready()


def bad_users(machine, tally):
    """A users' file that is no good: a node that runs goes on with the users before; one that starts says why, and closes its
    port; repaired, it starts as always."""
    good = '[{"username": "*", "perms": ["all"]}]'
    machine.sh("cp /etc/rq/rq.conf /tmp/rq.conf")
    machine.write_file("/etc/rq/users.json", good)
    machine.sh("chmod 644 /etc/rq/users.json; echo 'auth = /etc/rq/users.json' >>/etc/rq/rq.conf; systemctl restart rq.target")
    machine.wait_ready()
    machine.write_file("/etc/rq/users.json", good.replace("all", "al"))
    why = 'there is no permission "al"'
    tally.check(machine.wait("journalctl -b -q -u rq-gateway | grep -q 'users are not used.*%s'" % why, 60), "bad users: nothing in the journal")
    tally.check(not machine.ok("systemctl reload rq-gateway"), "bad users: a reload says nothing")
    tally.check(machine.query("SELECT 1") == 1, "bad users: the node doesn't go on")
    tally.check(not machine.ok("systemctl restart rq-gateway"), "bad users: a start says nothing")
    machine.wait("systemctl status --no-pager rq-gateway | grep -q '%s'" % why)     # what the service has said is in the journal a moment later
    shown = machine.sh("systemctl status --no-pager rq-gateway", check=False)
    tally.check("status=78" in shown and why in shown, "bad users: systemctl status: %s" % shown)
    tally.check(machine.wait("! nc -z 127.0.0.1 4001", 20), "bad users: the port stays open")
    count = "journalctl -b -q --no-pager -o cat | grep -c '^Starting rq-gateway'"
    starts = machine.sh(count)
    machine.sh("for i in 1 2 3 4 5; do nc -z 127.0.0.1 4001; nc -zU /run/rq/http.sock; done", check=False)
    tally.check(machine.sh(count) == starts, "bad users: clients start it")
    machine.write_file("/etc/rq/users.json", good)
    machine.sh("systemctl start rq.target")
    machine.wait_ready()
    tally.check(machine.show("rq-gateway.socket", "ActiveState") == "active", "bad users: the socket didn't come back")
    machine.sh("cp /tmp/rq.conf /etc/rq/rq.conf; rm /etc/rq/users.json; systemctl restart rq.target")
    machine.wait_ready()


def mistyped(machine, tally):
    """A wrong line, corrected at any moment, with clients that never stop to connect: "start" or "restart" gives the whole node."""
    machine.sh("cp /etc/rq/rq.conf /tmp/rq.conf; echo '[{\"username\": \"*\", \"perms\": [\"all\"]}]' >/tmp/users.json; cp /tmp/users.json /etc/rq/; "
               "echo 'auth = /etc/rq/users.json' >>/tmp/rq.conf; cp /tmp/rq.conf /etc/rq/; chmod 644 /etc/rq/users.json; systemctl restart rq.target")
    machine.wait_ready()
    ending = threading.Event()

    def connect():
        while not ending.is_set():
            for address in ((machine.ip, 4001), machine.root + "/run/rq/http.sock"):
                try:
                    NetClient(machine.network, address, 0.3).request("GET", "/readyz")
                except machines.HttpFailure:
                    pass
            time.sleep(0.02)

    clients = [threading.Thread(target=connect, daemon=True) for _ in range(3)]
    for client in clients:
        client.start()
    try:
        for name, pause, verb in (("users.json", 0, "start"), ("rq.conf", 0.7, "start"), ("users.json", 0, "restart"), ("rq.conf", 0.1, "start")):
            what = "mistyped %s, corrected after %.1f s, %s: " % (name, pause, verb)
            lines = "journalctl -b -q --no-pager -u 'rq-*' | wc -l"
            machine.sh("echo 'nod-id =' >>/etc/rq/%s; systemctl restart rq.target" % name)
            before = int(machine.sh(lines))
            time.sleep(pause)
            said = int(machine.sh(lines)) - before
            tally.check(said < 20, what + "%d lines in the journal meanwhile: %s" % (said, machine.journal("-u 'rq-*' -n 20")))
            machine.sh("cp /tmp/%s /etc/rq/%s; systemctl %s rq.target" % (name, name, verb))
            machine.wait_ready(30)
            tally.check(machine.unix_client().request("GET", "/readyz").status == 200, what + "its unix socket is closed")
            tally.check(machine.ok("systemctl -q is-active rq-gateway.socket " + " && systemctl -q is-active ".join(SERVICES)), what + machine.sh("systemctl status 'rq*' --no-pager -n 3", check=False))
    finally:
        ending.set()
        for client in clients:
            client.join()
    machine.sh("sed -i '/^auth = /d' /etc/rq/rq.conf; rm /etc/rq/users.json; systemctl restart rq.target")
    machine.wait_ready()


def journal(machine, tally):
    for field in ("RQ_TERM", "MESSAGE_ID"):
        tally.check(machine.ok("journalctl -b -q -u rq-consensus -o json | grep -q '\"%s\"'" % field), "journal: no %s" % field)
    if machine.ok("test -e /usr/lib/systemd/catalog/rq.catalog"):
        text = machine.sh("journalctl -b -q -x -u rq-consensus --no-pager", check=False)
        tally.check(re.search(r"^░░ Subject: ", text, re.M) and "Defined-By: rq" in text, "journalctl -x: no text of the catalog:\n%s" % text[-600:])


def doctor(machine, tally):
    """Of the node of the package, without a flag. The container's clock is nobody's here, and its disk a layer."""
    text = machine.sh("/usr/sbin/rqd doctor --json; echo $? >&2", check=False)
    checks = json.loads(text[:text.rindex("}") + 1])["checks"]
    found = {(c["check"], c["state"]) for c in checks}
    for check in ("config", "folders", "ports", "sockets", "cluster", "versions"):
        tally.check((check, "OK") in found, "rqd doctor: %s isn't OK: %r" % (check, [c for c in checks if c["check"] == check]))
    bad = [c for c in checks if c["state"] in ("CRITICAL", "UNKNOWN")]
    tally.check(not bad, "rqd doctor finds: %r" % bad)
    tally.check(machine.ok("rqd doctor --quick >/dev/null; test $? -le 1"), "rqd doctor: exit code")

    # Files as umask 027 makes them, and one that everybody reads: what it advises gives a node that starts.
    machine.sh("cp -p /etc/rq/rq.conf /tmp/; echo '[{\"username\": \"*\", \"perms\": [\"all\"]}]' >/etc/rq/users.json; echo 'auth = /etc/rq/users.json' >>/etc/rq/rq.conf; "
               "chgrp root /etc/rq /etc/rq/rq.conf; chmod 640 /etc/rq/rq.conf")
    for mode in ("750", "755"): # behind a closed folder any mode will do
        machine.sh("chmod %s /etc/rq" % mode)
        text = machine.sh("rqd doctor --quick --json", check=False)
        for remedy in {c["remedy"] for c in json.loads(text)["checks"] if c["check"] in ("start", "files") and c["state"] == "CRITICAL"}:
            machine.sh(remedy)
        machine.sh("systemctl restart rq.target")
        machine.wait_ready()
    tally.check(machine.sh("stat -c %a /etc/rq/users.json") == "600", "rqd doctor: users that everybody can read are fine")
    machine.sh("cp -p /tmp/rq.conf /etc/rq/; rm /etc/rq/users.json; systemctl restart rq.target")
    machine.wait_ready()

    # A node of the package that doesn't run is what a monitoring system asks for.
    machine.sh("systemctl stop rq.target " + " ".join(SERVICES))
    text = machine.sh("rqd doctor --quick; echo exit $?", check=False)
    tally.check("the node in /var/lib/rq is not running" in text and "exit 2" in text, "rqd doctor beside a node that is stopped: %s" % text)
    machine.sh("systemctl start rq.target")
    machine.wait_ready()

    # Somebody else may ask, too: what is hidden from them is unknown, not wrong.
    text = machine.sh("runuser -u stranger -- rqd doctor --json --quick; echo $? >&2", check=False)
    checks = json.loads(text[:text.rindex("}") + 1])["checks"]
    tally.check(any(c["check"] == "folders" and c["state"] == "UNKNOWN" and "as root" in json.dumps(c) for c in checks), "rqd doctor of a user: folders: %r" % checks)
    tally.check(not [c for c in checks if c["state"] == "CRITICAL"], "rqd doctor of a user finds: %r" % checks)
    for check in ("config", "ports", "cluster", "versions"):
        tally.check(any(c["check"] == check and c["state"] == "OK" for c in checks), "rqd doctor of a user: %s isn't OK: %r" % (check, checks))


def cluster_id(machine):
    return json.loads(machine.client().request("GET", "/status").body)["store"]["raft"]["cluster_id"]


def recovered(machine, tally):
    """rqd recover and peers.json by root, as in the handbook: nothing is root's afterwards, and the service starts."""
    look = "cd /var/lib/rq && find . -printf '%p %U %m %s %C@ %y\\n' | sort && sha256sum consensus/*"
    machine.sh("systemctl stop rq.target " + " ".join(SERVICES))
    before = machine.sh(look)
    text = machine.sh("rqd recover /var/lib/rq")
    tally.check("the log up to index" in text and "the database file" in text and "only member already" in text, "rqd recover: %s" % text)
    tally.check(machine.sh(look) == before, "rqd recover without --yes changed something:\n%s\n%s" % (before, machine.sh(look)))
    text = machine.sh("runuser -u stranger -- rqd recover /var/lib/rq; echo exit $?", check=False)
    tally.check("exit 1" in text and "can't be opened by this user" in text, "rqd recover by a stranger: %s" % text)
    machine.sh("systemctl start rq.target")
    machine.wait_ready()
    was = cluster_id(machine)
    text = machine.sh("rqd recover /var/lib/rq; echo exit $?", check=False)
    tally.check("exit 1" in text and "while a node runs there" in text, "rqd recover beside the node: %s" % text)
    # A file that the service may not read isn't passed over; once it may, it goes on by itself.
    machine.sh("systemctl stop rq-consensus; umask 077; echo '[{\"id\": \"n1\", \"address\": \"localhost:4002\"}]' >/var/lib/rq/raft/peers.json; "
               "systemctl start rq-consensus", check=False)
    tally.check(machine.wait("journalctl -b -q -u rq-consensus | grep -q 'Cannot read raft/peers.json (give it to the user of this service: chown)'"),
                "peers.json of root: %s" % machine.journal("-u rq-consensus -n 5"))
    machine.sh("chown rq-consensus /var/lib/rq/raft/peers.json")
    machine.wait_ready()
    tally.check(machine.sh("ls /var/lib/rq/raft") == "peers.info", "peers.json: not renamed: %s" % machine.sh("ls -l /var/lib/rq/raft"))
    tally.check(cluster_id(machine) != was, "peers.json: the cluster's id is the old one")
    tally.check(not machine.sh("find /var/lib/rq/consensus /var/lib/rq/raft ! -user rq-consensus"), "recovery: files of others: %s" % machine.sh("ls -lR /var/lib/rq"))


def scores(machine, tally):
    for service, limit in EXPOSURE.items():
        text = machine.sh("systemd-analyze security --no-pager --threshold=%d %s.service >/tmp/score; echo $?; tail -1 /tmp/score" % (limit, service))
        print("   %s" % text.splitlines()[-1].strip(), flush=True)
        tally.check(text.startswith("0"), "exposure of %s: %s" % (service, text))


def begin_backups(machine, **more):
    """To a folder of the machine."""
    config = {"type": "file", "sub": {"dir": "/var/backups/rq", "name": "db.sqlite.gz"}, **more}
    machine.sh("cp /etc/rq/rq.conf /tmp/rq.conf; install -d -o rq-backup /var/backups/rq; mkdir -p /run/systemd/system/rq-backup.service.d; "
               "printf '[Service]\\nReadWritePaths=/var/backups/rq\\n' >/run/systemd/system/rq-backup.service.d/folder.conf; umask 077; "
               "echo '%s' >/etc/rq/credentials/backup/backup.json; "
               "echo 'auto-backup = /etc/rq/credentials/backup/backup.json' >>/etc/rq/rq.conf; systemctl daemon-reload; systemctl restart rq.target" % json.dumps(config))
    machine.wait_ready()


def end_backups(machine):
    machine.sh("cp /tmp/rq.conf /etc/rq/rq.conf; rm -r /run/systemd/system/rq-backup.service.d /etc/rq/credentials/backup/backup.json /var/backups/rq; "
               "systemctl daemon-reload; systemctl restart rq.target")
    machine.wait_ready()


def backed_up(machine, tally):
    """rq-backup runs once the configuration says where to, and not before."""
    tally.check(machine.show("rq-backup", "ActiveState") == "inactive" and machine.show("rq-backup", "Result") in ("success", "exec-condition"),
                "rq-backup without a configuration: %s" % machine.journal("-u rq-backup -n 5"))
    tally.check(not machine.ok("pgrep -x rq-backup"), "rq-backup runs without a configuration")
    begin_backups(machine, interval="1s")
    machine.execute("CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY)", "INSERT INTO t DEFAULT VALUES")
    tally.check(machine.wait("gzip -t /var/backups/rq/db.sqlite.gz"), "no backup: %s" % machine.journal("-u rq-backup -n 10"))
    tally.check(machine.sh("stat -c '%U %a' /var/backups/rq/db.sqlite.gz") == "rq-backup 600", "the backup: owner or mode")
    tally.check(machine.ok("rqd backup-now -config /etc/rq/rq.conf -run-dir /run/rq /var/lib/rq"), "rqd backup-now")
    tally.check(machine.ok("systemctl reload rq-backup") and machine.show("rq-backup", "ActiveState") == "active", "reload of rq-backup")
    # Where Linux shares processors between sessions, that of a unit has a niceness of its own.
    groups = machine.sh("cat /proc/$(systemctl show -P MainPID rq-backup)/autogroup /proc/$(systemctl show -P MainPID rq-store)/autogroup", check=False)
    tally.check("nice" not in groups or re.findall(r"nice (-?\d+)", groups) == ["10", "0"], "rq-backup takes processors as rq-store does: %s" % groups)
    end_backups(machine)
    tally.check(not machine.ok("pgrep -x rq-backup"), "rq-backup runs on without a configuration")
    machine.execute("DELETE FROM t")


def links_in_the_sandbox(machine, tally):
    """rq-cdc and rq-discovery run libzmq's threads under their system call filter, and outlive their peers."""
    machine.sh("""cp /etc/rq/rq.conf /tmp/rq.conf; printf '%s\\n' 'cdc-config = stdout' 'disco-mode = dns' 'disco-config = {"name":"localhost"}' \
               'bootstrap-expect = 1' >>/etc/rq/rq.conf; systemctl restart rq.target""")
    machine.wait_ready()
    try:
        machine.execute("CREATE TABLE streamed(v)")
        units = ("rq-cdc", "rq-discovery")
        pids = [machine.show(unit, "MainPID") for unit in units]
        for peer in (None, "rq-store", "rq-consensus"):
            if peer:
                machine.sh("systemctl restart " + peer)
                machine.wait_ready()
            machine.execute("INSERT INTO streamed VALUES('after %s')" % peer)
            tally.check(machine.wait("journalctl -u rq-cdc | grep -q 'after %s'" % peer), "no change after %s: %s" % (peer, machine.journal("-u rq-cdc -n 10")))
        tally.check("0" not in pids and pids == [machine.show(unit, "MainPID") for unit in units],
                    "a service restarted: %s" % machine.journal("-u rq-cdc -u rq-discovery -n 20"))
        machine.execute("DROP TABLE streamed")
    finally:
        machine.sh("cp /tmp/rq.conf /etc/rq/rq.conf; systemctl restart rq.target")
        machine.wait_ready()


def restored(machine, tally):
    """Somebody deletes too much: the node of the package goes back to the moment before, as in the handbook."""
    begin_backups(machine, interval="1h", continuous=True)
    machine.execute("CREATE TABLE r(id INTEGER PRIMARY KEY, v)", "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 999) INSERT INTO r(v) SELECT random() FROM n")
    content = "SELECT count(*) || ' ' || sum(id * (v % 1000003)) FROM r"
    before, moment = machine.query(content), machine.sh("sleep 0.1; date -u +%FT%T.%3NZ; sleep 0.1")
    last = json.loads(machine.client().request("POST", "/db/execute?raft_index", json.dumps(["DELETE FROM r WHERE id > 7"])).body)["raft_index"]
    deadline = time.monotonic() + 60
    stored = {}
    while stored.get("stored_index", 0) < last and time.monotonic() < deadline:
        stored = json.loads(machine.client().request("GET", "/status").body)["auto_backups"].get("continuous", {})
        time.sleep(0.1)
    tally.check(stored.get("stored_index", 0) >= last, "continuous backup: %s, %s" % (stored, machine.journal("-u rq-backup -n 10")))
    restore = "rqd restore --from /etc/rq/credentials/backup/backup.json --to-time %s --replace /var/lib/rq; echo exit $?" % moment
    text = machine.sh(restore)
    tally.check("a node is running in /var/lib/rq" in text and "exit 1" in text, "restore beside the node: %s" % text)
    machine.sh("systemctl stop rq.target " + " ".join(SERVICES))
    text = machine.sh(restore)
    tally.check("exit 0" in text and "Next: systemctl start rq.target" in text, "restore: %s" % text)
    for service in ("store", "consensus"):
        shown = machine.sh("stat -c '%%U %%a' /var/lib/rq/%s; find /var/lib/rq/%s ! -user rq-%s -o ! -group rq" % (service, service, service))
        tally.check(shown == "rq-%s 700" % service, "restored: owner or mode: %s" % shown)
    machine.sh("systemctl start rq.target")
    machine.wait_ready()
    tally.check(machine.query(content) == before, "restored: the content is another one")
    tally.check(machine.execute("DROP TABLE r")[0] == 200, "restored: no write")
    tally.check(not machine.sh("systemctl --failed --no-legend"), "restored: a unit failed")
    machine.sh("rm -r /var/lib/rq/before-*")
    end_backups(machine)


def probes(machine, tally):
    """A program of ours in each sandbox tries what must fail."""
    machine.sh("ip addr add 10.99.99.99/32 dev lo; ip addr add 203.0.113.99/32 dev lo")
    for service in ("store", "consensus", "gateway"):
        machine.sh("sed -e 's|^ExecStart=.*|ExecStart=/probe %s|' -e '/^Exec[A-Z].*Reload\\|^WatchdogSec\\|^Restart/d' "
                   "-e 's/^Type=.*/Type=oneshot/' -e '/rq-gateway.socket/d' /usr/lib/systemd/system/rq-%s.service >/run/systemd/system/probe-%s.service"
                   % (service, service, service))
        machine.sh("systemctl daemon-reload; systemctl start probe-%s" % service, check=False)
        results = dict(line.split(" ", 1) for line in machine.journal("-u", "probe-" + service).splitlines()
                       if re.fullmatch(r"[a-z0-9_]+ [A-Z0-9]+", line))
        tally.check(len(results) > 30, "probe in rq-%s: did not run: %s" % (service, machine.journal("-u", "probe-" + service)[-500:]))
        for name in (*REFUSED_TO_ALL, *REFUSED[service]):
            tally.check(results.get(name, "?") not in ("ALLOWED", "?"), "rq-%s: may %s: %s" % (service, name, results.get(name)))
        for name in ALLOWED[service]:
            tally.check(results.get(name) == "ALLOWED", "rq-%s: can't %s: %s" % (service, name, results.get(name)))
    machine.sh("ip addr del 10.99.99.99/32 dev lo; ip addr del 203.0.113.99/32 dev lo; rm -f /var/lib/rq/*/probe /run/rq/probe")


def credentials(machine, tally):
    """A key that only root may read reaches the one service it is for, under the name that the handbook says."""
    for service in ("gateway", "consensus"):
        machine.sh("umask 077; echo secret-of-%s >/etc/rq/credentials/%s/key.pem" % (service, service))
    tally.check(machine.sh("stat -c '%U %a' /etc/rq/credentials") == "root 700", "credentials: owner or mode")
    machine.sh("systemctl restart rq.target")
    machine.wait_ready()
    for service in ("gateway", "consensus"):
        path = "/run/credentials/rq-%s.service/%s_key.pem" % (service, service)
        text = machine.sh("nsenter -t $(systemctl show -P MainPID rq-%s) -m runuser -u rq-%s -- cat %s" % (service, service, path), check=False)
        tally.check(text == "secret-of-" + service, "credentials of rq-%s: %s" % (service, text))
        other = "consensus" if service == "gateway" else "gateway"
        tally.check(not machine.ok("nsenter -t $(systemctl show -P MainPID rq-%s) -m runuser -u rq-%s -- cat %s" % (other, other, path)),
                    "credentials of rq-%s: rq-%s reads them" % (service, other))
    machine.sh("rm /etc/rq/credentials/*/key.pem; systemctl restart rq.target")
    machine.wait_ready()


def instance(machine, tally):
    """A second node on the same host."""
    machine.sh("sed -e 's/4001/5001/' -e 's/4002/5002/' /etc/rq/rq.conf >/etc/rq/two.conf; systemctl start rq@two.target")
    tally.check(machine.wait("curl -s --unix-socket /run/rq-two/http.sock http://rq/readyz 2>/dev/null | grep -q ok || "
                             "printf 'GET /readyz HTTP/1.0\\r\\n\\r\\n' | nc -NU -w2 /run/rq-two/http.sock | grep -q '200 OK'"), "instance: not ready: %s"
                % machine.sh("systemctl status 'rq-*@two.*' --no-pager -n 5", check=False))
    tally.check(machine.sh("stat -c '%U %a' /var/lib/rq-two/store") == "rq-store 700", "instance: data folder")
    machine.sh("systemctl stop rq@two.target rq-gateway@two rq-consensus@two rq-store@two")
    tally.check(machine.show("rq-store@two", "ActiveState") == "inactive", "instance: not stopped")
    tally.check(machine.show("rq-store", "ActiveState") == "active", "instance: its end ended the other node")


class ApiNode:
    """The node inside, as api.py wants it."""

    def __init__(self, machine):
        self.machine = machine
        self.http_port, self.raft_port, self.node_id = 4001, 4002, "n1"
        self.own_address = self.address()

    def client(self, timeout=10.0):
        return self.machine.client(timeout)

    def address(self):
        return "127.0.0.1:4001"

    def raft_address(self):
        return "localhost:4002"

    @property
    def log_path(self):
        path = os.path.join(self.machine.run_dir, "journal")
        with open(path, "w") as f:
            f.write(self.machine.journal("-u", "'rq-*'"))
        return path

    def __getattr__(self, name):
        raise Failure("api.py asks for node.%s, which a machine can't tell" % name)


def api_suite(machine, tally):
    from http_api import api
    api.run(ApiNode(machine), argparse.Namespace(only=None, peer_mode=False), tally)


def slow_start(machine, tally):
    """A start that takes longer than TimeoutStartSec, and works: it asks for more time. One that hangs doesn't get any."""
    limit = 14 # it asks 5 s after it has begun, and 10 s: a busy machine may give it too little for the first time
    # A log that takes long to read on a machine that is starved: the process gets 10 ms of a CPU a second until the limit is
    # long past, which is a third of what it would need, and then all of it. Nothing of the log
    # is dropped, because the store makes no checkpoint.
    machine.sh("cp /etc/rq/rq.conf /tmp/rq.conf; printf 'raft-snap = 1000000\\nraft-snap-wal-size = 8GiB\\nraft-snap-int = 1h\\n' >>/etc/rq/rq.conf; "
               "systemctl restart rq.target")
    machine.wait_ready()
    machine.execute("CREATE TABLE IF NOT EXISTS big(b)")
    client = machine.client(60)
    blob = json.dumps([["INSERT INTO big VALUES(length(?))", "x" * 4000000]]) # long in the log only
    for _ in range(200):        # so much that the share, which a busy machine overshoots, never suffices
        response = client.request("POST", "/db/execute", blob)
        if response.status != 200:
            raise Failure("a large row: %d %s" % (response.status, response.body[:200]))
    size = int(machine.sh("du -sm /var/lib/rq/consensus 2>/dev/null | cut -f1"))
    machine.sh("mkdir -p /run/systemd/system/rq-consensus.service.d && printf '[Service]\\nTimeoutStartSec=%ds\\nRestart=no\\n' "
               ">/run/systemd/system/rq-consensus.service.d/slow.conf && systemctl daemon-reload && systemctl stop rq-consensus" % limit)
    # schedstat: ns on a CPU. On a busy machine the process gets its share late.
    share = "read had rest </proc/$p/schedstat; kill -CONT $p; i=0; while read now rest </proc/$p/schedstat && [ $((now - had)) -lt 8000000 ] && [ $i -lt 300 ]; do i=$((i + 1)); sleep 0.002; done"
    for what, run, until in (("slow", share, limit + 4), ("hung", ":", 120)):
        begin = time.monotonic()
        machine.sh("systemctl start --no-block rq-consensus")
        machine.sh("while ! p=$(systemctl show -P MainPID rq-consensus) || [ \"$p\" = 0 ]; do :; done; end=$(($(date +%%s) + %d)); "
                   "while [ \"$(systemctl show -P ActiveState rq-consensus)\" = activating ] && [ $(date +%%s) -lt $end ]; do "
                   "kill -STOP $p; sleep 0.9; %s; done; kill -CONT $p 2>/dev/null || true" % (until, run), timeout=180)
        tally.check(machine.wait("systemctl show -P ActiveState rq-consensus | grep -qv activating", 60), "%s start: it has no end" % what)
        took = time.monotonic() - begin
        state = machine.show("rq-consensus", "ActiveState")
        print("   a %s start with a log of %d MiB: %s after %.1f s (TimeoutStartSec=%ds)" % (what, size, state, took, limit), flush=True)
        if what == "slow":
            tally.check(took > limit + 1, "slow start: only %.1f s, it shows nothing" % took)
            tally.check(state == "active", "slow start: %s after %.1f s: %s" % (state, took, machine.journal("-u rq-consensus -n 5")))
            machine.sh("systemctl stop rq-consensus")
        else:
            tally.check(state == "failed" and took < 60, "hung start: %s after %.1f s" % (state, took))
    machine.sh("cp /tmp/rq.conf /etc/rq/rq.conf; rm -r /run/systemd/system/rq-consensus.service.d; systemctl daemon-reload; systemctl reset-failed; "
               "systemctl restart rq.target")
    machine.wait_ready()
    machine.execute("DROP TABLE big")


def mirrored(machine, tally):
    """A program of any user reads what the node has, from a file."""
    machine.execute("CREATE TABLE IF NOT EXISTS local(v)", "INSERT INTO local VALUES('first')")
    machine.sh("systemctl enable --now rq-mirror@app")
    file = "/var/lib/rq/mirror/app.db"
    tally.check(machine.wait("test -s %s" % file, 30), "no mirror: %s" % machine.journal("-u rq-mirror@app -n 10"))
    status, body = machine.execute("INSERT INTO local VALUES('second')")
    tally.check(status == 200, "a write: %s" % body)
    read = "setpriv --reuid=nobody --regid=nogroup --clear-groups python3 -c 'import sqlite3; print(sqlite3.connect(\"file:%s?mode=ro\", uri=True).execute(\"SELECT count(*) FROM local\").fetchone()[0])'" % file
    if machine.ok("command -v python3"):
        tally.check(machine.wait("test \"$(%s)\" = 2" % read, 10), "a reader: %s" % machine.sh(read + " 2>&1", check=False))
    tally.check(machine.sh("stat -c '%%U %%a' %s" % file) == "rq-mirror 644", "owner or mode of the mirror")
    tally.check("keeps it up to date" in machine.sh("rqctl mirror status %s" % file), "its status")
    machine.sh("systemctl disable --now rq-mirror@app")
    tally.check(not machine.sh("systemctl --failed --no-legend"), "a unit failed when the mirror ended")


def plug_pulled(machine, tally):
    """What was acknowledged is there after the machine was ended at once, and after an orderly stop."""
    machine.execute("CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY)")
    machine.execute("DELETE FROM t", "INSERT INTO t(id) VALUES(7)")
    machine.kill()
    machine.boot()
    machine.wait_ready()
    tally.check(machine.query("SELECT id FROM t") == 7, "after the plug was pulled: the row is gone")
    begin = time.monotonic()
    machine.sh("systemctl stop rq.target " + " ".join(SERVICES))
    print("   stop of all: %.1f s" % (time.monotonic() - begin), flush=True)
    tally.check(not machine.sh("systemctl --failed --no-legend"), "stop: a unit failed")
    tally.check(not machine.ok("pgrep -x 'rq-store|rq-consensus|rq-gateway'"), "stop: a process is left")
    machine.sh("systemctl start rq.target")
    machine.wait_ready()
    tally.check(machine.query("SELECT id FROM t") == 7, "after stop and start: the row is gone")


STEPS = (answers, killed, restarted, stopped, libraries.updated, hung, reloaded, bad_users, mistyped, journal, doctor, recovered, scores, backed_up, links_in_the_sandbox, mirrored, restored, probes, credentials, renewals.renewed, instance, api_suite, slow_start, plug_pulled)


def test(tree, work, probe, tally, only=None):
    state = os.path.join(work, "state")
    os.makedirs(state)
    machine = machines.Machine("one", tree, work, binds=((state, "/var/lib/rq", True), (probe, "/probe", False)))
    try:
        system = machine.boot()
        starts(machine, tally, system)
        for step in STEPS:
            if only and not any(part in step.__name__ for part in only.split(",")) and step is not answers:
                continue
            begin = time.monotonic()
            try:
                step(machine, tally)
            except (Failure, machines.HttpFailure, ValueError, KeyError) as e:
                tally.check(False, "%s: %s" % (step.__name__, e))
                print(machine.sh("systemctl status 'rq-*' --no-pager -n 8", check=False)[-3000:])
            print("   %s: %.1f s" % (step.__name__, time.monotonic() - begin), flush=True)
    finally:
        machine.kill()
