"""For each resource of a node (common/share/resources.h): how one database exhausts it, and how another one uses it.

exhaust.py tests the table with these, and tests/bench/databases.py measures a neighbor's latency. Each database has the
table t(v) with one row. Tenant.close() ends what is held through connections; the rest lasts until the database is dropped.
"""

import contextlib
import os
import re
from dataclasses import dataclass

from cluster_nodes import Refused, wait_for
from tenants.tenant import ENDLESS, MIB, numbers, rows_of

TABLE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../common/share/resources.h")
REFUSES, WAITS, EVICTS, FORGETS = "refuses", "waits", "evicts", "forgets"
NEVER = "level=none&min_index=999999999&timeout=10m"    # a read that waits, and takes no CPU time
CLOSE = {"type": "close"}


@dataclass(frozen=True)
class Row:
    name: str
    what: str
    limit: int    # 0: a flag sets it
    unit: int     # of the limit as the table writes it
    flag: str
    percent: int
    remedy: str


def table():
    """The rows of the resource table, by name."""
    with open(TABLE, encoding="utf-8") as f:
        text = re.sub(r'"\s+"', "", f.read().replace("\\\n", " "))
    found = re.findall(r'X\(\w+,\s*"(\w+)",\s*"([^"]*)",\s*\w+,\s*(\w+)( \* RESOURCE_MIB)?,\s*(?:"([^"]*)"|NULL),\s*(\d+),.*?"([^"]*)"\)', text)
    if len(found) != len(re.findall(r'\bX\(\w+,\s*"', text)):
        raise ValueError("resources.h has a row that cannot be parsed")
    return {name: Row(name, what, int(limit) * (MIB if mib else 1), MIB if mib else 1, flag, int(percent), remedy)
            for name, what, limit, mib, flag, percent, remedy in found}


def execute(sql):
    return {"type": "execute", "stmt": {"sql": sql}}


