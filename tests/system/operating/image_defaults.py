#!/usr/bin/env python3
"""The programs in a container's surroundings, made of namespaces: the image's listen addresses on each kind of network, and a read-only root.

container.py runs the image itself.
"""

import json
import os
import pathlib
import re
import socket
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_nodes import execute, query, wait_for
from rqnode import HANG, Client

INSIDE = "RQ_TEST_OWN_NETWORK"
IMAGE = dict(re.findall(r'"(RQ_\w+_ADDR)=([^"]+)"', pathlib.Path(cases.ROOT, "packaging/container/build").read_text()))
V4, LINK_LOCAL, V6 = "192.0.2.1", "169.254.172.2", "fd00::1"


def accepts(host, port):
    try:
        socket.create_connection((host, port), HANG).close()
        return True
    except ConnectionRefusedError:
        return False


def check_listening(c, addresses, variables, expected):
    """Starts a node as the image does, on a machine with these addresses."""
    for address in addresses:
        subprocess.run(["ip", "address", "add", address, "dev", "lo", *(["nodad"] if ":" in address else [])], check=True)
    node = c.node("n1", start=False, ports=(4001, 4002))
    node.command = ["env", *("%s=%s" % item for item in (IMAGE | variables).items()), c.args.rqd, node.data_dir]
    try:
        node.start()
        node.wait_ready()
        for port in (4001, 4002):
            c.check([address for address in addresses if accepts(address, port)] == expected, f"port {port} on {addresses} with {variables}")
    finally:
        node.kill_tree()
        for address in addresses:
            subprocess.run(["ip", "address", "del", address + ("/128" if ":" in address else "/32"), "dev", "lo"], check=True)


def ipv6_only_networks(c):
    check_listening(c, [V6], {"RQ_HTTP_ADV_ADDR": f"[{V6}]:4001", "RQ_RAFT_ADV_ADDR": f"[{V6}]:4002"}, [V6])
    check_listening(c, [LINK_LOCAL, V6], {}, [LINK_LOCAL, V6])


def no_further_addresses(c):
    check_listening(c, [V4, V6], {}, [V4])
    check_listening(c, [V6], {"RQ_HTTP_ADDR": "0.0.0.0:4001", "RQ_RAFT_ADDR": "0.0.0.0:4002"}, [])
    check_listening(c, [V4, V6], {"RQ_HTTP_ADDR": ":4001", "RQ_RAFT_ADDR": ":4002"}, [V4, V6])


def a_read_only_root(c):
    """Only the data directory is writable: /tmp and /var/tmp are read-only copies of themselves, with that directory bound into them."""
    node = c.node("n1", "-auto-backup", "backup.json", start=False)
    pathlib.Path(node.work_dir, "backups").mkdir()
    pathlib.Path(node.work_dir, "backup.json").write_text(json.dumps({"type": "file", "interval": "1h", "sub": {"dir": node.work_dir + "/backups", "name": "db.gz"}}))
    node.start()
    node.wait_ready()
    execute(node, "CREATE TABLE t(a)")
    script = ('mount --bind "$0" "$0" && for d in /tmp /var/tmp; do mount --rbind $d $d && mount -o remount,bind,ro $d || exit; done && '
              'RQ_DATA_DIR="$0" exec env -u TMPDIR "$@"')
    confined, programs = ["unshare", "-m", "sh", "-c", script, node.data_dir], pathlib.Path(c.args.rqd).parent

    def run(program, *words, data=b""):
        done = subprocess.run([*confined, programs / program, *words], cwd=node.work_dir, input=data, capture_output=True, timeout=HANG, check=False)
        c.check(done.returncode == 0, f"{program} {words}: {done.stderr}")
        return done.stdout

    url = "http://" + node.address()
    run("rqd", "backup-now", node.data_dir)
    run("rqd", "verify-backup", "backup.json")
    run("rqd", "restore", "--from", "backup.json", "--list")
    run("rqctl", "-H", url, "load", "--all", "--yes", "-", data=run("rqctl", "-H", url, "backup", "--all", "-"))
    run("rqsql", url, ".import '|echo 1' t")
    proxy = rqproxy.Proxy(c.args.rqd, [node], c.args.dir, prefix=confined)
    c.nodes.append(proxy)
    del proxy.command[-2:]  # -buffer-dir
    proxy.start()
    wait_for("the proxy", HANG, lambda: Client(proxy.port).request("GET", "/proxy/readyz").status == 200)
    execute(proxy, ["INSERT INTO t VALUES(?)", "x" * 3000000])
    c.check(query(node, "SELECT length(a) FROM t") == [(1,), (3000000,)], "the imported row and the large request")


def main():
    args, why = cases.arguments(__doc__).parse_args(), None
    if INSIDE not in os.environ:
        script = 'ip link set lo up && ip address show dev lo | grep -q inet6 && exec "$@"'
        if subprocess.run(["unshare", "-rnm", "sh", "-c", script, "sh", "true"], check=False).returncode == 0:
            os.execvpe("unshare", ["unshare", "-rnm", "sh", "-c", script, "sh", sys.executable, *sys.argv], os.environ | {INSIDE: "1"})
        why = "needs namespaces and IPv6"
    return cases.main([ipv6_only_networks, no_further_addresses, a_read_only_root], cases.Case, args, lambda _: why)


if __name__ == "__main__":
    sys.exit(main())
