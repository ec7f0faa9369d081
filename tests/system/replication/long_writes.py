#!/usr/bin/env python3
"""Reads and /readyz during a long write: they are served, and never miss what any node has made visible.

The long write calls a function of the test extension, which returns on each node when the test releases it there.
"""

import os
import shutil
import signal
import sys
import tempfile
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from replication import bad_writes
import cases
import named_form
import rqproxy
from cluster_nodes import Cluster, Refused, ask, execute, led, processes, query, signal_all, state_of, undisturbed, wait_for, wait_links
from rqnode import HttpFailure
from session.hrana_socket import Socket
from replication.upgrade import RELEASED, build_released

LONG = 60.0
LEVELS = ("weak", "linearizable")
uses_both_kinds = named_form.default_only("it already uses named databases next to the default one")


class Case(cases.Case):
    def __init__(self, name, args, tally):
        super().__init__(name, args, tally)
        self.directory = tempfile.mkdtemp(prefix="rqtest-", dir=args.dir)
        self.flags = bad_writes.fragile(self.directory)
        self.writes = 0

    def three(self, witness=False, old=None):
        """old: the programs of the last node."""
        cluster = Cluster(self.args.rqd, 3, self.args.dir, [*self.args.flag, *self.flags])
        self.nodes.extend(cluster)
        if witness:
            cluster[2].command[-1:-1] = ["-witness"]
        if old:
            cluster[2].command[0] = os.path.join(old, "rqd")
        full = cluster[:3 - witness]
        cluster.start()
        cluster.wait_ready(LONG, full)
        wait_links(full)
        wait_for("a table", LONG, lambda: execute(led(full), "CREATE TABLE IF NOT EXISTS t(write, v)"))
        for node in full:
            wait_for("the table on " + node.node_id, LONG, lambda node=node: query(node, "SELECT count(*) FROM t"))
        return full

    def end(self, failed):
        super().end(failed)
        shutil.rmtree(self.directory)


class LongWrite:
    """Inserts one row. When it is constructed, it has begun to run on all nodes."""

    def __init__(self, c, node, nodes, how="hold", load=False, before=None, base=""):
        c.writes += 1
        self.base = base
        self.number, self.nodes, self.acknowledged = c.writes, nodes, False
        self.path = os.path.join(c.directory, "write%d" % self.number)
        self._await_earlier_entries()
        if before:
            before(self)
        sql = "INSERT INTO t VALUES(%d, fragile('%s %s'));" % (self.number, how, self.path)
        self.thread = threading.Thread(target=self._send, args=(node, sql, load), daemon=True)
        self.thread.start()
        wait_for("the write to run on all nodes", LONG, lambda: all(os.path.exists(self.file_of(one) + ".running") for one in nodes))

    def _await_earlier_entries(self):
        """The write is one step, so it can't yield to entries that share its transaction. Reads would wait for those (docs/internals/reads.md#horizon)."""
        index = max(int(state_of(node)["last_log_index"]) for node in self.nodes)
        wait_for("entry %d on all nodes" % index, LONG, lambda: None not in [self.rows(node, "weak", "5s", "&min_index=%d" % index) for node in self.nodes])

    def _send(self, node, sql, load):
        try:
            if load:
                client = node.client(5 * LONG)
                self.acknowledged = client.request("POST", self.base + "/db/load", sql, {"Content-Type": "text/plain"}).status == 200
                client.close()
            else:
                self.acknowledged = bool(execute(node, sql, params="timeout=5m", timeout=5 * LONG, base=self.base))
        except (Refused, HttpFailure):
            pass

    def file_of(self, node):
        return "%s.%s" % (self.path, node.mark)

    def rows(self, node, level, timeout="50s", params=""):
        """How many rows of this write a read sees; None if it timed out."""
        try:
            return query(node, "SELECT count(*) FROM t WHERE write = %d" % self.number, level, "timeout=" + timeout + params, LONG,
                         base=self.base)[0][0]
        except Refused as e:
            if e.status not in (503, 504):
                raise
            return None

    def seen(self, nodes, timeout="50s"):
        return {self.rows(node, level, timeout) for node in nodes for level in LEVELS}

    def release(self, nodes=None):
        for node in nodes or self.nodes:
            open(self.file_of(node), "w").close()

    def finish(self):
        self.release()
        self.thread.join(LONG)


