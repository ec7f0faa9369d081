#!/usr/bin/env python3
"""Named databases in backups, restores, change streams and `history forget`."""

import argparse
import contextlib
import glob
import gzip
import json
import os
import pathlib
import shutil
import signal
import struct
import subprocess
import sys
import tarfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import database_sockets as sockets
from backup import moments
from change_history import forgetting
from cluster_net import mounts_missing
from cluster_nodes import PATIENT, ask, execute, led, query, wait_for

LONG = 120.0
SCHEMA = "CREATE TABLE t(id INTEGER PRIMARY KEY, v, parent REFERENCES t)"
ROWS = "SELECT id, v FROM t ORDER BY id"
LIMIT = 50 << 20


def content(node, level=sockets.LINEARIZABLE):
    """The rows, foreign key enforcement and size limit of each live database, by name."""
    with contextlib.closing(sockets.connected(node, "gateway")) as client:
        found = {"default": client.query(0, ROWS, level)}
        for name, number in client.live(level).items():
            limit = json.loads(ask(node, "GET", "/databases/" + name).body)["size_limit"]
            enforced = json.loads(ask(node, "GET", "/databases/%s/db/foreign-keys" % name).body)["enforced"]
            found[name] = (client.query(number, ROWS, level), enforced, limit)
        return found


def fill(client, *numbers):
    for number in numbers:
        client.execute(number, "INSERT INTO t(v) VALUES(hex(randomblob(20)))")


def made(client, name, **more):
    number = client.create(name, **more)
    client.execute(number, SCHEMA)
    fill(client, number)
    return number


def file_rows(c, *words):
    path = os.path.join(os.path.dirname(c.config), "one.db")
    code, said = c.command(*words, "--to", path)
    c.need(code == 0, "restore %s: %s" % (" ".join(words), said))
    rows = [list(row) for row in moments.rows_of(path, ROWS)]
    os.unlink(path)
    return rows, said


def check_restored(c, name, wanted, *target):
    node = c.restore(name, *target)
    found = content(node)
    c.check(found == wanted, "%s has %s, not %s" % (name, found, wanted))
    node.stop()


def backup_now(c, node):
    done = subprocess.run([c.args.rqd, "backup-now", node.data_dir], capture_output=True, text=True, check=False, timeout=LONG)
    c.need(done.returncode == 0, "backup-now: " + done.stdout + done.stderr)


def every_point_in_time_has_every_database(c):
    """The first base copy is older than the catalog. The second is a set, made while all databases are written."""
    cluster = c.cluster(3, PATIENT, encryption_key_file=c.new_key("first.key"), verify=True)
    client, points = sockets.connected(led(cluster)), []

    def note():
        points.append((client.index, moments.utc(time.time()), content(cluster[0])))

    client.execute(0, SCHEMA)
    wait_for("a base copy", LONG, lambda: c.stored_index() > 0)
    shop, loose = made(client, "shop", size_limit=LIMIT), made(client, "loose", foreign_keys=False)
    fork = client.fork("shop", "fork")
    fill(client, 0, shop, fork)
    note()
    client.entry(loose, sockets.pack(_40=1))    # enforces foreign keys from now on
    client.change(sockets.DROP, "shop")
    wait_for("the log", LONG, lambda: c.stored_index() >= client.index)
    first = len(c.copies())
    c.write_config(encryption_key_file=c.new_key("second.key"), verify=True)   # another key begins another chain
    writing = threading.Event()

    def write():
        while not writing.is_set():
            fill(client, 0, loose, fork)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        moments.signal_all([p for node in cluster for p in node.find("rq-backup")], signal.SIGKILL)
        wait_for("a set of images", LONG, lambda: len(c.copies()) > first)
    finally:
        writing.set()
        writer.join()
    client.change(sockets.UNDROP, "shop")
    fill(client, shop)
    note()
    moments.execute_transfer(led(cluster))
    led(cluster)
    client.change(sockets.DROP, "shop")
    fill(client, made(client, "shop"), client.fork("loose", "late"))
    client.change(sockets.DROP, "fork")
    note()
    wait_for("the log", LONG, lambda: c.stored_index() >= client.index)
    client.close()
    cluster.kill()

    check_restored(c, "latest", points[2][2])
    check_restored(c, "by-time", points[1][2], "--to-time", points[1][1])
    for index, _, wanted in points[1:]:
        rows, said = file_rows(c, "--database", "shop", "--to-index", str(index))
        c.check(rows == wanted["shop"][0] and '"size_limit":%d' % wanted["shop"][2] in said, "shop at %d: %s" % (index, said))
    for words, text in ((["--database", "fork"], 'the database "fork" did not exist'), ([], "choose it with --database")):
        code, said = c.command(*words, "--to", c.config + ".db")
        c.check(code != 0 and text in said and not os.path.exists(c.config + ".db"), "%s: %s" % (words, said))
    c.write_config(encryption_key_file=os.path.join(os.path.dirname(c.config), "first.key"))
    check_restored(c, "early", points[0][2], "--to-index", str(points[0][0]))


