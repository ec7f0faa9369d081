"""A control for latency measurements: finds the periods in which a core of the machine ran nothing.

One process per core sleeps briefly, again and again, at real-time priority. No ordinary process can delay it. So a late wake-up is a pause of the
machine, such as a hypervisor causes. Without root, the processes have normal priority and report too much.
"""

import contextlib
import multiprocessing
import os
import time

SLEEP_S = 0.002     # shorter sleeps would be a load of their own
LATE_S = 0.0015


def watch(core, stop, found):
    os.sched_setaffinity(0, {core})
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(50))
    pauses, last = [], time.monotonic()
    while not stop.value:
        time.sleep(SLEEP_S)
        now = time.monotonic()
        if now - last > SLEEP_S + LATE_S:
            pauses.append((last + SLEEP_S, now))
        last = now
    found.put(pauses)


@contextlib.contextmanager
def watched():
    """Yields a list. After the block, it has the begin and end of each pause, by the monotonic clock."""
    forking = multiprocessing.get_context("fork")
    stop, found, pauses = forking.RawValue("b", 0), forking.Queue(), []
    watchers = [forking.Process(target=watch, args=(core, stop, found)) for core in os.sched_getaffinity(0)]
    for watcher in watchers:
        watcher.start()
    try:
        yield pauses
    finally:
        stop.value = 1
        for _ in watchers:
            pauses += found.get()
        for watcher in watchers:
            watcher.join()


def share(periods, begin, end):
    """The part of the time from begin to end that any of the periods covers."""
    covered, until = 0.0, begin
    for first, last in sorted(periods):
        first, last = max(first, until), min(last, end)
        if last > first:
            covered, until = covered + last - first, last
    return covered / (end - begin)
