#!/usr/bin/env python3
"""Follows the guide on one machine, and then pastes the examples of the other pages, with only the ports changed.

Every shell or SQL block of a page in PAGES runs, unless the table says why it can't. Each page gets a new shell.
"""

import os
import re
import subprocess
import sys
import tempfile
import textwrap
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from client_libraries import languages
from operating.reader import Reader, blocks
from rqnode import free_port


@dataclass(frozen=True)
class Skip:
    reason: str


@dataclass(frozen=True)
class Run:
    """before, after: further commands, written like a block. edit: a text of the block, and its replacement."""
    before: str = ""
    edit: tuple[str, str] = ("", "")
    after: str = ""
    shows_other_cluster: bool = False   # so its output is not compared


SHELL = ("sh", "bash", "indented")
AS_WRITTEN = Run()
NO_COMMAND = Skip("it shows output, or the content of a file")
MACHINES = Skip("a template for machines with SSH and systemd")
OTHER_SOURCE = Skip("it needs another database server; moving.py runs it against a stand-in")
ALEMBIC = Skip("it needs an Alembic project; --alembic runs it")
TWO_CLUSTERS = Skip("it needs two clusters; tenants/moving.py runs it")
ONCE = (" mirror ", " mirror --once ")      # in place of Ctrl-C
QUERY = "rqsql -list -noheader --database"
FAILED_REBUILD = f"""rqsql --database shop 'CREATE TABLE shelf(id INTEGER PRIMARY KEY, label TEXT); INSERT INTO shelf VALUES (1, NULL);
    CREATE TABLE jar(shelf REFERENCES shelf ON DELETE CASCADE); INSERT INTO jar VALUES (1)' >/dev/null
sed -n '/^BEGIN;$/,/^COMMIT;$/p' '{cases.ROOT}/docs/migrations.md' | rqsql --database shop 2>&1 | grep -c 'NOT NULL constraint' || true
# 1
{QUERY} shop "UPDATE shelf SET label = 'low' RETURNING id"
# 1
"""

GUIDE = {
    "docs/guide/2-cluster.md": {
        "rqd links": Skip("it installs the programs"),
        "--backup backups": Run(edit=("# n3 is ready.\n", "# ...\n# n3 is ready.\n# ...\n"), after="rqctl status | grep -c '^| n[123] '\n# 3\n"),
        "--backup /srv/backups": MACHINES,
    },
    "docs/guide/3-application.md": {
        "shop.py sugar": Run(after="python3 shop.py jam '' 2>&1 | tail -1 || true\n# RuntimeError: CHECK constraint failed: item <> ''\n"),
    },
    "docs/guide/4-backups.md": {
        "--as shop-copy": Run(after=f"{QUERY} shop-copy 'SELECT group_concat(item) FROM orders'\n# tea,cups,sugar\n"),
    },
}