def a_set_is_not_restored_below_its_ceiling(c):
    """Its databases end at different entries. One database is then restored into the running cluster."""
    node = c.cluster(1)[0]
    client, written, done = sockets.connected(node), [], threading.Event()
    client.execute(0, SCHEMA)
    wait_for("a base copy", LONG, lambda: c.stored_index() > 0)
    numbers = [made(client, name) for name in ("a", "b")]
    directory = pathlib.Path(c.objects, "db.sqlite.gz.continuous/base")
    first = directory / c.copies()[0]
    first_bytes = first.read_bytes()

    def write():
        while not done.is_set():
            fill(client, *numbers)
            written.append(client.index)

    def uneven_set():
        """A node that finds no base copy makes one."""
        last = written[-1] if written else client.index
        wait_for("the log", LONG, lambda: c.stored_index() >= last)
        for name in c.copies():
            (directory / name).unlink()
        moments.signal_all(node.find("rq-backup"), signal.SIGKILL)
        name = wait_for("a set", LONG, c.copies)[0]
        floor, ceiling = int(name.split("-")[1]), struct.unpack("<Q", (directory / name).read_bytes()[-8:])[0]
        return (floor, ceiling) if ceiling > floor else None

    writer = threading.Thread(target=write)
    writer.start()
    try:
        floor, ceiling = wait_for("images above the floor", LONG, uneven_set)
    finally:
        done.set()
        writer.join()
    wait_for("the log", LONG, lambda: c.stored_index() >= client.index)
    segments = sorted(pathlib.Path(c.objects).glob("*/log/*/2*"))
    c.check(segments[-1].read_bytes()[6] == 1, "release 0.3 refuses a segment that has a flag")
    code, said = c.command("--to-index", str(ceiling - 1), c.config + ".early")
    c.check(code == 1 and "only from entry %d on" % ceiling in said and not os.path.exists(c.config + ".early"), said)
    rows = client.query(numbers[1], ROWS)
    code, said = c.command("--to-index", str(ceiling), "--database", "b", "--to", c.config + ".db")
    c.need(code == 0, said)
    with contextlib.closing(node.client(LONG)) as http:
        loaded = http.request("POST", "/databases/b/db/load", pathlib.Path(c.config + ".db").read_bytes(), None, LONG)
    found = client.query(numbers[1], ROWS)
    c.check(loaded.status == 200 and found == rows[:1 + sum(i <= ceiling for i in written)], "b has %d rows" % len(found))
    c.check(len(client.query(numbers[0], ROWS)) == len(rows), "the other database is untouched")
    client.close()
    node.stop()

    first.write_bytes(first_bytes)
    code, said = c.command("--to-index", str(floor), "--database", "b", "--to", c.config + ".floor.db")
    if code == 0:
        count = len(moments.rows_of(c.config + ".floor.db", ROWS))
        c.check(count == 1 + sum(i <= floor for i in written), "the earlier copy gives %d rows" % count)
    else:
        c.check("has a gap" in said, "the earlier copy: " + said)     # the killed service had not stored all


