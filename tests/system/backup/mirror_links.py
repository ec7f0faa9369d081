#!/usr/bin/env python3
"""rqctl mirror on a metered link: transfers resume, updates are incremental, and an idle mirror is silent.

The checks count bytes, requests and connections. mirror_faults.py has the seeded test.
"""

import contextlib
import glob
import itertools
import os
import random
import ssl
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import named_form
from backup import documents, mirror_devices
from backup.mirror import LONG
from cluster_nodes import PATIENT, ask, document, led, query, wait_for
from http_api.http_tls import documented_commands, make_certificates
from replication import database_snapshots, snapshots

ROWS = 20_000               # 4.5 MB, and 1.6 MB compressed
INTERRUPTIONS = 4
WRITES = 20                 # that a mirror misses. They change about 25 pages
PAGES_BYTES = 80_000        # to catch up with them: those pages, compressed, and a search for them
DELTAS_BYTES = 20_000       # the same, if the history has the old pages
FAKETIME = next(iter(glob.glob("/usr/lib/*/faketime/libfaketime.so.1")), None)


@contextlib.contextmanager
def writing(write, pause):
    """Calls write() repeatedly. Yields the list of its results."""
    done, results, errors = threading.Event(), [], []

    def repeat():
        try:
            while not done.wait(pause):
                results.append(write())
        except cases.STOPS as e:
            errors.append(e)
    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield results
    finally:
        done.set()
        thread.join()
    if errors:
        raise errors[0]


def cut(device):
    device.link.cut()
    device.link.heal()


def kill(device):
    time.sleep(2.2)         # a mirror saves its progress every second or two
    device.kill()
    cut(device)
    device.start()


def interrupted(c, device, index, size, interrupt):
    """Returns the bytes that the device needs to reach the index, if a transfer of `size` bytes is interrupted several times."""
    before = device.link.carried
    device.link.stall_at = before + size // (INTERRUPTIONS + 1)
    device.start()
    for left in reversed(range(INTERRUPTIONS)):
        c.need(not device.wait(index, or_stall=True), "the transfer ended before it was interrupted")
        time.sleep(0.1)     # for the mirror to process what has arrived
        device.link.stall_at = device.link.carried + size // (INTERRUPTIONS + 1) if left else None
        interrupt(device)
    device.wait(index)
    return device.link.carried - before


def transfers_resume(c, has_writer=False):
    """The first copy, and then a catch-up that replaces most of the data."""
    node, rng = c.node("n1"), random.Random(1)
    index = c.loaded([node], 2 * ROWS)
    steady, devices = c.device([node]), {cut: c.device([node]), kill: c.device([node])}
    for what in ("first copy", "catch-up"):
        size = steady.catch_up(index)
        steady.kill()
        for interrupt, device in devices.items():
            with writing(lambda: documents.scatter(node, rng, 2, 2 * ROWS), 0.2 if has_writer else 10 * LONG) as writes:
                used = interrupted(c, device, index, size, interrupt)
            c.at_most(used, 1.25 * size + 10_000 * len(writes), "bytes for a %s of %d, with %d %ss" % (what, size, INTERRUPTIONS, interrupt.__name__))
            device.wait(documents.insert(node, rng))
            c.is_equal(device, node)
            device.kill()
        index = documents.write(node, "UPDATE doc SET body = json_quote(hex(randomblob(length(body) / 2 - 1)))")


def transfers_resume_during_writes(c):
    transfers_resume(c, has_writer=True)


