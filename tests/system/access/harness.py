"""What the suites of access control share: nodes with a users file, and clients that carry credentials.

    admin = started(c)                      # one node; started(c, 3) for a cluster. admin.nodes lists them
    admin.sql("CREATE TABLE t(x)")
    alice = admin.member("alice", grant("select,insert", table="t"))
    alice.on(admin.nodes[0]).rows("SELECT * FROM t")
    alice.denied("DELETE FROM t")           # the error's text, or None
"""

import base64
import json
import os
import subprocess
from dataclasses import dataclass, replace

from cluster_nodes import PATIENT, Refused, document, needs_default_named, wait_for
from rqnode import Node, free_port

ADMIN, ADMIN_PASSWORD = "admin", "the admin's password"
# "*" may do what the functions of cluster_nodes.py need.
FILE_USERS = [{"username": ADMIN, "password": ADMIN_PASSWORD, "perms": ["all"]},
              {"username": "*", "perms": ["ready", "status", "join", "join-read-replica"]}]


def basic(user, password):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def bearer(token):
    return "Bearer " + token


def grant(privileges, database="default", table=None):
    """privileges: separated by commas."""
    return {"database": database, **({"table": table} if table else {}), "privileges": privileges.split(",")}


@dataclass(frozen=True)
class Caller:
    """Sends requests to one node, with one Authorization header, below one base URL."""
    node: Node
    authorization: str | None = None
    base: str = ""
    nodes: tuple = ()
    token: str | None = None        # of member(): the secret, and its id
    token_id: str | None = None

    def on(self, node):
        return replace(self, node=node)

    def within(self, database):
        return replace(self, base="/databases/" + database)

    def using(self, authorization):
        return replace(self, authorization=authorization, token=None, token_id=None)

    def request(self, method, path, body=None, headers=None, timeout=30.0):
        """Returns the Response. A body other than bytes is sent as JSON."""
        sent = {"Authorization": self.authorization} if self.authorization else {}
        if body is not None and not isinstance(body, bytes):
            body, sent["Content-Type"] = json.dumps(body), "application/json"
        client = self.node.client(timeout)
        try:
            return client.request(method, self.base + path, body, {**sent, **(headers or {})})
        finally:
            client.close()

    def json(self, method, path, body=None, headers=None):
        """Raises Refused unless the status is 200 or 201."""
        response = self.request(method, path, body, headers)
        if response.status not in (200, 201):
            raise Refused(response.status, f"{method} {path}: {response.body.decode().strip()}")
        return json.loads(response.body)

    def sql(self, *statements, params=""):
        """Runs writes. Raises Refused on any error."""
        response = self.request("POST", "/db/execute?" + params, list(statements))
        return self.within("default").sql(*statements, params=params) if needs_default_named(response) else document(response)

    def rows(self, statement, params="level=linearizable"):
        result = document(self.request("POST", "/db/query?" + params, [statement]))["results"][0]
        return [tuple(row) for row in result.get("values", [])]

    def denied(self, statement, path="/db/request"):
        """The message if the statement fails with SQLITE_AUTH; otherwise None."""
        result = self.json("POST", path, [statement])["results"][0]
        return result["error"] if result.get("code") == "SQLITE_AUTH" else None

    def role(self, name, *grants, **more):
        return self.json("PUT", "/access/roles/" + name, {"grants": list(grants), **more})

    def user(self, name, *roles, password=None):
        return self.json("PUT", "/access/users/" + name, {"roles": list(roles), **({"password": password} if password else {})})

    def new_token(self, user, expires="1h"):
        """The response, with "token" and "id"."""
        return self.json("POST", "/access/tokens", {"user": user, "expires": expires})

    def member(self, name, *grants, **more):
        """Creates a role and a user of this name, and returns a Caller with a new token of that user."""
        self.role(name, *grants, **more)
        self.user(name, name)
        made = self.new_token(name)
        return replace(self, authorization=bearer(made["token"]), token=made["token"], token_id=made["id"])


def write_users(node, users):
    """Replaces the node's users file. A running node reads it within seconds."""
    path = os.path.join(node.work_dir, "users.json")
    with open(os.open(path + ".new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as f:
        json.dump(users, f)
    os.replace(path + ".new", path)


def add_node(c, name, *flags, users=FILE_USERS, **more):
    """Starts a node with its own users file; users=None: without one."""
    node = c.node(name, *(["-auth", "users.json"] if users is not None else []), *flags, start=False, **more)
    if users is not None:
        write_users(node, users)
    node.start()
    return node


def started(c, size=1, flags=(), enable=True, users=FILE_USERS):
    """A cluster that is ready. Returns the Caller of its file user with `all`, at the first node."""
    ports = [(free_port(), free_port()) for _ in range(size)]
    join = ["-bootstrap-expect", str(size), "-join", ",".join(f"127.0.0.1:{raft}" for _, raft in ports), *PATIENT] if size > 1 else []
    nodes = [add_node(c, f"n{i + 1}", *join, *flags, users=users, ports=ports[i]) for i in range(size)]
    for node in nodes:
        node.wait_ready(60)
    admin = Caller(nodes[0], basic(ADMIN, ADMIN_PASSWORD), nodes=tuple(nodes))
    if enable:      # refused until every member responds
        wait_for("access control", 60, lambda: admin.json("PUT", "/access"))
    return admin


def tool(c, node, program, *words, stdin="", env=None):
    """Runs rqctl or rqsql, by default as the administrator. env replaces those credentials."""
    credentials = {"RQLITE_HOST": f"http://{ADMIN}@{node.address()}", "RQSQL_PASSWORD": ADMIN_PASSWORD} if env is None else env
    return subprocess.run([os.path.join(os.path.dirname(c.args.rqd), program), *words], input=stdin, capture_output=True, text=True,
                          timeout=120, check=False, cwd=node.work_dir,
                          env={**os.environ, "RQLITE_HOST": "http://" + node.address(), **credentials})