# In the order of docs/README.md. A key is a text that only one block of the page has.
PAGES = {
    "docs/languages.md": {
        "npx typeorm": Skip("it needs a TypeORM project; client_libraries/orm_recipes.py runs it"),
        "mirror app.db": Run(edit=ONCE),
    },
    "docs/java.md": {
        "mvn ": Skip("it needs the driver's jar; jdbc/recipes.py runs it"),
        "CREATE TABLE items": Skip("it is a file of the Spring Boot example; jdbc/examples.py runs it"),
    },
    "docs/applications.md": {},
    "docs/http-api.md": {},
    "docs/sql.md": {
        "pip install": Skip("it downloads extensions, and starts a node of its own; sql/extensions.py runs it"),
    },
    "docs/sqlite-differences.md": {"./check": Skip("it runs another suite")},
    "docs/transactions.md": {},
    "docs/migrations.md": {
        "--before-migration": Run(edit=("--before-migration 2\n", "--before-migration 2 --yes\n"),
                                  after=f"{QUERY} store-east 'SELECT max(version) FROM rq_migrations'\n# 1\n"),
        "Convention:": NO_COMMAND,
        "--baseline": Skip("a template for a database that has the reader's own schema"),
        "sha256sum": Run(after="rqctl migrate migrations --databases 'store-*'\n# Applied 2 migrations in 2 databases.\n# Databases: 2 at version 2.\n"),
        "alembic": ALEMBIC,
        "new_shelf": Run(before=FAILED_REBUILD, after=f"{QUERY} shop 'SELECT name FROM shelf JOIN jar ON jar.shelf = shelf.id'\n# low\n"),
        "new_person": Skip("it shows a statement that fails"),
        "ALTER COLUMN": Run(before="rqsql --database shop 'CREATE TABLE books(price)'\n"),
    },
    "docs/proxy.md": {"scp ": MACHINES, "rq-proxy -config": Skip("a template for the application's machine; the guide's proxy has the port")},
    "docs/shell.md": {"ca-cert =": NO_COMMAND},
    "docs/console.md": {},
    "docs/databases.md": {
        "/changes?": Run(edit=("tenant-*'\n", """tenant-*&once' | grep -c '"database":"tenant-ann".*"item":"pen"'\n# 1\n""")),
        "purge tenant-bob": Run(after="{ rqctl database list; rqctl user list; } | grep -c tenant-bob || true\n# 0\n"),
        "backup --with-access": TWO_CLUSTERS,
        "cmp old.sql": TWO_CLUSTERS,
        "shop-eve off": TWO_CLUSTERS,
        "drop shop-eve": TWO_CLUSTERS,
        "undrop": Run(after="".join(f"{QUERY} {name} \"SELECT count(*) FROM pragma_table_info('posts') WHERE name = 'author'\"\n# {count}\n"
                                    for name, count in (("blog", 0), ("rehearsal", 1)))),
    },
    "docs/import-export.md": {
        "mysql2sqlite": Skip("it needs a MySQL server"),
        "psql ": Skip("it needs a PostgreSQL server"),
        "-o t.csv": Run(after="wc -l <t.csv\n# 1001\n"),
    },
    "docs/import-formats.md": {},
    "docs/move-to-rq.md": {
        "turso db": OTHER_SOURCE,
        "old-sqld": OTHER_SOURCE,
        "wrangler": OTHER_SOURCE,
        "old-rqlite": OTHER_SOURCE,
    },
    "docs/rqlite.md": {"http://OLD": Skip("it needs rqlite; from_rqlite.py moves data from a real one")},
    "docs/undo.md": {
        "undo --from": Run(edit=(" undo ", " undo --yes ")),
        "--as-of": Run(after="sqlite3 before.sqlite 'SELECT count(*) FROM orders'\n# 3\n"),
    },
    "docs/branches.md": {},
    "docs/changes.md": {
        "X-Rq-Index": Run(edit=('1))"', '1))&once"')),
        "databases=shop*": Run(edit=("shop*'\n", """shop*&once' | grep -c '"database":"shop".*"name":"fiona".*"position"'\n# 1\n""")),
    },
    "docs/read-locally.md": {
        "mirror app.db": Run(edit=ONCE),
        "RQLITE_HOST=": NO_COMMAND,
        "systemctl": MACHINES,
        "rq mirror 1": NO_COMMAND,
    },
    "docs/access.md": {
        "analyst": Run(edit=("rqctl user create", "echo a-secret-password | rqctl user create")),   # in place of the prompt
        "token revoke": Run(after="""curl -s -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $(cat token)" localhost:4000/databases/shop/db/query -d '["SELECT 1"]' || true\n# 401\n"""),
        "sales audit": Run(after="""rqctl role list sales --json | grep -c '"audit": *true'\n# 1\n"""),
        "hash-password": MACHINES,
        "--dir new": MACHINES,
        "join-as": MACHINES,
        "access enable": Run(edit=("0, roles: 0, tokens: 0, JWT keys: 0", "N, roles: N, tokens: N, JWT keys: N")),     # it was enabled before
    },
}
SAMPLE = [f"docs/{name}.md" for name in ("http-api", "transactions", "migrations", "databases", "import-export", "undo", "access")]

