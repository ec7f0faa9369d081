"""A real HAProxy or nginx in front of three nodes, with the shipped configuration. Only addresses and paths are replaced."""

import csv
import os
import shutil
import socket
import subprocess
import tempfile

from cases import ROOT
from cluster_nodes import wait_for
from rqnode import HANG, HOST, Client, free_port

NGINX_MAIN = """\
daemon off;
master_process off;
pid {directory}/pid;
events {{}}
http {{
    access_log off;
{temporary_paths}
    include {directory}/nginx.conf;
}}
"""


class Balancer:
    """Runs for the duration of a with block, and logs to standard error."""

    def __init__(self, nodes, parent_dir=None):
        self.nodes, self.port = list(nodes), free_port()
        self.directory = tempfile.mkdtemp(prefix="rqtest-", dir=parent_dir)
        self.process = None

    @classmethod
    def program(cls):
        return shutil.which(cls.__name__.lower(), path=os.environ["PATH"] + ":/usr/sbin")

    def write(self, name, text):
        path = os.path.join(self.directory, name)
        with open(path, "w", encoding="ascii") as f:
            f.write(text)
        return path

    def configure(self, name, replacements):
        with open(os.path.join(ROOT, "packaging/load-balancers", name), encoding="ascii") as f:
            text = f.read()
        addresses = {"10.0.0.%d:4001" % (i + 1): node.address() for i, node in enumerate(self.nodes)}
        for old, new in {"127.0.0.1:4000": "%s:%d" % (HOST, self.port), **addresses, **replacements}.items():
            if text.count(old) != 1:
                raise ValueError("%s does not contain %r exactly once" % (name, old))
            text = text.replace(old, new)
        return self.write(name, text)

    def __enter__(self):
        self.process = subprocess.Popen(self.command(), stdin=subprocess.DEVNULL)
        try:
            wait_for("the load balancer", 60, self.is_ready, 0.1)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.directory)

    def client(self, timeout=HANG, number=0):
        """Clients with different numbers have different addresses."""
        return Client(self.port, timeout, source="127.0.0.%d" % (1 + number))


class HAProxy(Balancer):
    def command(self):
        own = {"/run/haproxy": self.directory, "    user haproxy\n    group haproxy\n": ""}
        return [self.program(), "-db", "-f", self.configure("haproxy.cfg", own)]

    def is_ready(self, without=None):
        try:
            return all(row["check_status"] == "L7OK" for node, row in zip(self.nodes, self.servers(), strict=True) if node is not without)
        except (FileNotFoundError, ConnectionRefusedError):
            return False

    def servers(self):
        """The row of `show stat` for each node."""
        with socket.socket(socket.AF_UNIX) as s:
            s.settimeout(60)
            s.connect(os.path.join(self.directory, "admin.sock"))
            s.sendall(b"show stat\n")
            with s.makefile(encoding="ascii") as lines:
                return [row for row in csv.DictReader(lines) if row["svname"] not in ("FRONTEND", "BACKEND")]


class Nginx(Balancer):
    def command(self):
        self.configure("nginx.conf", {})
        paths = "\n".join("    %s_temp_path %s;" % (kind, self.directory) for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        main = self.write("main.conf", "error_log stderr crit;\n" + NGINX_MAIN.format(directory=self.directory, temporary_paths=paths))
        return [self.program(), "-p", self.directory, "-c", main]

    def is_ready(self, without=None):
        return self.client().request("GET", "/readyz").status == 200
