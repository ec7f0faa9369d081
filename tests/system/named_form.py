"""The switch --named: a suite that was written for the default database runs against a named one.

The harness creates the database when a node is first ready, and a node's clients prefix the routes of a database with its
base URL. Routes that describe the node, such as /readyz, /status and /metrics, stay as they are. A suite that reaches the
database in another way, such as rqctl or its files, uses the functions here, which work in both forms.
"""

import glob
import json
import os
import re

NAME = "tenant"
DATABASE_ROUTES = re.compile(r"/(db/|session\b|boot\b|v1/(execute|batch)|v[23]\b)")
USER_TABLE = re.compile(rb"CREATE TABLE (?!\W?sqlite_)")

is_on = False   # set once, before the first case


def field():
    """The member that names the database in JSON documents. They omit it for the default one."""
    return {"database": NAME} if is_on else {}


def base():
    return "/databases/" + NAME if is_on else ""


def target(path):
    return base() + path if DATABASE_ROUTES.match(path) else path


def directory(node):
    """Has the database's files. The harness creates it first, so it has the lowest number."""
    store = os.path.join(node.data_dir, "store")
    if not is_on:
        return store
    return os.path.join(store, "databases", min(filter(str.isdigit, os.listdir(os.path.join(store, "databases"))), key=int))


def default_only(reason):
    """Marks a case that has no meaning for a named database. --named skips it, and prints the reason."""
    def mark(test):
        test.default_only = reason
        return test
    return mark


def why_skipped(test):
    return getattr(test, "default_only", None) if is_on else None


def create(client, foreign_keys):
    """Creates the database unless it exists. Returns the last response."""
    response = client.request("GET", base())
    if response.status == 404:
        response = client.request("PUT", base(), json.dumps({"foreign_keys": foreign_keys}), {"Content-Type": "application/json"})
    return response


def _has_tables(nodes, pattern):
    """Searches the bytes of the database and its WAL, so it needs no running node and no credentials."""
    for node in nodes:
        for path in glob.glob(os.path.join(glob.escape(node.data_dir), pattern, "db.sqlite*")):
            with open(path, "rb") as f:
                while pages := f.read(8 << 20):
                    if USER_TABLE.search(pages):
                        return True
    return False


def misuse(nodes, may_be_empty):
    """What shows that a case did not run against the named database, or None. The nodes have stopped."""
    if _has_tables(nodes, "store"):
        return "the default database has tables"
    return None if may_be_empty or _has_tables(nodes, "store/databases/*") else "no named database has a table"
