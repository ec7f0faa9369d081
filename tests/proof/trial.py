"""One trial: clients work on all nodes while the nemesis strikes, and then everything is checked."""

import contextlib
import itertools
import random
import re
import time
from collections import Counter

from replication import bad_writes
import concurrency
import damaging
import databases
import differing
import load
import security
import tokens
from backups import TARGET, Backups
from check_alarms import DIVERGED, check_alarms, messages
from check_availability import PROXY, check_availability, outages
from cluster_nodes import dump, execute, query, raft_state, wait_for
from connection import CLIENT_TIMEOUT, SERVER_TIMEOUT
from history import ACKED, ADD, APPEND, FAILED, SWAP, TRANSFER, UNKNOWN, WRITE
from members import Members
from nemesis import STOP_SECONDS_MAX, Nemesis
from power import ForgetfulDisks
from proxied import ProxiedWorker
from recovery import Recovery
from rqnode import TIMED, NodeError, Tally, patience
from uneven_writes import LongWrites, Reader

RECOVERY_DEADLINE = 40.0    # after the last fault has ended: a write through every node
GOES_ON_AFTER = 3.0         # of a fault of a minority: somebody takes writes
QUIET_EVERY = 6             # faults; then all is healed and recovery is measured
HEALED_AFTER = 60.0         # a node whose content differs or is damaged, when all other faults have ended
SECOND_FAULTS = ("kill process", "kill node", "stop process", "stop node", "transfer", "kill proxy")      # which may come while another one lasts
NEVER_ON_ITS_OWN = re.compile(r"SIGSEGV|SIGABRT|SIGBUS|Sanitizer|[Aa]ssertion|diverge|"
                              r"(Closing the connection to rq-\w+|Closed a connection of node .*): peer broke")
# A node that gives up its log is filled again by the others, so no client would notice a sync that is missing.
LOG_GIVEN_UP = "joins its cluster again as a new member"


def compare_dumps(dumps):
    """{node: {table: rows}}: one problem for each table that differs from the first node's."""
    names = sorted(dumps)
    problems = []
    for other in names[1:]:
        for table, rows in dumps[names[0]].items():
            theirs = dumps[other].get(table)
            if theirs == rows:
                continue
            problems.append("diverged: table %s: %s has %d rows, %s has %d; first difference %s" % (
                table, names[0], len(rows), other, len(theirs or ()),
                next(((a, b) for a, b in zip(rows, theirs or ()) if a != b), "in the length")))
    return problems


