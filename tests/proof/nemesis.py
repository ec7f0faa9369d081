"""The faults: what is done to the nodes and the proxy, and how it is undone."""

import contextlib
import os
import signal
import socket
import struct
import threading
import time
from collections import Counter

from replication import bad_writes
import cluster_net
import differing
from replication.clocks import build_clock
from cluster_nodes import LAUNCHER, SERVICES, ask, is_split, processes, signal_all, wait_for
from damaging import has_catalog
from power import ForgetfulDisks
from rqnode import HttpFailure, read_proc

STOP_SECONDS_MAX = 4.5      # silence of a service that its watchdog bears for certain
YEAR = 365 * 86400
NEED_SNAPSHOTS = ("bad write", "remove node", "wipe node")
DURING_REPAIRS = ("kill process", "kill node", "kill all", "power cut", "power cut all", "isolate", "transfer")
BAD_WRITE_SECONDS = 10      # that the sender of one waits
WORDS_OF_STRANGERS = (
    b"GET / HTTP/1.1\r\nHost: x\r\n\r\n", b"SSH-2.0-OpenSSH_9.2\r\n", b"\0" * 100, b"r", b"rqP1",
    # a ClientHello, whole and in half; a record that claims more than it has; an alert
    bytes.fromhex("1603010075010000710303") + bytes(32) + bytes.fromhex("20") + bytes(32)
    + bytes.fromhex("000413011302010000240000000b0009000006") + b"n1.abc" + bytes(8),
    bytes.fromhex("1603010200010001fc0303"), bytes.fromhex("160301ffff010000"), bytes.fromhex("15030300020228"),
    # a frame with the right magic and absurd lengths
    b"rqP1" + bytes.fromhex("0100010000000000ffffffffffffffff0000000000000000"))


def stop_once_started(node):
    """Returns the exit code. SIGTERM kills a launcher that still checks its configuration, so this waits until it handles that."""
    def handles_sigterm():
        with open("/proc/%d/status" % node.root.pid, encoding="ascii") as f:
            masks = [int(line.split()[1], 16) for line in f if line.startswith(("SigBlk", "SigCgt"))]
        return any(mask >> (signal.SIGTERM - 1) & 1 for mask in masks)
    wait_for("the start of " + node.node_id, 30, lambda: node.root.poll() is not None or handles_sigterm(), 0.005)
    return node.stop()


def loop_seconds(proc):
    """The CPU time of a process's main thread, or None if that has no work."""
    now = read_proc(proc.pid)
    with contextlib.suppress(OSError), open("/proc/%d/schedstat" % proc.pid) as f:
        return int(f.read().split()[0]) / 1e9 if now and now.state == "R" else None
    return None


def let_run(procs, seconds):
    """On a busy machine, waits longer, until each process with work has had its share. Without that, its watchdog would rightly end it."""
    before = {proc: used for proc in procs if (used := loop_seconds(proc)) is not None}
    time.sleep(seconds)
    for proc, used in before.items():
        while (now := loop_seconds(proc)) is not None and now - used < seconds / len(procs):
            time.sleep(seconds / 5)


class Clocks:
    """A wall clock for each node that can be moved while the node runs. It is set up before the nodes start."""

    def __init__(self, nodes, folder, is_free):
        """is_free: a clock may be behind, or a year off. Not with certificates, which aren't valid then."""
        library = build_clock(folder)
        self.is_free = is_free
        self.files = {node: os.path.join(folder, "clock-" + node.node_id) for node in nodes}
        sanitizer = "ASAN_OPTIONS=verify_asan_link_order=0:" + os.environ.get("ASAN_OPTIONS", "")
        for node, path in self.files.items():
            with open(path, "wb") as f:
                f.write(bytes(8))
            node.command[:0] = ["env", "LD_PRELOAD=" + library, "CLOCK_AHEAD_FILE=" + path, sanitizer]

    def set(self, node, seconds):
        with open(self.files[node], "r+b") as f:
            f.write(struct.pack("q", seconds))

    def move(self, node, rng, by_years):
        seconds = rng.choice((1, -1) if self.is_free else (1,)) * rng.choice((1, 5, 60, 3600, *[YEAR] * 2 * by_years))
        self.set(node, seconds)
        return seconds


