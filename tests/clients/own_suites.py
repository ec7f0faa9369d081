#!/usr/bin/env python3
"""The test suites that libSQL's JavaScript clients and Drizzle have themselves, against a node, by HTTP and by WebSocket.

--sources is a folder with checkouts of libsql-client-ts, hrana-client-ts and drizzle-orm; one that isn't there is skipped, and
said so. npm installs there what they need. The suites run in a network of their own, so they reach nothing but the node.
known_failures.toml has the tests that may fail, with the reason. It fails if another one does, or if one of those passes that
has no `sometimes`."""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tomllib

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../system"))
from rqnode import Node, NodeError, exit_on_sigterm

KNOWN = os.path.join(HERE, "known_failures.toml")
INSIDE = "RQ_TEST_INSIDE_NAMESPACE"
SCHEMES = {"http": "HTTP", "ws": "WebSocket"}
RUN_SECONDS = 540
NPM = ["--ignore-scripts", "--no-audit", "--no-fund"]
VITEST = """export default {
    resolve: { alias: { "~": new URL("./tests", import.meta.url).pathname } },
    test: { include: ["tests/sqlite/libsql.test.ts"], testTimeout: 100000 },
};
"""


def run(command, folder):
    done = subprocess.run(command, cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False)
    if done.returncode != 0:
        raise NodeError("%s: exit code %d\n%s" % (" ".join(command), done.returncode, done.stdout[-3000:]))


# Each makes a suite ready, once, and returns the folder in which it runs.

def libsql_client(source):
    if not os.path.isdir(os.path.join(source, "packages/libsql-core/lib-cjs")):
        run(["npm", "ci", *NPM], source)
        run(["npm", "run", "build", "--workspace", "packages/libsql-core"], source)
    return os.path.join(source, "packages/libsql-client")


def hrana_client(source):
    if not os.path.isdir(os.path.join(source, "node_modules")):
        run(["npm", "ci", *NPM], source)
    return source


def drizzle(source):
    """Its workspace needs the clients of all databases: the tests for libSQL run in a folder of their own, with the published
    package of the same version."""
    folder = os.path.join(source, "libsql-tests")
    if not os.path.isdir(os.path.join(folder, "node_modules")):
        tests = os.path.join(source, "integration-tests")
        shutil.rmtree(folder, ignore_errors=True)
        shutil.copytree(os.path.join(tests, "tests/sqlite"), os.path.join(folder, "tests/sqlite"))
        shutil.copytree(os.path.join(tests, "drizzle2/sqlite"), os.path.join(folder, "drizzle2/sqlite"))
        for name in ("common.ts", "utils.ts"):
            shutil.copy(os.path.join(tests, "tests", name), os.path.join(folder, "tests"))
        with open(os.path.join(source, "drizzle-orm/package.json"), encoding="utf-8") as f:
            version = json.load(f)["version"]
        with open(os.path.join(tests, "package.json"), encoding="utf-8") as f:
            package = json.load(f)
        theirs = package["devDependencies"] | package["dependencies"]
        wanted = {name: theirs[name] for name in ("@libsql/client", "async-retry", "keyv", "vitest")} | {"drizzle-orm": version}
        with open(os.path.join(folder, "package.json"), "w", encoding="utf-8") as f:
            json.dump({"private": True, "type": "module", "dependencies": wanted}, f)
        with open(os.path.join(folder, "vitest.config.js"), "w", encoding="utf-8") as f:
            f.write(VITEST)
        run(["npm", "install", *NPM], folder)
    return folder


# Jest can't write numbers of 64 bits, which failures may have.
WRITABLE = {"NODE_OPTIONS": "--import=data:text/javascript,BigInt.prototype.toJSON=function(){return`${this}`}"}
JEST = ["npx", "--no-install", "jest", "--runInBand", "--testTimeout=60000", "--json", "--outputFile"]
SUITES = {
    "libsql-client-ts": (libsql_client, JEST, {**WRITABLE, "SERVER": "rq"}),
    "hrana-client-ts": (hrana_client, JEST, {**WRITABLE, "VERSION": "3"}),
    "drizzle-orm": (drizzle, ["npx", "--no-install", "vitest", "run", "--reporter=json", "--outputFile"], {}),
}


