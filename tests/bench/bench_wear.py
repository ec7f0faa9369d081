#!/usr/bin/env python3
"""How many bytes reach the disk for one small INSERT: of this server, of others with its HTTP interface, and of PostgreSQL where
it is installed. Each has an ext4 of its own, on a loop device that counts them. Needs root. See README.md.
"""

import argparse
import concurrent.futures
import contextlib
import os
import subprocess
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from bench_latency import Http, Pgbench
from cluster_nodes import ask, execute
from postgres import programs
from rqnode import exit_on_sigterm

EXPIRE_S = 30    # Linux writes what has been changed for so long, unless vm.dirty_expire_centisecs says otherwise
EDGE_S = 10      # of the load before and after what is counted: the load generators create and drop tables there


@contextlib.contextmanager
def own_disk(parent):
    with tempfile.TemporaryDirectory(prefix="rq-wear-", dir=parent) as work:
        image, folder = os.path.join(work, "image"), os.path.join(work, "disk")
        os.chmod(work, 0o755)
        os.mkdir(folder)
        subprocess.run(["mkfs.ext4", "-q", "-b", "4096", "-E", "lazy_itable_init=0,lazy_journal_init=0", image, "2G"], stdout=subprocess.DEVNULL, check=True)
        subprocess.run(["mount", "-o", "loop", image, folder], check=True)
        try:
            yield folder
        finally:
            subprocess.run(["umount", "--lazy", folder], check=True)


def disk_bytes(folder):
    """What the folder's disk has been given to write, once nothing waits to be written."""
    subprocess.run(["sync", "--file-system", folder], check=True)
    device = os.stat(folder).st_dev
    with open("/sys/dev/block/%d:%d/stat" % (os.major(device), os.minor(device)), encoding="ascii") as f:
        return int(f.read().split()[6]) * 512


def settle(server):
    """A checkpoint, so that what filled the tables isn't counted later."""
    if isinstance(server, Http):
        ask(server.node, "POST", "/snapshot")
    else:
        server.server.sql("CHECKPOINT")


def grow_log(node):
    """A new node fills its first files of the log with zeros. Later it uses them again."""
    for _ in range(32):
        execute(node, ["UPDATE sale SET note = ? WHERE 0", "x" * 500000])


def bytes_of_a_write(server, folder, rate, options):
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        load = pool.submit(server.measure, rate, options.connections, options.periods * EXPIRE_S + 2 * EDGE_S)
        time.sleep(EDGE_S)
        settle(server)
        before, begin = disk_bytes(folder), time.monotonic()
        for _ in range(options.periods):
            time.sleep(EXPIRE_S)
            after, end = disk_bytes(folder), time.monotonic()
        answered = load.result()[1]
    return answered, (after - before) / (end - begin) / answered


def main():
    exit_on_sigterm()
    args = argparse.ArgumentParser(description=__doc__)
    args.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    args.add_argument("--peer", action="append", default=[], help="another server of this HTTP interface; may be given again")
    args.add_argument("--rates", default="1,10,200", help="requests a second")
    args.add_argument("--connections", type=int, default=64)
    args.add_argument("--periods", type=int, default=4, help="for how many times %d s it counts" % EXPIRE_S)
    args.add_argument("--dir", help="where the disks' files lie (default: temporary)")
    options = args.parse_args()
    rates = [int(rate) for rate in options.rates.split(",")]
    rqctl = os.path.join(os.path.dirname(os.path.abspath(options.rqd)), "rqctl")
    with contextlib.ExitStack() as stack:
        servers = []
        for binary in [options.rqd, *options.peer, *[None] * bool(programs())]:
            folder = stack.enter_context(own_disk(options.dir))
            server = Http("rq" if binary == options.rqd else binary, binary, folder, rqctl, 1) if binary else Pgbench(folder, 1)
            stack.callback(server.stop)
            servers.append((server, folder))
            if binary:
                grow_log(server.node)
        print("%-12s %8s %11s" % ("", "rate", "bytes/write"))
        for rate in rates:
            with concurrent.futures.ThreadPoolExecutor(len(servers)) as pool:
                counts = [pool.submit(bytes_of_a_write, server, folder, rate, options) for server, folder in servers]
            for (server, _), count in zip(servers, counts, strict=True):
                print("%-12s %8.1f %11.0f" % (server.label[-12:], *count.result()), flush=True)


if __name__ == "__main__":
    main()
