"""For databases.py: a quiet database's latency through rq-proxy, with TLS and tokens, while a neighbor exhausts a resource."""

import argparse
import contextlib
import multiprocessing
import os
import resource
import ssl
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from multiprocessing.synchronize import Event
from typing import Any

from access import harness
from cases import STOPS
from cluster_nodes import led, state_of, wait_for
from http_api.http_tls import make_certificates
from rqnode import HANG, Client, Node, free_port
from rqproxy import Proxy
from tenants.exhausters import EXHAUSTERS, REFUSES, ReaderThreads, table
from tenants.exhausters_proxy import PROXY_EXHAUSTERS
from tenants.tenant import Tenant

PER_SECOND = 50      # reads, and as many writes
CLIENTS = 10         # of each kind, so that one slow response doesn't delay the next request
FILL_SECONDS = 120   # at most; the exhausted time follows
QUIET = {"/db/query": "SELECT v FROM t", "/db/execute": "UPDATE t SET v = v + 1"}

LOWERED = {"requests": ["-max-inflight", "2000"], "connections": ["-max-connections", "2000"]}    # each unit takes a TLS handshake


class RunawayReads(ReaderThreads):
    """Fewer than there are threads."""
    name, count = "runaway_reads", 32

    def fill(self, tenant: Tenant, limit: int) -> list[None]:
        return [self.take(tenant) for _ in range(self.count)]


class RunawayFunctions(RunawayReads):
    """Each spends its time within one call."""
    name, count = "runaway_functions", 260

    def take(self, tenant: Tenant) -> None:
        tenant.begin("POST", "/db/query?timeout=10m", ["SELECT trim(printf('%.*c', 500000, 'a'), printf('%.*c', 100000, 'b') || 'a')"])


RESOURCES = {kind.name: kind for kind in (RunawayReads, RunawayFunctions, *EXHAUSTERS, *PROXY_EXHAUSTERS)
             if kind.name != "ending_requests"}    # it is used only once "requests" is exhausted


class WithTls:
    tls: ssl.SSLContext
    host: str
    http_port: int

    def client(self, timeout: float = HANG) -> Client:
        return Client(self.http_port, timeout, self.host, tls=self.tls)


class TlsNode(WithTls, Node):
    pass


class TlsProxy(WithTls, Proxy):
    pass


@dataclass
class Run:
    times: list[float] = field(default_factory=list)    # in ms
    times_once_full: list[float] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)
    elections: int = 0
    usage: str = ""


def flags_for(exhauster: Any) -> list[str]:
    """Of an exhauster's flags, those that let it hold on. The others lower a limit."""
    pairs = zip(exhauster.flags[::2], exhauster.flags[1::2])
    return [word for pair in pairs if pair[0].endswith(("-timeout", "-budget")) for word in pair] + LOWERED.get(exhauster.name, [])


def spin() -> None:
    while True:
        pass


def exhaust(exhauster: Any, tenant: Tenant, limit: int, is_full: Event) -> None:
    """Takes the limit, keeps asking for more, and takes again what the server has freed."""
    with contextlib.suppress(*STOPS):
        exhauster.fill(tenant, limit)
    is_full.set()
    while True:
        with contextlib.suppress(*STOPS):
            exhauster.exceed(tenant)
            if exhauster.beyond == REFUSES:
                exhauster.take(tenant)
                continue
        time.sleep(0.1)


def in_own_session(function: Callable[..., None], *arguments: Any) -> None:
    """Linux shares processors between sessions first. In the measuring client's session, a busy process would delay that client."""
    os.setsid()
    function(*arguments)


@contextlib.contextmanager
def running(*calls: tuple[Any, ...]) -> Iterator[None]:
    """Each (function, argument, …) in a process of its own, so that it doesn't hold this one's interpreter lock."""
    processes = [multiprocessing.get_context("fork").Process(target=in_own_session, args=call, daemon=True) for call in calls]
    try:
        for process in processes:
            process.start()
        yield
    finally:
        for process in multiprocessing.active_children():
            process.kill()
            process.join()