def an_interrupted_automatic_restore_resumes(c):
    node = c.cluster(1, continuous=False)[0]
    with contextlib.closing(sockets.connected(node)) as client:
        client.execute(0, SCHEMA)
        for i in range(c.args.databases):
            made(client, "d%d" % i, size_limit=LIMIT + i, foreign_keys=i % 2)
    backup_now(c, node)
    wanted = content(node)
    node.stop()
    fresh = c.node("fresh", "-auto-restore", c.config)
    wait_for("some databases", LONG, lambda: len(glob.glob(fresh.data_dir + "/store/databases/*")) >= 3, 0.002)
    fresh.kill_tree()
    fresh.start()
    fresh.wait_ready(LONG)
    c.check(content(fresh) == wanted, "all databases and their settings are restored")


def a_damaged_set_is_refused(c):
    node = c.started(1)[0]
    client = sockets.connected(node)
    client.execute(0, SCHEMA)
    numbers = [made(client, name) for name in ("a", "b", "c")]
    client.close()
    node.stop()
    c.write_config(verify=True)
    node.command[-1:-1] = ["-auto-backup", c.config]
    node.start()
    node.wait_ready()
    wait_for("a verified set", LONG, lambda: "Verified the continuous backup" in node.log())
    wanted = content(node)
    backup_now(c, node)
    code, said = c.verify()
    c.check(code == 0 and said.count("Databases: default, a, b, c\n") == 2 and "the continuous backup" in said, said)
    node.stop()
    os.unlink(os.path.join(c.objects, "db.sqlite.gz"))
    path = os.path.join(c.objects, "db.sqlite.gz.continuous/base", c.copies()[-1])
    whole = pathlib.Path(path).read_bytes()
    c.check(whole[4] == 2, "release 0.3 refuses any version but 1")
    heads = [whole.index(struct.pack("<QQ", number, 0), whole.index(b"\x28\xb5\x2f\xfd")) for number in numbers]
    for name, damaged in (("cut", whole[:heads[2]]), ("without-b", whole[:heads[1]] + whole[heads[2]:]), ("ceiling", whole[:-1] + b"\1")):
        pathlib.Path(path).write_bytes(damaged)
        code, said = c.command(c.config + name)
        c.check(code == 1 and not os.path.exists(c.config + name), "%s: %s" % (name, said))
    pathlib.Path(path).write_bytes(whole)
    check_restored(c, "whole", wanted)


def full_backups_have_every_database(c):
    key = c.new_key("key")
    node = c.cluster(1, continuous=False, interval="200ms", verify=True)[0]
    path = os.path.join(c.objects, "db.sqlite.gz")
    client = sockets.connected(node)
    client.execute(0, SCHEMA)
    backup_now(c, node)
    c.check(gzip.decompress(pathlib.Path(path).read_bytes()).startswith(b"SQLite format 3"), "one database is a plain file")
    shop, loose, big = made(client, "shop", size_limit=LIMIT), made(client, "loose"), made(client, "big")
    client.execute(big, "CREATE TABLE b AS SELECT zeroblob(7000000)")
    client.change(sockets.SET_LIMIT, "big", size_limit=4096)
    client.entry(loose, sockets.pack(_40=2))    # no longer enforces foreign keys
    client.fork("shop", "fork")
    made(client, "dropped")
    client.change(sockets.DROP, "dropped")
    backup_now(c, node)
    client.execute(shop, "INSERT INTO t(v) VALUES('only this database changed')")
    wait_for("the next backup", LONG, lambda: b"only this database" in gzip.decompress(pathlib.Path(path).read_bytes()))
    with tarfile.open(path) as archive:
        names = archive.getnames()
    c.check(names == [n + ".sqlite" for n in ("default", "shop", "loose", "big", "fork")] + ["manifest.json"], str(names))
    wanted = content(node)
    client.create("empty")
    client.close()
    node.stop()
    plain = pathlib.Path(path).read_bytes()
    c.write_config(continuous=False, encryption_key_file=key, vacuum=True)
    node.start()
    node.wait_ready()
    backup_now(c, node)
    with contextlib.closing(sockets.connected(node)) as client:
        client.execute(client.live()["empty"], SCHEMA)
    backup_now(c, node)
    wanted["empty"] = ([], True, 0)
    node.stop()
    c.check(c.verify()[0] == 0, "verify-backup")
    check_restored(c, "offline", wanted)
    rows, said = file_rows(c, "--database", "loose")
    c.check(rows == wanted["loose"][0] and '"foreign_keys":false' in said, said)
    code, said = c.command("--to", c.config + ".db")
    c.check(code != 0 and "choose it with --database" in said and not glob.glob(c.config + ".db*"), said)

    fresh = c.node("automatic", "-auto-restore", c.config)
    fresh.wait_ready(LONG)
    c.check(content(fresh) == wanted, "after an automatic restore: %s" % content(fresh))
    fresh.stop()

    c.write_config(continuous=False)
    whole = gzip.decompress(plain)
    page = whole.index(b"SQLite format 3", whole.index(b"loose.sqlite")) + 4096
    for name, damaged, text in (("cut", whole[:whole.index(b"big.sqlite")], "incomplete"), ("page", whole[:page] + b"\xff" * 64 + whole[page + 64:], '"loose"')):
        pathlib.Path(path).write_bytes(damaged)
        code, said = c.command(c.config + name)
        c.check(code == 1 and text in said and not glob.glob(c.config + name + "*"), "%s: %s" % (name, said))


