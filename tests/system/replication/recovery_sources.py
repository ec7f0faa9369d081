#!/usr/bin/env python3
"""rqd recover keeps all that still exists: in the continuous backup, in a damaged log, and in the databases. Afterwards, and
after a restore, no position of the lost history names a new write."""

import hashlib
import itertools
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from access import harness
from change_history.change_copies import Stream
from cluster_nodes import ask, execute, leader_of, query, wait_for
from replication import bad_writes, recoveries
from replication.membership import LONG, TABLE, control, join_list, write
from replication.upgrade import RELEASED, build_released
from rqnode import HttpFailure, NodeError

SHOP = "/databases/shop"
LOST = b"a history that was lost"
FAR, EXACT = 2 ** 32, 2 ** 53
NO_CHECKPOINTS = ("-raft-snap-int", "1h")


class Case(recoveries.Case):
    def scratch(self):
        return pathlib.Path(self.node("scratch", start=False).work_dir)

    def backup_file(self, **more):
        directory = self.scratch()
        self.archive, self.backup = directory / "backups", directory / "backup.json"
        self.backup.write_text(json.dumps({"type": "file", "interval": "24h", "continuous": True,
                                           "sub": {"dir": str(self.archive), "name": "db.sqlite.gz"}, **more}))
        return ("-auto-backup", str(self.backup))

    def segments(self):
        """(first, last, path), in log order."""
        paths = self.archive.glob("*.continuous/log/*/[0-9]*")
        return sorted((*map(int, path.name.split("-")[1:3]), path) for path in paths)

    def archived(self, index):
        """A cluster's first writes may be in its first base backup, and then are in no segment."""
        def is_there():
            bases = (int(path.name.split("-")[1]) for path in self.archive.glob("*.continuous/base/[0-9]*"))
            return any(index <= base for base in bases) or any(first <= index <= last for first, last, _ in self.segments())
        wait_for(f"entry {index} in the backup", LONG, is_there, 0.1)
        return index

    def program(self, *words):
        done = subprocess.run([self.args.rqd, *map(str, words)], capture_output=True, text=True, timeout=LONG * 2, check=False)
        return done.returncode, done.stdout + done.stderr

    def says(self, text, *wanted):
        self.check(all(part in text for part in wanted), f"expected {wanted} in: {text}")

    def serves(self, node, expected, base=""):
        node.start()
        node.wait_ready(LONG)
        self.check(values(node, base) == expected, f"{node.node_id} has {values(node, base)[-5:]}, expected {expected[-5:]}")

    def lagging(self, flags):
        """Three nodes, of which the last has stopped."""
        nodes = self.grown(3, flags)
        self.archived(write(nodes[0], "before")["raft_index"])
        self.same_everywhere(nodes, ["before"])
        nodes[2].stop()
        return nodes


def values(node, base=""):
    return [row[0] for row in query(node, "SELECT v FROM t ORDER BY id", base=base)]


def insert(node, value, base=SHOP):
    return execute(node, ["INSERT INTO t(v) VALUES(?)", value], params="raft_index", base=base)["raft_index"]


def make_shop(c, node):
    c.need(ask(node, "PUT", SHOP, {}).status == 201, "the database is created")
    execute(node, TABLE, base=SHOP)


def kill(nodes):
    for node in nodes:
        node.kill_tree()


def digest(node):
    paths = (path for name in ("consensus", "store") for path in pathlib.Path(node.data_dir, name).rglob("*") if path.is_file())
    return {path: hashlib.sha256(path.read_bytes()).digest() for path in paths}


def flip(path, offset):
    with open(path, "r+b") as f:
        f.seek(offset)
        byte = f.read(1)
        f.seek(offset)
        f.write(bytes([byte[0] ^ 0x20]))


def damage_entry(node, text):
    for path in sorted(pathlib.Path(node.data_dir, "consensus").glob("*.log")):
        if (offset := path.read_bytes().find(text.encode())) >= 0:
            return flip(path, offset)
    raise NodeError(f"the log has no {text!r}")


