#!/usr/bin/env python3
"""After a cluster is lost, a new one backs up to the same location. It must not hide or delete the old one's backups."""

import glob
import json
import os
import re
import subprocess
import sys
import tarfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from backup import moments
from cluster_nodes import ask, execute, query, wait_for

LONG = 120.0


def rqd(c, *words, **environment):
    return subprocess.run([c.args.rqd, *words], capture_output=True, text=True, check=False, timeout=LONG, env={**os.environ, **environment})


def status(node, key):
    return json.loads(ask(node, "GET", "/status").body).get(key, {})


def archive(node, index=1):
    def is_stored():
        state = status(node, "auto_backups").get("continuous", {})
        return state.get("proven_index", 0) > 0 and state["stored_index"] >= index
    wait_for("entry %d in the backup" % index, LONG, is_stored, 0.05)


def back_up(c, node):
    """Returns the object's name, which holds whole seconds."""
    time.sleep(1.02 - time.time() % 1)
    done = rqd(c, "backup-now", node.data_dir)
    c.need(done.returncode == 0, "backup-now: %s" % done)
    return re.search(r"([^:/]+): \d+ bytes", done.stdout)[1]


def started(c, name, flag="-auto-backup"):
    node = c.node(name, flag, c.config)
    node.wait_ready(LONG)
    return node


def write(node, value):
    return execute(node, "CREATE TABLE IF NOT EXISTS t(v)", ["INSERT INTO t VALUES(?)", value], params="raft_index")["raft_index"]


def old_cluster(c):
    node = started(c, "old")
    c.need(ask(node, "PUT", "/databases/shop").status == 201, "a named database")
    return node, write(node, "old")


def listed(c):
    """The text about each cluster, by ID, oldest first."""
    code, said = c.command("--list")
    c.need(code == 0, "--list: " + said)
    return dict(re.findall(r"^Cluster (\S+)\n((?:  .*\n)+)", said, re.MULTILINE))


def check_restore(c, words, cluster, value, warns_of=None, **environment):
    path = c.config + ".db"
    done = rqd(c, "restore", "--from", c.config, *words, "--database", "default", "--to", path, **environment)
    c.need(done.returncode == 0 and "Cluster: %s\nDatabase: default" % cluster in done.stdout, "the cluster is named: %s" % done)
    c.check(moments.rows_of(path, "SELECT v FROM t") == [(value,)], "the rows of the %s cluster: %s" % (value, done))
    c.check(warns_of in done.stderr if warns_of else not done.stderr, "the warning: %s" % done)
    os.unlink(path)
    c.check(not glob.glob(path + "*"), "no temporary files remain")


def check_automatic(c, name, cluster, value, other):
    node = started(c, name, "-auto-restore")
    c.check(query(node, "SELECT v FROM t") == [(value,)], "-auto-restore takes the %s cluster" % value)
    c.check(node.log_says("restored cluster " + cluster) and other in node.log(), "the log names both clusters")
    state = status(node, "auto_restore")
    c.check(state["cluster"] == cluster and other in state["warning"], "and so does the status: %s" % state)
    node.stop()