TABLE = """rqsql --database shop -list "SELECT sql FROM sqlite_schema WHERE tbl_name = 'orders' ORDER BY 1; SELECT * FROM orders\""""
# The pages for operators are mostly about machines, which tests/systemd has. Of these pages, only the listed blocks run.
OPERATOR_PAGES = {
    "docs/security.md": {"certificates renew": AS_WRITTEN},
    "docs/backup.md": {
        "--as shop-test": Run(edit=("(entry 48113): 4 tables, 1250 rows", "(entry N): N tables, N rows")),
        '".dump orders"': Run(before="rqsql --database shop 'CREATE UNIQUE INDEX by_item ON orders(item, id);"
                                     " CREATE TRIGGER trims AFTER INSERT ON orders BEGIN UPDATE orders SET item = trim(item) WHERE id = new.id; END'\n"
                                     f"rqctl --database shop backup old.db\n{TABLE} >table.txt\ngrep -q TRIGGER table.txt\n"
                                     "rqsql --database shop 'DROP TABLE orders'\n",
                              after=f"{TABLE} | cmp - table.txt\n"),
        ".dump orders_old": AS_WRITTEN,
        "INSERT OR IGNORE": Run(before="rqsql --database shop 'DELETE FROM orders WHERE id = 2'\n", after=f"{TABLE} | cmp - table.txt\n"),
        "--all all.tar.gz": AS_WRITTEN,
    },
    "docs/monitoring.md": {"rqctl status": Run(shows_other_cluster=True), "/db/stats": AS_WRITTEN},
    "docs/troubleshooting.md": {
        "timeout=5m": Run(before="export DATABASE_TOKEN=$(cat shop.token)\n(echo id; seq 200000) >t.csv\nrqsql --database shop '.import t.csv t'\n"),
        "until curl": Run(after=f"{QUERY} shop 'SELECT min(id) FROM t'\n# 30001\n"),
    },
    # Last, because it changes the cluster. Afterwards, the backup can be restored without any node.
    "docs/witness.md": {
        "node remove n3": AS_WRITTEN,
        "shop.py milk": Run(after="rqctl backups now\nrqctl stop\nrqd restore --from cluster/backup.json --database shop --to shop.sqlite\n"
                                  "sqlite3 shop.sqlite 'SELECT group_concat(item) FROM orders'\n# tea,cups,sugar,milk\n"),
    },
}

# What every page may assume, and so must leave as it is.
AS_THE_GUIDE_LEFT_IT = f"""{QUERY} shop 'SELECT group_concat(item) FROM orders'
# tea,cups,sugar
rqctl database transactions shop
# Transactions in the database shop are immediate.
{QUERY} default 'SELECT count(*) FROM sqlite_schema'
# 0
"""


def as_commands(page):
    """The page's blocks that a reader would paste, as (text, commands). A block of output joins the commands above it."""
    found = []
    for language, text in blocks(page):
        if language in SHELL:
            found.append((text, text))
        elif language == "sql":
            found.append((text, f"rqsql --database shop --bail <<'END'\n{text}END\n"))
        elif language == "python" and "file:app.db" in text:
            program = text + "print(*db.execute('SELECT item FROM orders'))"
            found.append((text, f"python3 <<'END'\n{program}\nEND\n# ('tea',) ('cups',) ('sugar',)\n"))
        elif not language and text.startswith("+-") and found:
            found[-1] = (found[-1][0], found[-1][1].removesuffix("\n") + " 2>/dev/null\n" + textwrap.indent(text, "# "))
    return found


def examples(c, page, rules, others):
    """The blocks to run, each with its rule. others: the rule for those that `rules` doesn't name."""
    found = as_commands(page)
    for key in rules:
        c.need(sum(key in text for text, _ in found) == 1, f"exactly one block of {page} has the text {key!r}")
    ruled = [(commands, next((rule for key, rule in rules.items() if key in text), others)) for text, commands in found]
    return [(commands, rule) for commands, rule in ruled if isinstance(rule, Run)]


def read(reader, pages, others=AS_WRITTEN):
    for page, rules in pages.items():
        reader.new_shell()
        for commands, rule in examples(reader.c, page, rules, others):
            reader.c.need(rule.edit[0] in commands, f"this block of {page} has the text {rule.edit[0]!r}: {commands}")
            edited = commands.replace(*rule.edit)
            if rule.shows_other_cluster:
                edited = re.sub(r"^# .*\n", "", edited, flags=re.M)
            reader.paste(rule.before + edited + rule.after)


