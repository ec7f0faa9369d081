#!/usr/bin/env python3
"""rqctl backup --all, rqctl load --all and GET /backup."""

import argparse
import contextlib
import gzip
import http.client
import io
import json
import os
import pty
import shutil
import sqlite3
import subprocess
import sys
import tarfile
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from backup import moments
from cluster_nodes import PATIENT, ask, document, execute, logical_damage, query, wait_for

LONG = 120
SCHEMA = "CREATE TABLE t(id INTEGER PRIMARY KEY, v)"
ROWS = "SELECT id, v FROM t ORDER BY id"
PAGE = 4096
LAST_BACKUP = b"rq_last_backup_time_seconds"
STALLING_MB = 16  # more than the buffers between the store and a client hold


class Case(moments.Case):
    def path(self, name):
        return Path(self.config).with_name(name)

    def rqctl_words(self, node, *words):
        return [os.path.join(os.path.dirname(self.args.rqd), "rqctl"), "-H", node.address(), *map(str, words)]

    def rqctl(self, node, *words, stdin=b"", code=0, says=()):
        """Returns its output and its messages."""
        env = {**os.environ, "PATH": os.path.dirname(self.args.rqd) + os.pathsep + os.environ["PATH"]}
        done = subprocess.run(self.rqctl_words(node, *words), input=stdin, env=env, capture_output=True, timeout=LONG, check=False)
        said = done.stderr.decode()
        self.need(done.returncode == code and all(s in said for s in says), f"rqctl {words} exits with {done.returncode}: {said}")
        return done.stdout, said


def base(name):
    return "/databases/" + name


def change(node, method, path, body=None):
    response = ask(node, method, path, body)
    if response.status not in (200, 201):
        document(response)


def create(node, name, **options):
    if name != "default":
        change(node, "PUT", base(name), options)
    execute(node, SCHEMA, ["INSERT INTO t(v) VALUES(?)", "row of " + name], base=base(name))