def continuous_backups_of_two_clusters(c):
    key = c.new_key("key")
    c.write_config(encryption_key_file=key, retention={"count": 1})
    node, index = old_cluster(c)
    archive(node, index)
    node.stop()
    node = started(c, "new")
    rqctl = os.path.join(os.path.dirname(c.args.rqd), "rqctl")
    subprocess.run([rqctl, "-H", node.address(), "--yes", "foreign-keys", "on"], capture_output=True, check=True, timeout=LONG)
    archive(node, int(status(node, "store")["raft"]["commit_index"]))
    (old, old_text), (new, new_text) = listed(c).items()
    c.check(re.search(r"Continuous: 20\S+Z to 20\S+Z, entries", old_text) and "default, shop\n" in old_text, old_text)
    done = subprocess.run([rqctl, "restore", "--from", c.config, "--list", "--cluster", old[:8]], capture_output=True, text=True, check=False, timeout=LONG,
                          env={**os.environ, "PATH": os.path.dirname(os.path.abspath(rqctl))})
    c.check(done.stdout == "Cluster %s\n%s" % (old, old_text), "rqctl passes both options on: %s" % done)
    c.check("default (empty)" in new_text, new_text)
    check_restore(c, ["--latest"], old, "old", new)
    check_restore(c, ["--to-index", str(index)], old, "old", new)
    code, said = c.verify()
    c.check(code == 0 and "Cluster: %s\nDatabases: default, shop" % old in said and new in said, "verify-backup: " + said)

    while_empty = moments.utc(time.time())
    archive(node, write(node, "new"))
    node.stop()
    check_restore(c, [], new, "new", old)
    check_restore(c, ["--to-time", while_empty], old, "old", "after the end of this backup")
    check_restore(c, ["--cluster", old[:8]], old, "old")
    check_restore(c, ["--cluster", old, "--to-time", "2099-01-01 12:00"], old, "old", "2099-01-01T12:00:00+01:00", TZ="CET-1")
    code, said = c.command("--cluster", "nosuch", c.config + ".d")
    c.check(code == 1 and "--list" in said, "an unknown cluster: " + said)

    c.write_config()
    archive(started(c, "unencrypted"))
    c.check("needs its encryption key" in listed(c)[old], "the list has backups of other keys")
    code, said = c.command(c.config + ".d")
    c.check(code == 1 and "has no data" in said and not glob.glob(c.config + ".d*"), "an empty cluster is no substitute: " + said)


def overwritten_backups_of_two_clusters(c):
    c.write_config(continuous=False)
    node, _ = old_cluster(c)
    back_up(c, node)
    node.stop()
    node = started(c, "new")
    back_up(c, node)
    (old, old_text), (new, new_text) = listed(c).items()
    c.check(".kept" in old_text and "default, shop\n" in old_text and "(empty)" in new_text, old_text + new_text)
    check_restore(c, [], old, "old", new)
    check_automatic(c, "first", old, "old", new)

    write(node, "new")
    back_up(c, node)
    node.stop()
    check_restore(c, [], new, "new", old)
    done = rqd(c, "verify-backup", c.config, "--cluster", old[:8])
    c.check(done.returncode == 0 and old in done.stdout, "verify-backup --cluster: %s" % done)
    check_automatic(c, "second", new, "new", old)
    c.write_config(cluster=old[:8])
    check_automatic(c, "third", old, "old", new)


def one_cluster_is_verified(c):
    """The old cluster has only a full backup, and the new one only a continuous backup."""
    c.write_config(continuous=False, timestamp=True)
    node, _ = old_cluster(c)
    execute(node, "CREATE TABLE counted(id INTEGER PRIMARY KEY AUTOINCREMENT)")
    back_up(c, node)
    node.stop()
    code, said = c.verify()
    c.check(code == 0 and " 2 tables" in said, "sqlite_sequence is not counted: " + said)
    c.write_config(timestamp=True)
    time.sleep(2)    # the times of backups are compared in whole seconds
    node = started(c, "new")
    archive(node, write(node, "new"))
    node.stop()
    _, new = listed(c)
    code, said = c.verify()
    c.check(code == 0 and re.findall(r"^Cluster: (\S+)", said, re.MULTILINE) == [new] and "there is no full backup" in said, said)


def retention_spares_the_old_cluster(c):
    c.write_config(continuous=False, timestamp=True)
    node, _ = old_cluster(c)
    first, second = back_up(c, node), back_up(c, node)
    node.stop()
    c.write_config(continuous=False, timestamp=True, retention={"count": 1})
    node = started(c, "new")
    back_up(c, node)
    node.stop()
    node.start()
    node.wait_ready(LONG)
    last = back_up(c, node)
    c.check(node.log_says("Retention keeps expired backups"), "the log says what retention leaves")
    wait_for("retention", LONG, lambda: json.loads(ask(node, "GET", "/debug/vars").body)["uploader"]["num_removed"] > 0)
    (old, old_text), (new, new_text) = listed(c).items()
    c.check("backups, newest: " + second in old_text and "Z, " + last in new_text, old_text + new_text)
    c.check(not glob.glob(os.path.join(c.objects, "*.kept")), "a backup that nothing replaces is not copied")
    check_restore(c, ["--object", first], old, "old")
    check_restore(c, [], old, "old", new)