# --- the continuous backup


def the_backup_completes_the_survivor(c):
    """Also with databases and revocations that the survivor has never heard of, and without being told where the backup is."""
    admin = harness.started(c, 3, c.backup_file())
    nodes = [node for node in c.nodes if node.node_id != "scratch"]
    survivor = next(node for node in nodes if node is not admin.node)
    admin.sql(TABLE)
    reader = admin.member("reader", harness.grant("select"))
    wait_for("the token on the survivor", LONG, lambda: reader.on(survivor).request("GET", "/db/query?level=none&q=SELECT+*+FROM+t").status == 200)
    c.archived(admin.user("first")["index"])
    survivor.stop()
    wait_for("a leader", LONG, lambda: admin.request("GET", "/readyz").status == 200)
    admin.json("PUT", SHOP, {})
    shop, written = admin.within("shop"), [f"order {i}" for i in range(20)]
    shop.sql(TABLE, *(["INSERT INTO t(v) VALUES(?)", value] for value in written))
    admin.json("DELETE", "/access/users/reader")
    last = c.archived(admin.user("last")["index"])
    kill(nodes)

    before = digest(survivor)
    code, text = c.rqd(survivor)
    c.says(text, "more entries from the continuous backup", "and all of it is replayed", "Nothing was changed")
    c.check(code == 0 and int(re.search(r"It reaches index (\d+)", text)[1]) >= last and digest(survivor) == before, f"the preview: {text}")
    c.does(survivor, "--yes")
    survivor.start()
    survivor.wait_ready(LONG)
    admin, shop = admin.on(survivor), shop.on(survivor)
    c.check([row[0] for row in shop.rows("SELECT v FROM t ORDER BY id")] == written, "the archived writes are back")
    c.check(reader.on(survivor).request("GET", "/db/query?q=SELECT+1").status == 401, "the revocation is back")

    shop.sql("INSERT INTO t(v) VALUES('new')")
    c.archived(admin.user("later")["index"])
    code, text = c.program("restore", "--from", c.backup, "--latest", "--database", "shop", "--to", c.backup.parent / "shop.sqlite")
    c.check(code == 0 and b"order 19" in (data := (c.backup.parent / "shop.sqlite").read_bytes()) and b"new" in data, f"the new chain: {text}")


def the_backup_replaces_an_uncommitted_tail(c):
    nodes = c.grown(3, (*c.backup_file(), "-raft-heartbeat-timeout=4s"))
    c.archived(write(nodes[0], "before")["raft_index"])
    survivor = leader_of(nodes)
    others = [node for node in nodes if node is not survivor]
    kill(others)
    ask(survivor, "POST", "/db/execute?timeout=1s", ["INSERT INTO t(v) VALUES('never committed')"])
    survivor.kill_tree()
    log = b"".join(path.read_bytes() for path in pathlib.Path(survivor.data_dir, "consensus").glob("*.log"))
    c.need(b"never committed" in log, "the leader has logged the write")
    for node in others:
        node.start()
    others[0].wait_ready(LONG)
    c.archived(write(others[0], "committed")["raft_index"])
    kill(others)
    c.says(c.does(survivor, "--yes"), "entries of this node that were never committed")
    c.serves(survivor, ["before", "committed"])


def a_gap_ends_the_replay(c):
    nodes = c.lagging(c.backup_file())
    indexes = [c.archived(write(nodes[0], value)["raft_index"]) for value in ("first", "second", "third")]
    kill(nodes)
    hit = [path for first, last, path in c.segments() if first <= indexes[1] <= last]
    for path in hit:
        flip(path, path.stat().st_size - 3)
    c.says(c.rqd(nodes[2])[1], "WARNING: it cannot be replayed beyond index", "cannot read", "rqd restore --latest")
    for path in hit:
        path.unlink()
    c.says(c.does(nodes[2], "--yes"), "it has a gap", "rqd restore --latest")
    c.serves(nodes[2], ["before", "first"])


