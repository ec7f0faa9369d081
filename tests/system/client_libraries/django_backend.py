#!/usr/bin/env python3
"""Django's backend in packaging/django: installation, its own tests, and Django's test suite compared with plain SQLite.

Run this with .venv/bin/python, which has Django. Django's source distribution comes from PyPI, and is kept in the user's cache.
"""

import glob
import importlib.metadata
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import threading
import tomllib

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import guide_form
import rqproxy
from client_libraries.clients import older_python, run, why_skipped
from client_libraries.connections import PROGRAMS, Program
from client_libraries.languages import Balancer
from cluster_nodes import Cluster, execute, led, processes, query, signal_all, wait_for
from http_api.http_tls import make_certificates
from rqnode import NodeError

# The oldest combination that the backend supports. The latest Django is pinned in tests/requirements.txt.
OLDEST_DJANGO, OLDEST_PYTHON = "5.2.20", "3.11"
PACKAGE = os.path.join(cases.ROOT, "packaging/django")
SOURCES = os.path.join(cases.ROOT, "tests/clients/django")
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "rq"
SHORT = ["transactions", "transaction_hooks", "migrations.test_executor", "admin_custom_urls", "bulk_create"]
LONG = ["transactions", "transaction_hooks", "migrations", "migration_test_data_persistence", "schema", "fixtures", "backends.tests", "backends.base",
        "admin_views", "admin_changelist", "admin_custom_urls", "admin_filters", "admin_inlines", "admin_ordering", "admin_utils", "admin_widgets",
        "dates", "datetimes", "timezones", "db_functions.datetime", "expressions", "bulk_create", "lookup"]
TRANSACTION = """
import django, json, sys
from django.conf import settings
from django.db import connection, transaction
settings.configure(DATABASES={"default": json.loads(sys.argv[1])})
django.setup()
with transaction.atomic():
    for sql in ["CREATE TABLE IF NOT EXISTS t(a)"] + ["INSERT INTO t VALUES(1)"] * 3:
        connection.cursor().execute(sql)
"""
READ_THEN_MIGRATE = """
import django, sys
from django.conf import settings
from django.core.management import call_command
from django.db import connection
settings.configure(DATABASES={"default": {"ENGINE": "rq_django", "NAME": sys.argv[1]}})
django.setup()
print("tables:", connection.introspection.table_names())
call_command("migrate")
"""


def pip(c, *arguments):
    run([c.args.python, "-m", "pip", "--quiet", "--disable-pip-version-check", *arguments], cases.ROOT)


def installs_from_a_path(c):
    """The other tests use this installation."""
    django = ["Django==" + OLDEST_DJANGO, "asgiref==3.14.1", "sqlparse==0.6.1", "tzdata==2026.6"] if c.args.oldest else ["--no-deps"]
    pip(c, "install", "--upgrade", "--target", c.args.work, PACKAGE, *django)
    c.check(os.path.exists(c.args.work + "/rq_django/py.typed"), "the package is marked as typed")


