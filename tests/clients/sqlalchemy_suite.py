#!/usr/bin/env python3
"""SQLAlchemy's own tests of reflection, which need temporary tables, against a node, by the URL of a session.

--folder gets what pip installs; the tests are part of the package. They run on plain SQLite first, and then on the node: each
test must come to the same there. Those that need a second database (ATTACH) are skipped. The driver is libsql-client,
since that of sqlalchemy-libsql refuses CREATE TEMP TABLE itself."""

import argparse
import collections
import json
import os
import re
import subprocess
import sys
from xml.etree import ElementTree

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from own_suites import RUN_SECONDS, run
from rqnode import Node, NodeError, exit_on_sigterm

PACKAGES = "SQLAlchemy==2.1.*", "libsql-client==0.3.*", "pytest==9.*"


def install(folder):
    interpreter = os.path.join(folder, "venv/bin/python")
    if not os.path.exists(interpreter):
        os.makedirs(folder, exist_ok=True)
        run([sys.executable, "-m", "venv", "venv"], folder)
    run([interpreter, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", *PACKAGES], folder)
    return interpreter


def results(interpreter, url, work, only):
    """{name of a test: (passed, skipped or failed; what it said)}"""
    path = os.path.join(work, "results.xml")
    done = subprocess.run([interpreter, "-B", "-m", "pytest", "-q", "-c", "setup.cfg", "--dburi", url, "--junit-xml", path, "-k", only],
                          cwd=os.path.join(HERE, "reflection"), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=RUN_SECONDS, check=False)
    found = {}
    for test in ElementTree.parse(path).iter("testcase") if os.path.exists(path) else ():
        bad = [part.text or "" for part in test if part.tag in ("failure", "error")]
        needs_attach = any(re.search(r"unknown database test_schema|no such table: test_schema\.", text) for text in bad)   # some don't say so before
        outcome = "skipped" if needs_attach or test.find("skipped") is not None else "failed" if bad else "passed"
        found["%s.%s" % (test.get("classname").split(".")[-1].split("_")[0], test.get("name"))] = outcome, "\n".join(bad)
    if not any(outcome == "passed" for outcome, _ in found.values()):
        raise NodeError("no test has passed\n%s" % done.stdout[-3000:])
    os.remove(path)
    counts = collections.Counter(outcome for outcome, _ in found.values())
    print("%-12s %4d passed, %d skipped, %d failed" % (url.split(":")[0], counts["passed"], counts["skipped"], counts["failed"]), flush=True)
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--folder", required=True)
    parser.add_argument("--rqd", default="build-package/bin/rqd")
    parser.add_argument("--only", default="", help="the tests whose names have this, as -k of pytest")
    args = parser.parse_args()
    exit_on_sigterm()
    interpreter = install(os.path.abspath(args.folder))
    node = Node(args.rqd)
    try:
        wanted = results(interpreter, "sqlite+plain:///%s/plain.db" % node.work_dir, node.work_dir, args.only)
        node.start()
        node.wait_ready()
        session = json.loads(node.client().request("POST", "/session").body)["session"]
        found = results(interpreter, "sqlite+rq://%s/%s" % (node.address(), session), node.work_dir, args.only)
    finally:
        node.remove()
    differing = [name for name in wanted if found.get(name, ("not run",))[0] != wanted[name][0]]
    for name in differing:
        outcome, said = found.get(name, ("not run", ""))
        print("FAIL %s: %s, on plain SQLite %s\n%s" % (name, outcome, wanted[name][0], said[-1500:]))
    sys.exit(1 if differing else 0)


if __name__ == "__main__":
    try:
        main()
    except (NodeError, subprocess.TimeoutExpired) as e:
        sys.exit(str(e))
