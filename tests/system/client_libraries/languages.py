#!/usr/bin/env python3
"""The examples of docs/languages.md, as they stand there, with the published packages: against one node, and against three
of which the leader has just died; and connections.py. One whose tools aren't installed is skipped, and said so. Packages
are kept in --work."""

import http.client
import http.server
import itertools
import os
import pathlib
import re
import shutil
import ssl
import subprocess
import sys
import threading
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import guide_form
import named_form
from access.harness import Caller, grant
from client_libraries.clients import RUN_SECONDS, at_least, needs_go, needs_node, needs_rust, older_python, run, virtual_environment, why_skipped
from cluster_nodes import Cluster, execute, query, wait_for
from http_api.http_tls import make_certificates
from rqnode import NodeError

PAGE = os.path.join(cases.ROOT, "docs/languages.md")
DOCUMENTED = "localhost:4000/databases/shop"
CONSTRAINTS = os.path.join(cases.ROOT, "tests/clients/python/constraints.txt")
# These drivers have no wheels for the latest Python. Each directory's .python-version names the last release that has one.
NATIVE_DRIVERS = {name: pathlib.Path(cases.ROOT, "tests/clients/python", name, ".python-version").read_text().strip() for name in ("libsql", "sqlalchemy-libsql")}
MIGRATIONS = ("CREATE TABLE items(id INTEGER PRIMARY KEY, name TEXT UNIQUE, stock INTEGER)", "INSERT INTO items(name, stock) VALUES('pen', 1)")
CARGO_TOML = """[package]
name = "example"
edition = "2024"
rust-version = "1.100"

[dependencies]
libsql = { version = "=0.10.1", default-features = false, features = ["remote", "tls"] }
tokio = { version = "=1.55.1", features = ["full"] }
"""


def example(title, number=0):
    """The code below a title of the page, or what follows it there."""
    with open(PAGE, encoding="utf-8") as f:
        section = re.split(r"^#+ %s$" % re.escape(title), f.read(), flags=re.M)[1]
    return re.findall(r"^```\w+\n(.*?)^```$", section, re.M | re.S)[number]


def addressed(code, url):
    """An example's code for the database at this URL."""
    assert DOCUMENTED in code
    code = code.replace("http://" + DOCUMENTED, url).replace(DOCUMENTED, url.removeprefix("http://"))
    return code.replace('"USER": "shop"', '"USER": "%s"' % guide_form.OWNER)


def finished(command, folder, node, **variables):
    """Runs a program with the token for this node. Its errors are in stdout."""
    return subprocess.run(command, cwd=folder, env=guide_form.environment(node) | variables, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=RUN_SECONDS, check=False)


def write(folder, name, text):
    os.makedirs(os.path.dirname(os.path.join(folder, name)), exist_ok=True)
    with open(os.path.join(folder, name), "w", encoding="utf-8") as f:
        f.write(text)


# Each makes its packages ready, and returns the name of the example's file and the command that runs it.

def npm(folder, *packages):
    ready = pathlib.Path(folder, "ready")
    if not ready.exists() or ready.read_text() != " ".join(packages):
        ready.unlink(missing_ok=True)
        shutil.rmtree(os.path.join(folder, "node_modules"), ignore_errors=True)
        write(folder, "package.json", "{}")
        run(["npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", "--no-package-lock", *packages], folder)
        ready.write_text(" ".join(packages))
    return "example.mjs", ["node", "example.mjs"]


def javascript(folder):
    return npm(folder, "@libsql/client@0.18.0")


def drizzle(folder):
    return npm(folder, "@libsql/client@0.18.0", "drizzle-orm@0.45.4")


def prisma_packages(folder):
    os.environ["CHECKPOINT_DISABLE"] = "1"      # Otherwise its command line reports to its makers.
    # Prisma 8 has no adapter for libSQL. The client is the version that the adapter depends on.
    return npm(folder, "prisma@7.10.1", "@prisma/client@7.10.1", "@prisma/adapter-libsql@7.10.1", "@libsql/client@0.17.4")


