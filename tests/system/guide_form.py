"""The switch --guide: a suite runs on the setup that the guide recommends. It includes --named and --proxy.

Nodes use the certificates and users of rqctl init --secure, and have access control enabled. The application's database has an owner.
The programs under test get url(node) and token(node). The harness's own clients send that token to the routes of the database, and are
the administrator elsewhere. The functions here also work without the switch.
"""

import argparse
import atexit
import base64
import contextlib
import functools
import json
import os
import shutil
import ssl
import subprocess
import tempfile

import named_form
import proxy_form
from rqnode import HOST, Node

OWNER = named_form.NAME
ADMIN = "admin"
# What a node takes from the rq.conf that rqctl wrote for its host. The suite decides everything else.
SECURE_SETTINGS = ("auth", "join-as", "http-cert", "http-key", "node-cert", "node-key", "node-ca-cert", "node-verify-client", "node-verify-common-name")


class Secrets:
    """The directory that rqctl init --secure writes. All clusters of a suite share one."""

    def __init__(self, rqctl):
        parent = tempfile.mkdtemp(prefix="rqtest-guide-")
        atexit.register(shutil.rmtree, parent, ignore_errors=True)
        self.rqctl, self.directory, self.members = rqctl, os.path.join(parent, "cluster"), {}
        self._add(HOST, "init", "--secure")
        self.ca = self.path("clients-ca.pem")
        self.tls = ssl.create_default_context(cafile=self.ca)
        with open(self.path("admin.password"), encoding="ascii") as f:
            self.password = f.read().strip()
        self.authorization = "Basic " + base64.b64encode(f"{ADMIN}:{self.password}".encode()).decode()
        self.proxy_flags = ["-ca-cert", self.ca, "-user", "proxy", "-password-file", self.path("rq-proxy/proxy.password")]

    def path(self, name):
        return os.path.join(self.directory, name)

    def _add(self, host, *command):
        self.members[host] = name = "n%d" % (len(self.members) + 1)
        subprocess.run([self.rqctl, "--dir", self.directory, *command, f"{name}={host}"], stdout=subprocess.DEVNULL, check=True)

    def node_flags(self, host):
        if host not in self.members:
            self._add(host, "node", "add")
        member = self.path(self.members[host])
        with open(os.path.join(member, "rq.conf"), encoding="utf-8") as f:
            settings = dict(line.strip().split(" = ", 1) for line in f if line.split(" = ")[0] in SECURE_SETTINGS)
        # The configuration of another machine names the files as they will be installed.
        return ["-%s=%s" % (key, os.path.join(member, os.path.basename(value)) if value.startswith("/etc/rq/") else value)
                for key, value in settings.items()]


@functools.cache
def secrets(directory):
    return Secrets(os.path.join(directory, "rqctl"))


class Front(proxy_form.Front):
    def __init__(self, node):
        self.secrets, self.token = secrets(os.path.dirname(node.binary)), None
        node.command[-1:-1] = self.secrets.node_flags(node.host)
        node.tls, node.proxy_flags, node.credentials = self.secrets.tls, self.secrets.proxy_flags, self.authorization
        super().__init__(node)

    def authorization(self, target):
        is_owners = self.token and named_form.DATABASE_ROUTES.match(target.removeprefix(named_form.base()))
        return "Bearer " + self.token if is_owners else self.secrets.authorization

    def create_database(self, client, _foreign_keys):
        """Foreign keys are enforced, as by default. Each further node of a cluster gets a token of its own for the same owner."""
        response = client.request("PUT", "/access")
        if response.status == 200:
            response = client.request("PUT", named_form.base(), json.dumps({"owner": OWNER}))
        if response.status == 409:
            response = client.request("POST", "/access/tokens", json.dumps({"user": OWNER, "expires": "never"}))
        if response.status != 201:
            return response
        created = json.loads(response.body)
        self.token = created.get("owner", created)["token"]
        return client.request("POST", "/db/query", '["SELECT 1"]')


class Switch(argparse.Action):
    def __call__(self, _parser, args, *_):
        Node.front_class = Front
        named_form.is_on = args.named = True


def plain(test):
    """Marks a case that is about a direct connection to a node. With the switch, it still gets plain nodes and the default database."""
    test.is_plain = True
    return test


def also_plain(*tests):
    """These cases, and with the switch each of them again on plain nodes."""
    def copy(test):
        def again(c):
            test(c)
        again.__name__ = test.__name__ + "_on_plain_nodes"
        return plain(again)
    return [*tests, *(map(copy, tests) if is_on() else ())]


@contextlib.contextmanager
def form_of(test):
    is_suspended = is_on() and getattr(test, "is_plain", False)
    if is_suspended:
        Node.front_class, named_form.is_on = None, False
    try:
        yield
    finally:
        if is_suspended:
            Node.front_class, named_form.is_on = Front, True


def add_switch(parser):
    parser.add_argument("--guide", action=Switch, nargs=0, help="use a secure cluster, a named database, its owner's token and rq-proxy")


def is_on():
    return Node.front_class is Front


def url(server, scheme="http"):
    """The database's URL at a node or a proxy, without a trailing slash."""
    return "%s://%s%s" % (scheme, server.address(), named_form.base())


def token(node):
    """The owner's token, once the node has been ready. Empty without the switch."""
    return node.front.token if is_on() else ""


def environment(node):
    """For a program that connects as the owner."""
    return {**os.environ, "DATABASE_USER": OWNER if is_on() else "", "DATABASE_TOKEN": token(node)}


def owner(node):
    """The environment in which rqctl and rqsql are the owner."""
    return {"RQSQL_TOKEN": token(node)} if is_on() else {}


def administrator(node):
    """The environment in which rqctl and rqsql are the administrator, for what the guide has an administrator do."""
    return {"RQLITE_HOST": f"http://{ADMIN}@{node.address()}", "RQSQL_PASSWORD": node.front.secrets.password} if is_on() else {}