class Neighbors:
    """Each measurement has a new cluster. nodes: the caller removes what is left in this list."""

    def __init__(self, args: argparse.Namespace, nodes: list[Node]) -> None:
        self.args, self.all = args, nodes
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        nodes.append(Node(args.rqd, args.dir))    # never started: its directory has the certificates
        self.file = make_certificates(os.path.join(nodes[0].work_dir, "tls"))
        WithTls.tls = ssl.create_default_context(cafile=self.file("http-ca.pem"))

    def _start(self, flags: list[str], proxy_files: int) -> tuple[list[Node], Proxy]:
        certificate, key, ports = self.file("http-cert.pem"), self.file("http-key.pem"), [(free_port(), free_port()) for _ in range(3)]
        flags = [*flags, "-auth", "users.json", "-http-cert", certificate, "-http-key", key, "-bootstrap-expect", "3",
                 "-join", ",".join("127.0.0.1:%d" % raft for _, raft in ports)]
        nodes: list[Node] = [TlsNode(self.args.rqd, self.args.dir, flags, "n%d" % (i + 1), ports=own) for i, own in enumerate(ports)]
        proxy = TlsProxy(self.args.rqd, ["https://" + node.address() for node in nodes], self.args.dir,
                         ["-ca-cert", self.file("http-ca.pem"), "-cert", certificate, "-key", key],
                         prefix=["prlimit", "--nofile=%d" % proxy_files] if proxy_files else [])
        self.all += [*nodes, proxy]
        for node in nodes:
            harness.write_users(node, harness.FILE_USERS)
            node.start()
        led(nodes)
        proxy.start()
        proxy.wait_ready()
        return nodes, proxy

    @contextlib.contextmanager
    def _cluster(self, flags: list[str], proxy_files: int = 0) -> Iterator[tuple[harness.Caller, Tenant, Tenant]]:
        """The administrator at the leader, the quiet tenant and the greedy one."""
        nodes, proxy = self._start(flags, proxy_files)
        admin = harness.Caller(led(nodes), harness.basic(harness.ADMIN, harness.ADMIN_PASSWORD), nodes=tuple(nodes))
        wait_for("access control", 60, lambda: admin.json("PUT", "/access"))
        quiet, greedy = (Tenant(proxy, name, admin.json("PUT", "/databases/" + name, {"owner": name})["owner"]["token"], WithTls.tls)
                         for name in ("quiet", "greedy"))
        for tenant in (quiet, greedy):
            tenant.post("/db/execute", ["CREATE TABLE t(v)", "INSERT INTO t VALUES(1)"])
        greedy.close()
        yield admin, quiet, greedy
        while len(self.all) > 1:
            self.all.pop().remove()

    def _observe(self, admin: harness.Caller, quiet: Tenant, calls: list[tuple[Any, ...]], is_ready: Callable[[], bool],
                 usage: Callable[[], str] = str) -> Run:
        """Measures from the start of the calls until --exhaust seconds after is_ready()."""
        def term() -> int:
            return max(int(wait_for("a node's state", 60, lambda n=node: state_of(n))["term"]) for node in admin.nodes)

        def send(client: Tenant, path: str, due: float) -> None:
            while due < end:
                time.sleep(max(0.0, due - time.monotonic()))
                try:
                    client.post(path, [QUIET[path]])
                except STOPS as e:
                    run.failures.append(str(e))
                took = (time.monotonic() - due) * 1000
                run.times.append(took)
                if due >= end - self.args.exhaust:
                    run.times_once_full.append(took)
                due += CLIENTS / PER_SECOND

        run, first_term, end = Run(), term(), float("inf")
        clients = [(Tenant(quiet.front, quiet.name, quiet.token, quiet.tls), path) for _ in range(CLIENTS) for path in QUIET]
        for client, path in clients:    # their handshakes aren't measured
            client.post(path, [QUIET[path]])
        with running(*calls), ThreadPoolExecutor(len(clients)) as pool:
            begin = time.monotonic()
            senders = [pool.submit(send, client, path, begin + i / len(QUIET) / PER_SECOND) for i, (client, path) in enumerate(clients)]
            try:
                while not is_ready() and time.monotonic() < begin + FILL_SECONDS:
                    time.sleep(0.1)
            finally:
                end = time.monotonic() + self.args.exhaust
            for sender in senders:
                sender.result()
            run.usage = usage()
        run.elections = term() - first_term
        for client, _ in clients:
            client.close()
        return run

    def next_to_busy_loops(self) -> Run:
        with self._cluster([]) as (admin, quiet, _):
            return self._observe(admin, quiet, [(spin,), (spin,)], lambda: True)

    def next_to_exhauster(self, exhauster: Any) -> Run:
        row = table()[ReaderThreads.name if isinstance(exhauster, RunawayReads) else exhauster.name]
        with self._cluster(flags_for(exhauster), exhauster.proxy_files) as (admin, quiet, greedy):
            proxy = quiet.front
            if not isinstance(exhauster, (RunawayReads, *PROXY_EXHAUSTERS)):    # the proxy would hold many of these in the node's place
                greedy = Tenant(admin.node, greedy.name, greedy.token, greedy.tls)

            def counts() -> list[dict[str, int]]:
                """Of each service that reports the resource."""
                found = [admin.on(node).json("GET", "/status") for node in admin.nodes]
                parts = [proxy.status(), *found, *(status["store"] for status in found)]
                return [part["resources"][row.name] for part in parts if row.name in part.get("resources", {})]

            def usage() -> str:
                try:
                    return "the neighbor holds %d of %d" % (max(count["used"] for count in counts()), limit) if counts() else ""
                except STOPS as e:
                    return "no status: %s" % e

            exhauster.prepare(admin, greedy)
            greedy.close()    # its connection must not be shared with the other process
            limit, is_full = row.limit or counts()[0]["limit"], multiprocessing.get_context("fork").Event()
            return self._observe(admin, quiet, [(exhaust, exhauster, greedy, limit, is_full)], is_full.is_set, usage)