def an_unreachable_backup_can_be_replayed_later(c):
    nodes = c.lagging(c.backup_file())
    c.archived(write(nodes[0], "archived")["raft_index"])
    kill(nodes)
    elsewhere = c.backup.with_name("elsewhere.json")
    elsewhere.write_text(json.dumps({"type": "file", "sub": {"dir": str(c.scratch()), "name": "db.sqlite.gz"}}))
    c.says(c.rqd(nodes[2], "-auto-backup", "")[1], "none is configured")
    c.says(c.rqd(nodes[2], "-auto-backup", str(elsewhere))[1], "has no continuous backup of cluster")
    text = c.does(nodes[2], "--yes", "-auto-backup", str(c.backup.with_name("missing.json")))
    c.says(text, "WARNING", "missing.json", "run this command again before you start the node")
    again = c.does(nodes[2], "--yes", "-auto-backup", str(c.backup))
    c.check(re.findall(r"Done: cluster \S+", again) == re.findall(r"Done: cluster \S+", text), f"it is the same recovery: {again}")
    c.says(c.rqd(nodes[2], "--yes")[1], "has nothing that this node lacks", "Nothing to do")
    c.serves(nodes[2], ["before", "archived"])


def another_history_is_not_replayed(c):
    """A directory that was rolled back and ran on has other entries under the backup's indexes and terms."""
    flags = c.backup_file()
    node = c.first("n1", *flags)
    c.archived(write(node, "before")["raft_index"])
    node.stop()
    copy = c.node("n1", start=False)
    shutil.rmtree(copy.data_dir, ignore_errors=True)
    shutil.copytree(node.data_dir, copy.data_dir, ignore=shutil.ignore_patterns("run"))
    c.serves(node, ["before"])
    c.archived([write(node, f"original {i}") for i in range(10)][-1]["raft_index"])
    node.stop()
    c.serves(copy, ["before"])
    write(copy, "copy")
    copy.stop()
    c.says(c.rqd(copy, "--yes", *flags)[1], "belongs to another history", "Nothing to do")
    c.serves(copy, ["before", "copy"])


def a_skipped_entry_stays_skipped(c):
    extension = bad_writes.fragile(str(c.scratch()))
    nodes = c.lagging((*c.backup_file(), *extension))
    try:
        ask(nodes[0], "POST", "/db/execute?timeout=2s", ["INSERT INTO t(v) VALUES(fragile(13))"])
    except HttpFailure:
        pass
    ask(nodes[0], "DELETE", "/remove", {"id": nodes[2].node_id})    # the decision needs every member
    c.archived(wait_for("the next write", LONG * 2, lambda: execute(nodes[0], "INSERT OR REPLACE INTO t VALUES(2, 'after')", params="raft_index"), 0.2)["raft_index"])
    kill(nodes)
    c.does(nodes[2], "--yes")
    c.serves(nodes[2], ["before", "after"])
    c.check("has ended this service" not in nodes[2].log(), "the survivor never ran the entry")


# --- a damaged directory


def zero_segment_header(node):
    with open(min(pathlib.Path(node.data_dir, "consensus").glob("*.log")), "r+b") as f:
        f.write(bytes(4096))


def remove_log(node):
    for path in pathlib.Path(node.data_dir, "consensus").glob("*.log"):
        path.unlink()


DAMAGES = {
    "an old entry": lambda node: damage_entry(node, "note 0"),
    "a segment's header": zero_segment_header,
    "the hard state": lambda node: pathlib.Path(node.data_dir, "consensus", "hardstate").write_bytes(bytes(8192)),
    "the identity": lambda node: flip(pathlib.Path(node.data_dir, "consensus", "identity"), 12),
    "all segments": remove_log,
    "the whole directory": lambda node: shutil.rmtree(os.path.join(node.data_dir, "consensus")),
}