def a_named_database_prevents_an_automatic_restore(c):
    leader = c.started(1)[0]
    with contextlib.closing(sockets.connected(leader)) as client:
        made(client, "only")
    replica = c.node("replica", "-raft-non-voter", "-join", leader.raft_address())
    replica.wait_ready(LONG)
    wait_for("the replica's copy", LONG, lambda: ask(replica, "GET", "/databases/only/db/query?level=none&q=SELECT+1").status == 200)
    c.write_config(continuous=False)
    at = replica.command.index("-join")
    del replica.command[at:at + 2]
    replica.command.remove("-raft-non-voter")
    for node in (replica, leader):
        node.stop()
        node.command[-1:-1] = ["-auto-restore", c.config]
        node.start()
        node.wait_ready(LONG)
        c.check(node.log_says("data already exists"), "a cluster with an empty default database has data")


def forgetting_covers_every_database(c):
    node = c.started(1)[0]
    client = sockets.connected(node)
    numbers = {name: made(client, name) for name in ("one", "closed", "dropped")}
    for name, number in numbers.items():
        client.execute(number, "INSERT INTO t(v) VALUES('%s')" % ("Secret-of-%s " % name * 2000))
    client.execute(numbers["one"], "DELETE FROM t")
    client.execute(numbers["closed"], "DELETE FROM t")
    client.change(sockets.DROP, "dropped")
    client.close()
    node.stop()
    node.start()
    node.wait_ready()
    ask(node, "POST", "/databases/one/db/execute", ["VACUUM"])
    c.check(ask(node, "POST", "/databases/one/db/history/forget").status == 200, "one database forgets")
    wait_for("its secret is gone, also from the log", LONG, lambda: not forgetting.files_with(node, "Secret-of-one"), 0.3)
    c.check(ask(node, "POST", "/databases/default/db/history/forget").status == 200, "the default database forgets")
    with contextlib.closing(sockets.connected(node)) as client:
        client.change(sockets.UNDROP, "dropped")
        client.change(sockets.DROP, "dropped")
    c.check(forgetting.files_with(node, "Secret-of-closed"), "the others keep their history")
    code, out, err = forgetting.rqctl(c, node, "--yes", "history", "forget")
    c.check(code == 0, "rqctl history forget: " + out + err)
    wait_for("no file has a secret", LONG, lambda: not forgetting.files_with(node, "Secret-of-") and not forgetting.files_with(node, "Secret-of-"), 0.3)
    node.kill_tree()
    node.start()
    node.wait_ready()
    listed = json.loads(ask(node, "GET", "/databases").body)
    c.check(len(listed["databases"]) == 3 and not listed["dropped"], "after a restart: %s" % listed)


