"""Samples all cores with perf while a load generator runs. Needs root."""

import collections
import re
import subprocess
import tempfile

GENERATORS = ("wrk", "hrana_load")
GROUPS = {"swapper": "idle", **dict.fromkeys(GENERATORS, "load generator"), "rq-proxy": "proxy", "rq-gateway": "gateway", "rq-consensus": "consensus",
          "rq-store": "store: loop", "rq-reader": "store: readers", "rq-writer": "store: writer",
          **dict.fromkeys(("rq-checkpoint", "rq-compress", "rq-digest"), "store: background")}
OTHER, KERNEL, HOTTEST = "other", "kernel, of rq's time", "hottest function outside the kernel, of rq's time"
ROWS = [*dict.fromkeys(GROUPS.values()), OTHER, KERNEL, HOTTEST]
SAMPLE = re.compile(r"^ *(.+?) +([\d.]+): +[0-9a-f]+ (.*) \((.*)\)$", re.M)
Sample = collections.namedtuple("Sample", "thread time function in_kernel")


def record(call):
    # The samples stay in memory: writing them to the disk would delay the nodes' syncs.
    with tempfile.NamedTemporaryFile(dir="/dev/shm") as data:
        with subprocess.Popen(["perf", "record", "-q", "-a", "-e", "cpu-clock", "-F", "1999", "-o", "-", "--", "cat"], stdin=subprocess.PIPE, stdout=data):
            call()
        text = subprocess.run(["perf", "script", "-i", data.name, "-F", "comm,time,ip,sym,dso"], capture_output=True, text=True, errors="replace", check=True).stdout
    return [Sample(thread, float(time), function, "kernel" in file) for thread, time, function, file in SAMPLE.findall(text)]


def profile(call):
    """Returns a percentage for each of ROWS. What the call does before and after the load does not count."""
    samples = record(call)
    times = sorted(sample.time for sample in samples if sample.thread in GENERATORS)
    samples = [sample for sample in samples if times[0] <= sample.time <= times[-1]]
    groups = collections.Counter(GROUPS.get(sample.thread, OTHER) for sample in samples)
    ours = [sample for sample in samples if sample.thread.startswith("rq-")]
    functions = collections.Counter(sample.function for sample in ours if not sample.in_kernel and sample.function != "[unknown]")
    return ({row: 100 * groups[row] / len(samples) for row in ROWS} |
            {KERNEL: 100 * sum(sample.in_kernel for sample in ours) / len(ours), HOTTEST: 100 * max(functions.values()) / len(ours)})