def pad(node, name, megabytes):
    execute(node, "CREATE TABLE pad(b)", base=base(name))
    for _ in range(megabytes // 4):
        execute(node, "INSERT INTO pad VALUES(zeroblob(4 << 20))", base=base(name))


def state(node):
    """The rows and settings of each database."""
    found = {}
    for entry in document(ask(node, "GET", "/databases"))["databases"]:
        url = base(entry["name"])
        rows = query(node, ROWS, base=url) if query(node, "SELECT 1 FROM sqlite_schema", base=url) else None
        found[entry["name"]] = {
            "rows": rows,
            "size_limit": entry.get("size_limit"),
            "foreign_keys": document(ask(node, "GET", url + "/db/foreign-keys"))["enforced"],
            "history": document(ask(node, "GET", url + "/status?key=store.history"))["on"],
            "changes": document(ask(node, "GET", url + "/status?key=store.changes"))["on"],
        }
    return found


def rows_of(node):
    return {name: database["rows"] for name, database in state(node).items()}


def unpack(data):
    """The manifest, and the rows of each sound database, as Python's tar and SQLite read them."""
    rows = {}
    with tarfile.open(fileobj=io.BytesIO(data)) as archive:
        manifest = json.load(archive.extractfile("manifest.json"))
        for entry in (manifest["default"], *manifest["databases"]):
            if "error" in entry:
                continue
            with tempfile.NamedTemporaryFile() as file:
                shutil.copyfileobj(archive.extractfile(entry["name"] + ".sqlite"), file)
                file.flush()
                with contextlib.closing(sqlite3.connect(file.name)) as db:
                    rows[entry["name"]] = db.execute(ROWS).fetchall() if db.execute("SELECT 1 FROM sqlite_schema").fetchall() else None
    return manifest, rows


def fill_varied(node):
    """Databases with every setting, none of them at its default throughout."""
    for name in ("default", "shop", "outgrown", "dropped"):
        create(node, name)
    create(node, "loose", foreign_keys=False, size_limit=50 << 20)
    change(node, "POST", "/v1/namespaces/tenant/create", {})
    change(node, "PUT", "/db/foreign-keys")
    change(node, "DELETE", "/db/history")
    change(node, "PUT", "/databases/shop/db/changes")
    change(node, "DELETE", "/databases/loose/db/history")
    change(node, "POST", "/databases/shop/fork/copy")
    change(node, "PUT", "/databases/outgrown/size-limit", {"size_limit": PAGE})
    change(node, "DELETE", "/databases/dropped")


def has_namespace_mark(node):
    manifest, _ = unpack(ask(node, "GET", "/backup").body)
    return [d["name"] for d in manifest["databases"] if d.get("namespace")] == ["tenant"]


def one_node_moves_to_three_through_proxies(c):
    source = c.started(1)[0]
    fill_varied(source)
    wanted, file = state(source), c.path("all.tar.gz")
    output, _ = c.rqctl(rqproxy.started(c, [source]), "backup", "--all", file, says=["Copied shop"])
    c.check(b"Backed up 6 databases" in output, output)
    c.check(unpack(gzip.decompress(file.read_bytes()))[1] == rows_of(source), "other tools read the archive")

    cluster = c.started(3, PATIENT)
    create(cluster[0], "shop", foreign_keys=False)
    execute(cluster[0], "INSERT INTO t(v) VALUES('is replaced')", base=base("shop"))
    change(cluster[0], "PUT", "/databases/shop/size-limit", {"size_limit": PAGE})
    create(cluster[0], "other")
    before = state(cluster[0])
    confined = rqproxy.started(c, cluster, "-database", "other")
    c.rqctl(confined, "load", "--all", "--yes", file, code=1)
    c.rqctl(confined, "backup", "--all", "-", code=1)
    c.rqctl(cluster[1], "load", "--all", file, code=1, says=["--yes"])
    c.rqctl(cluster[1], "load", "--yes", "--database", "other", file, code=1, says=["rqctl load --all FILE"])
    c.rqctl(cluster[1], "load", "--all", "--yes", "--database", "other", file, code=2)
    c.check(state(cluster[0]) == before, "refused commands change nothing")
    c.rqctl(rqproxy.started(c, cluster), "load", "--all", "--yes", file, says=["Loaded shop", "unchanged: other"])
    for node in cluster:
        c.check(state(node) == {**wanted, "other": before["other"]}, f"{state(node)}, not {wanted}")
    c.check(has_namespace_mark(cluster[0]), "a libSQL namespace remains one")

    execute(source, "DELETE FROM t", base=base("loose"))
    piped, _ = c.rqctl(source, "backup", "--all", "-")
    output, said = c.rqctl(source, "--json", "load", "--all", "--yes", "-", stdin=file.read_bytes())
    c.check(json.loads(output) == {"done": True} and said == "" and state(source) == wanted, f"from a pipe: {output} {said}")
    c.check(unpack(piped)[1]["loose"] == [], "stdout gets only the archive")


def every_kind_of_restore_has_the_settings(c):
    node = c.cluster(1)[0]
    wait_for("the first base backup", LONG, lambda: list(Path(c.objects).glob("*.continuous/base/2*")))
    fill_varied(node)
    index = execute(node, "INSERT INTO t(v) VALUES('last')", params="raft_index", base=base("shop"))["raft_index"]
    wanted = state(node)
    c.rqctl(node, "backup", "--all", c.path("manual.tgz"))
    last = execute(node, "DELETE FROM t", params="raft_index", base=base("shop"))["raft_index"]
    wait_for("the archived log", LONG, lambda: c.stored_index() >= last)
    node.stop()
    c.rqctl(node, "restore", "--from", c.config, "--all", "--to-index", index, "--to", c.path("past.tar"))
    loaded = c.started(1)[0]
    c.rqctl(loaded, "load", "--all", "--yes", c.path("past.tar"))

    shutil.rmtree(c.objects)
    os.mkdir(c.objects)
    shutil.copy(c.path("manual.tgz"), Path(c.objects, "db.sqlite.gz"))
    c.write_config(continuous=False)
    automatic = c.node("automatic", "-auto-restore", c.config)
    automatic.wait_ready(LONG)
    for kind, restored in (("a point in time", loaded), ("-auto-restore", automatic), ("rqd restore", c.restore("offline"))):
        c.check(state(restored) == wanted and has_namespace_mark(restored), f"{kind}: {state(restored)}, not {wanted}")
    code, said = c.command("--all", "--to", c.path("full.tar"))
    c.check(code == 0 and unpack(c.path("full.tar").read_bytes())[1] == rows_of(loaded), said)


def a_damaged_archive_changes_nothing(c):
    node = c.started(1)[0]
    for name in ("default", "a", "b"):
        create(node, name)
    whole, _ = c.rqctl(node, "backup", "--all", "-")
    packed, file = gzip.compress(whole), c.path("bad")
    execute(node, "INSERT INTO t(v) VALUES('newer')")
    change(node, "DELETE", "/databases/a")
    before = state(node)
    cuts = (100, PAGE, whole.index(b"b.sqlite"), whole.index(b"manifest.json"), len(whole) - 1)
    for data, text in (*((whole[:size], "truncated") for size in cuts), (packed[:-1], "truncated"), (packed[:200], "truncated"),
                       (whole.replace(b"row of b", b"row of B"), '"b" is damaged'), (whole + whole, "damaged"), (b"", "empty"),
                       (b"DELETE FROM t;" * 100, "neither"), (b"rqsealed" + whole, "encrypted")):
        file.write_bytes(data)
        c.rqctl(node, "load", "--all", "--yes", file, code=1, says=["nothing was loaded", text])
    c.rqctl(node, "load", "--all", "--yes", "-", stdin=whole[:-PAGE], code=1, says=["truncated"])
    c.check(state(node) == before, "the databases are unchanged")

    # Version 0.4 wrote no checksums, so only the node can notice this.
    page = whole.index(b"a.sqlite") + 512 + PAGE
    file.write_bytes((whole[:page] + b"\xff" * 64 + whole[page + 64:]).replace(b'"crc32c"', b'"unused"'))
    c.rqctl(node, "load", "--all", "--yes", file, code=1, says=['"a" was not restored', "only 2 of 3"])
    c.check(rows_of(node) == {name: [(1, "row of " + name)] for name in ("default", "b")}, "no empty database takes its place")
    file.write_bytes(ask(node, "GET", "/databases/b/db/backup").body)
    c.rqctl(node, "load", "--all", "--yes", file, says=["no settings", "unchanged: b"])
    c.check(rows_of(node)["default"] == [(1, "row of b")], "the automatic backup of a single database is a SQLite file")


def backup_now(c, node, code=0, says=()):
    done = subprocess.run([c.args.rqd, "backup-now", node.data_dir], capture_output=True, text=True, timeout=LONG, check=False)
    c.need(done.returncode == code and all(text in done.stderr for text in says), f"backup-now exits with {done.returncode}: {done.stderr}")


def tear(directory):
    """Damages the page that has the first row of create()."""
    with logical_damage(directory) as file:
        file.seek(file.read().index(b"row of ") // PAGE * PAGE)
        file.write(b"\xff" * 64)


def a_damaged_single_database_replaces_no_backup(c):
    node = c.cluster(1, continuous=False)[0]
    create(node, "default")
    file, automatic = c.path("100% of it?.db"), Path(c.objects, "db.sqlite.gz")
    backup_now(c, node)
    c.rqctl(node, "backup", file)
    node.stop()
    good = file.read_bytes(), automatic.read_bytes()
    tear(f"{node.data_dir}/store")
    node.start()
    node.wait_ready()
    backup_now(c, node, 1, ['"default"', "damaged"])
    c.rqctl(node, "backup", file, code=1, says=["damaged", f"{file}.partial"])
    c.check((file.read_bytes(), automatic.read_bytes()) == good, "both good backups remain")
    c.rqctl(node, "load", "--all", "--yes", automatic)
    c.check(query(node, ROWS) == [(1, "row of default")], "a load repairs the database")
    backup_now(c, node)


def a_generated_column_that_fails_is_no_damage(c):
    node = c.cluster(1, continuous=False)[0]
    for name, expression in (("default", "json_extract(v, '$.x')"), ("huge", "zeroblob(id * 2000000000)")):
        create(node, name)
        execute(node, "CREATE INDEX i ON t(v)", f"ALTER TABLE t ADD COLUMN m TEXT AS ({expression})", 'CREATE TABLE "7"(x UNIQUE)',
                """INSERT INTO "7" VALUES('unique value')""", base=base(name))
    wanted = state(node)
    backup_now(c, node)
    c.rqctl(node, "load", "--all", "--yes", Path(c.objects, "db.sqlite.gz"))
    c.check(state(node) == wanted == state(c.restore("offline")), "it is loaded and restored")
    file = ask(node, "GET", "/db/backup").body
    c.rqctl(node, "load", "--all", "--yes", "-", stdin=file.replace(b"unique value", b"another text", 1), code=1, says=["damaged"])
    c.rqctl(node, "load", "--all", "--yes", "-", stdin=file.replace(b"row of default", b"not in its key", 1))
    c.check(query(node, "SELECT id FROM t INDEXED BY i WHERE v = 'not in its key'") == [(1,)], "an unchecked index is rebuilt")


def a_damaged_database_is_named(c):
    node = c.cluster(1, continuous=False)[0]
    for name in ("default", "lost", "torn", "sound"):
        create(node, name)
    ids = {d["name"]: d["id"] for d in document(ask(node, "GET", "/databases"))["databases"]}
    backup_now(c, node)
    file, automatic = c.path("all.tar"), Path(c.objects, "db.sqlite.gz")
    c.rqctl(node, "backup", "--all", file)
    c.check(LAST_BACKUP in ask(node, "GET", "/metrics").body, "a complete archive counts as a backup")
    node.stop()
    good = file.read_bytes(), automatic.read_bytes()
    shutil.rmtree(f"{node.data_dir}/store/databases/{ids['lost']}")
    tear(f"{node.data_dir}/store/databases/{ids['torn']}")
    node.start()
    node.wait_ready()
    c.check(ask(node, "POST", "/databases/lost/db/execute?timeout=100ms", ["DELETE FROM t"]).status != 200, "a write stays unapplied")
    execute(node, "INSERT INTO t(v) VALUES('newer')", base=base("sound"))
    wanted = {name: query(node, ROWS, base=base(name)) for name in ("default", "sound")}

    c.rqctl(node, "backup", "--all", file, code=1, says=['"lost" was not backed up', '"torn" was not backed up: it is damaged', "all.tar.partial"])
    c.check(LAST_BACKUP not in ask(node, "GET", "/metrics").body, "an incomplete one does not")
    backup_now(c, node, 1, ['"lost"', "db.sqlite.gz.partial"])
    c.check((file.read_bytes(), automatic.read_bytes()) == good, "an incomplete backup replaces no complete one")
    for partial in (f"{file}.partial", f"{automatic}.partial"):
        manifest, rows = unpack(Path(partial).read_bytes())
        c.check(rows == wanted and manifest["version"] == 2, f"{partial} has {rows}, and version 0.4 refuses it: {manifest}")
    with contextlib.suppress(http.client.IncompleteRead, ConnectionError), stalled(node) as response:
        c.check(False, f"a plain GET /backup succeeds with {len(response.read())} bytes")

    code, said = c.command("--object", "db.sqlite.gz.partial", c.path("data"))
    c.check(code == 1 and '"lost"' in said and not c.path("data").exists(), said)
    code, said = c.command("--object", "db.sqlite.gz.partial", "--database", "torn", "--to", c.path("torn.db"))
    c.check(code == 1 and '"torn"' in said and not c.path("torn.db").exists(), said)
    code, said = c.command("--object", "db.sqlite.gz.partial", "--database", "sound", "--to", c.path("sound.db"))
    c.check(code == 0 and moments.rows_of(c.path("sound.db"), ROWS) == wanted["sound"], said)
    code, said = c.command("--object", "db.sqlite.gz.partial", "--all", "--to", c.path("others.tar"))
    c.check(code == 1 and '"torn"' in said and unpack(c.path("others.tar").read_bytes())[1] == wanted, said)
    c.rqctl(node, "restore", "--from", c.config, "--list", says=["--object db.sqlite.gz.partial"])
    target = c.started(1)[0]
    create(target, "torn")
    c.rqctl(target, "load", "--all", "--yes", f"{automatic}.partial", code=1, says=["these were not: lost, torn"])
    c.check(rows_of(target) == {**wanted, "torn": [(1, "row of torn")]}, str(rows_of(target)))

    for name in ("torn", "lost"):  # the manual's way back
        c.rqctl(node, "restore", "--from", c.config, "--database", name, "--to", c.path(name))
    for command in ("drop", "purge", "create"):
        c.rqctl(node, "database", command, "lost", "--yes")
    for name in ("torn", "lost"):
        c.rqctl(node, "--database", name, "load", "--yes", c.path(name))
    backup_now(c, node)
    c.check(unpack(automatic.read_bytes())[1] == {**wanted, **{name: [(1, "row of " + name)] for name in ("torn", "lost")}}, "all are back")


@contextlib.contextmanager
def stalled(node, parameters=""):
    """A download that has begun, and continues when it is read."""
    with contextlib.closing(http.client.HTTPConnection(node.address(), timeout=LONG)) as connection:
        connection.request("GET", "/backup" + parameters)
        yield connection.getresponse()


@contextlib.contextmanager
def slow_download(node, parameters=""):
    """Yields a future of the body, which arrives at 256 KiB/s until the block ends. A client that pauses for 30 s is cut off."""
    hurry = threading.Event()

    def read(response):
        data = bytearray()
        while not hurry.wait(1):
            data += response.read(256 << 10)
        return data + response.read()

    with stalled(node, parameters) as response, ThreadPoolExecutor(1) as pool:
        try:
            yield pool.submit(read, response)
        finally:
            hurry.set()


def later_changes_stay_out_of_a_slow_download(c):
    """With more than 256 databases, some of those that are written must close meanwhile."""
    node = c.cluster(1, continuous=False, verify=False)[0]
    backup_now(c, node)
    written = [f"d{i}" for i in range(c.args.databases)]
    for name in ("default", "purged", "replaced", "switched", *written):
        create(node, name)
    pad(node, "default", STALLING_MB + len(written) // 2)
    large, wanted = ask(node, "GET", "/db/backup").body, rows_of(node)
    with slow_download(node) as plain, slow_download(node, "?vacuum") as vacuumed:
        change(node, "DELETE", "/databases/purged")
        change(node, "POST", "/databases/purged/purge")
        change(node, "PUT", "/databases/purged")
        change(node, "DELETE", "/databases/switched/db/foreign-keys")
        with contextlib.closing(node.client(LONG)) as client:
            document(client.request("POST", "/databases/replaced/db/load", large))
        for name in ("default", "replaced", *written):
            execute(node, "DELETE FROM t", base=base(name))
        change(node, "POST", "/snapshot")
    for download in (plain, vacuumed):
        manifest, rows = unpack(download.result())
        c.check(rows == wanted, f"these differ: {[name for name in wanted if rows.get(name) != wanted[name]]}")
        c.check(all(d["foreign_keys"] for d in manifest["databases"]), "the settings are of the same point in time")
    with contextlib.ExitStack() as stack:
        statuses = [stack.enter_context(stalled(node)).status for _ in range(4)]
        c.check(statuses == [200] * 3 + [503], f"three downloads may run at a time: {statuses}")
        backup_now(c, node)
        execute(node, "INSERT INTO t(v) VALUES(1)", base=base("switched"))
    wait_for("the end of abandoned downloads", LONG, lambda: ask(node, "GET", "/backup").status == 200)
    with stalled(node):
        execute(node, "INSERT INTO t(v) VALUES(2)", base=base("switched"))
    node.stop()


def a_failover_completes_or_fails_a_download(c):
    cluster = c.started(3, PATIENT)
    for name in ("default", "shop"):
        create(cluster[0], name)
    pad(cluster[0], "default", 4 * STALLING_MB)
    wanted, proxy = rows_of(cluster[0]), rqproxy.started(c, cluster)
    leader = cluster.leader()
    follower = next(node for node in cluster if node is not leader)
    with contextlib.ExitStack() as stack:
        downloads = {node: stack.enter_context(subprocess.Popen(c.rqctl_words(node, "backup", "--all", "-"), bufsize=0, stdout=subprocess.PIPE,
                                                                stderr=subprocess.PIPE)) for node in (leader, follower, proxy)}
        first = {node: process.stdout.read(1) for node, process in downloads.items()}
        execute(follower, "ALTER TABLE t RENAME TO migrated", base=base("shop"))
        leader.kill_tree()
        for node, codes in ((leader, {1}), (follower, {0}), (proxy, {0, 1})):
            rest, said = downloads[node].communicate(timeout=LONG)
            code = downloads[node].returncode
            c.check(code in codes and (b"interrupted" in said if code else unpack(first[node] + rest)[1] == wanted), f"exit code {code}: {said}")
    c.rqctl(proxy, "backup", "--all", c.path("again.tar"))


def an_archive_has_exactly_the_writes_up_to_its_index(c):
    node = c.started(1)[0]
    names, written, archives, is_over = ("default", "a", "b"), [], [], threading.Event()
    for name in names:
        create(node, name)

    def write(name):
        with contextlib.closing(node.client()) as client:
            for _ in range(c.args.writes):
                done = execute(node, "INSERT INTO t(v) VALUES(1)", params="raft_index", client=client, base=base(name))
                written.append((name, done["raft_index"], done["results"][0]["last_insert_id"]))

    def write_all():
        c.at_once([(write, name) for name in names * 3])
        is_over.set()

    def download():
        for _ in range(c.args.writes // 4):
            archives.append((max((index for _, index, _ in written), default=0), ask(node, "GET", "/backup").body))
            if is_over.is_set():
                return

    c.at_once([(write_all,), (download,), (download,)])
    wrong = []
    for acknowledged, data in archives:
        manifest, rows = unpack(data)
        found = {(name, row[0]) for name in names for row in rows[name][1:]}
        if manifest["index"] < acknowledged or found != {(name, row) for name, index, row in written if index <= manifest["index"]}:
            wrong.append(manifest["index"])
    c.check(archives and not wrong, f"of {len(archives)} archives, those at {wrong} differ from the log")


def plain_backups_say_what_they_leave_out(c):
    users = c.path("users.json")
    users.write_text(json.dumps([{"username": "*", "perms": ["ready", "status"]}, {"username": "admin", "password": "a", "perms": ["all"]},
                                 {"username": "cron", "password": "c", "perms": ["backup", "load"]}]))
    node = c.started(1, ["-auth", str(users)])[0]
    admin, cron, file = ("--user", "admin:a"), ("--user", "cron:c"), c.path("copy")
    file.write_text("CREATE TABLE t(v);")    # without a table, the default database must be named
    c.rqctl(node, *admin, "load", "--yes", file)
    alone, said = c.rqctl(node, *admin, "dump", "-")
    c.check(said == "", f"without named databases: {said}")
    c.rqctl(node, *admin, "access", "enable")
    token = json.loads(c.rqctl(node, *admin, "--json", "database", "create", "shop", "--owner", "shop")[0])["owner"]["token"]
    c.check(c.rqctl(node, *admin, "dump", "-", says=["1 named database: shop", "backup --all"])[0] == alone, "the output is unchanged")
    c.rqctl(node, *admin, "backup", file, says=["1 named database: shop"])
    c.rqctl(node, *cron, "backup", file, says=["could not be listed"])
    c.check(c.rqctl(node, *admin, "--database", "shop", "dump", "-")[1] == "", "a chosen database needs no warning")

    c.rqctl(node, "backup", "--all", file, code=1, says=["401"])
    c.rqctl(node, "--user", "shop:" + token, "backup", "--all", file, code=1, says=["permission all"])
    c.rqctl(node, *cron, "backup", "--all", file, says=["no users"])
    c.rqctl(node, *cron, "load", "--all", "--yes", file, code=1, says=["nothing was loaded", "permission all"])
    c.rqctl(node, *admin, "load", "--all", "--yes", file, says=["no users"])
    c.rqctl(node, *admin, "load", "--all", "--yes", "--access", "replace", file, code=1, says=["nothing was loaded", "no users"])
    c.rqctl(node, *admin, "backup", "--all", "/dev/full", code=1, says=["No space left"])


def on_terminal(words):
    """The exit code, what the terminal shows, and the peak memory in MiB. It answers yes."""
    controller, terminal = pty.openpty()
    with subprocess.Popen(words, stdin=terminal, stdout=terminal, stderr=terminal) as process, open(controller, "r+b", 0) as screen:
        os.close(terminal)
        screen.write(b"y\n")
        shown, peak_kib = b"", 0
        with contextlib.suppress(OSError):
            while chunk := screen.read(PAGE):
                shown += chunk
                status = Path(f"/proc/{process.pid}/status").read_text().splitlines()
                peak_kib = max([peak_kib, *(int(line.split()[1]) for line in status if line.startswith("VmHWM"))])
    return process.returncode, shown.decode(), peak_kib >> 10


def large_databases_stream_with_progress(c):
    node = c.started(1)[0]
    create(node, "large")
    pad(node, "large", 300)
    for command, texts in (("backup", ["Copying large: ", " %"]), ("load", ["replaces the data and settings of default, large", "Loading large: "])):
        code, shown, peak_mib = on_terminal(c.rqctl_words(node, command, "--all", c.path("all.tgz")))
        c.check(code == 0 and all(text in shown for text in texts) and 0 < peak_mib < 64, f"{command} needs {peak_mib} MiB: {shown}")
    c.check(query(node, "SELECT sum(length(b)) FROM pad", base=base("large")) == [(300 << 20,)], "the data is back")


CASES = [one_node_moves_to_three_through_proxies, every_kind_of_restore_has_the_settings, a_damaged_archive_changes_nothing,
         a_damaged_database_is_named, later_changes_stay_out_of_a_slow_download, an_archive_has_exactly_the_writes_up_to_its_index,
         a_damaged_single_database_replaces_no_backup, a_generated_column_that_fails_is_no_damage,
         plain_backups_say_what_they_leave_out, a_failover_completes_or_fails_a_download, large_databases_stream_with_progress]

if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--databases", type=int, default=300)
    parser.add_argument("--writes", type=int, default=400, help="of each client")
    sys.exit(cases.main(CASES, Case, parser.parse_args(namespace=argparse.Namespace(seed=0))))