def a_single_node_survives_any_damage_to_its_log(c):
    node = c.first()
    make_shop(c, node)
    written = []
    for what, damage in DAMAGES.items():
        for i in range(3):
            written.append(f"note {i} before damage to {what}")
            insert(node, written[-1])
            insert(node, written[-1], "")
        node.stop()
        c.says(c.program("doctor", node.data_dir)[1], "the log is intact")
        damage(node)
        if what != "the whole directory":
            found = [f for f in json.loads(c.program("doctor", "--json", node.data_dir)[1])["checks"] if f["check"] == "log"]
            c.check(len(found) == 1 and "critical" in json.dumps(found).lower() and "rqd recover" in json.dumps(found), f"{what}: {found}")
        before = digest(node)
        c.says(c.rqd(node)[1], "The log is rebuilt", "match their checksums", "Nothing was changed")
        c.check(digest(node) == before, f"{what}: the preview changes no file")
        c.check("WARNING" not in (text := c.does(node, "--yes")), f"{what}: nothing is lost: {text}")
        c.serves(node, written)
        c.check(values(node, SHOP) == written, f"{what}: the named database is whole")
    second = c.joined("n2", node)
    c.same_everywhere([node, second], written)
    c.check(control(c, node, "consistency")[0] == 0, "a new member has the same content")


def power_cut(node):
    """The store loses what it has applied since its last checkpoint."""
    node.kill_tree()
    for path in pathlib.Path(node.data_dir).rglob("*runtime"):
        path.unlink()


def intact_entries_after_the_damage_are_kept(c):
    """Seeded. After a power cut, the last writes are only in the log. Damage loses the entry that it hits, unless the database
    has that, and then also all later ones. After a mere crash, the database has them all."""
    rng = random.Random(c.args.seed)
    node = c.first("n1", *NO_CHECKPOINTS)
    kept = []
    for round_, (in_tail, end) in enumerate(itertools.product((False, True), (power_cut, type(node).kill_tree))):
        old, new = ([f"{age} {round_}.{i}; " + "x" * rng.choice((0, 50, 5000)) for i in range(rng.randint(3, 12))] for age in ("old", "new"))
        for value in old:
            write(node, value)
        node.stop()
        c.serves(node, kept + old)
        for value in new:
            write(node, value)
        end(node)
        hit = rng.randrange(len(new) - 1 if in_tail else len(old))
        damage_entry(node, (new if in_tail else old)[hit].split(" x")[0])
        loses = in_tail and end is power_cut
        text = c.does(node, "--yes")
        c.check(not loses or "is unusable" in text, f"seed {c.args.seed}: a loss is reported: {text}")
        kept += old + (new[:hit] if loses else new)
        c.serves(node, kept)


def the_backup_fills_a_hole_in_the_log(c):
    node = c.first("n1", *NO_CHECKPOINTS, *c.backup_file())
    c.archived(write(node, "before")["raft_index"])
    index = c.archived(write(node, "in the hole")["raft_index"])
    write(node, "only in the log")
    write(node, "the last one")
    power_cut(node)
    for first, _, path in c.segments():
        if first > index:
            path.unlink()
    damage_entry(node, "in the hole")
    c.does(node, "--yes")
    c.serves(node, ["before", "in the hole", "only in the log", "the last one"])


def a_damaged_member(c):
    """While the others run, it is rebuilt from them. Once they are lost, it is recovered, also from its quarantined files."""
    nodes = c.grown(3)
    member = nodes[2]
    for value in ("damaged entry", "later"):
        write(nodes[0], value)
    expected = c.same_everywhere(nodes)
    member.stop()
    damage_entry(member, "damaged entry")
    code, text = c.rqd(member, "--yes")
    c.check(code == 1 and "rqd recover --rebuild" in text, f"beside a majority: {text}")
    kill(nodes)
    member.start()
    wait_for("the quarantine", LONG, lambda: "joins its cluster again" in member.log(), 0.1)
    member.stop()
    c.does(member, "--yes")
    c.serves(member, expected)
    for node in nodes[:2]:
        node.start()
    for node in nodes[:2]:
        c.refuses_clients(node)
    nodes[1].stop()
    c.rejoins(nodes[0], member)
    c.same_everywhere([member, nodes[0]], expected)


