#!/usr/bin/env python3
"""Generated sessions run on rq and on a SQLite connection, and may differ only as docs/sqlite-differences.md says.

    tests/system/like_sqlite/compare.py --rqd build/bin/rqd --sessions 1000 --protocol websocket

A seed determines a session, whether it goes through rq-proxy, and the settings of its database. A failure is shrunk, and printed
with the arguments that replay it.
"""

import json
import multiprocessing
import os
import shlex
import shutil
import signal
import sys
import time
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from like_sqlite import differences, generator, one_client, plain, two_clients
from like_sqlite.databases import Databases
from like_sqlite.protocols import PROTOCOLS
from like_sqlite.verdict import Verdict, report
from replication.upgrade import RELEASED, build_released
from rqnode import HttpFailure, Node

KINDS = {"sessions": (one_client, generator.session), "pairs": (two_clients, two_clients.pair)}
CASES_PER_NODE = 10000      # they leave about 500 MB of history
ENOUGH_TO_COVER = 3000      # sessions, after which every row of the table must have applied

databases = released = None     # of a worker process


def start_worker(node, proxy, released_node):
    global databases, released
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    databases, released = Databases(node, proxy), released_node and Databases(released_node, released_node)


def run_on(where, kind, protocol, case):
    try:
        return KINDS[kind][0].run(where, PROTOCOLS[protocol], case)
    except (ValueError, KeyError, HttpFailure) as e:
        where.discard()
        return Verdict(("the protocol", "a valid response", cases.stop_text(e)), set(), [], [])


def judge(kind, protocol, case):
    verdict = run_on(databases, kind, protocol, case)
    if released and verdict.refused and not verdict.difference:
        return verdict._replace(difference=one_client.new_refusal(verdict, run_on(released, kind, protocol, case)))
    return verdict


def judge_seed(job):
    kind, protocol, seed = job
    verdict = judge(kind, protocol, KINDS[kind][1](seed))
    return verdict if verdict.difference else verdict._replace(log=[])


def shrink(kind, protocol, case, verdict):
    at = 0
    while True:
        variants = list(enumerate(KINDS[kind][0].smaller(case)))
        for i, variant in variants[at:] + variants[:at]:
            if (found := judge(kind, protocol, variant)).difference:
                at, case, verdict = i, variant, found
                break
        else:
            return case, verdict


def ready(c, server):
    c.nodes.append(server)
    server.start()
    server.wait_ready()
    return server


@contextmanager
def workers(c, count):
    """A pool of processes on new servers, whose data is kept only after a failure."""
    plain.library()
    first, failed = len(c.nodes), c.tally.failed
    node = ready(c, Node(c.args.rqd, c.args.dir, c.args.flag))
    servers = node, rqproxy.started(c, [node]), c.args.released and ready(c, Node(c.args.released, c.args.dir, c.args.flag))
    with ProcessPoolExecutor(count, multiprocessing.get_context("fork"), start_worker, servers) as pool:
        yield pool
    while len(c.nodes) > first and c.tally.failed == failed:
        c.nodes.pop().remove()


def compare(c, pool, kind, protocol, seeds):
    """Returns how many cases used each rule."""
    begin, used, failures = time.monotonic(), Counter(), []
    for seed, verdict in zip(seeds, pool.map(judge_seed, [(kind, protocol, seed) for seed in seeds], chunksize=5)):
        used.update(verdict.used)
        if verdict.difference:
            failures.append((seed, verdict))
    summary = "%s: %d of %d %s differ" % (protocol, len(failures), len(seeds), kind)
    print("%s (%.1f s)" % (summary, time.monotonic() - begin), flush=True)
    c.check(not failures, "%s; seeds %s" % (summary, " ".join(str(seed) for seed, _ in failures[:20])))
    for seed, verdict in failures[:c.args.shrink]:
        case, verdict = pool.submit(shrink, kind, protocol, KINDS[kind][1](seed), verdict).result()
        print("seed %d, shrunk:\n%s\n  replay:   --replay %s" % (seed, report(verdict), shlex.quote(json.dumps([kind, protocol, case]))), flush=True)
    return used


def compare_all(c, kind, count, protocols):
    """Each protocol gets seeds of its own, the same whichever protocols are selected."""
    used = Counter()
    for group in [protocols] if count * len(protocols) <= CASES_PER_NODE else [[protocol] for protocol in protocols]:
        with workers(c, c.args.workers) as pool:
            for protocol in group:
                first = c.args.seed + 1_000_000 * list(PROTOCOLS).index(protocol)
                used += compare(c, pool, kind, protocol, range(first, first + count))
    print("%s with: %s" % (kind, "; ".join("%s %d" % item for item in used.most_common())))
    return used


def the_manual_lists_the_rules(c):
    rows, rules = differences.rows(), differences.rules()
    c.check(rows == rules, "only in %s: %s; only in differences.py: %s" % (differences.PAGE, sorted(rows - rules), sorted(rules - rows)))


def one_client_sees_sqlite(c):
    used = compare_all(c, "sessions", c.args.sessions, c.args.protocol or PROTOCOLS)
    if not c.args.protocol and c.args.sessions * len(PROTOCOLS) >= ENOUGH_TO_COVER:
        unused = differences.rules() - set(used)
        c.check(not unused, "no session had these differences: %s" % sorted(unused))


def two_clients_are_serializable(c):
    protocols = [name for name in c.args.protocol or PROTOCOLS if not name.startswith("stateless")]
    used = compare_all(c, "pairs", c.args.pairs, protocols)
    if c.args.pairs * len(protocols) >= 30:
        c.check(used["two commits"] > used["no commit"], "too few transactions commit: %s" % used)


def replay(c):
    kind, protocol, fields = json.loads(c.args.replay)
    with workers(c, 1) as pool:
        verdict = pool.submit(judge, kind, protocol, KINDS[kind][0].from_json(fields)).result()
    print(report(verdict))
    c.check(not verdict.difference, "rq differs")


def memory_directory():
    """Most of the time would otherwise go to fsync()."""
    has_space = os.access("/dev/shm", os.W_OK) and shutil.disk_usage("/dev/shm").free >= 4 << 30
    return "/dev/shm" if has_space and "RQ_TEST_ON_DISK" not in os.environ else None


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1, help="the first one")
    parser.add_argument("--sessions", type=int, default=40, help="of one client, per protocol")
    parser.add_argument("--pairs", type=int, default=10, help="of transactions, per protocol")
    parser.add_argument("--protocol", action="append", choices=PROTOCOLS, help="default: all")
    parser.add_argument("--released", help="a released version such as 0.6, or the path of its rqd: rq must refuse nothing that it runs correctly")
    parser.add_argument("--workers", type=int, default=3, help="processes, each with its own databases")
    parser.add_argument("--shrink", type=int, default=2, help="how many failures per protocol to shrink and print")
    parser.add_argument("--replay", metavar="JSON", help="runs what a failure has printed")
    args = parser.parse_args()
    args.dir = args.dir or memory_directory()
    if args.released in RELEASED:
        programs = build_released(RELEASED[args.released])
        if programs is None:
            print("SKIP the comparison with version %s: this clone does not have its commit" % args.released)
        args.released = programs and os.path.join(programs, "rqd")
    tests = (replay,) if args.replay else (the_manual_lists_the_rules, one_client_sees_sqlite, two_clients_are_serializable)
    return cases.main(tests, cases.Case, args)


if __name__ == "__main__":
    sys.exit(main())