def installs_from_a_git_url(c):
    """From a repository that has only the package, as it is in the working tree."""
    with tempfile.TemporaryDirectory(dir=c.args.dir) as top:
        shutil.copytree(PACKAGE, top + "/rq/packaging/django", ignore=shutil.ignore_patterns("__pycache__"))
        for command in (["init"], ["add", "."], ["commit", "--no-verify", "--no-gpg-sign", "-m", "package"]):
            run(["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *command], top + "/rq")
        pip(c, "install", "--no-deps", "--target", top + "/installed", "git+file://%s/rq#subdirectory=packaging/django" % top)
        modules = [sorted(glob.glob("*.py", root_dir=place + "/rq_django")) for place in (top + "/installed", PACKAGE)]
        c.check(modules[0] == modules[1] != [], "installed: %s" % modules[0])


def own_tests(c):
    node = c.node("a")
    node.wait_ready()
    environment = guide_form.environment(node) | {"PATH": os.path.dirname(c.args.rqd) + os.pathsep + os.environ["PATH"]}
    done = subprocess.run([c.args.python, os.path.join(SOURCES, "backend_tests.py"), guide_form.url(node)], env=environment,
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=900, check=False)
    c.check(done.returncode == 0, done.stderr[-6000:])


def transaction(c, **database):
    """Runs one with these settings. Returns its error output."""
    return subprocess.run([c.args.python, "-c", TRANSACTION, json.dumps({"ENGINE": "rq_django", **database})], cwd=c.args.work,
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False).stderr


@guide_form.plain
def with_a_private_ca(c):
    with tempfile.TemporaryDirectory(dir=c.args.dir) as top:
        make_certificates(top)
        node = c.node("a", "-http-cert", top + "/http-cert.pem", "-http-key", top + "/http-key.pem")
        url = "https://localhost:%d" % node.http_port

        def trusted():
            if said := transaction(c, NAME=url, OPTIONS={"ca_file": top + "/http-ca.pem"}):
                raise NodeError(said[-300:])
            return True
        wait_for("a transaction over HTTPS", 120, trusted, 0.5)
        said = transaction(c, NAME=url)
        c.check("CERTIFICATE_VERIFY_FAILED" in said and "was not sent" in said, "without the CA: " + said[-300:])


@guide_form.plain
def wrong_settings(c):
    with tempfile.NamedTemporaryFile("w", suffix=".json") as users:
        json.dump([{"username": "app", "password": "secret", "perms": ["all"]}, {"username": "*", "perms": ["ready"]}], users)
        users.flush()
        node = c.node("a", "-auth", users.name)
        node.wait_ready()
        proxy = rqproxy.started(c, [node], "-timeout", "1s", "-probe-timeout", "10s")
        for expected, settings in (("Set USER and PASSWORD", {"NAME": "http://" + node.address()}),
                                   ("not the Raft port", {"NAME": "http://%s:%d" % (node.host, node.raft_port)}),
                                   ("Check ca_file", {"NAME": "https://" + node.address(), "OPTIONS": {"ca_file": users.name + ".missing"}})):
            said = transaction(c, **settings)
            c.check(expected in said.splitlines()[-1], "%s: %s" % (settings, said[-300:]))
        node.stop()
    said = transaction(c, NAME=proxy.url)
    c.check("OperationalError: database is locked" in said.splitlines()[-1], "without a node: " + said[-300:])


@guide_form.plain
def behind_a_round_robin_balancer(c):
    """A transaction continues at the URL that its node announces."""
    cluster = Cluster(c.args.rqd, 3, c.args.dir, c.args.flag)
    c.nodes.extend(cluster)
    for node in cluster:
        node.command[-1:-1] = ["-http-self-url", "http://" + node.address()]
    cluster.start()
    cluster.wait_ready()
    with Balancer(cluster) as balancer:
        said = transaction(c, NAME="http://127.0.0.1:%d" % balancer.server_port)
        balancer.shutdown()
    c.check(not said and query(cluster[0], "SELECT count(*) FROM t") == [(3,)], said[-600:])


def through_the_proxy(c):
    """What one Django connection keeps and loses when its node is killed."""
    cluster = c.started(3)
    proxy = rqproxy.started(c, cluster, "-probe-timeout", "5s")
    execute(proxy, "CREATE TABLE t(v)", "CREATE TABLE parent(id INTEGER PRIMARY KEY)", "CREATE TABLE child(id REFERENCES parent)")
    django = Program("t", [c.args.python, os.path.join(PROGRAMS, "django_engine.py")], c.args.work, guide_form.url(proxy), cluster[0])

    def killed_during(line):
        """The error of this statement, whose node dies before it responds."""
        node, said = wait_for("a node in use", 60, lambda: proxy.current(cluster)), []
        signal_all(processes(node, "rq-store"), signal.SIGSTOP)
        asking = threading.Thread(target=lambda: said.append(django.ask(line)[1]))
        asking.start()
        wait_for("the request at the node", 60, lambda: said or b"/pipeline" in node.client().request("GET", "/requests").body)
        node.kill_tree()
        asking.join()
        node.start()
        cluster.wait_ready()
        led(cluster)
        return said[0]

    def count(value):
        return query(proxy, "SELECT count(*) FROM t WHERE v = '%s'" % value)[0][0]

    try:
        c.need(django.runs("SELECT 1"), django.refused)
        said = killed_during(django.insert("autocommit"))
        c.check(not said and count("autocommit") == 1, "a statement outside atomic() is applied once: " + said)
        c.check("IntegrityError" in django.ask("INSERT INTO child VALUES(1)")[1], "the connection still enforces foreign keys")

        c.need(django.runs(*django.begin, django.insert("lost")), django.refused)
        said = killed_during(django.insert("lost"))
        c.check("OperationalError database is locked" in said, "atomic() fails: " + said)
        c.check(not django.runs(django.insert("lost")) and not django.runs("commit") and count("lost") == 0, "it leaves nothing, even if the error is ignored")

        c.need(django.runs(*django.begin, django.insert("commit")), "the connection works again: " + django.refused)
        said = killed_during("commit")
        c.check(count("commit") == (0 if said else 1) and (not said or "database is locked" in said), "a commit reports its true outcome: " + said)

        c.need(django.runs("CREATE TEMP TABLE scratch(a)", "INSERT INTO scratch VALUES(1)"), django.refused)
        said = killed_during("SELECT * FROM scratch")
        c.check("OperationalError" in said and not django.runs("SELECT 1"), "a connection with temporary tables is lost: " + said)
    finally:
        django.end()


def django_tests(c):
    """The directory of Django's tests."""
    source = CACHE / ("django-" + c.args.django)
    if not source.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as top:
            pip(c, "download", "--no-deps", "--no-binary", "Django", "--dest", top, "Django==" + c.args.django)
            with tarfile.open(glob.glob(top + "/*.tar.gz")[0]) as archive:
                archive.extractall(top, (member for member in archive if member.name.split("/")[1:2] == ["tests"]))
            os.rename(os.path.join(top, source.name), source)
    return source / "tests"


def outcomes(c, nodes):
    """{test: [outcome, detail]} on these nodes, or on SQLite files if there are none."""
    databases = [{"NAME": guide_form.url(node), "USER": guide_form.OWNER, "PASSWORD": guide_form.token(node)} for node in nodes]
    with tempfile.TemporaryDirectory(dir=c.args.dir) as top:
        path = os.path.join(top, "outcomes.json")
        done = subprocess.run([c.args.python, django_tests(c) / "runtests.py", "--settings", "suite_settings", "--parallel", "1", "--noinput", *c.args.label],
                              env={**os.environ, "OUTCOMES": path, "RQ_DATABASES": json.dumps(databases)}, cwd=top,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=7200, check=False)
        c.need(os.path.exists(path), "Django's tests didn't run: %s" % done.stderr[-3000:])
        with open(path, encoding="utf-8") as f:
            return json.load(f)


def djangos_tests_as_on_sqlite(c):
    nodes = [c.node(name) for name in ("default", "other")]
    for node in nodes:
        node.wait_ready()
    with open(os.path.join(SOURCES, "known_failures.toml"), "rb") as f:
        known = {test: group for group in tomllib.load(f)["failure"] for test in group["tests"]}
    ours, theirs = outcomes(c, nodes), outcomes(c, [])
    # SQLite skips some classes that need several connections. A skipped class has one entry, for its setUpClass.
    absent = [test for test in theirs if test not in ours and theirs[test][0] != "skipped"]
    c.check(not absent, "tests that didn't run on rq: %s" % absent)
    for test, (outcome, detail) in sorted(ours.items()):
        plain = theirs.get(test, ["not run"])[0]
        if test in known:
            c.check(outcome == "failed" and known[test]["error"] in detail, "%s is a known failure, but: %s %s" % (test, outcome, detail[-1500:]))
        else:
            c.check(outcome in ("passed", plain), "%s: %s on SQLite, %s on rq: %s" % (test, plain, outcome, detail[-1500:]))
    for name, found in (("rq", ours), ("SQLite", theirs)):
        kinds = [outcome for outcome, _ in found.values()]
        print("%s: %s" % (name, ", ".join("%s %d" % (kind, kinds.count(kind)) for kind in sorted(set(kinds)))))
    c.check(sum(outcome == "passed" for outcome, _ in ours.values()) > len(ours) / 2, "most tests are skipped or fail")
    c.check(not query(nodes[0], r"SELECT name FROM sqlite_schema WHERE name NOT LIKE 'sqlite\_%' ESCAPE '\'"), "the test database is empty afterwards")


@guide_form.plain
def at_an_offline_site(c):
    """-read-level applies to the application, but not to migrate."""
    leader = c.node("a")
    leader.wait_ready()
    execute(leader, "CREATE TABLE t(a)")
    replica = c.node("b", "-raft-non-voter", "-join", leader.raft_address())
    wait_for("the table", 60, lambda: query(replica, "SELECT count(*) FROM t", "none"))
    proxy = rqproxy.started(c, [replica], "-read-level", "none", "-timeout", "5s")
    leader.stop()
    done = subprocess.run([c.args.python, "-c", READ_THEN_MIGRATE, proxy.url], cwd=c.args.work, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=300, check=False)
    c.check("tables: ['t']" in done.stdout and "database is locked" in done.stderr, done.stdout + done.stderr[-2000:])


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--work", default=os.path.join(cases.ROOT, "build/rq_django"), help="where the package is installed")
    parser.add_argument("--long", action="store_true", help="all of Django's migrations, admin and transaction tests, those of dates and expressions, and more setups")
    parser.add_argument("--label", action="append", help="run these of Django's tests instead")
    parser.add_argument("--oldest", action="store_true", help="use Django %s on Python %s, the oldest supported versions" % (OLDEST_DJANGO, OLDEST_PYTHON))
    args = parser.parse_args(["--guide", *sys.argv[1:]])    # the backend's own tests need credentials
    args.django = OLDEST_DJANGO if args.oldest else importlib.metadata.version("Django")
    missing = why_skipped(lambda: older_python(OLDEST_PYTHON)) if args.oldest else None
    args.python = older_python(OLDEST_PYTHON) if args.oldest and not missing else sys.executable
    args.work = os.path.abspath(os.path.join(args.work, args.django))
    os.environ["PYTHONPATH"] = args.work + os.pathsep + SOURCES
    args.label = args.label or (LONG if args.long else SHORT)
    args.only = args.only and ["from_a_path", *args.only]
    tests = [installs_from_a_path, own_tests, wrong_settings, through_the_proxy, at_an_offline_site, djangos_tests_as_on_sqlite]
    if args.long:
        tests += [installs_from_a_git_url, with_a_private_ca, behind_a_round_robin_balancer]
    return cases.main(tests, cases.Case, args, lambda _: missing)


if __name__ == "__main__":
    sys.exit(main())