def databases_that_are_newer_than_the_log(c):
    """As just after a snapshot: the databases have entries that the log and the catalog lack."""
    node = c.first()
    make_shop(c, node)
    insert(node, "before")
    node.stop()
    data, saved = pathlib.Path(node.data_dir), c.scratch()
    shutil.copytree(data / "consensus", saved / "consensus")
    shutil.copy(data / "store" / "catalog", saved)
    c.serves(node, [])
    insert(node, "ahead")
    insert(node, "also ahead", "")
    node.stop()
    shutil.rmtree(data / "consensus")
    shutil.move(saved / "consensus", data)
    shutil.copy(saved / "catalog", data / "store")
    c.says(c.does(node, "--yes"), "the databases are newer than it", "some databases have writes up to index")
    c.serves(node, ["before", "ahead"], SHOP)
    insert(node, "new")
    second = c.joined("n2", node)
    c.same_everywhere([node, second], ["also ahead"])
    c.check(values(second, SHOP) == ["before", "ahead", "new"] and control(c, node, "consistency")[0] == 0, "a new member has the same content")


# --- positions


def changes(node, position, base=SHOP):
    return ask(node, "GET", f"{base}/db/changes?once&from={position}")


def refuses_lost(c, node, index, base=SHOP):
    """index: of a write that the cluster has lost."""
    for position in (index + 1, f"{index}.1"):
        response = changes(node, position, base)
        c.check(response.status == 410, f"from={position}: {response.status} {response.body}")
    browser = Stream(node, base + "/db/changes?fmt=sse", f"Last-Event-ID: {index}.1\r\n")
    c.check(browser.status == 410, f"EventSource gets {browser.status}")
    browser.hang_up()
    for target in (f"/changes?once&from={index}.1", f"{base}/db/query?q=SELECT+1&as_of={index}", f"{base}/db/query?q=SELECT+1&min_index={index}",
                   f"{base}/db/backup?as_of={index}", f"{base}/db/changes?once&min_index={index}"):
        response = ask(node, "GET", target)
        c.check(response.status == 410 and LOST in response.body, f"{target}: {response.status} {response.body[:200]}")


def with_lost_write(c, nodes, behind):
    """Returns the indexes of the last write that all have, and of one that the nodes `behind` lack. Then all are dead."""
    make_shop(c, nodes[0])
    c.need(ask(nodes[0], "PUT", SHOP + "/db/changes").status == 200, "the stream is on")
    kept = insert(nodes[0], "kept")
    for node in behind:
        query(node, "SELECT 1", "none", f"min_index={kept}", base=SHOP)
        node.stop()
    nodes[0].wait_ready(LONG)
    lost = [insert(nodes[0], "lost") for _ in range(5)][-1]
    kill(nodes)
    return kept, lost


def old_positions_after_a_recovery(c):
    nodes = c.grown(3)
    survivor = nodes[2]
    kept, lost = with_lost_write(c, nodes, [survivor])
    twin = c.node(survivor.node_id, start=False)
    shutil.rmtree(twin.data_dir, ignore_errors=True)
    shutil.copytree(survivor.data_dir, twin.data_dir, ignore=shutil.ignore_patterns("run"))
    c.does(survivor, "--yes")
    c.serves(survivor, ["kept"], SHOP)
    new = [insert(survivor, "new") for _ in range(10)]
    c.check(lost + FAR < new[0] < EXACT, f"the new indexes: {new}")
    for _ in range(2):
        refuses_lost(c, survivor, lost)
        for target in (f"{SHOP}/db/changes?once&from={kept}.1", f"/changes?once&from={kept + 1}"):
            body = ask(survivor, "GET", target).body
            c.check(body.count(b'"v":"new"') == 10 and b"GAP" not in body, f"a position before the loss continues: {body}")
        c.check(query(survivor, "SELECT v FROM t", "none", f"as_of={kept}", base=SHOP) == [("kept",)], "the history before the loss")
        survivor.kill_tree()
        c.serves(survivor, ["kept"] + ["new"] * 10, SHOP)
    replica = c.joined("n4", survivor, flags=("-raft-non-voter",))
    query(replica, "SELECT 1", "none", f"min_index={new[-1]}", base=SHOP)
    refuses_lost(c, replica, lost)
    c.check(changes(replica, new[-1] + 1000).status == 200, "a position ahead of the node is awaited")
    kill([survivor, replica])

    c.does(twin, "--yes")
    c.serves(twin, ["kept"], SHOP)
    c.check(insert(twin, "twin") > new[-1] + 1000, "a separate recovery has another range")
    refuses_lost(c, twin, new[-1])


