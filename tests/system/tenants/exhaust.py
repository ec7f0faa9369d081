#!/usr/bin/env python3
"""One database exhausts each row of the resource table in turn, and its neighbor is still served."""

import os
import resource
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from access import harness
from cluster_nodes import Refused, wait_for
from tenants.exhausters import EVICTS, EXHAUSTERS, FORGETS, REFUSES, WAITS, table
from tenants.exhausters_proxy import PROXY_EXHAUSTERS
from tenants.tenant import Tenant

LONG = 120
USERS = [harness.FILE_USERS[0], {"username": "*", "perms": ["ready"]}]    # without status, so that its client is known
KINDS = EXHAUSTERS + PROXY_EXHAUSTERS


def new_proxy(c, admin, files):
    prefix = ["env", "RQ_PROXY_PASSWORD=" + harness.ADMIN_PASSWORD, *(["prlimit", f"--nofile={files}"] if files else [])]
    proxy = rqproxy.Proxy(c.args.rqd, [admin.node], c.args.dir, ["-user", harness.ADMIN, "-probe-timeout", "1m"], prefix=prefix)
    c.nodes.append(proxy)
    proxy.start()
    c.need(proxy.log_says("is healthy", LONG), "the proxy finds its node")
    return proxy


def new_tenant(admin, name, front=None):
    tenant = Tenant(front or admin.node, name, admin.json("PUT", "/databases/" + name, {"owner": name})["owner"]["token"])
    tenant.post("/db/execute", ["CREATE TABLE t(v)", "INSERT INTO t VALUES(1)"])
    return tenant


def usage(admin, front, row):
    if front is not admin.node:
        return front.status()["resources"][row.name]
    status = admin.json("GET", "/status")
    return {**status["resources"], **status["store"]["resources"]}[row.name]


def refusal(action, *arguments):
    try:
        action(*arguments)
    except Refused as e:
        return str(e.text)
    return None


def check_exhausted(c, admin, exhauster, row, greedy):
    """Returns what fill() has returned."""
    limit = row.limit or usage(admin, greedy.front, row)["limit"]
    held = exhauster.fill(greedy, limit)
    least = limit if exhauster.is_exact else limit - exhauster.unit
    found = wait_for("a database that is alone has the whole limit", LONG, lambda: (found := usage(admin, greedy.front, row))["used"] >= least and found)
    c.check(found["holders"][0]["database"] == "greedy", f"the status names the holder: {found}")
    if exhauster.beyond in (REFUSES, WAITS):
        text = wait_for("a refusal", LONG, lambda: (text := refusal(exhauster.exceed, greedy)) and "(database " in text and text)
        c.check(all(part in text for part in (row.what, "database greedy ", row.remedy)), "the refusal names resource, database and remedy: " + text)
        c.check(exhauster.beyond == REFUSES or "timed out" in text, "further work of that database waits")
        c.check(exhauster.beyond == WAITS or usage(admin, greedy.front, row)["refusals"] > 0, "the status counts the refusal")
    return held


def check_eviction(c, exhauster, held, greedy, calm):
    neighbors = exhauster.take(calm)
    c.check(refusal(held[0]) is None, "the neighbor evicts nothing")
    newest = exhauster.fill(greedy, (len(held) + 2) * exhauster.unit)[-1]
    c.check(refusal(neighbors) is None, "the neighbor keeps what it holds")
    c.check(exhauster.name in (refusal(held[1]) or "") and refusal(newest) is None, "the database loses its own oldest, and is told why")


def check_forgetting(c, admin, exhauster, row, greedy, calm):
    exhauster.take(calm)
    exhauster.fill(greedy, 3 * exhauster.unit)
    found = usage(admin, greedy.front, row)
    c.check([h["used"] for h in found["holders"]] == [found["limit"], exhauster.unit], f"the database replaces its own, and the neighbor keeps one: {found}")


def exhaust(c, exhauster, row):
    admin = harness.started(c, flags=exhauster.flags, users=USERS)
    front = new_proxy(c, admin, exhauster.proxy_files) if isinstance(exhauster, PROXY_EXHAUSTERS) else None
    greedy, calm = (new_tenant(admin, name, front) for name in ("greedy", "calm"))
    try:
        for tenant in (greedy, calm):
            exhauster.prepare(admin, tenant)
        held = check_exhausted(c, admin, exhauster, row, greedy)
        if exhauster.beyond == EVICTS:
            check_eviction(c, exhauster, held, greedy, calm)
        elif exhauster.beyond == FORGETS:
            check_forgetting(c, admin, exhauster, row, greedy, calm)
        else:
            c.check((text := refusal(exhauster.use, calm)) is None, f"the neighbor is refused: {text}")
        c.check((text := refusal(calm.post, "/db/request", ["UPDATE t SET v = 2", "SELECT v FROM t"])) is None, f"the neighbor's write fails: {text}")
        if front is None and exhauster.after_drop is not None:
            for tenant in (greedy, calm):
                admin.json("DELETE", tenant.base)
            wait_for("a drop frees everything, while the clients stay", LONG, lambda: usage(admin, admin.node, row)["used"] <= exhauster.after_drop)
    finally:
        greedy.close()
        calm.close()


def every_row_has_an_exhauster(c):
    rows = set(table())
    c.check(rows == {kind.name for kind in KINDS}, f"rows and exhausters differ: {rows ^ {kind.name for kind in KINDS}}")


def test_of(kind):
    def test(c):
        exhaust(c, kind(), table()[kind.name])
    test.__name__ = kind.name
    return test


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--cheap", action="store_true", help="leave out the rows that take seconds, or hundreds of MiB")
    args = parser.parse_args()
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    return cases.main([every_row_has_an_exhauster, *(test_of(kind) for kind in KINDS if not (args.cheap and kind.is_costly))], cases.Case, args)


if __name__ == "__main__":
    sys.exit(main())
