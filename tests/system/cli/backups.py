#!/usr/bin/env python3
"""rqctl backups: the list, a backup now, verification, and restores, in a cluster directory and through ssh."""

import base64
import datetime
import itertools
import json
import os
import pathlib
import pty
import re
import shlex
import shutil
import signal
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import wait_for
from rqnode import HANG, free_port

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../unit/store/extension/rot13.c")
ORDERS = "CREATE TABLE orders(id INTEGER PRIMARY KEY, item); INSERT INTO orders(item) VALUES('tea'), ('cups')"
ZONE = datetime.timezone(datetime.timedelta(hours=5, minutes=30))
# Plays the machines of a cluster directory: "down" is unreachable, and any other is the node n1 of this test.
SSH = """#!/bin/sh
for word; do [ "$word" != down ] || exit 255; done
sed -e 's|/etc/rq/rq.conf|cluster/n1/rq.conf|; s|/run/rq|cluster/n1/data/run|; s|/var/lib/rq|cluster/n1/data|' | PATH=$PROGRAMS:$PATH sh
"""


class Operator(cases.Case):
    """Works in a directory with cluster/, at UTC+05:30, and without rq's programs in the PATH."""

    def __init__(self, name, args, tally):
        super().__init__(name, args, tally)
        self.programs = pathlib.Path(args.rqd).parent
        self.root = pathlib.Path(self.node("operator", start=False).work_dir)
        self.temporary, self.destination, self.config = self.root / "tmp", self.root / "the backups", self.root / "cluster/backup.json"
        self.temporary.mkdir()
        self.environment = {"PATH": "/usr/bin:/bin", "TZ": "IST-5:30", "TMPDIR": str(self.temporary), "PROGRAMS": str(self.programs)}
        self.environment |= {name: value for name, value in os.environ.items() if name.startswith("RQ_TEST_") or name.endswith("SAN_OPTIONS")}
        self.ports = []

    def spawn(self, line, cwd=".", stdin=subprocess.DEVNULL):
        program, *words = shlex.split(line)
        return subprocess.Popen([self.programs / program, *words], cwd=self.root / cwd, env=self.environment, stdin=stdin,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def run(self, line, **more):
        process = self.spawn(line, **more)
        said = process.communicate(timeout=HANG)[0]
        return process.returncode, said

    def expect(self, code, text, line, **more):
        found, said = self.run(line, **more)
        self.check(found == code and text in said, f"{line}: {found} {said}")
        return said

    def answering(self, answer, code, text, line):
        ours, theirs = pty.openpty()
        os.write(ours, answer + b"\n")
        try:
            return self.expect(code, text, line, stdin=theirs)
        finally:
            os.close(ours)
            os.close(theirs)

    def start(self, size, lines="", backs_up=True, **backup):
        self.ports = [free_port(2) for _ in range(size)]
        self.expect(0, "", "rqctl init --secure " + " ".join(f"n{i + 1}=127.0.0.1:{port}" for i, port in enumerate(self.ports)))
        self.config.write_text(json.dumps({"type": "file", "interval": "24h", "timestamp": True, "continuous": True,
                                           "sub": {"dir": str(self.destination), "name": "db.sqlite.gz"}} | backup))
        for conf in self.root.glob("cluster/n*/rq.conf"):
            conf.write_text(conf.read_text() + lines + (f"auto-backup = {self.config}\n" if backs_up else ""))
        if not backs_up:
            self.config.unlink()
        self.need(self.run("rqctl start " + " ".join(f"n{i + 1}" for i in range(size)))[0] == 0, "the nodes start")

    def sql(self, database, statement):
        return self.expect(0, "", f"rqsql --database {database} --mode list --noheader {shlex.quote(statement)}").split()

    def shop(self, options=""):
        self.expect(0, "", "rqctl database create shop " + options)
        self.sql("shop", ORDERS)

    def items(self, database):
        return self.sql(database, "SELECT item FROM orders")

    def status(self, port, path="", key="auto_backups"):
        password = (self.root / "cluster/admin.password").read_text().strip()
        done = subprocess.run(["curl", "-sf", "--cacert", self.root / "cluster/clients-ca.pem", "-u", "admin:" + password,
                               f"https://127.0.0.1:{port}{path}/status?key={key}"], capture_output=True, check=False)
        return json.loads(done.stdout or "{}")

    def agreed_times(self):
        """Of the last backup and the last verification, if all nodes report the same two."""
        found = {(status.get("last_backup_time"), status.get("last_verification_time")) for status in map(self.status, self.ports)}
        times = found.pop()
        return times if all(times) and not found else None

    def end(self, failed):
        if self.ports:
            self.run("rqctl stop")
        super().end(failed)


def now():
    return datetime.datetime.now(ZONE).strftime("'%Y-%m-%d %H:%M:%S.%f'")


def a_copy_and_a_point_in_time(c):
    c.start(1)
    c.shop("--size-limit 1GiB --no-foreign-keys --transactions immediate")
    said = c.expect(0, "1 table, 2 rows.", "rqctl backups restore shop --as shop-copy")
    c.check(re.search(r"Restored shop as shop-copy to its state of \S+ \S+\+05:30 ", said) and c.items("shop-copy") == ["tea", "cups"], said)
    settings = [c.status(c.ports[0], "/databases/" + name, "store.settings") for name in ("shop", "shop-copy")]
    c.check(settings[0] == settings[1] and settings[0]["size_limit"] == 2 ** 30, f"the copy's settings: {settings}")
    before, a_second_later = now(), time.monotonic() + 1
    c.sql("shop", "DELETE FROM orders WHERE item = 'tea'")
    c.expect(1, "already exists", "rqctl backups restore shop --as shop-copy --yes")
    c.expect(1, "Pass --yes", f"rqctl backups restore shop --to-time {before}")
    c.answering(b"n", 1, "Replace the database shop with its state of 20", f"rqctl backups restore shop --to-time {before}")
    c.check(c.items("shop") == ["cups"] and c.items("shop-copy") == ["tea", "cups"], "a refused restore has changed something")

    c.expect(0, "", "rqctl database limit shop 2GiB")
    said = c.answering(b"y", 0, "You can undo this", f"rqctl backups restore shop --to-time {before}")
    c.check("another tenant" not in said, f"the same database: {said}")
    c.check(c.items("shop") == ["tea", "cups"], "a time without a zone is local")
    c.check(c.status(c.ports[0], "/databases/shop", "store.settings")["size_limit"] == 2 ** 31, "a replaced database keeps its settings")
    c.expect(0, "1 table, 1 row.", re.search(r"To undo this: (.*)", said)[1] + " --yes")
    c.check(c.items("shop") == ["cups"], "the restore is undone")

    c.expect(0, "", "rqctl database drop shop --yes")
    c.check("database undrop shop" in c.expect(1, "did not exist at that point", "rqctl backups restore shop"), "no hint about the drop")
    time.sleep(max(0, a_second_later - time.monotonic()))     # a database's creation time has whole seconds
    result = json.loads(c.expect(0, "", f"rqctl --json backups restore shop --to-time {before}"))
    c.check(result["created"] and (result["tables"], result["rows"]) == (1, 2) and c.items("shop") == ["tea", "cups"], f"a dropped one: {result}")
    c.answering(b"n", 1, "may be another tenant's", f"rqctl backups restore shop --to-time {before}")
    c.sql("default", ORDERS)
    c.expect(0, "2 rows", "rqctl backups restore default --as first")
    c.check(c.status(c.ports[0], "/databases/first", "store.settings")["foreign_keys"] is True, "the default database's settings")
    c.expect(0, "2 rows", "rqctl backups restore default --yes")

    (c.root / "keys.sql").write_text("CREATE TABLE lines(item REFERENCES orders);")
    c.expect(0, "SQL file loaded successfully", "rqctl --database first load keys.sql --yes")
    c.expect(0, "", "rqctl --database first backup keys.db")
    c.expect(0, "Database restored successfully", "rqctl --database first load keys.db --yes")
    c.expect(0, "", "rqctl database create strict")
    c.check("Warning" not in c.expect(0, "Database restored successfully", "rqctl --database strict load keys.db --yes"), "foreign keys that are enforced")
    wait_for("the temporary files are gone", 10, lambda: not any(c.temporary.iterdir()))


def mistakes(c):
    c.expect(1, "where rqctl init ran" if not os.path.exists("/etc/rq/rq.conf") else "", "rqctl backups -H 127.0.0.1:%d" % free_port())
    c.expect(1, "rqd backup-now DATA_DIR" if not os.path.exists("/etc/rq/rq.conf") else "", "rqctl backups now -H 127.0.0.1:%d" % free_port())
    c.start(1)
    c.shop()
    for code, text, words in ((1, "earliest restore point", "restore shop --as x --to-time -1h"), (2, "in the future", "restore shop --to-time '2099-01-01 10:00'"),
                              (2, "--to-index", "restore shop --to-time 12"), (2, "local time", "restore shop --to-time 2026-01-01"),
                              (2, "log index", "restore shop --to-index 1x"), (1, "ends at entry", "restore shop --as x --to-index 99999"),
                              (2, "only one of", "restore shop --to-index 5 --object a"), (2, "--to-time TIME", "restore shop --to 10:00"),
                              (2, "a b", "restore shop --as 'a b'"), (1, "The backup has: default, shop", "restore shpo"),
                              (1, "it's $gone", "restore shop --as x --object \"it's $gone\""), (1, "see rqctl backups", "restore shop --as x --cluster zz"),
                              (2, "now, verify, restore", "list"), (2, "takes no --from", "now --from x"), (1, "missing.json", "--from missing.json"),
                              (2, "applies only to", "verify --as x")):
        c.expect(code, text, "rqctl backups " + words)
    c.check("x" not in c.expect(0, "shop", "rqctl database urls").split(), "a failed restore has created its database")
    c.expect(0, "as it was after request", "rqctl --database shop backup old.db --as -1ms")   # short for --as-of, as in 0.6


def without_backups(c):
    c.start(1, backs_up=False)
    for words in ("", "now", "verify", "restore default --as x"):
        c.expect(1, "rqctl init --backup", "rqctl backups " + words)
    c.check("verification" not in c.expect(0, "No automatic backups", "rqctl status"), "the status mentions a verification")


def full_backups_only(c):
    c.start(1, continuous=False, verify=False)
    c.shop()
    c.check("verified" not in c.expect(0, "Backed up all databases", "rqctl backups now"), "verification is off")
    c.expect(0, "Last verification of a backup: none", "rqctl status")
    c.sql("shop", "DELETE FROM orders")
    name = json.loads(c.expect(0, "", "rqctl --json backups"))["clusters"][0]["full"][-1]["object"]
    c.expect(0, name, "rqctl backups")
    c.expect(1, "no continuous backup", f"rqctl backups restore shop --as x --to-time {now()}")
    c.expect(0, "2 rows", f"rqctl backups restore shop --as named --object {name}")
    c.answering(b"y", 0, "The backups cannot undo this", "rqctl backups restore shop")
    c.check(c.items("shop") == ["tea", "cups"], "the newest full backup")

    stored = c.destination / name
    sound = stored.read_bytes()
    stored.write_bytes(sound[:len(sound) // 2])
    c.check("passed" not in c.expect(1, name, "rqctl backups verify") and "last_verification_time" not in c.status(c.ports[0]), "a failed verification counts")
    stored.write_bytes(sound)
    c.expect(0, "Verification passed", "rqctl backups verify")
    c.expect(0, "Last verification of a backup: 20", "rqctl status")


def failover_and_restart(c):
    c.start(3)
    c.shop()
    c.expect(0, "and verified the backup", "rqctl backups now")
    c.expect(0, "Verified the continuous backup", "rqctl backups verify")
    wait_for("all nodes report the same times", 30, c.agreed_times)
    c.sql("shop", "INSERT INTO orders(item) VALUES('sugar')")
    c.expect(0, "Killed", "rqctl stop --leader --kill")
    c.expect(0, "3 rows", "rqctl backups restore shop --as shop-copy")
    for words, text in (("", "(this cluster)"), ("now", "Backed up"), ("verify", "Verification passed")):
        c.expect(0, text, "rqctl backups " + words)
    c.expect(0, "", "rqctl start n1 n2 n3")
    known = wait_for("the restarted node learns the times", 30, c.agreed_times)
    c.expect(0, "", "rqctl stop")
    c.expect(0, "Verification passed", "rqctl backups verify --from cluster/backup.json")
    c.expect(0, "", "rqctl start n1 n2 n3")
    wait_for("the times survive a restart of all nodes", 30, lambda: c.agreed_times() == known)


def an_archive_that_lags(c):
    c.start(1)
    c.shop()
    before = now()
    c.sql("shop", "INSERT INTO orders(item) VALUES('sugar')")
    c.expect(0, "", "rqctl backups verify")
    lagging = c.root / "lagging"
    shutil.copytree(c.destination, lagging)
    (c.root / "lagging.json").write_text(c.config.read_text().replace(str(c.destination), str(lagging)))
    restore = "rqctl backups restore shop --from lagging.json --as "
    c.sql("shop", "DELETE FROM orders")
    c.expect(1, "lacks the writes", restore + "x --wait 1s")
    c.expect(1, "before the requested time", restore + f"x --wait 1s --to-time {now()}")
    c.expect(0, "2 rows", restore + f"earlier --wait 1s --to-time {before}")
    wait_for("the temporary files are gone", 10, lambda: not any(c.temporary.iterdir()))

    cancelled = c.spawn(restore + "x")
    private = wait_for("its temporary directory", 30, lambda: list(c.temporary.glob("rqctl-backups-*")))[0]
    c.check(private.stat().st_mode & 0o077 == 0, "others can read the temporary directory")
    cancelled.send_signal(signal.SIGINT)
    cancelled.communicate(timeout=HANG)
    c.check(cancelled.returncode == 130, f"Ctrl-C: {cancelled.returncode}")
    wait_for("Ctrl-C leaves no files", 10, lambda: not any(c.temporary.iterdir()))

    waiting = c.spawn(restore + "x")
    wait_for("it waits", 30, lambda: list(c.temporary.glob("rqctl-backups-*")))
    c.expect(0, "", "rqctl backups verify")
    for file in sorted(c.destination.rglob("*")):
        if file.is_file() and not (copy := lagging / file.relative_to(c.destination)).exists():
            copy.parent.mkdir(parents=True, exist_ok=True)
            os.link(file, copy)
    said = waiting.communicate(timeout=HANG)[0]
    c.check(waiting.returncode == 0 and "1 table, 0 rows" in said, said)


def the_undo_has_every_acknowledged_write(c):
    c.start(1)
    c.shop()
    c.sql("shop", "CREATE TABLE ballast AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 8) SELECT randomblob(1000000) FROM n")
    before, acknowledged, stop = now(), set(), threading.Event()

    def write(name):
        for i in itertools.count():
            if stop.is_set():
                return
            if c.run(f"rqsql --database shop \"INSERT INTO orders(item) VALUES('{name}{i}')\"")[0] == 0:
                acknowledged.add(f"{name}{i}")
    writers = [threading.Thread(target=write, args=(name,)) for name in "ab"]
    for writer in writers:
        writer.start()
    try:
        wait_for("writes", HANG, lambda: acknowledged)
        said = c.expect(0, "2 tables", f"rqctl backups restore shop --yes --to-time {before}")
    finally:
        stop.set()
        for writer in writers:
            writer.join()
    c.expect(0, "", re.search(r"To undo this: (.*)", said)[1] + " --as undone")
    lost = acknowledged - set(c.items("shop")) - set(c.items("undone"))
    c.check(not lost, f"neither before nor after the restore: {lost}")


def a_destination_that_is_emptied_or_blocked(c):
    c.start(1)
    c.shop()
    c.expect(0, "", "rqctl backups verify")
    c.destination.rename(c.root / "gone")
    c.sql("shop", "INSERT INTO orders(item) VALUES('sugar')")
    c.expect(0, "3 rows", "rqctl backups restore shop --as repaired")
    c.check(c.status(c.ports[0])["continuous"]["gaps"] == 1, "the loss is not counted")
    c.destination.rename(c.root / "gone again")
    c.destination.touch()
    c.sql("shop", "INSERT INTO orders(item) VALUES('milk')")
    wait_for("an alarm", HANG, lambda: "of the log failed" in c.run("rqctl status")[1])
    c.destination.unlink()
    c.expect(0, "4 rows", "rqctl backups restore shop --as resumed")
    wait_for("the alarm ends", HANG, lambda: c.run("rqctl status")[0] == 0)


def a_destination_that_is_emptied_at_a_failover(c):
    c.start(3)
    c.shop()
    c.expect(0, "", "rqctl backups verify")
    c.expect(0, "Killed", "rqctl stop --leader --kill")
    c.destination.rename(c.root / "gone")
    c.sql("shop", "INSERT INTO orders(item) VALUES('sugar')")
    c.expect(0, "3 rows", "rqctl backups restore shop --as repaired")


def backups_from_before_the_encryption(c):
    c.start(1)
    c.shop("--owner shop --save-token token")
    c.expect(1, "only an administrator", "rqctl --token-file token backups restore shop --yes")
    before = now()
    c.sql("shop", "DELETE FROM orders")
    c.expect(0, "", "rqctl backups verify")
    shutil.copy(c.config, c.root / "plain.json")
    (c.root / "key").write_bytes(base64.b64encode(os.urandom(32)))
    c.config.write_text(json.dumps(json.loads(c.config.read_text()) | {"encryption_key_file": str(c.root / "key")}))
    c.expect(0, "", "rqctl stop n1")
    c.expect(0, "", "rqctl start n1")
    c.expect(0, "0 rows", "rqctl backups restore shop --as newest")
    c.expect(1, "in a copy of backup.json", f"rqctl backups restore shop --as old --to-time {before}")
    c.expect(0, "2 rows", f"rqctl backups restore shop --as old --to-time {before} --from plain.json --wait 24h")
    c.expect(1, "Those need another", "rqctl backups restore shop --as stale --from plain.json --wait 24h")


def another_clusters_backups(c):
    c.start(1)
    c.shop()
    old = json.loads(c.expect(0, "", "rqctl --json backups verify"))["cluster"]
    c.expect(0, "", "rqctl stop")
    after = now()
    shutil.rmtree(c.root / "cluster/n1/data")
    c.expect(0, "", "rqctl start n1")
    c.expect(1, "--cluster", "rqctl backups restore shop")
    c.check(c.expect(0, old, "rqctl backups").count("Cluster ") == 2, "both clusters are listed")
    c.expect(1, "before the requested time", f"rqctl backups restore shop --cluster {old[:8]} --to-time {after}")
    c.expect(0, "2 rows", f"rqctl backups restore shop --cluster {old[:8]}")
    c.answering(b"n", 1, "in cluster " + old, f"rqctl backups restore shop --cluster {old[:8]}")


def through_ssh_and_with_extensions(c):
    library = c.root / "rot13.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, SOURCE], check=True)
    c.start(1, lines=f"extensions-path = {library}\n")
    c.shop()
    c.sql("shop", "CREATE INDEX coded ON orders(rot13(item)); INSERT INTO orders(item) VALUES(rot13('fhtne'))")
    c.expect(0, "3 rows", "rqctl backups restore shop --as near")

    (c.root / "ssh").write_text(SSH)
    for name, host in (("a", "down"), ("b", "up")):
        (c.root / "far" / name).mkdir(parents=True)
        (c.root / "far" / name / "rq.conf").write_text(f"node-id = {name}\nraft-addr = {host}:4002\n")
    far = "rqctl --profile cluster/admin.profile --dir far --ssh 'sh ssh' backups "
    c.expect(0, "cannot reach node a", far + "restore shop --as far")
    c.check(c.items("far") == ["tea", "cups", "sugar"], "the database that came through ssh")
    for words, text in (("", "(this cluster)"), ("now", "Backed up"), ("verify", "Verification passed")):
        c.expect(0, text, far + words)
    c.expect(1, "it's $gone", far + "restore shop --as x --object \"it's $gone\"")
    c.expect(1, "ssh failed", far + "--ssh 'sh -c \"exit 255\"'")

    elsewhere = "rqctl --profile ../cluster/admin.profile backups restore shop --as anywhere --from ../cluster/backup.json"
    c.sql("shop", "INSERT INTO orders(item) VALUES('milk')")
    c.expect(1, "--extensions-path", elsewhere, cwd="far")
    c.expect(0, "4 rows", f"{elsewhere} --extensions-path {library}", cwd="far")


if __name__ == "__main__":
    sys.exit(cases.main([a_copy_and_a_point_in_time, mistakes, without_backups, full_backups_only, failover_and_restart, an_archive_that_lags,
                         the_undo_has_every_acknowledged_write, a_destination_that_is_emptied_or_blocked,
                         a_destination_that_is_emptied_at_a_failover, backups_from_before_the_encryption,
                         another_clusters_backups, through_ssh_and_with_extensions], Operator, cases.arguments(__doc__).parse_args()))