def write_peers(nodes):
    for node in nodes:
        path = pathlib.Path(node.data_dir, "raft", "peers.json")
        path.parent.mkdir(exist_ok=True)
        path.write_text(json.dumps([{"id": n.node_id, "address": n.raft_address()} for n in nodes]))


def all_survivors_agree_on_the_jump(c):
    """Also one that starts late. It follows by the log, and keeps its history."""
    nodes = c.grown(7)
    survivors = nodes[4:]
    kept, lost = with_lost_write(c, nodes, survivors)
    write_peers(survivors)
    for node in survivors[:2]:
        node.start()
    survivors[0].wait_ready(LONG)
    new = insert(survivors[0], "new")
    c.serves(survivors[2], ["kept", "new"], SHOP)
    for node in survivors:
        query(node, "SELECT 1", "none", f"min_index={new}", base=SHOP)
        refuses_lost(c, node, lost)
        c.check(f'"index":{new},'.encode() in changes(node, kept + 1).body, f"{node.node_id} has the write at {new}")


def old_positions_after_a_restore(c):
    source = c.first("n1", *c.backup_file())
    make_shop(c, source)
    c.need(ask(source, "PUT", SHOP + "/db/changes").status == 200, "the stream is on")
    kept = c.archived([insert(source, "kept") for _ in range(20)][-1])
    archive = c.backup.with_name("all.tar")
    c.need(control(c, source, "backup", "--all", str(archive))[0] == 0, "an archive")
    full = c.backup.with_name("full.json")
    full.write_text(json.dumps({"type": "file", "sub": {"dir": str(c.backup.parent), "name": archive.name}}))
    lost = [insert(source, "lost") for _ in range(5)][-1]
    source.stop()

    def restored(*words):
        node = c.node("r", start=False)
        code, text = c.program("restore", *words, node.data_dir)
        c.need(code == 0, f"rqd restore {words}: {text}")
        node.start()
        return node

    def loaded():
        node = c.node("r")
        node.wait_ready(LONG)
        c.need((done := control(c, node, "load", "--all", "--yes", str(archive)))[0] == 0, f"load --all: {done}")
        return node

    previous = lost
    for make in (lambda: restored("--from", c.backup, "--to-index", kept), lambda: restored("--from", full),
                 lambda: c.node("r", "-auto-restore", str(full)), loaded):
        node = make()
        node.wait_ready(LONG)
        new = [insert(node, "new") for _ in range(40)][-1]
        c.check(values(node, SHOP) == ["kept"] * 20 + ["new"] * 40 and max(previous, FAR) + 40 < new < EXACT, f"index {new} after {previous}")
        for index in {lost, previous}:
            refuses_lost(c, node, index)
        previous = new
        node.stop()