def a_hot_set_does_not_starve_a_slow_link(c):
    """3 MB are rewritten every second, and the link needs two seconds for them."""
    node, size, parts = c.node("n1"), 3_000_000, itertools.cycle(range(10))
    c.loaded([node], ROWS // 10)
    documents.write(node, "CREATE TABLE hot(id INTEGER PRIMARY KEY, v)", "INSERT INTO hot SELECT id, randomblob(4000) FROM doc LIMIT %d" % (size // 4000))
    device = c.device([node])
    device.link.bytes_per_s = size // 2
    with writing(lambda: documents.write(node, ["UPDATE hot SET v = randomblob(4000) WHERE id % 10 = ?", next(parts)]), 0.1) as writes:
        wait_for("a write", LONG, lambda: writes)
        device.start()
        for what in ("the first copy", "an update", "another update"):
            index, before = device.index(), device.link.carried
            wait_for(what, 2 * LONG, lambda: device.index() > index or device.link.carried - before > 6 * size)
            c.at_most(device.link.carried - before, 6 * size, "bytes for " + what)
    device.link.bytes_per_s = 0
    device.wait(writes[-1])
    c.is_equal(device, node)


def restart(node, end):
    end()
    node.start()
    node.wait_ready(LONG)


def misses_writes(c, device, node, what, limit, event=lambda: None, serving=None, base=""):
    """The mirror is offline during some writes and the event. It then catches up from `serving`."""
    device.kill()
    time.sleep(0.1)         # the history merges states that are less than 20 ms apart
    index = documents.scatter(node, random.Random(what), WRITES, ROWS, base=base)
    event()
    device.nodes = [serving or node]
    c.at_most(device.catch_up(index), limit, "bytes after " + what)
    c.is_equal(device, serving or node)


def updates_stay_incremental(c, has_history=True):
    nodes = list(c.started(3))
    led(nodes)
    c.loaded(nodes, ROWS)
    document(ask(nodes[0], "PUT" if has_history else "DELETE", "/db/history"))
    device, limit = c.device(nodes[:1]), DELTAS_BYTES if has_history else PAGES_BYTES
    c.check(device.catch_up(documents.insert(nodes[0], random.Random(2))) > 10 * PAGES_BYTES, "the first copy is much larger than the limits")
    first, second, third = nodes

    def restarted(end):
        restart(first, end)
        led(nodes)
    misses_writes(c, device, first, "being offline", limit)
    misses_writes(c, device, first, "a restart of the node", limit, lambda: restarted(first.stop))
    misses_writes(c, device, first, "a kill of the node", PAGES_BYTES, lambda: restarted(first.kill_tree))   # which may lose recent history
    misses_writes(c, device, first, "a move to another node", limit, serving=second)
    device.wait(documents.write(second, "DELETE FROM doc WHERE id BETWEEN 5000 AND 9000"))
    misses_writes(c, device, second, "deletes and a move to another node", limit, serving=third)

    device.kill()
    leader = led(nodes)
    others = [node for node in nodes if node is not leader]
    device.nodes = [leader, *others]
    device.catch_up(documents.insert(leader, random.Random(3)))
    before = device.link.carried
    leader.kill_tree()
    device.wait(documents.insert(led(others), random.Random(4)))
    c.at_most(device.link.carried - before, limit, "bytes for a failover under a running mirror")
    c.check(mirror_devices.content(device.file) == mirror_devices.content(device.backup(others[0])), "the file differs after the failover")


def updates_stay_incremental_without_history(c):
    updates_stay_incremental(c, has_history=False)


def a_node_that_got_a_snapshot(c):
    nodes = list(c.started(3, snapshots.SMALL))
    leader = led(nodes)
    away = next(node for node in nodes if node is not leader)
    device = c.device([leader])
    device.catch_up(c.loaded(nodes, ROWS))
    away.stop()

    def install_snapshot():
        index, others = snapshots.last_index(leader), [node for node in nodes if node is not away]
        ask(leader, "PUT", "/databases/filler")
        wait_for("the log to be dropped", LONG, lambda: documents.write(leader, "CREATE TABLE IF NOT EXISTS t(v)", ["INSERT INTO t VALUES(length(?))", os.urandom(131072).hex()],
                                                                        base="/databases/filler") and all(snapshots.first_index(node) > index + 1 for node in others))
        away.start()
        c.need(away.log_says(database_snapshots.SEEDED), "the node gets a snapshot")
        away.wait_ready(LONG)
    misses_writes(c, device, leader, "a move to a node that got a snapshot", PAGES_BYTES, install_snapshot, serving=away)


@named_form.default_only("it creates its own named databases")
def a_database_that_was_closed(c):
    node, base, rng = c.node("n1", prefix=mirror_devices.FEW_FILES), "/databases/shop", random.Random(5)
    node.wait_ready()
    ask(node, "PUT", base)
    documents.load(node, ROWS, base)
    device = c.device([node], database="shop")
    device.catch_up(documents.insert(node, rng, base=base))
    for method, limit in (("PUT", DELTAS_BYTES), ("DELETE", PAGES_BYTES)):
        document(ask(node, method, base + "/db/history"))
        device.wait(documents.insert(node, rng, base=base))
        before = device.link.carried
        c.close_database(node)
        device.wait(documents.insert(node, rng, base=base))
        c.at_most(device.link.carried - before, limit // 4, "bytes for an insert that reopens the database")
        misses_writes(c, device, node, "%s /db/history and a close" % method, limit, lambda: c.close_database(node), base=base)


def interval_and_heartbeat(c):
    node, rng = c.node("n1"), random.Random(6)
    index = c.loaded([node], 100)
    device = c.device([node], "--interval", "1s", "--heartbeat", "1s")
    device.catch_up(index)
    begin, before, states = time.monotonic(), len(device.requests), set()
    for _ in range(60):
        index = documents.insert(node, rng)
        states.add(device.index())
        time.sleep(0.04)
    device.wait(index)
    seconds = time.monotonic() - begin
    c.at_most(len(states), 2 + seconds, "states in %.1f s" % seconds)
    c.at_most(len(device.requests) - before, 2 * (1 + seconds), "requests in %.1f s" % seconds)

    begin, before, connections = time.monotonic(), len(device.requests), len(device.link.dialed)
    wait_for("three heartbeats", LONG, lambda: len(device.requests) >= before + 3)      # the default heartbeat takes longer than this wait
    c.check(time.monotonic() - begin > 1.5, "three heartbeats within %.1f s" % (time.monotonic() - begin))
    c.check(len(device.link.dialed) == connections, "heartbeats use new connections")


def attempts_back_off(c):
    node, seconds = c.node("n1"), c.args.outage
    index = c.loaded([node], 100)
    devices = [c.device([node]) for _ in range(6)]
    for device in devices:
        device.catch_up(index)
    begin = time.monotonic()
    for device in devices:
        device.link.cut()
    index = documents.insert(node, random.Random(7))
    time.sleep(seconds)
    last = [device.link.dialed[-1] for device in devices]
    c.check(max(last) - min(last) > 0.1, "the mirrors retry in step: %s" % last)
    for device in devices:
        c.at_most(sum(begin + seconds / 2 < at < begin + seconds for at in device.link.dialed), 8, "attempts in the outage's second half")
        device.link.heal()
    for device in devices:
        device.wait(index)


@named_form.default_only("it creates its own named databases")
def idle_mirrors_are_silent(c):
    node = c.node("n1", *PATIENT)
    node.wait_ready()
    devices = [c.device([node]), c.device([node], database="shop")]
    ask(node, "PUT", "/databases/shop")
    for device in devices:
        device.catch_up(documents.write(node, "CREATE TABLE t(v)", base=device.base()))
    for number, (idle, busy) in enumerate((devices, devices[::-1])):
        idle.wait(documents.write(node, "INSERT INTO t VALUES(1)", base=idle.base()))
        begin, before = time.monotonic(), len(idle.requests)
        ask(node, "PUT", "/databases/new%d" % number)
        ask(node, "POST", "/consistency")   # which appends entries to every database
        for _ in range(25):
            busy.wait(documents.write(node, "INSERT INTO t VALUES(1)", base=busy.base()))
            time.sleep(0.1)
        # The request that begins the wait may have been sent after `before`.
        c.at_most(len(idle.requests) - before, 1 + (time.monotonic() - begin) // 40, "requests of an idle mirror of %s" % (idle.database or "default"))
    for device in devices:
        c.is_equal(device, node)


def stalled_first_copies_block_nothing(c):
    node = c.node("n1")
    index = c.loaded([node], 2 * ROWS)
    devices = [c.device([node]) for _ in range(24)]
    for device in devices:
        device.link.stall_at = 200_000
        device.start()
    for device in devices:
        c.need(not device.wait(index, or_stall=True), "the first copy ended before the stall")
    index = documents.insert(node, random.Random(8))
    c.check(query(node, "SELECT count(*) FROM doc") == [(2 * ROWS + 1,)], "a query")
    c.check(ask(node, "POST", "/snapshot").status < 300, "a checkpoint")
    near = c.device([node])
    near.catch_up(index)
    c.is_equal(near, node)
    for device in devices:
        device.link.heal()
    c.is_equal(near, node)      # a backup, while they all continue
    for device in devices:
        device.wait(index)
        c.check(mirror_devices.pages(device.file) == mirror_devices.pages(near.file), "%s differs" % device.file)


def node_with_tls(c):
    """Returns the node, and a function that gives the paths of its certificate files."""
    node = c.node("n1", start=False)
    path = make_certificates(os.path.join(node.work_dir, "tls"))
    node.command[-1:-1] = ["-http-cert", path("http-cert.pem"), "-http-key", path("http-key.pem")]
    node.tls = ssl.create_default_context(cafile=path("http-ca.pem"))
    node.start()
    return node, path


def blames_the_clock(c, device, command):
    device.run(command)
    wait_for("a message about the clock", LONG, lambda: "clock" in device.log())
    c.check(device.process.poll() is None, "the mirror keeps trying: %s" % device.log())


def a_wrong_clock(c):
    """The device boots in the past without a file, and then in the future with one."""
    node, path = node_with_tls(c)
    index, device, clock = c.loaded([node], 100), c.device([node]), path("clock")

    def set_clock(offset):
        with open(clock + ".new", "w") as f:
            f.write(offset + "\n")
        os.rename(f.name, clock)
    for offset in ("-50y", "+5y"):
        set_clock(offset)
        blames_the_clock(c, device, ["env", "LD_PRELOAD=" + FAKETIME, "FAKETIME_TIMESTAMP_FILE=" + clock, "FAKETIME_NO_CACHE=1", "FAKETIME_DONT_FAKE_MONOTONIC=1",
                                     "NO_FAKE_STAT=1", "ASAN_OPTIONS=verify_asan_link_order=0", device.rqctl, "-H", node.own_url(), "-c", path("http-ca.pem")])
        c.check(device.index() < index, "the mirror accepts the certificate at %s" % offset)
        set_clock("+0")
        device.wait(index)
        c.is_equal(device, node)
        device.kill()
        os.unlink(device.file + ".log")
        index = documents.insert(node, random.Random(9))


def a_certificate_from_the_future(c):
    """What a device with a late clock sees. Unlike the previous case, this works with static programs."""
    node, path = node_with_tls(c)
    index, device = c.loaded([node], 100), c.device([node])

    def sign(**environment):
        command, = (line for line in documented_commands().splitlines() if "-out http-cert.pem" in line)
        subprocess.run(command, shell=True, cwd=path(""), env={**os.environ, **environment}, check=True, capture_output=True)
        node.start()
    node.stop()
    sign(LD_PRELOAD=FAKETIME, FAKETIME="+30d")
    blames_the_clock(c, device, [device.rqctl, "-H", node.own_url(), "-c", path("http-ca.pem")])
    node.stop()
    sign()
    device.wait(index)


def why_skipped(test, args):
    if test in (a_wrong_clock, a_certificate_from_the_future) and FAKETIME is None:
        return "libfaketime isn't installed"
    if test is a_wrong_clock and "libc.so" not in subprocess.run(["ldd", os.path.join(os.path.dirname(args.rqd), "rqctl")], capture_output=True, text=True, check=False).stdout:
        return "libfaketime needs a dynamically linked rqctl"
    return None


def short_connections_suffice(c):
    """Each one ends after 40 kB."""
    node = c.node("n1")
    index = c.loaded([node], ROWS // 10)
    device = c.device([node])
    device.link.connection_bytes = lambda: 40_000
    c.at_most(device.catch_up(index), 500_000, "bytes for a first copy of 160 kB")
    device.wait(documents.write(node, "UPDATE doc SET body = hex(randomblob(80))"))
    c.is_equal(device, node)


def another_database_is_not_downloaded(c):
    first, second = c.node("n1"), c.node("other")
    index = c.loaded([first], ROWS // 10)
    c.loaded([second], ROWS // 10)
    for _ in range(5):
        documents.write(second, "UPDATE doc SET body = hex(randomblob(80))")
    device = c.device([first])
    device.catch_up(index)
    device.kill()
    device.nodes = [second]
    device.start()
    wait_for("the refusal", LONG, lambda: "--replace" in device.log())
    attempts = len(device.requests)
    wait_for("another attempt", LONG, lambda: len(device.requests) > attempts)
    before, attempts = device.link.carried, len(device.requests)
    wait_for("four more attempts", LONG, lambda: len(device.requests) >= attempts + 4)
    c.at_most((device.link.carried - before) // (len(device.requests) - attempts), 2000, "bytes of an attempt")


TESTS = [short_connections_suffice, another_database_is_not_downloaded,
         transfers_resume, transfers_resume_during_writes, a_hot_set_does_not_starve_a_slow_link, updates_stay_incremental, updates_stay_incremental_without_history,
         a_node_that_got_a_snapshot, a_database_that_was_closed, interval_and_heartbeat, attempts_back_off, idle_mirrors_are_silent, stalled_first_copies_block_nothing,
         a_wrong_clock, a_certificate_from_the_future]

if __name__ == "__main__":
    parser = mirror_devices.arguments(__doc__)
    parser.add_argument("--outage", type=int, default=12, help="seconds during which the attempts must back off")
    options = parser.parse_args()
    sys.exit(cases.main(TESTS, mirror_devices.Case, options, lambda test: why_skipped(test, options)))
