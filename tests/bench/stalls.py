#!/usr/bin/env python3
"""Traces rq under wrk's full load, and tells for each stall what the machine was doing. Needs root and perf. See README.md."""

import argparse
import collections
import contextlib
import itertools
import os
import re
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
import bench
import bench_cluster
import pauses
from rqnode import exit_on_sigterm

EVENTS = ["-e", "sched:sched_switch", "-e", "syscalls:sys_exit_epoll_wait", "--filter", 'comm == "wrk" && ret > 0', "-e", "block:block_rq_issue", "-e", "block:block_rq_complete",
          *(word for call in ("fsync", "fdatasync") for edge in ("enter", "exit") for word in ("-e", "syscalls:sys_%s_%s" % (edge, call)))]
LINE = re.compile(r" *(.*?) +(\d+|-1) \[(\d+)\] +([\d.]+): +\w+:(\w+): (.*)")
BLOCK = re.compile(r"(\S+) (\S+) .*\) (\d+) \+ (\d+)")    # device, kind, sector, count
SHOWN_SHARE = 0.2
CAUSE_SHARE = 0.4
SMALL_IO_BYTES = 128 * 1024
BACKGROUND = ("rq-checkpoint runs", "rq-compress runs", "rq-digest runs")
CASES = ("insert_c64", "insert_c1", "queued_c64", "insert_follower_c64")


def read_trace(path):
    """Returns when wrk had responses, the periods of each activity, and the disk's requests as (begin, end, bytes)."""
    responses, activities, requests = [], collections.defaultdict(list), []
    running_since, syncing_since, issued = {}, {}, {}
    text = subprocess.run(["perf", "script", "-i", path, "-F", "comm,tid,cpu,time,event,trace"], capture_output=True, text=True, errors="replace", check=True).stdout
    for found in filter(None, map(LINE.match, text.splitlines())):
        name, thread, core, now, event = found[1], found[2], found[3], float(found[4]), found[5]
        if event == "sched_switch":
            previous = found[6].removeprefix("prev_comm=").partition(" prev_pid")[0]
            if core in running_since and not previous.startswith("swapper"):
                activities["%s runs" % previous].append((running_since[core], now))
            running_since[core] = now
        elif event.startswith("block"):
            device, kind, sector, count = BLOCK.match(found[6]).groups()
            key = (device, "flush" if kind == "FF" else sector)
            if event == "block_rq_issue":
                issued[key] = now
            elif key in issued:
                requests.append((issued.pop(key), now, int(count) * 512))
        elif event == "sys_exit_epoll_wait":
            responses.append(now)
        elif event.startswith("sys_enter"):
            syncing_since[thread] = now
        elif thread in syncing_since:
            activities["%s syncs" % name].append((syncing_since.pop(thread), now))
    return responses, activities, requests


def start(args, folder, stack):
    """Starts one node, or three for a follower's case. Returns the call that runs wrk."""
    if args.case in bench.WRK_CASES:
        server = bench.Server("rq", args.rqd, folder)
        stack.callback(server.stop, False)
        server.load()
        return lambda: server.run(args.case, args, folder)
    servers = bench_cluster.Servers("rq", args.rqd, folder, [])
    stack.callback(servers.kill)
    servers.cluster(3)
    return lambda: bench_cluster.run_case(servers, args.case, args, folder)


def trace(args, folder):
    with contextlib.ExitStack() as stack:
        run = start(args, folder, stack)
        os.sync()
        # The trace stays in memory: writing it to the disk would delay the node's syncs.
        with tempfile.NamedTemporaryFile(dir="/dev/shm") as data:
            with subprocess.Popen(["perf", "record", "-q", "-a", "-k", "monotonic", "-m", "16M", "-o", "-", *EVENTS, "--", "cat"], stdin=subprocess.PIPE, stdout=data), \
                    pauses.watched() as paused:
                result = run()
            responses, activities, requests = read_trace(data.name)
        return result, responses, {"machine paused": paused, "the disk works": [request[:2] for request in requests], **activities}, requests


def cause_of(shares, disk_bytes):
    """The first activity, in this order, that covers much of a stall."""
    large = [name for name, share in shares.items() if share >= CAUSE_SHARE]
    if "machine paused" in large:
        return "machine paused"
    if "the disk works" in large:
        return "disk, small writes" if disk_bytes <= SMALL_IO_BYTES else "disk, large writes"
    if any(name in BACKGROUND for name in large):
        return "rq's background threads"
    if any(name.endswith(" runs") and not name.startswith("rq") for name in large):
        return "other processes"
    return "no single cause"


def main():
    exit_on_sigterm()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rqd", default=os.path.join(HERE, "../../build-package/bin/rqd"))
    parser.add_argument("--case", choices=CASES, default=CASES[0])
    parser.add_argument("--seconds", type=int, default=20)
    parser.add_argument("--stall-ms", type=float, default=10, help="the shortest time without a response that counts as a stall")
    parser.add_argument("--dir", help="parent of the data directory (default: temporary)")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="rq-stalls-", dir=args.dir) as folder:
        result, responses, activities, requests = trace(args, folder)
    stalls = [(begin, end) for begin, end in itertools.pairwise(responses) if end - begin > args.stall_ms / 1000]
    by_cause = collections.defaultdict(list)
    for begin, end in stalls:
        shares = {name: pauses.share([p for p in periods if p[1] > begin and p[0] < end], begin, end) for name, periods in activities.items()}
        sizes = [size for first, last, size in requests if last > begin and first < end]
        by_cause[cause_of(shares, sum(sizes))].append((end - begin) * 1000)
        print("at %6.3f s, %5.1f ms, %d disk requests of %d KiB: %s" %
              (begin - responses[0], (end - begin) * 1000, len(sizes), sum(sizes) // 1024,
               ", ".join("%s %.0f %%" % (name, 100 * share) for name, share in shares.items() if share >= SHOWN_SHARE)))
    for cause, times in sorted(by_cause.items()):
        print("%s: %d stalls, %.0f ms in total, at most %.1f ms" % (cause, len(times), sum(times), max(times)))
    print("%d stalls took %.1f %% of the time. The machine was paused for %.1f %%." %
          (len(stalls), *(100 * pauses.share(periods, responses[0], responses[-1]) for periods in (stalls, activities["machine paused"]))))
    print("wrk: " + ", ".join("%s %s" % (metric, bench.show(value)) for metric, value in result.items()))


if __name__ == "__main__":
    main()