def the_restored_users_take_no_lost_index(c):
    """A restore to an earlier time adds an entry with the newest users."""
    admin = harness.started(c, 1, c.backup_file())
    admin.json("PUT", "/db/changes")
    c.archived(admin.user("early")["index"])
    kept = admin.sql(TABLE, params="raft_index")["raft_index"]
    lost = admin.sql("INSERT INTO t(v) VALUES('lost')", params="raft_index")["raft_index"]
    c.archived(admin.user("late")["index"])
    admin.node.stop()
    node = c.node("r", "-auth", "users.json", start=False)
    harness.write_users(node, harness.FILE_USERS)
    c.need((done := c.program("restore", "--from", c.backup, "--to-index", lost - 1, node.data_dir))[0] == 0, f"rqd restore: {done}")
    node.start()
    node.wait_ready(LONG)
    admin = admin.on(node)
    c.check(admin.request("GET", "/access/users/late").status == 200 and node.log().count("log index jumps") == 1, "one jump, and the newest users")
    c.check([admin.request("GET", f"/db/changes?once&from={index + 1}").status for index in (kept, lost)] == [200, 410], "only the lost write is refused")


def a_waiting_stream_notices_the_jump(c):
    """On a running cluster with a witness, and through the continuous backup."""
    flags = c.backup_file()
    nodes = c.grown(2, flags)
    c.node("w", "-witness", "-join", join_list(nodes))
    c.voters(nodes[0], 3)
    make_shop(c, nodes[0])
    ask(nodes[0], "PUT", SHOP + "/db/changes")
    before = c.archived(insert(nodes[0], "before"))
    current, foreign = (Stream(nodes[1], f"{SHOP}/db/changes?from={position}") for position in (before + 1, before + 5000))
    c.check(current.status == foreign.status == 200, "both streams wait")
    follower = next(node for node in nodes if node is not leader_of(nodes))
    c.check(ask(follower, "POST", "/log/jump").status == 200, "a follower forwards the jump")
    after = insert(nodes[0], "after")
    c.check(after > FAR and any(b'"after"' in line and str(after).encode() in line for line in current.lines()), "a valid stream continues")
    timer = threading.Timer(LONG, foreign.hang_up)
    timer.start()
    lines = b"".join(foreign.lines())
    timer.cancel()
    c.check(LOST in lines and b"events\":[{" not in lines, f"the other ends with an error: {lines}")
    c.archived(after)
    target = c.backup.with_name("shop.sqlite")
    code, text = c.program("restore", "--from", c.backup, "--to-index", after, "--database", "shop", "--to", target)
    c.check(code == 0 and b"after" in target.read_bytes(), f"a restore across the jump: {text}")
    follower.kill_tree()
    c.check(insert(leader_of([node for node in nodes if node is not follower]), "with the witness") > after, "the witness has followed")


def an_older_survivor_prevents_the_jump(c):
    old = c.node("old", start=False)
    old.command[0] = os.path.join(build_released(RELEASED["0.6"]), "rqd")
    old.start()
    old.wait_ready(LONG)
    execute(old, TABLE)
    nodes = [old, c.joined("n2", old)]
    before = write(old, "before")["raft_index"]
    c.same_everywhere(nodes)
    for node in nodes:
        node.stop()
    write_peers(nodes)
    for node in nodes:
        node.start()
    old.wait_ready(LONG)
    c.check(write(old, "after")["raft_index"] < before + 100, "the indexes continue as in 0.6")
    c.same_everywhere(nodes, ["before", "after"])
    c.check(nodes[1].log_says("reuses the log indexes"), "the upgraded node warns, whichever leads")
    c.check(ask(nodes[1], "POST", "/log/jump").status == 409, "no jump can be asked for")


TESTS = [the_backup_completes_the_survivor, the_backup_replaces_an_uncommitted_tail, a_gap_ends_the_replay,
         an_unreachable_backup_can_be_replayed_later, another_history_is_not_replayed, a_skipped_entry_stays_skipped,
         a_single_node_survives_any_damage_to_its_log, intact_entries_after_the_damage_are_kept, the_backup_fills_a_hole_in_the_log,
         a_damaged_member, databases_that_are_newer_than_the_log, old_positions_after_a_recovery, all_survivors_agree_on_the_jump,
         old_positions_after_a_restore, the_restored_users_take_no_lost_index, a_waiting_stream_notices_the_jump,
         an_older_survivor_prevents_the_jump]


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=random.randrange(2 ** 31))
    sys.exit(cases.main(TESTS, Case, parser.parse_args()))
