#!/usr/bin/env python3
"""Restores from backups that were made while a database was damaged."""

import glob
import os
import re
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from backup import archives, moments
from backup.archives import LONG, PAGE, ROWS, base, change, create
from backup.rebuilt_cluster import archive, back_up, listed, rqd, started, status
from cluster_nodes import ask, document, execute, logical_damage, query, wait_for

PARTIAL = "--object db.sqlite.gz.partial"


def filled(c, name, *flags):
    node = c.node(name, *flags)
    node.wait_ready(LONG)
    for database in ("default", "torn", name):
        create(node, database)
    return node


def damage(node, name):
    """Leaves the node stopped."""
    ids = {d["name"]: d["id"] for d in document(ask(node, "GET", "/databases"))["databases"]}
    node.stop()
    with logical_damage(Path(node.data_dir, "store", "" if name == "default" else f"databases/{ids[name]}")) as file:
        file.seek(PAGE)
        file.write(b"\xff" * 64)


def restart(node):
    node.start()
    node.wait_ready(LONG)


def damaged_from_the_start(c, name, database, **config):
    """A node whose sound backups went to another location."""
    c.write_config(continuous=False, sub={"dir": str(c.path("elsewhere-" + name)), "name": "db"})
    node = filled(c, name, "-auto-backup", c.config)
    damage(node, database)
    c.write_config(**config)
    restart(node)
    return node


def back_up_partially(c, node):
    done = rqd(c, "backup-now", node.data_dir)
    c.need(done.returncode == 1 and "db.sqlite.gz.partial" in done.stderr, str(done))
    node.stop()


def expect(c, code, words, *texts):
    got, said = c.command(*words)
    c.check(got == code and all(text in said for text in texts), f"{words} exits with {got}: {said}")


def a_partial_backup_survives_a_rebuild(c):
    back_up_partially(c, damaged_from_the_start(c, "old", "torn", continuous=False))
    expect(c, 1, [c.path("data")], PARTIAL)
    node = started(c, "new")
    back_up(c, node)
    (old, old_text), (new, _) = listed(c).items()
    c.check("Partial:" in old_text and "default, old\n" in old_text, old_text)
    expect(c, 0, ["--list"], PARTIAL)
    expect(c, 1, [c.path("data")], PARTIAL, old, "has no data")
    expect(c, 1, ["--cluster", old, c.path("data")], PARTIAL)
    expect(c, 0, ["--cluster", new, c.path("empty")], "0 tables")
    waiting = c.node("waiting", "-auto-restore", c.config)
    wait_for("the refusal of -auto-restore", LONG, lambda: PARTIAL in waiting.log())
    waiting.stop()

    create(node, "torn")
    back_up(c, node)
    expect(c, 0, [c.path("data")], PARTIAL, "Cluster: " + new)
    automatic = started(c, "automatic", "-auto-restore")
    c.check(PARTIAL in status(automatic, "auto_restore")["warning"], "-auto-restore warns")
    damage(node, "torn")
    restart(node)
    back_up_partially(c, node)
    kept = re.search(r"\d+_db.sqlite.gz.partial.kept", listed(c)[old])[0]
    expect(c, 0, [c.path("again")], PARTIAL, "--object " + kept)
    expect(c, 0, ["--object", kept, "--database", "old", "--to", c.path("old.db")], old)

    restart(node)
    change(node, "DELETE", base("torn"))
    back_up(c, node)
    c.check("Warning" not in c.command("--list", "--cluster", new)[1], "a later complete backup ends the warning")


def failed_verification(c, node, damaged, sound):
    """Returns the index of a later, archived write."""
    wait_for("the failed verification", LONG, lambda: f'"{damaged}"' in status(node, "auto_backups").get("continuous", {}).get("proof_error", ""))
    index = execute(node, "INSERT INTO t(v) VALUES('last')", params="raft_index", base=base(sound))["raft_index"]
    wait_for("the archived log", LONG, lambda: c.stored_index() >= index)
    return str(index)


def check_refused(c, damaged):
    node = damaged_from_the_start(c, "sound", damaged)
    point = ["--to-index", failed_verification(c, node, damaged, "sound")]
    expect(c, 1, [*point, c.path("data")], f'"{damaged}"', "--all --to FILE")
    expect(c, 1, [*point, "--database", damaged, "--to", c.path("data.db")], f'"{damaged}"')
    c.check(not glob.glob(f"{c.path('data')}*"), "a failed restore leaves nothing")
    expect(c, 0, [*point, "--database", "sound", "--to", c.path("sound.db")])
    expect(c, 1, [*point, "--all", "--to", c.path("others.tgz")], f'"{damaged}"', "incomplete")
    c.check(len(archives.unpack(c.path("others.tgz").read_bytes())[1]["sound"]) == 2, "the others are saved")
    return node


def a_damaged_default_database_fails_the_restore(c):
    check_refused(c, "default")


def a_damaged_named_database_fails_the_restore_until_dropped(c):
    node = check_refused(c, "torn")
    change(node, "DELETE", base("torn"))
    expect(c, 0, ["--to-index", failed_verification(c, node, "torn", "sound"), c.path("data")])


def an_earlier_base_replaces_a_damaged_one(c):
    c.write_config(retention={"count": 1})
    node = filled(c, "sound", "-auto-backup", c.config)
    archive(node, int(status(node, "store")["raft"]["commit_index"]))
    damage(node, "torn")
    first = Path(c.objects, "db.sqlite.gz.continuous/base", c.copies()[0])
    first.rename(first.with_name("2020" + first.name[4:]))  # so the next one is due
    restart(node)
    point = ["--to-index", failed_verification(c, node, "torn", "sound")]
    node.stop()
    c.check(len(c.copies()) == 2, f"retention keeps the sound base backup: {c.copies()}")
    code, said = c.verify()
    c.check(code == 1 and '"torn"' in said, said)
    restored = c.restore("restored", *point)
    c.check([len(query(restored, ROWS, base=base(name))) for name in ("torn", "sound")] == [1, 2], "all rows are back")
    expect(c, 0, [*point, "--database", "torn", "--to", c.path("torn.db")], "from an earlier one")
    c.check(moments.rows_of(c.path("torn.db"), ROWS) == [(1, "row of torn")], "also in a file")


CASES = [a_partial_backup_survives_a_rebuild, a_damaged_default_database_fails_the_restore,
         a_damaged_named_database_fails_the_restore_until_dropped, an_earlier_base_replaces_a_damaged_one]

if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.set_defaults(seed=1)
    sys.exit(cases.main(CASES, archives.Case, parser.parse_args()))
