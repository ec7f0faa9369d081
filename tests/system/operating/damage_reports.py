#!/usr/bin/env python3
"""Damage, repairs and the scrub appear in alarms, metrics and rqctl status. A repair fails no health check."""

import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import Refused, processes, signal_all, wait_for
from http_api.base_urls import Base
from http_api.lifecycle import made
from replication.database_repairs import LONG, ROWS, Case, await_state, damage, read
from replication.database_snapshots import store_path
from rqnode import HttpFailure


def status(c, node, *words):
    return subprocess.run([os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", node.address(), "status", *words],
                          capture_output=True, text=True, timeout=LONG, check=False)


def metrics(node):
    text = Base(node).ask("GET", "/metrics").body.decode()
    return {name: float(value) for name, value in re.findall(r"^(rq_.*) (\S+)$", text, re.M)}


def alarms(node, key="alarms"):
    return {a["name"]: a for a in Base(node).json("GET", "/status")[key]}


def a_repair_is_reported_afterwards(c):
    cluster = c.tenants(["shop"])
    victim, other = cluster[0], cluster[1]
    c.check("Last complete scrub: none yet.\n" in status(c, other).stdout, "a new cluster has one line")
    c.check(Base(victim, "shop").json("GET", "/status?key=store.damage") == {"state": "none"}, "an intact database")
    began = time.time()
    victim.command[1:1] = ["-scrub-interval", "1s"]
    damage(victim, "shop")
    source = await_state(victim, "shop", "repaired")["last_repair"]["source"]
    wait_for("a complete scrub", LONG, lambda: "rq_scrub_age_seconds" in metrics(victim), 0.1)
    victim.stop()
    victim.start()
    victim.wait_ready(LONG)

    shown = wait_for("rqctl status to exit with 0", LONG, lambda: [s for s in [status(c, other)] if s.returncode == 0], 0.2)[0]
    name = victim.node_id
    c.check(re.search(rf"\n  {name}: database shop was repaired at \S+Z from {source}\n    Cause: page \d+ .+\n", shown.stdout), shown.stdout)
    c.check(re.search(rf"Last complete scrub: .*{name} \d+ min ago", shown.stdout) and other.node_id + " none yet" in shown.stdout, shown.stdout)
    c.check(name + ": database shop: repaired on this node" in shown.stderr, "cron would send mail: " + shown.stderr)
    rows = {row["node"]: row for row in json.loads(status(c, other, "--json").stdout)}
    c.check([(r["name"], r["state"], r["cause"], r["last_repair"]["source"]) for r in rows[name]["repairs"]] == [("shop", "repaired", "page", source)]
            and rows[name]["scrub_age_seconds"] >= 0 and rows[name]["state"] == "ready" and rows[name]["alarms"] == "", "--json: %s" % rows[name])
    c.check(rows[other.node_id]["repairs"] == [] and rows[other.node_id]["scrub_age_seconds"] is None, "--json: %s" % rows[other.node_id])

    c.check(alarms(victim) == {} and list(alarms(victim, "notices")) == ["database_repaired"], "it is only a notice: %s" % alarms(victim))
    wait_for("another node's console to list it", LONG, lambda: "database_repaired" in alarms(other, "cluster_alarms"), 0.2)
    found, label = metrics(victim), '{database="shop"}'
    c.check(found["rq_database_damage_found_total" + label] == found["rq_database_repairs_total" + label] == 1, "the counters")
    c.check(began - 1 <= found["rq_database_last_repair_time_seconds" + label] <= time.time(), "the time of the repair")
    c.check(found["rq_damaged_databases"] == found['rq_alarm{alarm="database_damaged"}'] == 0, "nothing is damaged now")
    c.check(Base(victim, "shop").json("GET", "/status?key=store.damage")["state"] == "repaired", "the state under its base URL")


def check_lasting_damage(c, node, name):
    damage(node, name)
    node.wait_ready(LONG)
    read(node, name)
    wait_for("a failed attempt", LONG, lambda: "problem" in await_state(node, name, "damaged"), 0.1)
    raised = alarms(node)
    c.check([(a["name"], a["level"], a["text"]) for a in raised.values()] == [("database_damaged", "critical", "database %s: damaged on this node" % name)],
            "the alarms: %s" % raised)
    found = metrics(node)
    c.check(found['rq_alarm{alarm="database_damaged"}'] == found["rq_damaged_databases"] == found["rq_ready"] == 1, "it pages, and the node is ready")
    c.check(found['rq_database_repairs_total{database="%s"}' % name] == 0, "there was no repair")
    shown = status(c, node)
    c.check(shown.returncode == 1 and shown.stdout.startswith("CRITICAL - ") and '"Salvaging a database"' in shown.stderr, repr(shown))
    c.check(re.search(rf"n1: database {name} has been damaged since \S+Z\n    Cause: page .*\n    Not repaired yet: \w", shown.stdout), shown.stdout)


def lasting_damage_of_a_named_database_is_critical(c):
    node = c.node("n1")
    node.wait_ready(LONG)
    made(node, "shop")
    check_lasting_damage(c, node, "shop")


def lasting_damage_without_a_catalog_is_critical(c):
    node = c.node("n1", "-scrub-interval", "0s")
    node.wait_ready(LONG)
    Base(node).fill()
    check_lasting_damage(c, node, "default")
    c.check("Last complete scrub: none yet (turned off).\n" in status(c, node).stdout, "the scrub is off")


def a_database_that_the_scrub_cannot_check_is_counted(c):
    node = c.node("n1", "-scrub-interval", "1s")
    node.wait_ready(LONG)
    wait_for("a complete scrub", LONG, lambda: metrics(node).get("rq_scrub_skipped_databases") == 0, 0.1)
    Base(node).fill().execute("CREATE INDEX slow ON t(length(printf('%.1000000c', v)))", ROWS % (50, "'x'"))

    def ends_within_the_check():
        """The file counts a database as skipped for as long as its structure is being checked."""
        signal_all(stores, signal.SIGSTOP)
        is_checking = pathlib.Path(store_path(node, "scrub")).read_bytes()[56] == 1
        signal_all(stores, signal.SIGKILL if is_checking else signal.SIGCONT)
        return is_checking

    def skipped_is(count):
        with contextlib.suppress(Refused, HttpFailure):
            return metrics(node).get("rq_scrub_skipped_databases") == count
    stores = processes(node, "rq-store")
    wait_for("the check of the structure", LONG, ends_within_the_check, 0.02)
    wait_for("a pass with a gap", LONG, lambda: skipped_is(1), 0.02)
    shown = status(c, node).stdout
    c.check("ago (1 database not checked).\n" in shown or skipped_is(0), shown)
    wait_for("a pass without a gap", LONG, lambda: skipped_is(0), 0.1)


if __name__ == "__main__":
    sys.exit(cases.main([a_repair_is_reported_afterwards, lasting_damage_of_a_named_database_is_critical,
                         lasting_damage_without_a_catalog_is_critical, a_database_that_the_scrub_cannot_check_is_counted],
                        Case, cases.arguments(__doc__).parse_args()))