class Trial:
    def __init__(self, args, cluster, disks, clocks, proxy, upgrade, replica, archive):
        self.args = args
        self.cluster = cluster
        self.full = cluster[:len(cluster) - args.witness]     # the nodes that have a database and take requests
        self.disks = disks
        self.clocks = clocks
        self.proxy = proxy
        self.replica = replica
        self.tally = Tally()
        self.rng = random.Random(args.seed)
        self.surprises = Counter()
        self.recovery = []
        self.quiet = []             # the times at which all faults were over
        self.heard = []             # (node, begin, end): a leader reported the witness as present
        self.findings = {}          # workload: what its checker found
        self.failures = []          # all else that is wrong
        self.remarks = []
        self.tenants = [databases.Tenant(name, self.full) for name in ("default", *("tenant%d" % i for i in range(args.databases)))]
        self.lifecycle = databases.Lifecycle(self.full, self.tenants, args.seed, [TARGET]) if args.databases else None
        self.upgrade = upgrade
        self.members = Members(cluster, self.full, replica and replica.node) if "members" in args.operations else None
        self.backups = Backups(self.full, self.tenants, args.seed, self.surprises, lambda: not self.has_old_nodes(), bool(replica)) if "backups" in args.operations else None
        self.long_writes = LongWrites(self.full, args.seed) if "long-writes" in args.operations else None
        self.concurrency = concurrency.Concurrency(self.tenants, args.seed) if "orders" in args.workloads else None
        # A database of an earlier release has no checksums until the scrub has added them.
        can_repair = len(self.full) > 1 and not args.rqlited and not upgrade
        self.damaging = damaging.Damaging(self.full, [tenant.name for tenant in self.tenants], args.seed) if can_repair else None
        self.ancestors = self.lifecycle.ancestors if self.lifecycle else lambda name: []
        self.forced = Recovery(cluster, self.tenants, archive, args.seed) if archive else None
        self.load = self.tokens = None
        self.begin = self.end = time.monotonic()

    def check(self, ok, text):
        if not self.tally.check(ok, text):
            self.failures.append(text)

    def expect(self, ok, text):
        """A promise that rq makes and rqlite doesn't: of rqlite it is only noted."""
        if not self.args.rqlited:
            self.check(ok, text)
        elif not ok:
            self.remarks.append(text)
            print("NOTE " + text, flush=True)

    def setup(self):
        self.cluster.start()
        print("formed after %.2f s" % self.cluster.wait_ready(60, self.full), flush=True)
        self.nemesis = Nemesis(self.cluster, self.full, self.rng, self.disks, self.clocks, not any("-raft-snap" in flag for flag in self.args.flag),
                               self.members, self.upgrade, self.damaging, self.ancestors, self.proxy)
        self.nemesis.choose(self.args.only, self.args.without)
        if not self.nemesis.kinds:
            print("SKIP faults: none of those that were chosen can be made here")
        if self.args.access:
            security.enable_access(self.full[0])
        if self.proxy:
            self.proxy.start()
            self.proxy.wait_ready()
        self.prepare_tenants()
        if self.args.access:
            tenant = self.tenants[-1]
            self.tokens = tokens.Tokens(self.full, [tenant.at(server) for server in (*self.full, self.proxy) if server], tenant.name, self.args.seed, self.surprises, self.members)
        self.load = load.Load([worker for tenant in self.tenants for worker in tenant.workers if worker is not self.prober], self.args.rate)
        self.begin = time.monotonic()
        self.load.start()
        for operator in self.operators():
            operator.start()

    def prepare_tenants(self):
        def workers(tenant, shared, first, direct, proxied, seed):
            shared.joining, shared.has_old_nodes = self.nemesis.joining, self.has_old_nodes
            return [*(load.Worker(first + n, shared, seed) for n in range(direct)),
                    *(ProxiedWorker(first + direct + n, shared, seed, self.proxy, tenant) for n in range(proxied)),
                    *(concurrency.LeaderClient(100 - concurrency.CLIENTS + n, shared, seed, self.full) for n in range(concurrency.CLIENTS if self.concurrency else 0))]
        args, (default, *named) = self.args, self.tenants
        more = [databases.BALLAST] * bool(named) + [tokens.TABLE] * args.access
        shared = default.prepare(args, self.surprises, bad_writes.TABLE, differing.TABLE, *more)
        # What probes for recovery belongs to the history like the rest.
        self.prober = load.Worker(args.clients, shared, args.seed)
        readers = [Reader(args.clients + 1 + i, shared, args.seed) for i in range(len(self.full) if self.long_writes else 0)]
        default.workers = [*workers(default, shared, 0, args.clients - args.proxy, args.proxy, args.seed), *readers, self.prober]
        if self.replica:
            default.workers += self.replica.join(shared, args.clients + 1 + len(self.full), args.seed)
        for i, tenant in enumerate(named, 1):
            # Clients of different databases have the same numbers, and so send the same idempotency keys.
            tenant.workers = workers(tenant, tenant.prepare(args, self.surprises, *more), 2 * len(self.full) - 1,
                                     databases.CLIENTS, databases.PROXIED_CLIENTS if self.proxy else 0, args.seed + i)

    def has_old_nodes(self):
        return bool(self.upgrade and self.upgrade.old)

    def operators(self):
        """The clients other than those of the workloads. Each has start(), stop(), summary() and the event `quit`."""
        return [one for one in (self.concurrency, self.long_writes, self.backups, self.tokens, self.lifecycle, self.replica) if one]

    def history(self):
        return [op for tenant in self.tenants for op in tenant.history()]

    # -- one fault

    def strike(self, elapsed):
        n = self.nemesis
        kind = "upgrade" if self.upgrade and self.upgrade.is_due(elapsed) else n.draw()
        if kind is None:
            time.sleep(1.0)
            return
        if self.args.witness:
            self.look_for_witness()
        if self.lifecycle:
            self.lifecycle.hurry()
            time.sleep(self.rng.uniform(0, 0.03))
        fault = n.strike(kind)
        held = self.rng.uniform(0.2, 2.0) if self.rng.random() < 0.7 else self.rng.uniform(2.0, 8.0)
        held = min(held, self.args.hold)
        if kind.startswith("stop"):
            held = min(held, STOP_SECONDS_MAX)
        if n.chased:
            held = 0
        second = None
        kinds = {k: w for k, w in n.kinds.items() if k in SECOND_FAULTS and not (fault.ends_proxy and "proxy" in k)}
        if kind != "full disk" and not n.chased and kinds and not self.args.only and self.rng.random() < 0.25:
            time.sleep(held / 2)
            held /= 2
            second = n.strike(self.rng.choices(list(kinds), list(kinds.values()))[0])
        time.sleep(held)
        self.watch(fault, second)
        # What was stopped must run again before anything is started anew in its place.
        for one in (second, fault):
            if one and one.undo:
                one.undo()
                one.end = time.monotonic()
        code = getattr(fault, "exit_code", 0)
        self.expect(code == 0 or second, "%s: exit code %s, or processes remain" % (fault.text, code))
        if self.args.verbose:
            print("  %7.2f %s%s, %.1f s" % (fault.begin - self.begin, fault.text,
                                           ", " + second.text if second else "",
                                           time.monotonic() - fault.begin), flush=True)
        if kind.startswith("power"):        # else the next cut finds nothing that was written since this one
            self.recover()
        time.sleep(0 if n.chased else self.rng.uniform(0, 1.0))

    def look_for_witness(self):
        begin = time.monotonic()
        for state in filter(None, map(raft_state, self.full)):
            if state.get("state") == "Leader" and state.get("witness", {}).get("away") is False:
                self.heard.append((self.cluster[-1].node_id, begin, time.monotonic()))

    def watch(self, fault, second):
        """While a minority is away somebody takes writes; no launcher ends by itself."""
        for node in self.cluster:
            if node not in self.nemesis.down:
                self.expect(node.root.poll() is None, "during %s: the launcher of %s ended with %s"
                           % (fault.text, node.node_id, node.root.returncode))
        seconds = time.monotonic() - fault.begin
        if fault.parts_full_nodes and (leaders := self.cluster.leaders()):      # either may lead, and the other one is cut off
            fault.hit = [node for node in self.full if node is not leaders[-1][1]][:1]
        hit = {*fault.hit, *self.nemesis.damaged(), self.nemesis.differs(), self.nemesis.joining()} - {None}
        if second or len(hit) > (len(self.cluster) - 1) // 2 or seconds < GOES_ON_AFTER:
            return
        healthy = [n for n in self.full if n not in hit or fault.parts_full_nodes]
        begin, n, op = time.monotonic(), 0, None
        while time.monotonic() - begin < patience(5.0) and not (op and op.outcome == ACKED):
            op = self.probe(healthy[n % len(healthy)], "500ms" if TIMED else SERVER_TIMEOUT)
            n += 1
        self.expect(op.outcome == ACKED, "during %s: no write acknowledged after %.1f s, last answer "
                   "of %s: %s" % (fault.text, seconds, op.node, op.text))

    def probe(self, node, timeout=SERVER_TIMEOUT):
        """An append that belongs to the history like others."""
        return self.prober.probe(node, timeout)

    def recover(self):
        begin = time.monotonic()
        if self.members:
            self.members.settle()
        for node in self.full:
            while True:
                op = self.probe(node)
                if op.outcome == ACKED:
                    break
                if time.monotonic() - begin > RECOVERY_DEADLINE:
                    self.check(False, "%s takes no write %.0f s after all faults have ended, last "
                               "answer: %s" % (node.node_id, RECOVERY_DEADLINE, op.text))
                    raise NodeError("not recovered")
                time.sleep(0.02)
        self.check(True, "")
        self.recovery.append(time.monotonic() - begin)
        self.nemesis.poisoned = False
        for one in self.nemesis.differing[-1:]:
            self.check(one.over.is_set() or one.wait(HEALED_AFTER), "%s isn't healed %.0f s after all other faults have ended"
                       % (one.victim.node_id, HEALED_AFTER))
        if self.damaging and (lasting := self.damaging.wait(patience(HEALED_AFTER))):
            self.check(False, "repairs: not repaired: %s, %.0f s after all other faults have ended" % (lasting[0].text, HEALED_AFTER))
            raise NodeError("not recovered")
        self.quiet.append(time.monotonic())
        if not self.args.rqlited:   # Otherwise all voters soon have one lineage, and none may diverge for the rest of the trial.
            self.await_verification()

    def await_verification(self):
        """If the voters have only one lineage, they need the replica. So its faults must end, too."""
        def is_verified():
            return all(map(differing.is_independent, self.full))
        with self.replica.fault_lock if self.replica and not is_verified() else contextlib.nullcontext():
            wait_for("all copies to be verified", patience(HEALED_AFTER), is_verified, 0.1)

    # -- the end

    def same_content(self, tenant, when):
        """A strong read makes each node apply everything; then all have the same rows."""
        def dumps():
            for node in tenant.nodes:
                query(node, "SELECT count(*) FROM reg", "strong")
            found = {node.node_id: dump(node, tables) for node in tenant.nodes}
            problems.clear()
            problems.extend(compare_dumps(found))
            return None if problems else found

        problems, when = [], "%s, database %s" % (when, tenant.name)
        tables = (*load.tables(self.args.workloads), *["differing"] * (tenant is self.tenants[0]))
        try:
            found = wait_for("the same content everywhere", 60, dumps, 0.2)
        except NodeError as e:
            self.check(False, "%s: %s: %s" % (when, e, "; ".join(problems[:3])))
            return None
        self.check(True, "")
        for node in tenant.nodes:
            answer = query(node, "PRAGMA integrity_check", "none")
            self.check(answer == [("ok",)], "%s: %s: integrity_check: %s"
                       % (when, node.node_id, answer[:5]))
        return next(iter(found.values()))

    def untried(self):
        """The kinds of operations of which none was acknowledged."""
        return self.prober.shared.kinds.keys() - {(op.workload, op.kind) for op in self.history() if op.outcome == ACKED}

    def has_enough(self):
        return sum(op.outcome == ACKED for op in self.history()) > min(20, self.args.rate / 20) * (self.args.faults or self.args.seconds)

    def check_history(self):
        begin = time.monotonic()
        history = self.history()
        for tenant in self.tenants:
            for name, problems in load.verify(tenant.history(), tenant.rows, self.args.workloads).items():
                self.findings.setdefault(name, []).extend("%s, in %s" % (problem, tenant.name) if self.lifecycle else problem for problem in problems)
        for name, problems in self.findings.items():
            self.tally.check(not problems, "%s: %d problems, first: %s" % (name, len(problems), "\n    ".join(problems[:5])))
        untried = self.untried()
        self.check(not untried, "of these nothing was acknowledged, so nothing is checked: %s" % sorted(untried))
        away = self.nemesis.stopped + [(n.node_id, *t) for t in self.load.stalls for n in self.cluster]
        hung = [op for op in history if op.hung and not any(
            op.node == node and op.begin < end and op.end > since for node, since, end in away)]
        self.expect(not hung, "%d requests got no answer within %.0f s, first: %r"
                   % (len(hung), CLIENT_TIMEOUT, hung[:1]))
        self.check(not self.load.broken, "clients broke: %s" % self.load.broken[:3])
        self.expect(not self.surprises, "answers that no fault explains: %s"
                         % self.surprises.most_common(5))
        print("checked %d operations in %.1f s" % (len(history), time.monotonic() - begin))

    def check_databases(self):
        problems = self.findings["databases"] = self.lifecycle.findings()
        self.tally.check(not problems, "databases: %d problems, first: %s" % (len(problems), "\n    ".join(problems[:5])))
        self.check(self.lifecycle.forks, "no fork was acknowledged, so none is checked")

    def check_operations(self):
        """Also after a trial that has stopped early, since these problems may be the cause."""
        found = {name: part.problems for name, part in (("members", self.members), ("upgrade", self.upgrade), ("concurrency", self.concurrency), ("replica", self.replica),
                                                        ("recovery", self.forced)) if part}
        found |= self.backups.findings() if self.backups else {}
        found |= {"tokens": self.tokens.findings()} if self.tokens else {}
        for name, problems in found.items():
            self.findings[name] = problems
            self.tally.check(not problems, "%s: %d problems, first: %s" % (name, len(problems), "\n    ".join(problems[:5])))

    def check_proxy(self):
        def end_of(fault):
            """These nodes get a new database later."""
            if fault.damage:
                return max(fault.end, *(one.end for one in fault.damage))
            return next(at for at in self.quiet if at > fault.end) if fault.kind in ("differing write", "remove node", "wipe node") else fault.end
        faults = [([node.node_id for node in fault.hit], fault.struck, end_of(fault)) for fault in self.nemesis.faults]
        stalls = [(node.node_id, *times) for times in self.load.stalls for node in self.cluster]
        history, away = self.history(), [(fault.struck, fault.end) for fault in self.nemesis.faults if fault.ends_proxy]
        problems, judged = check_availability(history, outages(faults, history, self.heard) + stalls, min(1, (len(self.cluster) - 1) // 2), away)
        self.findings["availability"] = problems
        self.tally.check(not problems, "availability: %d problems, first: %s" % (len(problems), "\n    ".join(problems[:5])))
        count = Counter(op.outcome for op in history if op.node == PROXY)
        print("through the proxy: %d acked, %d failed, %d unknown; %d autocommit requests while one node was faulty"
              % (count[ACKED], count[FAILED], count[UNKNOWN], judged))
        self.check(count[ACKED], "nothing was acknowledged through the proxy")
        code = self.proxy.stop()
        self.check(code == 0, "rq-proxy: exit code %s, last lines: %s" % (code, self.proxy.log()[-1000:]))

    def check_logs(self):
        """Also after a trial that has stopped early. check_alarms() judges the messages about a divergence that it knows."""
        alarms = self.findings["alarms"] = []
        for node in filter(None, (*self.cluster, self.proxy, self.replica and self.replica.node)):
            with open(node.log_path, "rb") as f:
                log = f.read()
            alarms += ["%s, in the log of %s" % (problem, node.node_id)
                       for problem in check_alarms(log, [cause for victim, cause in self.nemesis.causes() if victim is node], self.ancestors)]
            said, judged = log.decode(errors="replace").splitlines(), {line for _, kind, _, line in messages(log) if kind == DIVERGED}
            lines = [l for l in said if NEVER_ON_ITS_OWN.search(l) and not ("rq-store" in l and "SIGABRT" in l and self.nemesis.count["bad write"])
                     and l not in judged]
            self.check(not lines or not self.nemesis.split, "log of %s: %d lines like %s" % (node.node_id, len(lines), lines[:2]))
            lines = [line for line in said if LOG_GIVEN_UP in line]
            self.check(not lines, "files: given up: %d times by %s, first: %s" % (len(lines), node.node_id, lines[:1]))
        self.tally.check(not alarms, "alarms: %d problems, first: %s" % (len(alarms), "\n    ".join(alarms[:5])))

    def check_comparison(self):
        """The nodes verify all pages, and compare all databases. A fork of a diverged database may be repaired only now."""
        def passes():
            results.append(damaging.comparison(self.full[0]))
            return damaging.is_clean(results[-1])
        results = [None]
        with contextlib.suppress(NodeError):
            wait_for("a comparison that finds nothing", HEALED_AFTER, passes, 0.5)
        self.check(damaging.is_clean(results[-1]), "comparison: in the end: %s" % results[-1])

    def elapsed(self, strikes):
        """The share of the trial that is over."""
        return strikes / self.args.faults if self.args.faults else (time.monotonic() - self.begin) / max(self.args.seconds, 1e-9)

    def run(self):
        self.setup()
        strikes, next_quiet = 0, QUIET_EVERY
        while self.elapsed(strikes) < 1 or self.has_old_nodes():
            self.strike(self.elapsed(strikes))
            strikes += 1
            if strikes >= next_quiet and not self.nemesis.chased:
                next_quiet = strikes + QUIET_EVERY
                self.recover()
                self.progress(strikes)
        self.recover()
        if self.args.faults and not TIMED:
            wait_for("enough acknowledged operations, of every kind", 120, lambda: self.has_enough() and not self.untried(), 0.2)
        if self.upgrade:
            self.upgrade.verify()
        if self.concurrency:
            self.concurrency.await_overlap()
        for operator in self.operators():
            operator.stop()
        self.load.stop()
        if self.concurrency:
            self.concurrency.check_queue()
        self.end = time.monotonic()
        self.progress(strikes)
        for node in (node for tenant in self.tenants for node in tenant.nodes):       # a queue tries its writes again until they are made
            wait_for("an empty queue at " + node.node_id, RECOVERY_DEADLINE, lambda: execute(node, params="queue&wait"), 0.1)
        for tenant in self.tenants:
            tenant.rows = self.same_content(tenant, "in the end")
        if all(tenant.rows for tenant in self.tenants):
            self.check_history()
        if self.replica and self.tenants[0].rows:
            self.replica.verify(self.tenants[0].rows)
        if not self.args.rqlited:
            self.check_comparison()
        if self.lifecycle:
            self.lifecycle.verify("in the end")
        if self.proxy:
            self.check_proxy()
        for one in self.nemesis.differing:
            self.check(not one.problems, "%d wrong values, first: %s" % (len(one.problems), one.problems[:1]))
        self.check(self.has_enough(), "too few operations were acknowledged")
        codes = self.cluster.stop()
        self.expect(all(code == 0 for code in codes), "SIGTERM: exit codes %s, or processes remain" % codes)
        self.cluster.start()
        self.cluster.wait_ready(60, self.full)
        for tenant in self.tenants:
            again = self.same_content(tenant, "after a restart of all")
            self.check(tenant.rows is None or again == tenant.rows, "a restart of all has changed the content of database " + tenant.name)
        if self.lifecycle:
            self.lifecycle.verify("after a restart of all")
            self.check_databases()
        if self.backups:
            self.backups.verify()
        if self.tokens:
            self.tokens.verify()
        if self.forced:
            self.nemesis.allow_snapshots()      # a node that rejoins starts without data
            self.forced.run()
            for tenant in self.tenants:
                self.check(self.same_content(tenant, "after the recoveries") == tenant.rows, "a recovery has changed the content of database " + tenant.name)
            self.check_comparison()
        codes = self.cluster.stop()
        self.expect(all(code == 0 for code in codes), "SIGTERM: exit codes %s, or processes remain" % codes)

    def progress(self, strikes):
        count = Counter(op.outcome for op in self.history())
        print("%4.0f s, %d faults: %d acked, %d failed, %d unknown; slowest recovery %.2f s; %d failures"
        % (time.monotonic() - self.begin, strikes, count[ACKED], count[FAILED], count[UNKNOWN],
                 max(self.recovery, default=0), self.tally.failed), flush=True)

    def summary(self):
        print("  faults: " + ", ".join("%d %s" % (n, k) for k, n in self.nemesis.count.most_common()))
        if self.recovery:
            times = sorted(self.recovery)
            print("  recovery: %d times, median %.2f s, max %.2f s"
            % (len(times), times[len(times) // 2], times[-1]))
        if self.nemesis.differing:
            known = [one.known_after for one in self.nemesis.differing if one.known_after is not None]
            print("  a node differed %d times, and said so %d times, within %.1f s; %d wrong reads until then"
                  % (len(self.nemesis.differing), len(known), max(known, default=0), sum(one.wrong_reads for one in self.nemesis.differing)))
        if self.damaging and self.damaging.all:
            print("  " + self.damaging.summary())
        for operator in self.operators():
            print("  " + operator.summary(self.nemesis.faults))
        if self.forced:
            print("  " + self.forced.summary())
        if isinstance(self.disks, ForgetfulDisks):
            print("  " + self.disks.summary())
        writes = sorted(op.end for op in self.history() if op.outcome == ACKED and op.kind in (WRITE, SWAP, APPEND, ADD, TRANSFER))
        for begin, end in self.load.stalls:
            print("  the test itself did not run for %.2f s from %.2f" % (end - begin, begin - self.begin))
        gaps = sorted(((b - a, a - self.begin) for a, b in itertools.pairwise(writes)), reverse=True)
        print("  longest times without an acknowledged write: %s" % ", ".join(
            "%.2f s from %.2f" % gap for gap in gaps[:5]))
        texts = Counter((op.outcome, re.sub(r"\d{2,}", "N", op.text)) for op in self.history()
                        if op.outcome != ACKED)
        for (outcome, text), n in texts.most_common(12):
            print("  %6d times %s: %s" % (n, outcome, text[:150]))