def check_unwritten_databases(c, continuous):
    def save(node):
        if continuous:
            archive(node, int(status(node, "store")["raft"]["commit_index"]))
        else:
            back_up(c, node)

    def check_before_and_after_a_base(node, cluster):
        for _ in range(1 + continuous):
            save(node)
            code, said = c.command("--database", "shop", "--to", c.config + ".db")
            c.need(code == 0 and "Cluster: " + cluster in said, said)
            os.unlink(c.config + ".db")
            if continuous:
                node.stop()
                os.unlink(os.path.join(c.objects, "db.sqlite.gz.continuous/base", c.copies()[-1]))
                node.start()
                node.wait_ready(LONG)

    c.write_config(continuous=continuous)
    node = started(c, "old")
    ask(node, "PUT", "/databases/shop")
    save(node)
    code, said = c.command(c.config + ".lone")
    c.check(code == 0, "a lone empty cluster is restored: " + said)
    execute(node, "CREATE TABLE t(v)", base="/databases/shop")
    save(node)
    node.stop()
    node = started(c, "new")
    for path in ("/databases/shop", "/databases/shop/db/changes", "/databases/later"):
        c.need(ask(node, "PUT", path).status in (200, 201), path)
    save(node)
    (old, _), (new, new_text) = listed(c).items()
    c.check("shop, later (empty)" in new_text, new_text)
    check_before_and_after_a_base(node, old)
    code, said = c.command("--database", "later", "--to", c.config + ".db")
    c.check(code == 1 and all(word in said.split("did not exist")[1] for word in ("--list", "--cluster", "--to-time")), said)
    execute(node, "CREATE TABLE t(v)", base="/databases/shop")
    check_before_and_after_a_base(node, new)


def unwritten_databases_in_a_full_backup_are_no_data(c):
    check_unwritten_databases(c, False)


def unwritten_databases_in_a_continuous_backup_are_no_data(c):
    check_unwritten_databases(c, True)


def output_files(c):
    c.write_config(continuous=False)
    node, _ = old_cluster(c)
    execute(node, "INSERT INTO t VALUES(randomblob(300000))")
    ask(node, "PUT", "/databases/shop/db/changes")
    back_up(c, node)
    code, said = c.command("--database", "shop", "--to", c.config + ".db")
    c.check(code == 0 and '"size_limit":0}\n' in said and "changes on, history on" in said, said)
    contents = set()
    for suffix, mode in ((".tar", "r:"), (".tgz", "r:gz"), (".tar.gz", "r:gz")):
        code, said = c.command("--all", "--to", c.config + suffix)
        c.need(code == 0, said)
        with tarfile.open(c.config + suffix, mode) as tar:
            tar.fileobj.seek(0)
            contents.add(tar.fileobj.read())
    c.check(len(contents) == 1, "the name selects only the compression")
    code, said = c.command("--all", "--to", "-")
    c.check(code == 78 and "pass a file name" in said, said)


def a_backup_is_no_configuration(c):
    path = c.config + ".db"
    moments.rows_of(path, "CREATE TABLE t(v)")
    done = rqd(c, "restore", "--from", path, "--to", path + "2")
    c.check(done.returncode == 78 and "rqctl load" in done.stderr, str(done))


IN_ANY_STORE = [continuous_backups_of_two_clusters, overwritten_backups_of_two_clusters, retention_spares_the_old_cluster]
CASES = [*IN_ANY_STORE, unwritten_databases_in_a_full_backup_are_no_data, unwritten_databases_in_a_continuous_backup_are_no_data,
         one_cluster_is_verified, output_files, a_backup_is_no_configuration]

if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.set_defaults(seed=1)
    sys.exit(cases.main(CASES, moments.Case, parser.parse_args()))