def prisma(folder):
    command = prisma_packages(folder)
    write(folder, "schema.prisma", example("Prisma", 1))
    run(["npx", "prisma", "generate", "--schema", "schema.prisma"], folder)
    return command


def kysely(folder):
    return npm(folder, "@libsql/client@0.18.0", "kysely@0.29.10", "@libsql/kysely-libsql@0.4.1")


def knex(folder):
    return npm(folder, "@libsql/client@0.18.0", "knex@3.3.0", "@libsql/knex-libsql@0.1.0")


def typeorm(folder):
    return npm(folder, "typeorm@1.1.4", "libsql@0.5.29", "reflect-metadata@0.2.2")


def sequelize(folder):
    return npm(folder, "sequelize@6.37.8", "@libsql/hrana-client@0.10.0", "sequelize-cli@6.6.5", "umzug@3.8.3")


def pip(folder, *packages):
    driver = next((name for name in packages if name in NATIVE_DRIVERS), None)
    interpreter = virtual_environment(folder, older_python(NATIVE_DRIVERS[driver]) if driver else sys.executable)
    run([interpreter, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--only-binary=:all:", "-c", CONSTRAINTS, *packages], folder)
    return "example.py", [interpreter, "example.py"]


def python(folder):
    return pip(folder, "libsql")


def sqlalchemy(folder):
    return pip(folder, "sqlalchemy-libsql", "SQLAlchemy")


def pandas(folder):
    return pip(folder, "sqlalchemy-libsql", "SQLAlchemy", "pandas")


def django(folder):
    return pip(folder, "--no-compile", os.path.join(cases.ROOT, "packaging/django"))


def go(folder, *packages):
    if not os.path.exists(os.path.join(folder, "go.mod")):
        run(["go", "mod", "init", "example"], folder)
        run(["go", "get", "github.com/tursodatabase/libsql-client-go/libsql@v0.0.0-20260528064733-9d5d30a29a60", *packages], folder)
    return "main.go", ["go", "run", "main.go"]


def gorm(folder):
    return go(folder, "gorm.io/gorm@v1.31.2", "gorm.io/driver/sqlite@v1.6.0")


def goose(folder):
    for number, sql in enumerate(MIGRATIONS):
        write(folder, "migrations/%d_items.sql" % (number + 1), "-- +goose Up\n%s;\n" % sql)
    return go(folder, "github.com/pressly/goose/v3@v3.30.2")


def golang_migrate(folder):
    for number, sql in enumerate(MIGRATIONS):
        write(folder, "migrations/%d_items.up.sql" % (number + 1), sql + ";\n")
    return go(folder, *("github.com/golang-migrate/migrate/v4%s@v4.20.1" % part for part in ("", "/database/sqlite3", "/source/file")))


def rust_packages(folder):
    write(folder, "Cargo.toml", CARGO_TOML)
    if not os.path.exists(os.path.join(folder, "src/main.rs")):
        write(folder, "src/main.rs", "fn main() {}\n")


def rust(folder):
    rust_packages(folder)
    run(["cargo", "build", "--quiet"], folder)
    return "src/main.rs", ["cargo", "run", "--quiet"]


def php(folder):
    del folder      # it needs nothing
    return "shop.php", ["php", "shop.php"]


def needs_libsql():
    older_python(NATIVE_DRIVERS["libsql"])


def needs_sqlalchemy_libsql():
    older_python(NATIVE_DRIVERS["sqlalchemy-libsql"])


def needs_nothing():
    """For a program that runs on the suite's own interpreter."""


def needs_php():
    at_least(["php", "--version"], (8, 0))


# Title on the page, the function that installs its packages, and the check for its tools.
LANGUAGES = (("JavaScript", javascript, needs_node), ("Drizzle", drizzle, needs_node), ("Prisma", prisma, needs_node),
             ("Python", python, needs_libsql), ("SQLAlchemy", sqlalchemy, needs_sqlalchemy_libsql), ("Django", django, needs_nothing),
             ("Go", go, needs_go), ("Rust", rust, needs_rust), ("PHP", php, needs_php))
SETUPS = (("Kysely", kysely, needs_node), ("Knex", knex, needs_node), ("TypeORM", typeorm, needs_node), ("Sequelize", sequelize, needs_node),
          ("pandas", pandas, needs_sqlalchemy_libsql), ("GORM", gorm, needs_go), ("goose", goose, needs_go), ("golang-migrate", golang_migrate, needs_go))


def missing(test):
    return why_skipped(next(needs for _, language, needs in (*SETUPS, *LANGUAGES) if test.__name__.startswith(language.__name__)))


def write_example(title, folder, file, url):
    """Some examples import the module `database`, which is the first example of an ORM's section."""
    orm = "SQLAlchemy" if title == "pandas" else title
    if orm in ("TypeORM", "Sequelize", "SQLAlchemy"):
        write(folder, "database" + os.path.splitext(file)[1], addressed(example(orm), url))
        write(folder, file, example(title, 1 if title == orm else 0))
    else:
        write(folder, file, addressed(example(title), url))


def try_example(c, title, folder, file, command, node, where, url=None):
    write_example(title, folder, file, url or guide_form.url(node))
    done = finished(command, folder, node)
    c.check(done.returncode == 0, "%s: exit code %d\n%s" % (where, done.returncode, done.stdout[-3000:]))
    left = node.client().request("POST", "/db/query?level=strong", '["SELECT name, stock FROM items"]').body
    c.check(b'"values":[["pen",1]]' in left, "%s: what is left: %r" % (where, left))


def test_of(title, language):
    def test(c):
        folder = os.path.join(c.args.work, language.__name__)
        os.makedirs(folder, exist_ok=True)
        try:
            file, command = language(folder)
        except (NodeError, subprocess.SubprocessError) as e:
            c.check(False, "not ready: %s" % e)
            return
        node = c.node("a")
        node.wait_ready()
        try_example(c, title, folder, file, command, node, "one node")
        cluster = c.started(3)
        dead = cluster.leader()
        dead.kill_tree()
        try_example(c, title, folder, file, command, next(n for n in cluster if n is not dead), "three nodes")
    test.__name__ = language.__name__
    return test


def javascript_shows_why_it_is_refused(c):
    folder = os.path.join(c.args.work, "javascript")
    os.makedirs(folder, exist_ok=True)
    file, command = javascript(folder)
    node = c.node("a")
    node.wait_ready()
    url, token = guide_form.url(node), guide_form.token(node)
    code = addressed(example("JavaScript"), url)
    for text, secret, words in ((code, token[:-3], "truncated"), (code.replace(url, url + "x"), token, "there is no database"),
                                (code.replace(url + "/", url), token, "final slash")):
        write(folder, file, text)
        said = finished(command, folder, node, DATABASE_TOKEN=secret).stdout
        c.check(words in said, said[-1000:])


def sqlalchemy_with_table_grants(c):
    """Its user may only read and write the example's table, which the owner has created."""
    folder = os.path.join(c.args.work, "sqlalchemy")
    os.makedirs(folder, exist_ok=True)
    file, command = sqlalchemy(folder)
    node = c.node("a")
    node.wait_ready()
    execute(node, MIGRATIONS[0])
    token = Caller(node).member("checkout", grant("select,insert,update", named_form.NAME, "items")).token
    write_example("SQLAlchemy", folder, file, guide_form.url(node))
    done = finished(command, folder, node, DATABASE_TOKEN=token)
    c.check(done.returncode == 0 and query(node, "SELECT name, stock FROM items") == [("pen", 1)], done.stdout[-3000:])


class Balancer(http.server.ThreadingHTTPServer):
    """Gives each request to the next node, as a load balancer does that knows nothing of transactions."""
    daemon_threads = True

    def __init__(self, nodes):
        super().__init__(("127.0.0.1", 0), Forwarder)
        self.turns, self.nodes = itertools.count(), list(nodes)
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Forwarder(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        node = self.server.nodes[next(self.server.turns) % len(self.server.nodes)]
        connection = http.client.HTTPConnection(node.host, node.http_port, timeout=RUN_SECONDS)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        connection.request(self.command, self.path, body, {"Content-Type": self.headers.get("Content-Type", "")})
        answer = connection.getresponse()
        data = answer.read()
        self.send_response(answer.status)
        self.send_header("Content-Type", answer.headers.get("Content-Type", ""))
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)
        connection.close()

    do_POST = do_GET

    def log_message(self, *_):
        pass


@guide_form.plain
def javascript_behind_a_load_balancer(c):
    """The client goes on with its transaction at the node where it began, if nodes say where that is."""
    folder = os.path.join(c.args.work, "javascript")
    os.makedirs(folder, exist_ok=True)
    file, command = javascript(folder)
    cluster = Cluster(c.args.rqd, 3, c.args.dir, c.args.flag)
    c.nodes.extend(cluster)
    for node in cluster:
        node.command[-1:-1] = ["-http-self-url", "http://" + node.address()]
    cluster.start()
    cluster.wait_ready()
    with Balancer(cluster) as balancer:
        try_example(c, "JavaScript", folder, file, command, cluster[0], "behind a load balancer", "http://127.0.0.1:%d" % balancer.server_port)
        c.check(next(balancer.turns) >= 3, "the load balancer wasn't asked")
        balancer.shutdown()


@guide_form.plain
def javascript_when_a_node_dies(c):
    folder = os.path.join(c.args.work, "javascript")
    os.makedirs(folder, exist_ok=True)
    _, command = javascript(folder)
    cluster = c.started(3)
    dead = cluster.leader()
    dead.kill_tree()
    other = next(n for n in cluster if n is not dead)
    write(folder, "example.mjs", example("Client failover").replace("localhost:4001", dead.address()).replace("localhost:4003", other.address()))
    done = finished(command, folder, other)
    left = other.client().request("POST", "/db/query?level=strong", '["SELECT name, stock FROM items"]').body
    c.check(done.returncode == 0 and b'"values":[["pen",1]]' in left, "exit code %d, %r is left\n%s" % (done.returncode, left, done.stdout[-3000:]))


def javascript_with_large_integers(c):
    folder = os.path.join(c.args.work, "javascript")
    os.makedirs(folder, exist_ok=True)
    javascript(folder)
    node = c.node("a")
    node.wait_ready()
    with open(PAGE, encoding="utf-8") as f:
        calls = re.findall(r"`(createClient\(\{ url, intMode: .*?\}\))`", f.read())
    write(folder, "integers.mjs", """import { createClient } from "@libsql/client";
const url = process.argv[2] + "/?authToken=" + process.env.DATABASE_TOKEN;
console.log(typeof (await %s.execute("SELECT 9007199254740993")).rows[0][0]);
""" % calls[0])
    done = finished(["node", "integers.mjs", guide_form.url(node)], folder, node)
    c.check(done.stdout == "bigint\n", "%s: %s" % (calls, done.stdout[-3000:]))


def with_an_authority(c, folder, language, title, variable):
    """By HTTPS, with certificates as docs/security.md makes them."""
    file, command = language(folder)
    make_certificates(folder)
    node = c.node("a", "-http-cert", os.path.join(folder, "http-cert.pem"), "-http-key", os.path.join(folder, "http-key.pem"))
    trust = ssl.create_default_context(cafile=os.path.join(folder, "http-ca.pem"))
    address = "localhost:%d" % node.http_port

    def ask(path):
        with urllib.request.urlopen("https://%s%s" % (address, path), timeout=RUN_SECONDS, context=trust) as answer:
            return answer.read()

    def is_ready():
        try:
            return ask("/readyz") != b""
        except OSError:
            return False
    wait_for("the node is ready", RUN_SECONDS, is_ready)
    write(folder, file, addressed(example(title), "https://" + address))
    for trusts in (False, True):
        done = finished(command, folder, node, **({variable: os.path.join(folder, "http-ca.pem")} if trusts else {}))
        c.check((done.returncode == 0) == trusts, "%s, which trusts the node: %s: exit code %d\n%s" % (title, trusts, done.returncode, done.stdout[-3000:]))
    c.check(b'"values":[["pen",1]]' in ask("/db/query?q=SELECT+name,stock+FROM+items"), "%s: the rows" % title)


@guide_form.plain
def javascript_with_an_authority(c):
    folder = os.path.join(c.args.work, "javascript")
    os.makedirs(folder, exist_ok=True)
    with_an_authority(c, folder, javascript, "JavaScript", "NODE_EXTRA_CA_CERTS")


@guide_form.plain
def python_with_an_authority(c):
    folder = os.path.join(c.args.work, "python")
    os.makedirs(folder, exist_ok=True)
    with_an_authority(c, folder, python, "Python", "SSL_CERT_FILE")


def drizzle_kit(c):
    """push, and again with another definition of a column."""
    folder = os.path.join(c.args.work, "drizzle_kit")
    os.makedirs(folder, exist_ok=True)
    npm(folder, "@libsql/client@0.18.0", "drizzle-orm@0.45.4", "drizzle-kit@0.31.11")
    node = c.node("a")
    node.wait_ready()
    write(folder, "drizzle.config.js", addressed(example("Drizzle", 1), guide_form.url(node)))
    for stock in ("integer().default(3)", "integer().notNull().default(1)"):
        write(folder, "schema.js", 'const { integer, sqliteTable, text } = require("drizzle-orm/sqlite-core");\n'
              'exports.items = sqliteTable("items", { id: integer().primaryKey(), name: text().unique(), stock: %s });\n' % stock)
        done = finished(["node", "node_modules/drizzle-kit/bin.cjs", "push", "--force"], folder, node)
        c.check(done.returncode == 0, "exit code %d\n%s" % (done.returncode, done.stdout[-3000:]))
    left = node.client().request("POST", "/db/request", """["INSERT INTO items(name) VALUES('pen')", "SELECT name, stock FROM items"]""").body
    c.check(b'"values":[["pen",1]]' in left, "the second push has changed nothing: %r" % left)


def javascript_with_an_embedded_replica(c):
    """There is none. The client says so, where it used to read an empty file."""
    folder = os.path.join(c.args.work, "javascript")
    os.makedirs(folder, exist_ok=True)
    javascript(folder)
    node = c.node("a")
    node.wait_ready()
    write(folder, "replica.mjs", """import { createClient } from "@libsql/client";
const db = createClient({ url: "file:" + process.argv[2], syncUrl: process.argv[3], authToken: process.env.DATABASE_TOKEN });
console.log(await db.execute("SELECT 1"));
""")
    done = finished(["node", "replica.mjs", os.path.join(node.work_dir, "replica.db"), guide_form.url(node)], folder, node)
    c.check(done.returncode != 0 and "/db/backup" in done.stdout, "exit code %d\n%s" % (done.returncode, done.stdout[-3000:]))


def main():
    from client_libraries import connections    # which needs this file
    from proxying.hrana_clients import clients_through_the_proxy
    parser = cases.arguments(__doc__)
    parser.add_argument("--work", help="where packages and programs are kept (default: build/languages, build/setups)")
    parser.add_argument("--setups", action="store_true", help="the examples of ORMs and migration tools, and those for production, in place of the others")
    parser.add_argument("--without", action="append", default=[], help="leave out the tests of this language, such as rust")
    args = parser.parse_args()
    # Both may run at the same time, and one folder has one program's packages.
    args.work = os.path.abspath(args.work or os.path.join(cases.ROOT, "build", "setups" if args.setups else "languages"))
    tests = [test_of(title, language) for title, language, _ in (SETUPS if args.setups else LANGUAGES)]
    if args.setups:
        tests += (javascript_with_an_embedded_replica, javascript_when_a_node_dies, javascript_with_large_integers, javascript_with_an_authority,
                  python_with_an_authority, drizzle_kit)
    else:
        tests += javascript_behind_a_load_balancer, *connections.TESTS, clients_through_the_proxy
        tests += [javascript_shows_why_it_is_refused, sqlalchemy_with_table_grants] * guide_form.is_on()
    tests = [test for test in tests if test.__name__.removeprefix("connection_of_") not in args.without]

    def skip(test):
        if test is clients_through_the_proxy:
            return connections.missing(connections.all_of_them)
        return (connections.missing if test in connections.TESTS else missing)(test)
    return cases.main(tests, cases.Case, args, skip)


if __name__ == "__main__":
    sys.exit(main())
