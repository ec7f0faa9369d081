#!/usr/bin/env python3
"""Runs docs/regions.md after the guide's cluster, with only its ports changed, and loads a site that has its settings for small devices."""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from client_libraries import languages
from client_libraries.clients import Skip, at_least, tool
from cluster_nodes import ask, execute, query, wait_for
from rqnode import free_port

LONG = 300.0
MARK = "-- end of block"
DEVICE_KIB = 96 * 1024      # of 128 MB; the rest is for the kernel and a small application


def blocks_of(page, language):
    return re.findall(rf"^```{language}\n(.*?)^```", pathlib.Path(cases.ROOT, page).read_text(), re.M | re.S)


def the_walkthrough(c):
    packages = os.path.join(c.args.work, "drizzle")
    os.makedirs(packages, exist_ok=True)
    languages.drizzle(packages)
    blocks = [blocks_of("docs/guide/2-cluster.md", "sh")[0] + f"ln -s '{packages}/node_modules' .\n", *blocks_of("docs/regions.md", "sh")]
    c.need(len(blocks) == 7, f"the pages have {len(blocks)} blocks")
    blocks[1] = blocks[1].replace("\nEND\n", "\n" + blocks_of("docs/regions.md", "ini")[0] + "END\n")
    text = "set -eu\n" + "".join(f"{block}echo '{MARK}'\n" for block in blocks)
    ports = {port: free_port(2) for port in (4000, 4001, 4011, 4021, 4031)}
    for old, new in ports.items():
        text = text.replace(f"localhost:{old}", f"localhost:{new}")
    with tempfile.TemporaryDirectory(prefix="rqtest-") as directory:
        env = {**os.environ, "HOME": directory, "no_proxy": "*", "RQ_PROXY_LISTEN": f"localhost:{ports[4000]}",
               "PATH": os.path.dirname(c.args.rqd) + os.pathsep + os.environ["PATH"]}
        shell = subprocess.Popen(["bash", "-c", text], cwd=directory, env=env,
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True)
        try:
            out, _ = shell.communicate(timeout=LONG)
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
            subprocess.run(["rqctl", "stop"], cwd=directory, env=env, capture_output=True, check=False)
    done = out.split(MARK)
    c.check(shell.returncode == 0 and len(done) == len(blocks) + 1, f"all commands succeed: block {len(done)}, {out[-2000:]}")
    for block, printed in zip(blocks, done, strict=False):
        c.check(all(line in printed for line in re.findall(r"^# (.*)", block, re.M)), f"{block} prints {printed}")


def written_bytes(node):
    return sum(int(pathlib.Path(f"/proc/{proc.pid}/io").read_text().split("\nwrite_bytes:")[1].split()[0]) for proc in node.members())


def device(c, leader, name):
    settings = [f"-{flag}={value}" for flag, value in re.findall(r"(\S+) = (\S+)", blocks_of("docs/regions.md", "ini")[0])]
    replica = c.node(name, "-raft-non-voter", "-join", leader.raft_address(), *settings)
    replica.wait_ready(LONG)
    return replica


def a_small_device(c):
    """The data is larger than the device's memory. The sum of the processes' peaks counts their shared libraries several times."""
    leader = c.node("n1", "-raft-log-keep-size", "1MiB")
    leader.wait_ready()
    execute(leader, "CREATE TABLE t(id INTEGER PRIMARY KEY, kind, v)")
    for _ in range(40):
        execute(leader, "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 4000) "
                        "INSERT INTO t(kind, v) SELECT i % 100, hex(randomblob(500)) FROM n", timeout=LONG)
    replica = device(c, leader, "r1")
    proxy = rqproxy.started(c, [replica], "-read-level", "none", "-probe-timeout", "1m", "-timeout", "5m")

    def read(client):
        c.check(query(proxy, "SELECT count(*) FROM t WHERE kind = 7", "", timeout=LONG) == [(1600,)], "a scan")
        c.check(len(query(proxy, f"SELECT v FROM t LIMIT 500 OFFSET {client * 9000}", "", timeout=LONG)) == 500, "a response of 500 kB")
        ask(proxy, "POST", "/db/query", ["SELECT count(*) FROM (SELECT v FROM t GROUP BY v)"], LONG)     # fails for lack of memory

    def write():
        for _ in range(3):
            execute(leader, ["INSERT INTO t(kind, v) VALUES(-1, ?)", "x" * 2_000_000], timeout=LONG)
    c.at_once([(write,), *((read, client) for client in range(16))])
    wait_for("the writes", LONG, lambda: query(proxy, "SELECT count(*) FROM t WHERE id > 160000", "") == [(3,)])
    peak = replica.rss_kib(peak=True) + proxy.rss_kib(peak=True)
    is_sanitized = "libasan" in pathlib.Path(f"/proc/{proxy.root.pid}/maps").read_text()
    c.check(peak <= DEVICE_KIB or is_sanitized, f"the replica and the proxy have used {peak} KiB")
    print(f"peak memory: {peak // 1024} MiB, of which the proxy {proxy.rss_kib(peak=True) // 1024} MiB")


def disk_writes(c):
    """A measurement, of the processes' own writes. The file system's journal comes on top."""
    leader = c.node("n1")
    leader.wait_ready()
    execute(leader, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
    replicas = {"defaults": c.node("r1", "-raft-non-voter", "-join", leader.raft_address()), "small device": device(c, leader, "r2")}
    seconds = c.args.disk_writes
    time.sleep(15)
    for name, pause in (("idle", None), ("a write every 15 s", 15), ("a write a second", 1)):
        before = {kind: written_bytes(replica) for kind, replica in replicas.items()}
        for _ in range(seconds // (pause or seconds)):
            if pause:
                execute(leader, "INSERT INTO t(v) VALUES('small')")
            time.sleep(pause or seconds)
        for kind, replica in replicas.items():
            print(f"{name}, {kind}: {(written_bytes(replica) - before[kind]) / seconds * 86400 / 1e6:.0f} MB a day")


def missing(test):
    try:
        if test is the_walkthrough:
            at_least(["node", "--version"], (26, 0))
            tool("npm")
    except Skip as e:
        return str(e)
    return None


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--work", default=os.path.join(cases.ROOT, "build/shops"), help="where packages are kept")
    parser.add_argument("--disk-writes", type=int, metavar="SECONDS", help="only measure the device's disk writes, for this long at each rate")
    args = parser.parse_args()
    args.work = os.path.abspath(args.work)
    return cases.main([disk_writes] if args.disk_writes else [the_walkthrough, a_small_device], cases.Case, args, missing)


if __name__ == "__main__":
    sys.exit(main())
