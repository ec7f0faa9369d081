#!/usr/bin/env python3
"""Cold history and changes are compressed, stay usable and can be forgotten; /status and rqctl status show the disk use."""

import json
import os
import random
import re
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import ask, execute, query, wait_for
from change_history.past import seen, started, write
from change_history.undo import rqctl, take_back

DIGEST = "SELECT count(*), sum(length(body) * id) FROM post"
DAY_MS = 24 * 3600 * 1000


def dump(rows, seed):
    """Words of the manual in random order, which compress worse than prose does."""
    with open(os.path.join(cases.ROOT, "docs/operations.md"), encoding="utf-8") as file:
        words = re.findall(r"[A-Za-z]+", file.read())
    chance = random.Random(seed)
    lines = ["INSERT INTO post VALUES(%d,'user%d@example.com','%s');" % (n, chance.randrange(10000), " ".join(chance.choices(words, k=32)))
             for n in range(1, rows + 1)]
    return "\n".join(["BEGIN;", "CREATE TABLE post(id INTEGER PRIMARY KEY, author TEXT, body TEXT);", *lines, "COMMIT;"]).encode()


def space(node):
    return wait_for("the store's status", 60, lambda: json.loads(ask(node, "GET", "/status").body)["store"].get("space"))


def files_of(node, part):
    """The first bytes and the size of each file."""
    found = []
    for entry in os.scandir(os.path.join(node.data_dir, "store", part)):
        try:
            with open(entry.path, "rb") as file:
                found.append((file.read(6), os.fstat(file.fileno()).st_size))
        except FileNotFoundError:
            pass
    return found


def is_compressed(node):
    """Only the last segments are plain, and they are small. The status follows a moment after the files."""
    now = space(node)
    for part in ("history", "changes"):
        files = files_of(node, part)
        if sum(size for magic, size in files if magic != b"RQZSTD") > 1000 * 1000 or sum(size for _, size in files) != now[part]["size"]:
            return None
    return now


def a_load_a_delete_and_a_vacuum(c):
    node = started(c)
    loaded = node.client(600).request("POST", "/db/load", dump(c.args.rows, c.args.seed), {"Content-Type": "text/plain"})
    c.need(loaded.status == 200 and b'"error"' not in loaded.body, "the load: %d %r" % (loaded.status, loaded.body[:200]))
    whole, before = query(node, DIGEST), write(node, "CREATE INDEX by_author ON post(author)")
    deleted = write(node, "DELETE FROM post WHERE id % 2 = 0")
    execute(node, "VACUUM", timeout=600)
    ask(node, "POST", "/snapshot", timeout=600)
    now = wait_for("compression", 600, lambda: is_compressed(node), 0.5)
    plain, disk = (now["database"]["size"] + now["history"][key] + now["changes"][key] for key in ("uncompressed_size", "size"))
    print("database, history and changes: %.0f MB instead of %.0f MB" % (disk / 1e6, plain / 1e6))
    c.check(disk <= plain / 2, "at most half as much is left: %s" % now)
    for part in ("history", "changes"):
        left_ms = now[part]["last_expiry_timestamp"] - time.time() * 1000
        c.check(DAY_MS - 3600 * 1000 < left_ms < DAY_MS + 2000, "%s: expires after a day: %s" % (part, now[part]))
    code, out, _ = rqctl(c, node, "status")
    print(out, end="")
    c.check(code == 0 and re.search(r"Disk use of n1: .*\n  database .*\n  history +[\d.]+ MB  expires .*\d\d:\d\d:\d\dZ\n  changes +[\d.]+ MB  expires ", out), "rqctl status")

    node.kill_tree()
    node.start()
    node.wait_ready()
    c.check(seen(node, DIGEST, before)[0] == [list(whole[0])], "as_of reads the compressed history")
    c.check(take_back(node, deleted)[0] == c.args.rows // 2 and query(node, DIGEST) == whole, "undo reads the compressed changes")
    code, out, err = rqctl(c, node, "--yes", "history", "forget")
    c.check(code == 0, "rqctl history forget: %s %s" % (out, err))
    wait_for("no compressed segment", 60, lambda: all(magic != b"RQZSTD" for part in ("history", "changes") for magic, _ in files_of(node, part)), 0.1)


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--rows", type=int, default=100000, help="of about 200 bytes; at least the default")
    parser.add_argument("--seed", type=int, default=1)
    sys.exit(cases.main([a_load_a_delete_and_a_vacuum], cases.Case, parser.parse_args()))