class Fault:
    """What is done to some nodes. hit: those that may stop answering; a minority of hit nodes
    leaves a cluster that goes on. victims: those that it is done to, if they are fewer."""

    def __init__(self, text, hit, undo=None, victims=None):
        self.text = text
        self.hit = hit
        self.victims = [node.node_id for node in victims or hit]
        self.undo = undo
        self.kind = None
        self.damage = []                    # its nodes are faulty until this is over
        self.ends_proxy = False             # so its clients have no server
        self.parts_full_nodes = False       # only the witness connects them, and it forwards no requests
        self.struck = self.begin = self.end = time.monotonic()      # the nemesis set about it; it was in effect; it was undone


class Nemesis:
    """full: the nodes that aren't a witness. disks: of some or all nodes, by the node's number, or None. clocks: a Clocks, or None.
    members: a Members, or None. upgrade: an Upgrade, or None. damaging: a Damaging, or None. ancestors: as for check_alarms().
    proxy: a MortalProxy, or None."""

    def __init__(self, cluster, full, rng, disks, clocks, keeps_log, members, upgrade, damaging, ancestors, proxy):
        self.proxy = proxy
        self.members, self.upgrade, self.damaging, self.ancestors = members, upgrade, damaging, ancestors
        self.keeps_log = keeps_log
        self.chased = None          # a damaging.Damage whose repair the next fault is to interrupt
        self.cluster = cluster
        self.full = full
        self.rng = rng
        self.disks = disks
        self.clocks = clocks
        self.down = set()           # nodes that were killed as a whole
        self.stopped = []           # (node, begin, end): its gateway could not answer
        self.differing = []         # differing.Differing; all but the last are over
        self.poisoned = False       # since the last recovery, a bad write may have left a node waiting for a snapshot
        self.split = is_split(cluster[0])
        self.kinds = {"kill process": 20, "kill node": 16, "kill all": 6, "kill most": 6,
                      "stop process": 12, "stop node": 8, "slow node": 8, "restart": 8, "transfer": 8}
        if cluster.network and len(cluster) > 1:
            self.kinds.update({"isolate": 24, "halves": 8, "one way": 20, "bridge": 12, "flapping": 10})
            if isinstance(cluster.network, cluster_net.PoorNetwork):
                self.kinds["poor links"] = 12
        self.kinds["strangers"] = 10
        if self.split:
            self.kinds["index jump"] = 10
        if self.split and bad_writes.has_compiler() and len(full) > 2:
            self.kinds["bad write"] = 10
            if keeps_log:           # else who is behind may get the database that differs before anybody knows, and two agree
                self.kinds["differing write"] = 10
        if damaging:
            self.kinds["damaged page"] = 30
        if disks:
            self.kinds["full disk"] = 8
        if isinstance(disks, ForgetfulDisks):
            self.kinds.update({"power cut": 16, "power cut all": 12})
        if clocks:
            self.kinds["clock"] = 10
        if clocks and clocks.is_free:
            self.kinds["all clocks"] = 10
        if members:
            self.kinds.update({"remove node": 24, "wipe node": 12})
        if proxy:
            self.kinds.update({"kill proxy": 10, "restart proxy": 5, "stop proxy": 5})
        if proxy and proxy.number is not None:
            self.kinds["cut proxy"] = 20
        self.count = Counter()
        self.faults = []

    # -- whom

    def victim(self):
        """Mostly the leader: losing it is what can go wrong."""
        if self.chased and self.rng.random() < 0.7:
            return self.chased.node
        if self.rng.random() < 0.7:
            found = self.cluster.leaders()
            if found:
                return found[-1][1]
        return self.rng.choice(self.cluster.nodes)

    def service(self):
        return self.rng.choice(SERVICES) if self.split else "all"

    def differs(self):
        """The node that has other content now, or has it replaced."""
        last = self.differing[-1] if self.differing else None
        return None if last is None or last.over.is_set() else last.victim

    def joining(self):
        """The node that was replaced, and may not be a voter yet."""
        return self.members and self.members.joining

    def damaged(self):
        """The nodes with a damaged page."""
        return self.damaging.nodes() if self.damaging else set()

    def causes(self):
        """(node, check_alarms.Cause) for all that the trial has done to databases."""
        return [*((one.victim, one.cause) for one in self.differing), *((one.node, one.cause) for one in (self.damaging.all if self.damaging else ()))]

    def allow_snapshots(self):
        for _, cause in self.causes():
            cause.allow_snapshot()

    def may_need_snapshot(self):
        return not self.keeps_log or self.poisoned or bool(self.joining())

    def damageable(self, node):
        """Its databases that may get a damaged page. A node that needs a snapshot cannot send a copy, so there must be one more then."""
        if node not in self.full or node is self.joining() or self.differs():
            return []
        if not has_catalog(node) and any(one.victim is node for one in self.differing):     # It may replay its whole log, and diverge again.
            return []
        names = self.damaging.choices(node, {self.joining()}, 1 + (not self.keeps_log or self.poisoned))
        return [name for name in names if not self.differing or "default" not in self.ancestors(name)]     # It may have wrong rows on another node.

    def bears_years(self):
        return self.clocks and self.clocks.is_free

    def choose(self, only, without):
        """By words in their names."""
        self.kinds = {k: w for k, w in self.kinds.items() if (not only or any(word in k for word in only)) and not any(word in k for word in without)}

    def draw(self):
        """One node at a time has other content: of two nobody would know which is right. Meanwhile nobody is to need its database."""
        left_out = ("bad write", "differing write") if self.differs() or self.joining() else ()
        if "damaged page" in self.kinds:
            left_out += self._prepare_damage()
        # Amid an upgrade, a diverged node is not repaired. And without its last old member, the cluster would raise its feature level.
        if self.differs() or self.upgrade and self.upgrade.old:
            left_out += ("differing write", "remove node", "wipe node")
        if not self.bears_years():
            left_out += ("all clocks",)
        if self.poisoned:       # If one of the two others diverged now, no majority could tell which to copy.
            left_out += ("differing write",)
        if any(differing.is_unverified_copy(node) for node in self.cluster.nodes):
            left_out += ("differing write",)
        kinds = {k: w for k, w in self.kinds.items() if k not in left_out and (not self.chased or k in DURING_REPAIRS)}
        return self.rng.choices(list(kinds), list(kinds.values()))[0] if kinds else None

    def _prepare_damage(self):
        """Returns the kinds that could leave a database without a healthy copy."""
        if self.chased:
            self.damaging.await_notice(self.chased)
            return ()
        self.damaging.list_databases()
        self.damaging.refresh()
        self.damaging.remember_pages()
        damaged = self.damaged()
        return (*["differing write"] * bool(damaged), *NEED_SNAPSHOTS * (bool(damaged) and len(self.full) - len(damaged) < 2),
                *["damaged page"] * (not any(map(self.damageable, self.full))))

    # -- what

    def strike(self, kind):
        self.count[kind] += 1
        begin = time.monotonic()
        if kind in NEED_SNAPSHOTS:
            self.allow_snapshots()
        fault = getattr(self, "_" + kind.replace(" ", "_"))()
        chases = fault.damage and self.kinds.keys() & set(DURING_REPAIRS) and self.rng.random() < 0.6
        self.chased = fault.damage[0] if chases else None
        fault.kind, fault.struck = kind, begin
        self.faults.append(fault)
        return fault

    def _kill_process(self):
        node = self.victim()
        name = self.rng.choice((*SERVICES, LAUNCHER)) if self.split else "all"
        signal_all(processes(node, name), signal.SIGKILL)
        if name in (LAUNCHER, "all"):
            return self._dead("kill %s of %s" % (name, node.node_id), [node])
        return Fault("kill %s of %s" % (name, node.node_id), [node])

    def _dead(self, text, nodes):
        for node in nodes:
            node.kill_tree()
        self.down.update(nodes)
        return Fault(text, nodes, self.revive)

    def _kill_node(self):
        node = self.victim()
        return self._dead("kill " + node.node_id, [node])

    def _kill_all(self):
        self.cluster.kill()
        return self._dead("kill all", self.cluster.nodes)

    def _kill_most(self):
        nodes = self.rng.sample(self.cluster.nodes, len(self.cluster) // 2 + 1)
        return self._dead("kill " + " ".join(n.node_id for n in nodes), nodes)

    def _stop_process(self):
        return self._stop(self.victim(), self.service())

    def _stop_node(self):
        return self._stop(self.victim(), "all")

    def _stop(self, node, name):
        procs = processes(node, name)
        begin = time.monotonic()
        signal_all(procs, signal.SIGSTOP)

        # Also when what is watched meanwhile takes its time.
        limit = threading.Timer(STOP_SECONDS_MAX, signal_all, (procs, signal.SIGCONT))
        limit.daemon = True
        limit.start()

        def go_on():
            limit.cancel()
            signal_all(procs, signal.SIGCONT)
            if name in ("all", "rq-gateway"):
                self.stopped.append((node.node_id, begin, time.monotonic() + 1.0))
        return Fault("stop %s of %s" % (name, node.node_id), [node] * (node in self.cluster.nodes), go_on, [node])

    def _slow_node(self):
        """It runs for a small part of the time only, as on a host that is overbooked."""
        node = self.victim()
        procs = processes(node, "all")
        asleep = self.rng.choice((0.05, 0.2, 0.45))
        quit_ = threading.Event()

        def stutter():
            while not quit_.is_set():
                let_run(procs, 0.01)
                signal_all(procs, signal.SIGSTOP)
                quit_.wait(asleep)
                signal_all(procs, signal.SIGCONT)
        thread = threading.Thread(target=stutter, daemon=True)
        thread.start()

        def go_on():
            quit_.set()
            thread.join()
        # A slow leader may stay the leader, and then all are slow.
        return Fault("%s runs 10 ms in %d" % (node.node_id, 10 + 1000 * asleep), self.cluster.nodes, go_on, [node])

    def _without_proxy(self, text):
        fault = Fault(text, [], self.proxy.start, [self.proxy])
        fault.ends_proxy = True
        return fault

    def _kill_proxy(self):
        self.proxy.kill_tree()
        return self._without_proxy("kill the proxy")

    def _restart_proxy(self):
        fault = self._without_proxy("SIGTERM to the proxy")
        fault.exit_code = self.proxy.stop()
        return fault

    def _stop_proxy(self):
        """Its requests only take longer."""
        return self._stop(self.proxy, "all")

    def _cut_proxy(self):
        """It silently loses one node or all, in one direction or both. The nodes still reach each other."""
        nodes = self.full if self.rng.random() < 0.2 else [self.victim()]
        out = [(self.proxy.number, self.cluster.index(node)) for node in nodes]
        back = [pair[::-1] for pair in out]
        how, pairs = self.rng.choice((("to", out), ("from", back), ("to and from", out + back)))
        self.cluster.network.cut(pairs)
        return Fault("cut the proxy's links %s %s" % (how, " ".join(node.node_id for node in nodes)), nodes, self.cluster.network.heal, [self.proxy])

    def _power_cut(self):
        return self._without_power([self.victim()])

    def _power_cut_all(self):
        return self._without_power(self.cluster.nodes)

    def _without_power(self, nodes):
        """A machine without power doesn't close its connections either: its links are cut until it is back."""
        network = self.cluster.network
        numbers = [self.cluster.index(node) for node in nodes]
        with self.disks.power_cut(dict(zip(numbers, nodes)), self.rng):
            if network:
                network.cut(cluster_net.both_ways(numbers, set(range(network.size)) - set(numbers)))
            signal_all([p for node in nodes for p in processes(node, "all")], signal.SIGKILL)
        fault = self._dead("power cut of " + " ".join(node.node_id for node in nodes), nodes)

        def back():
            if network:
                network.heal()
            self.revive()
        fault.undo = back
        return fault

    def _clock(self):
        node = self.victim()
        seconds = self.clocks.move(node, self.rng, bool(self.bears_years()))
        return Fault("the clock of %s jumps by %+d s" % (node.node_id, seconds), [node], lambda: self.clocks.set(node, 0))

    def _all_clocks(self):
        """No node can tell that its clock is wrong. Afterwards an operator corrects them, and mostly resets the cluster's clock."""
        seconds, resets = self.rng.choice((YEAR, -YEAR)), self.rng.random() < 0.8
        for node in self.cluster:
            self.clocks.set(node, seconds)

        def correct():
            for node in self.cluster:
                self.clocks.set(node, 0)
            with contextlib.suppress(HttpFailure):
                if resets:
                    ask(self.rng.choice(self.full), "POST", "/clock/reset", timeout=3.0)
        return Fault("all clocks jump by %+d s" % seconds, [], correct)

    def _index_jump(self):
        """As before the load of an archive. It is refused while a member is old."""
        with contextlib.suppress(HttpFailure):
            ask(self.rng.choice(self.full), "POST", "/log/jump?timeout=2s", timeout=3.0)
        return Fault("the log index jumps", [], None)

    def _restart(self, node=None):
        node = node or self.victim()
        code = stop_once_started(node)
        self.down.add(node)
        fault = Fault("SIGTERM to " + node.node_id, [node], self.revive)
        fault.exit_code = code
        return fault

    def _upgrade(self):
        node = self.rng.choice(self.upgrade.old)
        code = stop_once_started(node)
        self.upgrade.install(node)
        self.down.add(node)
        fault = Fault("upgrade of " + node.node_id, [node], self.revive)
        fault.exit_code = code
        return fault

    def _remove_node(self):
        self.members.settle()
        node = self.victim()
        self.members.remove(node, self.rng)

        def add_again():
            self.members.wipe(node)
            node.start()
        return Fault("removal of " + node.node_id, [node], add_again)

    def _wipe_node(self):
        """It loses its disk while it is a voter."""
        self.members.settle()
        node = self.victim()
        self.members.wipe(node)
        return self._dead("wipe of " + node.node_id, [node])

    def _transfer(self):
        node = self.victim()
        try:
            ask(node, "POST", "/leader", timeout=3.0)
        except HttpFailure:
            pass
        return Fault("transfer", [])

    def _network(self, text, pairs, hit):
        self.cluster.network.cut(pairs)
        fault = Fault(text, hit, self.cluster.network.heal)
        fault.parts_full_nodes = len(self.full) < len(self.cluster) and all(self.cluster[i] in self.full for pair in pairs for i in pair)
        return fault

    def _isolate(self):
        i = self.cluster.index(self.victim())
        rest = [j for j in range(len(self.cluster)) if j != i]
        return self._network("isolate n%d" % (i + 1), cluster_net.both_ways([i], rest),
                             [self.cluster[i]])

    def _halves(self):
        numbers = list(range(len(self.cluster)))
        self.rng.shuffle(numbers)
        few, most = numbers[:len(numbers) // 2], numbers[len(numbers) // 2:]
        return self._network("cut off " + " ".join("n%d" % (i + 1) for i in few),
                             cluster_net.both_ways(few, most), [self.cluster[i] for i in few])

    def _one_way(self):
        """One node isn't heard by the others, or hears nothing, or one link has one direction."""
        i = self.cluster.index(self.victim())
        rest = [j for j in range(len(self.cluster)) if j != i]
        form = self.rng.randrange(3)
        if form == 2:
            rest = [self.rng.choice(rest)]
        pairs = {(j, i) if form == 1 else (i, j) for j in rest}
        return self._network("cut one way " + " ".join("n%d>n%d" % (a + 1, b + 1) for a, b in pairs),
                             pairs, [self.cluster[i]])

    def _bridge(self):
        """Two groups that don't hear each other, and one node between that hears all."""
        numbers = list(range(len(self.cluster)))
        self.rng.shuffle(numbers)
        middle, rest = numbers[0], numbers[1:]
        one, two = rest[:len(rest) // 2], rest[len(rest) // 2:]
        return self._network("bridge over n%d" % (middle + 1), cluster_net.both_ways(one, two),
                             [self.cluster[i] for i in one])

    def _flapping(self):
        """A node comes and goes, faster than anybody notices for certain."""
        i = self.cluster.index(self.victim())
        pairs = cluster_net.both_ways([i], [j for j in range(len(self.cluster)) if j != i])
        quit_ = threading.Event()
        times = [self.rng.uniform(0.02, 0.6) for _ in range(40)]

        def flap():
            for n, seconds in enumerate(times):
                self.cluster.network.cut(pairs if n % 2 == 0 else ())
                if quit_.wait(seconds):
                    break
        thread = threading.Thread(target=flap)
        thread.start()

        def heal():
            quit_.set()
            thread.join()
            self.cluster.network.heal()
        return Fault("n%d flaps" % (i + 1), [self.cluster[i]], heal)

    def _poor_links(self):
        loss, ms = self.rng.choice(((0.15, 0), (0.05, 30), (0.15, 30), (0, 60)))
        self.cluster.network.poor(loss, ms, ms / 5)
        # Who waits for the network is nobody's minority.
        return Fault("links lose %d %%, take %d ms" % (100 * loss, ms), self.cluster.nodes, self.cluster.network.poor)

    def _strangers(self):
        """Scans and other protocols on every node's Raft port; some say half a sentence and stay."""
        kept = []
        for node in self.cluster:
            for n in range(24):
                try:
                    s = socket.create_connection((node.host, node.raft_port), 0.2)
                    s.settimeout(0.2)
                    s.sendall(self.rng.choice(WORDS_OF_STRANGERS) if n % 3 else self.rng.randbytes(self.rng.randrange(1, 4000)))
                except OSError:
                    continue
                if n % 2:
                    s.close()
                else:
                    kept.append(s)
        return Fault("strangers", [], lambda: [s.close() for s in kept])

    def _bad_write(self):
        """It ends stores, or would keep them for ever: until all have left it out, nobody goes on."""
        victim = self.victim()
        what, statement = bad_writes.draw(self.rng, victim)
        self.poisoned = True
        bad_writes.send(self.rng.choice(self.cluster.nodes), statement, BAD_WRITE_SECONDS)
        return Fault("a write that " + what, self.cluster.nodes)

    def _differing_write(self):
        """It comes to something else on one node. That goes on beside the next faults; recover() waits for its end."""
        victim, form = self.victim(), self.rng.choice(differing.WRITES)
        self.differing.append(differing.Differing(self.cluster.nodes, victim, len(self.differing), form, not self.may_need_snapshot()))
        return Fault("a write that comes to something else on " + victim.node_id, [victim])

    def _damaged_page(self):
        """It lasts during the next faults; recover() waits for its end. A node that restarts has no page in its caches."""
        node, how = self.victim(), self.rng.choice(("running", "running", "killed", "stopped"))
        if not self.damageable(node):
            node = self.rng.choice(list(filter(self.damageable, self.full)))
        names, fault = self.damageable(node), Fault("", [node])
        if how == "killed":
            fault = self._dead("", [node])
        elif how == "stopped":
            fault = self._restart(node)
        fault.damage = self.damaging.strike(node, names, not self.may_need_snapshot())
        fault.text = "damage while %s: %s" % (how, "; ".join(one.text for one in fault.damage) or "none")
        return fault

    def _full_disk(self):
        number = self.rng.randrange(len(self.disks.places))
        if self.members:
            self.members.wait_started(self.cluster[number])
        self.disks.fill(number)
        return Fault("full disk of n%d" % (number + 1), self.cluster.nodes, lambda: self.disks.free(number), [self.cluster[number]])

    # -- back

    def revive(self):
        for node in sorted(self.down, key=lambda n: n.node_id):
            node.start()
        self.down.clear()
