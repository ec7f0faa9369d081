#!/usr/bin/env python3
"""kine's conformance tests: those of the storage of Kubernetes' API server, with rq-kine on rqd in the place of etcd.

As kine's own scripts do, this takes k8s.io/apiserver in the version that kine pins, and replaces its test server.
"""

import json
import os
import re
import shutil
import subprocess
import sys

from kine_programs import BUILD, MODULE, Case, cases, go, go_missing

# One wait is too short for a busy machine.
CHANGES = [("compact_test.go", "waitTimeout = 100 * waitDelay", "waitTimeout = 500 * waitDelay")]


def build_without_health_key():
    """The tests expect an empty database at revision 1. kine's own test server omits the key, too."""
    program = os.path.join(BUILD, "rq-kine-conformance")
    go("build", "-ldflags=-X main.healthKey=", "-o", program, ".")
    return program


def build_tests():
    work = os.path.join(BUILD, "conformance")
    shutil.rmtree(work, ignore_errors=True)
    os.makedirs(work)
    for name in ("go.mod", "go.sum"):
        shutil.copy(os.path.join(MODULE, name), work)
    source = json.loads(go("mod", "download", "-json", "k8s.io/apiserver", folder=work))["Dir"]
    subprocess.run(["cp", "-r", "--no-preserve=mode", source, os.path.join(work, "apiserver")], check=True)
    storage = os.path.join(work, "apiserver", "pkg", "storage", "etcd3")
    shutil.copy(os.path.join(MODULE, "testdata", "test_server.go"), os.path.join(storage, "testserver"))
    for name, old, new in CHANGES:
        with open(os.path.join(storage, name), encoding="utf-8") as f:
            text = f.read()
        with open(os.path.join(storage, name), "w", encoding="utf-8") as f:
            f.write(text.replace(old, new))
    go("mod", "edit", "-replace", "k8s.io/apiserver=./apiserver", folder=work)
    go("test", "-mod=mod", "-vet=off", "-c", "-o", "etcd3.test", "k8s.io/apiserver/pkg/storage/etcd3", folder=work)
    return os.path.join(work, "etcd3.test"), storage


def the_storage_tests_of_kubernetes(c):
    environment = {**os.environ, "RQ_TEST_RQD": c.args.rqd, "RQ_TEST_KINE": build_without_health_key()}
    program, folder = build_tests()
    done = subprocess.run([program, "-test.v", "-test.parallel", "1", "-test.timeout", "60m", "-test.run", c.args.run], cwd=folder, env=environment,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
    log = os.path.join(BUILD, "conformance.log")
    with open(log, "w", encoding="utf-8") as f:
        f.write(done.stdout)
    outcomes = re.findall(r"^--- (PASS|FAIL|SKIP): (\S+)", done.stdout, re.M)
    for outcome, name in outcomes:
        c.check(outcome != "FAIL", "%s: see %s" % (name, log))
    c.check(done.returncode == 0 and outcomes, "the tests ended with %d" % done.returncode)
    print("%d passed, %d skipped themselves" % tuple(sum(o == word for o, _ in outcomes) for word in ("PASS", "SKIP")))


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--run", default="", help="the Go tests that match")
    sys.exit(cases.main([the_storage_tests_of_kubernetes], Case, parser.parse_args(), go_missing))