def named_database(c, node, name):
    """Creates it with the table t, and returns its path."""
    base = "/databases/" + name
    wait_for("the database " + name, LONG, lambda: ask(node, "PUT", base, timeout=LONG).status in (200, 201, 409))
    wait_for("its table", LONG, lambda: execute(node, "CREATE TABLE IF NOT EXISTS t(write, v)", base=base))
    return base


def readiness(nodes, params=""):
    return [ask(node, "GET", named_form.base() + "/readyz" + params, timeout=LONG).status for node in nodes]


def expect_served(c, write, nodes, when):
    """An election on a busy machine may refuse a request, so each gets several tries. None can succeed by waiting."""
    wait_for("reads " + when, LONG, lambda: None not in write.seen(nodes, "5s"))
    c.check(write.seen(nodes) <= {0, None}, "reads %s are ordered before the write" % when)
    c.check(wait_for("/readyz " + when, LONG, lambda: set(readiness(nodes)) == {200}), "all are ready " + when)


def reads_pass_a_write_until_a_node_has_finished_it(c):
    voters = c.three()
    replica = c.node("r1", *c.flags, "-join", voters[0].raft_address(), "-raft-non-voter")
    replica.wait_ready(LONG)
    nodes = [*voters, replica]
    wait_links(nodes)
    for first in (voters[1], replica):
        others = [node for node in nodes if node is not first]
        write = LongWrite(c, first, nodes)
        expect_served(c, write, nodes, "during the write")
        index = state_of(led(voters))["commit_index"]
        c.check(write.rows(voters[0], "weak", "500ms", "&min_index=%s" % index) is None, "min_index waits for the write")
        c.check(write.rows(voters[0], "none", "500ms", "&freshness=1m&freshness_strict") is None, "freshness_strict waits for it")
        c.check(write.rows(voters[0], "strong", "500ms") is None, "a strong read waits for it")
        c.check(readiness(voters[:1], "?sync&timeout=500ms") == [503], "/readyz?sync waits for it")
        write.release([first])
        write.thread.join(LONG)
        c.need(write.acknowledged, "%s has acknowledged the write" % first.node_id)
        c.check(write.seen([first]) == {1}, "it is visible there")
        c.check(write.seen(others, "500ms") == {None}, "reads on the slower nodes wait instead of missing it")
        if first is replica:
            c.check(wait_for("unready", LONG, lambda: readiness(others[:1]) == [503]), "a node that stays behind turns unready")
        write.finish()
        c.check(write.seen(nodes) == {1}, "all see it once they have finished")


def reads_pass_a_load_across_a_leader_change(c):
    nodes = c.three()
    write = LongWrite(c, nodes[0], nodes, load=True)
    expect_served(c, write, nodes, "during the load")
    term = state_of(led(nodes))["term"]
    wait_for("a new leader", LONG, lambda: ask(nodes[0], "POST", "/leader?wait=true") and state_of(led(nodes))["term"] != term, 0.5)
    expect_served(c, write, nodes, "under the next leader")
    write.finish()
    c.check(write.seen(nodes) == {1}, "all see the load at its end")