class Exhauster:
    name = ""
    flags = ()          # of the node in the test, which lower its limit or lengthen its timeouts
    beyond = REFUSES    # what the database gets above its share. EVICTS: it loses its own oldest. FORGETS: likewise, but only the status shows it
    proxy_files = None  # the open file limit of the proxy in the test
    unit = 1            # about how much take() holds
    is_exact = True     # it holds just that
    is_costly = False   # it takes more than a second, or hundreds of MiB
    after_drop = 0      # how much may still be used once the databases are dropped; None: anything

    def prepare(self, admin, tenant):
        """Once for each database. admin: a Caller of access/harness.py."""

    def take(self, tenant):
        """Holds one unit, without waiting for a response that may not come. With EVICTS, returns a function that raises Refused
        if that unit is lost."""
        raise NotImplementedError

    def fill(self, tenant, limit):
        """Takes the whole limit. Returns what take() has returned. May raise Refused if something is held already."""
        return [self.take(tenant) for _ in range(limit // self.unit)]

    def use(self, tenant):
        """Needs a little of the resource. Raises Refused if it doesn't get that."""
        self.take(tenant)

    def exceed(self, tenant):
        """As use(), after fill(). It must not wait for long."""
        self.use(tenant)


# --- rq-gateway ---------------------------------------------------------------------------------------------------

class Requests(Exhauster):
    name, flags = "requests", ("-max-inflight", "8")

    def take(self, tenant):
        tenant.begin("POST", "/db/query?" + NEVER, ["SELECT 1"])

    def use(self, tenant):
        tenant.post("/db/query", ["SELECT v FROM t"])


class Connections(Exhauster):
    name, flags = "connections", ("-max-connections", "16")
    after_drop = 3    # the tenants' idle connections, and the one that asks

    def prepare(self, admin, tenant):
        tenant.client.close()    # an idle connection counts, too

    def take(self, tenant):
        tenant.websocket()


class EndingRequests(Requests):
    """Commits that wait for their session, which runs a read."""
    name, flags = "ending_requests", ("-max-inflight", "1")

    def __init__(self):
        self.sessions = {}

    def prepare(self, admin, tenant):
        self.sessions[tenant.name] = "/session/" + tenant.post("/session")["session"] + "/db/request?"

    def take(self, tenant):
        tenant.begin("POST", self.sessions[tenant.name] + NEVER, ["COMMIT"])

    def fill(self, tenant, limit):
        def is_at_limit():
            tenant.begin("POST", self.sessions[tenant.name] + NEVER, ["SELECT 1"])
            return tenant.request("POST", "/db/query", ["SELECT 1"]).status == 503
        wait_for("the request limit", 60, is_at_limit)
        return super().fill(tenant, limit)

    def use(self, tenant):
        tenant.pipeline(CLOSE, baton=tenant.pipeline(execute("BEGIN"))["baton"])


class BodyBytes(Exhauster):
    name, unit, is_costly = "body_bytes", 32 * MIB, True

    def take(self, tenant):
        tenant.begin("POST", "/db/query?timeout=10m", b" " * self.unit, unsent=1)

    def use(self, tenant):
        tenant.post("/db/query", [["SELECT length(?)", "x" * 100_000]])


class Reads(Requests):
    name, flags, unit = "reads", (), 64
    params, sql = NEVER, "SELECT 1"

    def take(self, tenant):
        socket = tenant.websocket(self.params)
        socket.open_streams(self.unit)
        socket.send([{**execute(self.sql), "stream_id": i} for i in range(self.unit)])


class SessionUrls(Exhauster):
    name = "session_urls"

    def take(self, tenant):
        tenant.post("/session")


class KeptStreams(Exhauster):
    name, beyond, is_costly = "kept_streams", EVICTS, True
    sql = "SELECT 1"

    def take(self, tenant):
        baton = tenant.pipeline({"type": "store_sql", "sql_id": 1, "sql": self.sql})["baton"]
        return lambda: tenant.pipeline({"type": "execute", "stmt": {"sql_id": 1}}, CLOSE, baton=baton)


class StoredSqlBytes(KeptStreams):
    name, unit, is_exact = "stored_sql_bytes", 8 * MIB, False
    sql = "SELECT 1".ljust(unit - 1024)


class SocketStreams(Exhauster):
    name, unit, is_costly = "socket_streams", 1000, True

    def take(self, tenant):
        tenant.websocket().open_streams(self.unit)

    def use(self, tenant):
        tenant.websocket().open_streams(1)


class UnsentResponseBytes(Exhauster):
    name, unit, is_exact, is_costly = "unsent_response_bytes", 32 * MIB, False, True

    def take(self, tenant):
        tenant.begin("POST", "/v2/pipeline?timeout=10m", {"requests": [execute(rows_of(self.unit)), CLOSE]}, stalls=True)

    def use(self, tenant):
        tenant.pipeline(execute(rows_of(MIB)), CLOSE)

    def exceed(self, tenant):
        tenant.pipeline(execute(rows_of(MIB)), CLOSE, params="timeout=1s")


class GrowingResponseBytes(UnsentResponseBytes):
    name, unit = "growing_response_bytes", 21 * MIB

    def take(self, tenant):
        tenant.begin("POST", "/v2/pipeline?timeout=10m", {"requests": [execute(f"{rows_of(2 * self.unit)} UNION ALL SELECT {ENDLESS}")]})


class QueuedWriteBytes(Exhauster):
    name, unit, is_exact, is_costly = "queued_write_bytes", MIB, False, True
    after_drop = None    # acknowledged writes wait for an undrop
    flags = ("-transaction-turn-timeout", "10m", "-transaction-idle-timeout", "10m")

    def fill(self, tenant, limit):
        tenant.pipeline(execute("BEGIN IMMEDIATE"), execute("UPDATE t SET v = v"))    # the queue waits for the write lock
        return super().fill(tenant, limit)

    def take(self, tenant, params=""):
        tenant.post("/db/execute?queue" + params, [["UPDATE t SET v = v WHERE length(?) = 0", "x" * (self.unit - 100)]])

    def use(self, tenant):
        self.take(tenant, "&wait")

    def exceed(self, tenant):
        self.take(tenant, "&timeout=1s")


class Loads(Exhauster):
    name = "loads"

    def take(self, tenant):
        tenant.begin("POST", "/db/load", b"SELECT 1", unsent=1)

    def use(self, tenant):
        tenant.post("/db/load", b"UPDATE t SET v = v;")


class ChangeReaders(Exhauster):
    name = "change_readers"

    def prepare(self, admin, tenant):
        admin.within(tenant.name).json("PUT", "/db/changes")

    def take(self, tenant):
        tenant.begin("GET", "/db/changes")

    def use(self, tenant):
        response = tenant.request("GET", "/db/changes?once")
        if response.status != 200:
            raise Refused(response.status, response.body.decode())


# --- rq-consensus -------------------------------------------------------------------------------------------------

class PendingWrites(Reads):
    """They wait behind a write that runs until its step budget is used up."""
    name, unit, is_costly = "pending_writes", 50, True
    after_drop = None    # a write in the log is never interrupted
    flags = ("-write-step-budget", str(10 ** 12))
    params, sql = "timeout=10m", "UPDATE t SET v = v"

    def fill(self, tenant, limit):
        with contextlib.suppress(Refused):    # 504, and the write continues
            tenant.post("/db/execute?timeout=1s", [f"UPDATE t SET v = {ENDLESS}"])
        return super().fill(tenant, limit)

    def use(self, tenant):
        tenant.post("/db/execute", [self.sql])

    def exceed(self, tenant):
        tenant.post("/db/execute?timeout=1s", [self.sql])


class PendingWriteBytes(PendingWrites):
    name, unit, is_exact = "pending_write_bytes", MIB, False
    sql = "UPDATE t SET v = v".ljust(unit - 1024)

    def take(self, tenant):
        tenant.begin("POST", "/db/execute?timeout=10m", [self.sql])


# --- rq-store -----------------------------------------------------------------------------------------------------

class ReaderThreads(Exhauster):
    name, flags, beyond = "reader_threads", ("-db-max-ro-conns", "2"), WAITS

    def take(self, tenant):
        tenant.begin("POST", "/db/query?timeout=10m", ["SELECT " + ENDLESS])

    def use(self, tenant, params=""):    # too long for the store's loop
        tenant.post("/db/query" + params, ["SELECT count(*) FROM " + numbers(20000)])

    def exceed(self, tenant):
        self.use(tenant, "?timeout=500ms")


class ReadMemoryBytes(Exhauster):
    """A sort keeps its rows until the client has read them."""
    name, flags, unit, is_exact = "read_memory_bytes", ("-max-read-memory", "64MiB"), 16 * MIB, False

    @staticmethod
    def sort(size):
        return f"SELECT zeroblob(65536) FROM {numbers(size // 65536)} ORDER BY -i"

    def take(self, tenant):
        tenant.begin("POST", "/db/query?timeout=10m", [self.sort(self.unit)], stalls=True).getresponse()

    def use(self, tenant):
        tenant.post("/db/query", [self.sort(5 * MIB)])

    def exceed(self, tenant):
        tenant.post("/db/query", [self.sort(self.unit)])


class Transactions(Exhauster):
    name, flags = "transactions", ("-max-transactions", "8", "-transaction-idle-timeout", "10m")

    def take(self, tenant):
        tenant.post("/db/tx", ["SELECT v FROM t"])


class TemporarySessions(Exhauster):
    name, beyond, is_costly = "temporary_sessions", EVICTS, True
    size = 1

    def take(self, tenant):
        session = tenant.post("/db/request?session", [f"CREATE TEMP TABLE own AS SELECT randomblob({self.size}) AS v"])["session"]
        return lambda: tenant.post("/db/query?session=" + session, ["SELECT length(v) FROM own"])


class TemporaryTableBytes(TemporarySessions):
    name, unit, is_exact = "temporary_table_bytes", 8 * MIB, False
    size = unit - 128 * 1024


class LargeResults(Exhauster):
    """Above 1 MiB, a result waits in a file."""
    name, is_costly = "large_results", True
    sql = f"UPDATE t SET v = v RETURNING hex(zeroblob({MIB * 3 // 4}))"

    def take(self, tenant):
        tenant.begin("POST", "/db/request?timeout=10m", [self.sql], stalls=True)

    def use(self, tenant):
        tenant.post("/db/request", [self.sql])


class LargeResultBytes(LargeResults):
    name, unit, is_exact = "large_result_bytes", 900_200, False
    sql = "UPDATE t SET v = v RETURNING hex(zeroblob(450000))"


class PastReads(Exhauster):
    name = "past_reads"

    def __init__(self):
        self.paths = {}

    def prepare(self, admin, tenant):
        self.paths[tenant.name] = "/db/query?timeout=10m&as_of=%d" % tenant.post("/db/execute?raft_index", ["UPDATE t SET v = 'past'"])["raft_index"]

    def take(self, tenant):
        tenant.begin("POST", self.paths[tenant.name], [rows_of(64 * MIB)], stalls=True)

    def use(self, tenant):
        tenant.post(self.paths[tenant.name], ["SELECT v FROM t"])


class Branches(Exhauster):
    name = "branches"

    def take(self, tenant):
        tenant.post("/db/branches")


EXHAUSTERS = (Requests, Connections, EndingRequests, BodyBytes, Reads, SessionUrls, KeptStreams, StoredSqlBytes, SocketStreams, GrowingResponseBytes, UnsentResponseBytes,
              QueuedWriteBytes, Loads, ChangeReaders, PendingWrites, PendingWriteBytes, ReaderThreads, ReadMemoryBytes, Transactions,
              TemporarySessions, TemporaryTableBytes, LargeResults, LargeResultBytes, PastReads, Branches)