def the_history_of_a_closed_database_expires(c):
    node = c.started(1, ["-history-time", "3s"])[0]
    with contextlib.closing(sockets.connected(node)) as client:
        number = made(client, "idle")
        client.execute(number, "INSERT INTO t(v) VALUES('%s')" % forgetting.SECRET)
        client.execute(number, "DELETE FROM t")
    node.stop()
    node.start()
    wait_for("no file has the secret", LONG, lambda: not forgetting.files_with(node) and not forgetting.files_with(node), 0.3)


def a_closed_database_gives_up_its_history_for_space(c):
    """The small disk is a tmpfs, which needs root."""
    disk = os.path.join(os.path.dirname(c.config), "disk")
    node = c.node("n1", start=False)
    os.mkdir(disk)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=300m", "tmpfs", disk], check=True)
    try:
        node.data_dir = node.command[-1] = disk + "/data"
        node.start()
        node.wait_ready()
        with contextlib.closing(sockets.connected(node)) as client:
            number = made(client, "idle")
            client.execute(number, "INSERT INTO t(v) VALUES(randomblob(2000000))")
        for _ in range(2):
            node.stop()
            node.start()
            node.wait_ready()
            with contextlib.closing(sockets.connected(node)) as client:
                client.execute(number, "UPDATE t SET v = randomblob(2000000)")
        node.stop()

        def history():
            return glob.glob("%s/store/databases/%d/history/*" % (node.data_dir, number))

        c.need(history(), "it has a history")
        with open(disk + "/filler", "wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(disk).free - (55 << 20))
        node.start()
        wait_for("its history is deleted", LONG, lambda: not history(), 0.2)
    finally:
        node.kill_tree()
        subprocess.run(["umount", "-l", disk], check=True)


def the_largest_histories_shrink_first(c):
    """Each history fits -history-limit, but all together don't. Two of them belong to closed databases."""
    limit = 16 << 20
    node = c.started(1, ["-history-limit", str(limit), "-raft-snap-wal-size", "262144"])[0]

    def used(number):
        files = [path for kind in ("history", "changes") for path in glob.glob("%s/store/databases/%d/%s/*" % (node.data_dir, number, kind))]
        with contextlib.suppress(FileNotFoundError):
            return sum(os.path.getsize(path) for path in files)
        return limit

    def churned(client, name):
        number = made(client, name)
        for _ in range(20):
            client.execute(number, "UPDATE t SET v = randomblob(150000)")
        return number

    with contextlib.closing(sockets.connected(node)) as client:
        small, followed = made(client, "small"), made(client, "followed")
        client.execute(small, "UPDATE t SET v = 'old'")
        client.switch_changes(followed)
        first = client.index
        fill(client, followed)
        client.execute(small, "UPDATE t SET v = 'new'")
        closed = [churned(client, "closed1"), churned(client, "closed2")]
    node.stop()
    c.need(all(used(number) > limit / 3 for number in closed), "large histories: %s" % [used(number) for number in closed])
    node.start()
    node.wait_ready()
    with contextlib.closing(sockets.connected(node)) as client:
        large = [*closed, churned(client, "open1"), churned(client, "open2")]
        wait_for("the histories to fit together", LONG, lambda: sum(map(used, [small, *large])) <= limit, 0.2)
        c.check(all(used(number) > limit / 16 for number in large), "each keeps a part: %s" % [used(number) for number in large])
        c.check(len(json.loads(client.begin_changes(followed, first + 1).wait())["events"]) == 1, "a change stream keeps its changes")
        client.execute(large[-1], "UPDATE t SET v = 'before'")
        before = client.index
        client.execute(large[-1], "UPDATE t SET v = 'after'")
    for name, index, wanted in (("small", first, "old"), ("open2", before, "before")):
        body = ask(node, "GET", "/databases/%s/db/query?q=SELECT+v+FROM+t&as_of=%d" % (name, index)).body
        c.check(json.loads(body)["results"][0].get("values") == [[wanted]], "the history of %s: %s" % (name, body))


def all_databases_share_the_limit_of_branches(c):
    node = c.started(1)[0]
    with contextlib.closing(sockets.connected(node)) as client:
        made(client, "a")
        client.execute(0, SCHEMA)
    made_ones = [ask(node, "POST", base + "/db/branches") for base in ["", "/databases/a"] * 12]
    # Above the limit of 16, each draws on the reserve of 16 while it holds no more than remains free (docs/internals/sharing.md#reserves).
    c.check([r.status < 300 for r in made_ones] == [True] * 22 + [False] * 2, str([r.status for r in made_ones]))
    for response in made_ones[1:4:2]:
        ask(node, "DELETE", "/databases/a/db/branches/" + json.loads(response.body)["branch"])
    c.check(ask(node, "POST", "/db/branches").status < 300, "deleted branches make way for one of another database")


def a_mirror_belongs_to_one_database(c):
    node = c.started(1)[0]
    with contextlib.closing(sockets.connected(node)) as client:
        made(client, "a")
        made(client, "b")
    for name, wanted in (("a", 0), ("a", 0), ("b", 1)):
        code, out, err = forgetting.rqctl(c, node, "-P", "/databases/%s/" % name, "mirror", "--once", c.config + ".db")
        c.check(code == wanted and ("--replace" in err) == bool(wanted), "the mirror of a, from %s: %s" % (name, out + err))


def rq_cdc_follows_a_named_database(c):
    out, config = c.config + ".lines", c.config + ".cdc"
    pathlib.Path(config).write_text(json.dumps({"endpoint": "file://" + out, "database": "shop"}))
    node = c.started(1, ["-cdc-config", config])[0]
    client = sockets.connected(node)

    def sent():
        return pathlib.Path(out).read_text() if os.path.exists(out) else ""

    other = made(client, "other")
    execute(node, SCHEMA)
    for count, text in enumerate(("first", "second"), 1):
        shop = made(client, "shop")
        wait_for("the receiver hears of the new database", LONG, lambda count=count: sent().count("are missing") == count)
        for number, value in ((0, "wrong"), (other, "wrong"), (shop, text)):
            client.execute(number, "INSERT INTO t(v) VALUES('%s')" % value)
        wait_for("the change", LONG, lambda text=text: '"%s"' % text in sent())
        client.change(sockets.DROP, "shop")
    c.check("wrong" not in sent() and query(node, "SELECT count(*) FROM t") == [(2,)], "only its changes are sent")
    client.close()


def changes_are_read_per_database(c):
    client = sockets.connected(c.started(1)[0])
    a, b = client.create("a"), client.create("b")
    for number in (a, b):
        client.switch_changes(number)
        client.execute(number, "CREATE TABLE t(v)", "INSERT INTO t VALUES('in %d')" % number)
    lines = client.begin_changes(a).wait().decode()
    c.check("in %d" % a in lines and "in %d" % b not in lines, "each database has its own changes: " + lines)
    waiting = client.begin_changes(a, client.index + 1, 60)
    client.execute(b, "INSERT INTO t VALUES('other')")
    client.execute(a, "INSERT INTO t VALUES('later')")
    c.check(json.loads(waiting.wait())["events"][0]["after"] == {"v": "later"}, "a reader waits for its own database")
    client.change(sockets.DROP, "a")
    gone = client.begin_changes(a)
    c.check(gone.wait() == b"" and gone.outcome == sockets.CHANGES_NO_DATABASE, "a dropped database has no changes")
    client.close()


CASES = [every_point_in_time_has_every_database, a_set_is_not_restored_below_its_ceiling, a_damaged_set_is_refused,
         full_backups_have_every_database, an_interrupted_automatic_restore_resumes,
         a_named_database_prevents_an_automatic_restore, forgetting_covers_every_database,
         the_history_of_a_closed_database_expires, a_closed_database_gives_up_its_history_for_space,
         the_largest_histories_shrink_first, all_databases_share_the_limit_of_branches, a_mirror_belongs_to_one_database,
         rq_cdc_follows_a_named_database, changes_are_read_per_database]

if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--databases", type=int, default=10)
    sys.exit(cases.main(CASES, moments.Case, parser.parse_args(namespace=argparse.Namespace(seed=0)),
                        lambda test: mounts_missing() if "for_space" in test.__name__ else None))