@uses_both_kinds
def each_database_has_its_own_horizon(c):
    nodes = c.three()
    first, *others = nodes
    a, b, busy = (named_database(c, first, name) for name in ("a", "b", "busy"))
    writes = {"a": LongWrite(c, first, nodes, base=a), "b": LongWrite(c, first, nodes, load=True, base=b),
              "default": LongWrite(c, first, nodes)}
    wait_for("a later write", LONG, lambda: execute(first, "INSERT INTO t VALUES(0, 0)", base=busy))
    index = state_of(led(nodes))["commit_index"]
    c.check(writes["a"].rows(first, "weak", "300ms", "&min_index=%s" % index) is None, "min_index waits for the write")
    c.check(writes["a"].rows(first, "strong", "300ms") is None, "a strong read waits for it")
    for finished in ("b", "default", "a"):
        for name, write in writes.items():
            expect_served(c, write, nodes, "in %s, before a node has finished %s" % (name, finished))
        write = writes.pop(finished)
        write.release([first])
        write.thread.join(LONG)
        c.need(write.acknowledged, "%s has acknowledged the write in %s" % (first.node_id, finished))
        c.check(write.seen(others, "300ms") == {None}, "reads of %s on the slower nodes wait instead of missing it" % finished)
        if finished == "default":
            c.check(wait_for("reads of a", LONG, lambda: writes["a"].seen(nodes, "5s") == {0}), "reads of a are served meanwhile")
        write.finish()
        c.check(write.seen(nodes) == {1}, "all see it once they have finished")

    for source, base in (("a", a), ("default", "")):
        write = LongWrite(c, first, nodes, base=base)
        fork = "of-" + source
        c.need(ask(first, "POST", "/databases/%s/fork/%s" % (source, fork), timeout=LONG).status in (200, 201), "a fork of " + source)
        c.check(write.seen(nodes[1:], "300ms") == {None}, "reads of %s don't miss a write that its fork will have" % source)
        c.check(wait_for("/readyz", LONG, lambda: set(readiness(nodes)) == {200}), "all stay ready")
        write.finish()
        write.base = "/databases/" + fork
        c.check(write.seen(nodes) == {1}, "the fork has it")


def proxy_for(c, nodes):
    proxy = rqproxy.started(c, nodes, "-probe-timeout", "10s")
    wait_for("healthy nodes", LONG, lambda: list(proxy.states().values()) == ["healthy"] * len(nodes), 0.05)
    return proxy


def statuses_of_reads(proxy, base):
    """Through each protocol, and with each way to name the database."""
    client, name = proxy.client(LONG), base.rpartition("/")[2] or "default"
    read = {"type": "execute", "stmt": {"sql": "SELECT count(*) FROM t"}}
    try:
        found = [client.request("GET", "%s/db/query?q=SELECT+1&timeout=10s&level=%s" % (base, level)).status for level in ("none", *LEVELS)]
        found.append(client.request("GET", "/db/query?q=SELECT+1&timeout=10s", None, {"X-Namespace": name}).status)
        response = ask(proxy, "POST", base + "/v2/pipeline?timeout=10s", {"requests": [read, {"type": "close"}]}, LONG)
        found.append(response.status if b'"rows"' in response.body else response.body)
    finally:
        client.close()
    socket = Socket(proxy, path=base + "/?timeout=10s")
    socket.hello()
    result = socket.ask({"type": "open_stream"}, read)[1]
    socket.socket.close()
    return {*found, 200 if "result" in result else str(result)}


@uses_both_kinds
def a_proxy_keeps_a_position_for_each_database(c):
    node = c.node("n1", *c.flags)
    node.wait_ready(LONG)
    execute(node, "CREATE TABLE t(write, v)")
    proxy = proxy_for(c, [node])
    a, b = named_database(c, proxy, "a"), named_database(c, proxy, "b")
    for number, (base, others) in enumerate(((a, (b, "")), ("", (a, b)))):
        write = LongWrite(c, node, [node], base=base)
        for other in others:
            execute(proxy, "INSERT INTO t VALUES(0, 0)", base=other)
            c.check(statuses_of_reads(proxy, other) == {200}, "reads of %r" % other)
        for method, target, body in (("POST", b + "/fork/fork%d" % number, None), ("DELETE", "/databases/fork%d" % number, None),
                                     ("POST", "/v1/namespaces/new%d/create" % number, None), ("GET", "/databases", None),
                                     ("GET", base or "/databases/default", None), ("PUT", "/access/roles/role%d" % number, {"grants": []})):
            c.need(ask(proxy, method, target, body, LONG).status < 300, "%s %s" % (method, target))
        found = statuses_of_reads(proxy, base)
        c.check(found == {200}, "reads of %r during its long write: %s" % (base, found))
        write.finish()