def results(command, folder, environment, work):
    """{name of a test: None if it passed, else why not}. What the suite itself skips isn't there."""
    path = os.path.join(work, "results.json")
    done = subprocess.run([*command, path], cwd=folder, env={**os.environ, **environment}, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=RUN_SECONDS, check=False)
    if not os.path.exists(path):
        raise NodeError("the suite has no results\n%s" % done.stdout[-3000:])
    with open(path, encoding="utf-8") as f:
        files = json.load(f)["testResults"]
    os.remove(path)
    found = {}
    for file in files:
        if file["status"] == "failed" and not any(t["status"] == "failed" for t in file["assertionResults"]):
            found[os.path.basename(file["name"])] = file["message"] or "the file can't be run"
        for test in file["assertionResults"]:
            if test["status"] in ("passed", "failed"):
                name = " ".join([*test["ancestorTitles"], test["title"]]).strip()
                why = "\n".join(test["failureMessages"]) or "failed" if test["status"] == "failed" else None
                found[name] = found.get(name) or why
    if not found:
        raise NodeError("the suite has run no test\n%s" % done.stdout[-3000:])
    return found


def one_run(args, name, scheme, folder, known):
    """Returns passed, known to fail, and failed."""
    _, command, environment = SUITES[name]
    node = Node(args.rqd)
    try:
        node.start()
        node.wait_ready()
        url = "%s://%s" % (scheme, node.address())
        found = results(command, folder, {**environment, "URL": url, "LIBSQL_URL": url}, node.work_dir)
    finally:
        node.remove()
    expected = {k["test"]: k["reason"] for k in known if k["suite"] == name and scheme in k["by"]}
    failed = {test: why for test, why in found.items() if why is not None}
    for test, why in failed.items():
        if test not in expected:
            print("FAIL %s by %s: %s\n%s" % (name, SCHEMES[scheme], test, why[:1500]))
    steady = [k["test"] for k in known if k["suite"] == name and scheme in k["by"] and not k.get("sometimes")]
    stale = [test for test in steady if test not in failed]
    for test in stale:
        print("FAIL %s by %s: %s: it doesn't fail any more: remove it from %s" % (name, SCHEMES[scheme], test, os.path.basename(KNOWN)))
    return len(found) - len(failed), len(failed.keys() & expected.keys()), len(failed.keys() - expected.keys()) + len(stale)


def enter_own_network():
    """Starts this program again in a network that has nothing but its loopback interface. Doesn't return."""
    sys.stdout.flush()
    rights = [] if os.geteuid() == 0 else ["--map-root-user"]
    os.execvpe("unshare", ["unshare", "--net", *rights, "sh", "-c", 'ip link set lo up && exec "$@"', "sh", sys.executable, *sys.argv],
               {**os.environ, INSIDE: "1"})


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sources", required=True)
    parser.add_argument("--rqd", default="build-package/bin/rqd")
    parser.add_argument("--only", choices=SUITES, help="this suite alone")
    parser.add_argument("--by", choices=SCHEMES, help="this protocol alone")
    args = parser.parse_args()
    exit_on_sigterm()
    folders = {}
    for name, (prepare, _, _) in SUITES.items():
        source = os.path.join(os.path.abspath(args.sources), name)
        if args.only not in (None, name):
            continue
        if os.path.isdir(source):
            folders[name] = prepare(source)
        elif INSIDE not in os.environ:
            print("skipped: %s isn't there" % source)
    if not folders:
        sys.exit("no suite was run: --sources needs checkouts of %s" % ", ".join(SUITES))
    if INSIDE not in os.environ:
        enter_own_network()
    with open(KNOWN, "rb") as f:
        known = tomllib.load(f)["known"]
    rows = []
    for name, folder in folders.items():
        for scheme in SCHEMES if args.by is None else [args.by]:
            rows.append((name, SCHEMES[scheme], *one_run(args, name, scheme, folder, known)))
            print("%-18s %-10s %4d passed, %d known to fail, %d failed" % rows[-1], flush=True)
    sys.exit(1 if any(row[-1] for row in rows) else 0)


if __name__ == "__main__":
    try:
        main()
    except (NodeError, subprocess.TimeoutExpired) as e:
        sys.exit(str(e))
