"""Attributes each slow Kubernetes write to causes that are measured independently of it (docs/internals/tools.md#rq-kine)."""

import contextlib
import glob
import threading
import time

from cluster_nodes import Refused, execute
from rqnode import HttpFailure

SLOW = 2.0          # seconds. A slower write needs causes
UNEXPLAINED = 1.0   # for all but this much of its time
SAMPLE = 0.1
STALL = 0.4         # a direct write to rq, or a sleep, that takes longer is a cause


def reconnect_delay(down):
    """When gRPC has reconnected at the latest, if the port was closed for so long: 1 s, then 1.6 times as long, with 20% jitter."""
    earliest, latest, step = 0.0, 0.0, 1.0
    while earliest < down:
        earliest, latest, step = earliest + 0.8 * step, min(latest, down) + 1.2 * step, 1.6 * step
    return latest


def covered(begin, end, spans):
    """The seconds between begin and end that lie in any of the spans."""
    total = 0.0
    for first, last in sorted(spans):
        first, last = max(first, begin), min(last, end)
        if last > first:
            total, begin = total + last - first, last
    return total


def cpu_waits(program):
    """By thread: the seconds that it has been runnable without a CPU."""
    found = {}
    for path in glob.glob("/proc/%d/task/*/schedstat" % program.process.pid):
        with contextlib.suppress(OSError, IndexError), open(path, encoding="utf-8") as f:
            found[path] = int(f.read().split()[1]) / 1e9
    return found


class Causes:
    """A side is an API server with its rq-kine. `sides` has these two programs for each."""

    def __init__(self, nodes, sides):
        self.spans = []     # cause, side or None for both, begin, end
        self.ending = threading.Event()
        execute(nodes[0], "CREATE TABLE probe(id INTEGER PRIMARY KEY)")
        self.threads = [threading.Thread(target=self.probe_rq, args=(nodes,), daemon=True),
                        threading.Thread(target=self.probe_machine, args=(sides,), daemon=True)]
        for thread in self.threads:
            thread.start()

    def stop(self):
        self.ending.set()
        for thread in self.threads:
            thread.join()

    def probe_rq(self, nodes):
        turn = 0
        while not self.ending.wait(SAMPLE):
            begin = time.monotonic()
            while not self.ending.is_set():
                try:
                    execute(nodes[turn % len(nodes)], "REPLACE INTO probe VALUES(1)")
                    break
                except (HttpFailure, Refused):
                    turn += 1
                    time.sleep(0.02)
            if time.monotonic() - begin > STALL:
                self.spans.append(("rq took no writes", None, begin, time.monotonic()))

    def probe_machine(self, sides):
        before, begin = {}, time.monotonic()
        while not self.ending.wait(SAMPLE):
            end = time.monotonic()
            if end - begin > SAMPLE + STALL:
                self.spans.append(("the machine paused", None, begin, end))
            for side, programs in enumerate(sides):
                waits = {path: seconds for program in programs for path, seconds in cpu_waits(program).items()}
                longest = max((seconds - before.get(path, 0.0) for path, seconds in waits.items()), default=0.0)
                self.spans.append(("waiting for a CPU", side, max(begin, end - longest), end))
                before.update(waits)
            begin = end

    def restart(self, side, kine):
        """Kills and starts an rq-kine. Its wait for rq is no cause of its own: the port is open by then."""
        begin = time.monotonic()
        kine.stop()
        kine.start()
        closed = kine.listening_at - begin
        self.spans += [("rq-kine restarted", side, begin, kine.listening_at), ("gRPC's backoff", side, kine.listening_at, begin + reconnect_delay(closed))]

    def explain(self, side, begin, end):
        """The seconds that no cause covers, and a line that lists the causes."""
        spans = {}
        for cause, whose, first, last in list(self.spans):
            if whose in (None, side):
                spans.setdefault(cause, []).append((first, last))
        rest = end - begin - covered(begin, end, [span for some in spans.values() for span in some])
        shares = ["%s %.1f s" % (cause, seconds) for cause, some in spans.items() if (seconds := covered(begin, end, some)) >= 0.05]
        return rest, "a write of %.1f s: %s" % (end - begin, ", ".join([*shares, "no known cause %.1f s" % rest]))
