"""As exhausters.py, for the resources of rq-proxy. The tenants' front is a proxy."""

from cluster_nodes import Refused
from tenants.exhausters import FORGETS, Connections, Exhauster, KeptStreams, Reads, StoredSqlBytes, execute
from tenants.tenant import MIB

FEW_FILES = 400    # allows 120 clients, and as many connections to a node


class ProxyMemory(Exhauster):
    """Large requests leave 32 MiB of the limit to their database's small ones."""
    name, unit, is_exact, is_costly = "proxy_memory", 55 * MIB, False, True

    def take(self, tenant):
        tenant.begin("POST", "/db/query?timeout=10m", b" " * self.unit, unsent=1)

    def use(self, tenant):
        tenant.post("/db/query", [["SELECT length(?)", "x" * (6 * MIB)]])

    def exceed(self, tenant):
        response = tenant.begin("POST", "/db/query", unsent=self.unit).getresponse()
        raise Refused(response.status, response.read().decode())


class ProxyConnections(Connections):
    name, flags, proxy_files = "proxy_connections", (), FEW_FILES


class ProxyNodeConnections(Reads):
    """Writes that wait for the write lock."""
    name, unit, proxy_files, is_costly = "proxy_node_connections", 60, FEW_FILES, True
    flags = ("-transaction-turn-timeout", "10m", "-transaction-idle-timeout", "10m")
    params, sql = "timeout=10m", "UPDATE t SET v = v"

    def fill(self, tenant, limit):
        tenant.pipeline(execute("BEGIN IMMEDIATE"), execute(self.sql))
        return super().fill(tenant, limit)

    def exceed(self, tenant):
        tenant.post("/db/query?timeout=100ms", ["SELECT v FROM t"])


class ProxyStreams(KeptStreams):
    name = "proxy_streams"


class ProxyStoredSql(StoredSqlBytes):
    name = "proxy_stored_sql"


class ProxyRoutes(Exhauster):
    """The proxy remembers each commit that has not succeeded."""
    name, beyond, is_costly = "proxy_routes", FORGETS, True
    count = 0

    def take(self, tenant):
        self.count += 1
        tenant.request("POST", "/db/tx/%d/commit" % self.count, [])


class ProxyIdleTransactions(Exhauster):
    name, beyond, is_costly = "proxy_idle_transactions", FORGETS, True
    flags = ("-max-transactions", "1100", "-transaction-idle-timeout", "10m")

    def take(self, tenant):
        tenant.pipeline(execute("BEGIN"))


PROXY_EXHAUSTERS = (ProxyMemory, ProxyConnections, ProxyNodeConnections, ProxyStreams, ProxyStoredSql, ProxyRoutes, ProxyIdleTransactions)