@contextmanager
def after_the_guide(c):
    addresses = {f"localhost:{port}": f"localhost:{free_port(2)}" for port in (4000, 4001, 4011, 4021)}
    with tempfile.TemporaryDirectory(prefix="rqtest-", dir=c.args.dir) as directory:
        reader = Reader(c, directory, addresses, RQ_PROXY_LISTEN=addresses["localhost:4000"])
        try:
            read(reader, GUIDE)
            yield reader
        finally:
            subprocess.run(["rqctl", "stop"], cwd=directory, env=reader.initial, capture_output=True, check=False)


def the_readme(c):
    node = c.node("n1")
    node.wait_ready()
    reader = Reader(c, Path(node.work_dir, "reader"), {"localhost:4001": node.address()})
    for language, text in blocks("README.md"):
        if language == "sh":
            reader.paste(text)


def the_guide_is_short(c):
    text = "".join(text for page in GUIDE for language, text in blocks(page) if language == "sh")
    typed = re.findall(r"^[^#\n].*", re.sub(r"<<'END'\n.*?^END$", "", text, flags=re.M | re.S), re.M)
    c.check(len(typed) <= 9 and not re.search(r"[;|&$]", "".join(typed)), f"after rqd links, at most nine plain commands: {typed}")


def the_table_follows_the_home_page(c):
    home = Path(cases.ROOT, "docs/README.md").read_text(encoding="utf-8")
    listed = ["docs/" + name for name in re.findall(r"^- \[.*?\]\((.*?)\)", home, re.M)]
    c.check([page for page in listed if page in PAGES] == list(PAGES), "the pages have the same order")
    wanted = re.findall(r"\]\((.*?)\)", home.split("\n## Develop\n")[1].split("\n## Deploy\n")[0])
    c.check(all("docs/" + name in PAGES for name in wanted), "no page for developers is missing")


def all_pages_in_order(c):
    with after_the_guide(c) as reader:
        read(reader, {page: rules for page, rules in PAGES.items() if page in SAMPLE or not c.args.sample})
        reader.paste(AS_THE_GUIDE_LEFT_IT)
        if not c.args.sample:
            read(reader, OPERATOR_PAGES, others=MACHINES)


def each_page_alone(c):
    for page, rules in PAGES.items():
        if examples(c, page, rules, AS_WRITTEN):
            with after_the_guide(c) as reader:
                read(reader, {page: rules})
                reader.paste(AS_THE_GUIDE_LEFT_IT)


def alembic(c):
    page = "docs/migrations.md"
    with after_the_guide(c) as reader:
        languages.pip(str(reader.directory), "sqlalchemy-libsql", "SQLAlchemy", "alembic")
        reader.initial["PATH"] += os.pathsep + str(reader.directory / "venv/bin")
        reader.new_shell()
        reader.run("alembic init orm; alembic revision --rev-id first; sed -i 's/^    pass/    op.create_table(\"notes\", sa.Column(\"v\", sa.Text))/' orm/versions/*.py")
        env = reader.directory / "orm/env.py"
        env.write_text(re.sub(r"(?s)    connectable = engine_from_config.*?\n    \)\n", textwrap.indent(dict(blocks(page))["python"], "    "), env.read_text()))
        migrated = "rqsql --databases 'store-*' -csv -noheader 'SELECT version_num FROM alembic_version LEFT JOIN notes'\n# store-east,first\n# store-west,first\n"
        read(reader, {page: {**PAGES[page], "alembic": Run(after=migrated)}})


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--sample", action="store_true", help="only the main pages, on one cluster")
    parser.add_argument("--alembic", action="store_true", help="only the example of Alembic, which needs pip")
    args = parser.parse_args()
    tests = [the_readme, the_guide_is_short, the_table_follows_the_home_page, all_pages_in_order, *([] if args.sample else [each_page_alone])]
    sys.exit(cases.main([alembic] if args.alembic else tests, cases.Case, args))
