"""What --tls and --access switch on. Both are set up before the nodes start."""

import os
import ssl

from access.harness import ADMIN, ADMIN_PASSWORD, Caller, basic, grant, write_users
from cluster_nodes import wait_for
from replication.poor_links import tls_flags
from rqnode import HOST

PASSWORD = "a password for services"
USERS = [{"username": ADMIN, "password": ADMIN_PASSWORD, "perms": ["all"]},
         {"username": "joiner", "password": PASSWORD, "perms": ["join", "join-read-replica"]},
         {"username": "proxy", "password": PASSWORD, "perms": ["ready", "status"]}]


class Security:
    """With tls, every connection is encrypted: between nodes, to nodes and to the proxy. With access, no request is anonymous."""

    def __init__(self, directory, hosts, tls, access):
        self.node_flags, self.proxy_flags = [], []
        self.context = None
        self.access = access
        if tls:
            self.node_flags += tls_flags(directory, [HOST, *hosts])
            ca, cert, key = (os.path.join(directory, name) for name in ("ca.pem", "cert.pem", "key.pem"))
            self.node_flags += ["-http-cert", cert, "-http-key", key]
            self.proxy_flags += ["-ca-cert", ca, "-cert", cert, "-key", key]
            self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            self.context.load_verify_locations(ca)
        if access:
            path = os.path.join(directory, "password")
            with open(os.open(path, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="ascii") as f:
                f.write(PASSWORD)
            self.node_flags += ["-auth", "users.json", "-join-as", "joiner"]
            self.proxy_flags += ["-user", "proxy", "-password-file", path]

    def url(self, node):
        return "%s://%s" % ("https" if self.context else "http", node.address())

    def apply(self, server):
        """server: a node or the proxy. Requests without credentials of their own then come from the administrator."""
        server.tls = self.context
        if self.access:
            server.headers = {"Authorization": basic(ADMIN, ADMIN_PASSWORD)}
            write_users(server, USERS)


def enable_access(node):
    """It is refused until every member responds."""
    wait_for("access control", 60, lambda: Caller(node).json("PUT", "/access"), 0.1)


def new_user(node, name, privileges, database, table=None):
    """Creates a user with a role of the same name. Returns a token, which no jump of a clock can expire."""
    admin = Caller(node)
    wait_for("the user " + name, 60, lambda: admin.role(name, grant(privileges, database, table)) and admin.user(name, name), 0.1)
    return wait_for("a token of " + name, 60, lambda: admin.new_token(name, "never"), 0.1)["token"]