@uses_both_kinds
def a_proxy_reads_its_writes_after_a_failover(c):
    nodes = c.three()
    proxy = proxy_for(c, nodes)
    a, b = named_database(c, proxy, "a"), named_database(c, proxy, "b")
    c.need(ask(proxy, "DELETE", a, timeout=LONG).status < 300, "a is dropped")
    named_database(c, proxy, "a")
    writes = [LongWrite(c, proxy, nodes, base=base) for base in (a, "")]
    first = proxy.current(nodes)
    for write in writes:
        write.release([first])
        write.thread.join(LONG)
        c.need(write.acknowledged, "one node has finished the write in %r" % write.base)
    first.kill_tree()
    wait_for("reads of b", LONG, lambda: query(proxy, "SELECT count(*) FROM t", "none", "timeout=5s", base=b))
    c.check(writes[0].rows(proxy, "none", "500ms") is None, "a read of a waits instead of missing the write")
    c.check(writes[1].rows(proxy, "none", "500ms") is None, "so does a read of the default database")
    client = proxy.client(LONG)
    status = client.request("GET", "/db/query?q=SELECT+1&level=none&timeout=500ms", None, {"X-Namespace": "a"}).status
    client.close()
    c.check(status in (503, 504), "so does a read with X-Namespace: %d" % status)
    for write in writes:
        write.finish()
        c.check(write.rows(proxy, "none") == 1, "the write in %r is visible at its end" % write.base)


def a_member_that_was_down_before_does_not_matter(c):
    *nodes, down = c.three()
    base = named_database(c, nodes[0], "a")
    down.kill_tree()

    def look(leader):
        wait_for("the loss to be noticed", LONG, lambda: b'"reachable":false' in ask(leader, "GET", "/nodes").body.replace(b" ", b""))
        write, named = LongWrite(c, leader, nodes), LongWrite(c, leader, nodes, base=base)
        try:
            return write.seen(nodes) | named.seen(nodes), readiness(nodes)
        finally:
            write.finish()
            named.finish()
    found = undisturbed(nodes, look)
    c.check(found == ({0}, [200, 200]), "reads are served, and both nodes are ready: %s" % (found,))


def a_member_that_falls_silent_may_have_finished(c):
    nodes = c.three()
    silent = next(node for node in nodes if node is not led(nodes))
    others = [node for node in nodes if node is not silent]
    base = named_database(c, silent, "a")
    write, named = LongWrite(c, silent, nodes), LongWrite(c, silent, nodes, base=base)
    expect_served(c, write, nodes, "while all respond")
    signal_all(processes(silent, "rq-consensus"), signal.SIGSTOP)
    for one in (write, named):
        one.release([silent])
        wait_for("the row on the silent node", LONG, lambda one=one: one.rows(silent, "none") == 1)
    c.check(named.rows(others[0], "weak", "1s") is None, "reads of a named database wait instead of missing it")
    c.check(write.seen(others, "1s") == {None}, "reads on the others wait instead of missing it")
    silent.kill_tree()
    c.check(write.seen(others, "500ms") == {None}, "also once the node is dead")

    def names_the_write():
        try:
            query(others[0], "SELECT 1", "weak", "timeout=1s", LONG)
        except Refused as e:
            return "is still running" in str(e)
        return False
    wait_for("a timeout that names the write", LONG, names_the_write)
    c.check(wait_for("/readyz", LONG, lambda: readiness(others) == [200, 200]), "the others stay ready")
    write.finish()
    named.finish()
    c.check(write.seen(others) | named.seen(others) == {1}, "they see it once they have finished")


def a_witness_is_not_asked(c):
    nodes = c.three(witness=True)
    write = LongWrite(c, nodes[0], nodes)
    expect_served(c, write, nodes, "with a witness")
    write.finish()


