#!/usr/bin/env python3
"""Runs the guide on one machine, in one shell, with only its ports changed. Then turns one of its nodes into a witness."""

import argparse
import os
import re
import signal
import sqlite3
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from rqnode import Tally, exit_on_sigterm, free_port

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
PAGES = ("docs/guide/2-cluster.md",
         "docs/guide/3-application.md",
         "docs/guide/4-backups.md",
         "docs/witness.md")
# The application reports a failed transaction, and the backup can be restored without any node.
EPILOGUE = """python3 shop.py jam '' 2>&1 | tail -1
# RuntimeError: CHECK constraint failed: item <> ''
rqsql --database shop-copy -list -noheader "SELECT group_concat(item) FROM orders"
# tea,cups,sugar
rqctl backups now
rqctl stop
rqd restore --from cluster/backup.json --database shop --to shop.sqlite
"""
MARK = "-- end of block"


def main():
    exit_on_sigterm()
    parser = argparse.ArgumentParser()
    parser.add_argument("--rqd", required=True)
    args = parser.parse_args()
    t = Tally()
    blocks = []
    for page in PAGES:
        with open(os.path.join(ROOT, page), encoding="utf-8") as f:
            blocks += re.findall(r"^```sh\n(.*?)^```", f.read(), re.M | re.S)
    t.check(len(blocks) == 7, "the pages have %d blocks" % len(blocks))
    typed = re.findall(r"^[^#\n].*", re.sub(r"<<'END'\n.*?^END$", "", "".join(blocks[:5]), flags=re.M | re.S), re.M)
    t.check(len(typed) <= 9 and not re.search(r"[;|&$]", "".join(typed)), "after rqd links, at most nine plain commands: %s" % typed)
    blocks.insert(1, "rqctl status\n")
    blocks.append(EPILOGUE)
    text = "set -eu\n" + "".join("%secho '%s'\n" % (block, MARK) for block in blocks)
    ports = {port: free_port(2) for port in (4000, 4001, 4011, 4021)}
    for old, new in ports.items():
        text = text.replace("localhost:%d" % old, "localhost:%d" % new)
    with tempfile.TemporaryDirectory(prefix="rqtest-") as folder:
        env = {**os.environ, "HOME": folder, "no_proxy": "*", "RQ_PROXY_LISTEN": "localhost:%d" % ports[4000],
               "PATH": os.path.dirname(os.path.abspath(args.rqd)) + os.pathsep + os.environ["PATH"]}
        shell = subprocess.Popen(["bash", "-c", text], cwd=folder, env=env,
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True)
        try:
            out, _ = shell.communicate(timeout=300)
        finally:
            try:
                os.killpg(shell.pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
            subprocess.run(["rqctl", "stop"], cwd=folder, env=env, capture_output=True, check=False)
        done = out.split(MARK)
        t.check(shell.returncode == 0 and len(done) == len(blocks) + 1, "all commands succeed: block %d, %s" % (len(done), out[-2000:]))
        t.check("| n3   |" in out, "the status lists the nodes: %s" % out[-2000:])
        for block, printed in zip(blocks, done, strict=False):
            t.check(all(line in printed for line in re.findall(r"^# (.*)", block, re.M)), "%s prints %s" % (block, printed))
        path = os.path.join(folder, "shop.sqlite")
        rows = sqlite3.connect(path).execute("SELECT item FROM orders").fetchall() if os.path.exists(path) else None
        t.check(rows == [("tea",), ("cups",), ("sugar",), ("milk",)], "the backup has all: %s" % rows)
    return t.finish()


if __name__ == "__main__":
    sys.exit(main())