def a_stuck_store_turns_unready(c):
    nodes = c.three()
    stuck, *others = nodes
    write = LongWrite(c, others[0], nodes, "hang", before=lambda w: os.mkfifo(w.file_of(stuck)))
    write.thread.join(LONG)
    c.check(wait_for("the reason", LONG, lambda: b"no progress" in ask(stuck, "GET", named_form.base() + "/readyz").body), "/readyz names the cause")
    c.check(wait_for("/readyz", LONG, lambda: readiness(nodes) == [503, 200, 200]), "only the stuck node is unready")
    open(write.file_of(stuck), "w").close()
    c.check(wait_for("/readyz", LONG, lambda: readiness([stuck]) == [200]), "it is ready again when its writer continues")

    write = LongWrite(c, others[0], nodes, "hang", before=lambda w: [os.mkfifo(w.file_of(node)) for node in nodes])
    c.check(wait_for("/readyz", LONG, lambda: all(b"no progress" in ask(node, "GET", named_form.base() + "/readyz").body for node in nodes)),
            "stores that are all stuck at the same write are all unready")
    write.finish()


@named_form.default_only("it uses no database")
def a_check_with_options_fails_like_one_with_get(c):
    node = c.node("n1")
    node.wait_ready(LONG)

    def status(headers=None):
        client = node.client(LONG)
        try:
            return client.request("OPTIONS", "/readyz", None, headers).status
        finally:
            client.close()
    c.check(status() == 200, "a node that is ready passes")
    ask(node, "POST", "/drain", timeout=LONG)
    c.check(status() == 503, "a drained node fails")
    c.check(status({"Origin": "https://example.com", "Access-Control-Request-Method": "GET"}) == 200, "a browser's preflight request passes")


@named_form.default_only("version 0.3 has no named databases")
def reads_wait_beside_a_member_of_version_0_3(c):
    nodes = c.three(old=build_released(RELEASED["0.3"]))
    write = LongWrite(c, nodes[0], nodes)
    c.check(write.seen(nodes, "500ms") == {None}, "reads wait for the write, as in version 0.3")
    write.finish()
    c.check(write.seen(nodes) == {1}, "and see it at its end")


@uses_both_kinds
def version_0_4_has_only_the_default_horizon(c):
    nodes = c.three(old=build_released(RELEASED["0.4"]))
    *new, old = nodes
    base = named_database(c, old, "a")
    for leader in (old, new[0]):
        wait_for("the leader " + leader.node_id, LONG,
                 lambda to=leader: ask(to, "POST", "/leader?wait=true", {"id": to.node_id}, LONG) and led(nodes) is to, 0.5)
        write = LongWrite(c, old, nodes)
        expect_served(c, write, nodes, "of the default database under " + leader.node_id)
        named = LongWrite(c, old, nodes, base=base)
        c.check(wait_for("/readyz", LONG, lambda: set(readiness(nodes)) == {200}), "all stay ready")
        named.release([old])
        named.thread.join(LONG)
        c.need(named.acknowledged, "the older member has acknowledged the write")
        c.check(named.seen(new, "700ms") == {None}, "reads of the named database wait instead of missing it")
        write.finish()
        named.finish()
        c.check(named.seen(nodes) == {1}, "all see it once they have finished")


def why_not(test):
    if not bad_writes.has_compiler():
        return "needs a C compiler"
    if test is reads_wait_beside_a_member_of_version_0_3 and build_released(RELEASED["0.3"]) is None:
        return "this clone lacks the commit of version 0.3"
    if test is version_0_4_has_only_the_default_horizon and build_released(RELEASED["0.4"]) is None:
        return "this clone lacks the commit of version 0.4"
    return None


TESTS = [reads_pass_a_write_until_a_node_has_finished_it, reads_pass_a_load_across_a_leader_change, each_database_has_its_own_horizon,
         a_proxy_keeps_a_position_for_each_database, a_proxy_reads_its_writes_after_a_failover,
         a_member_that_was_down_before_does_not_matter, a_member_that_falls_silent_may_have_finished, a_witness_is_not_asked,
         a_stuck_store_turns_unready, a_check_with_options_fails_like_one_with_get, reads_wait_beside_a_member_of_version_0_3,
         version_0_4_has_only_the_default_horizon]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Case, cases.arguments(__doc__).parse_args(), why_not))
