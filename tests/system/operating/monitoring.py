#!/usr/bin/env python3
"""What operators see: request ids, the audit trail, and metrics as a real Prometheus reads them.

promtool checks metrics, alert rules and their tests, which see each alert come and stay away. Every query of the
dashboard must have a result in a Prometheus that reads a cluster with TLS and automatic backups.
"""

import argparse
import contextlib
import http.server
import json
import os
import re
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from urllib.parse import urlencode

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import named_form
from cluster_nodes import ask, execute, query, wait_for
from replication.node_tls import make_certificates
from rqnode import HOST, Client, HttpFailure, NodeError, free_port

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
SHIPPED = os.path.join(SOURCE, "packaging", "monitoring")
LONG = 60.0
RULES = os.path.join(SHIPPED, "rq-alerts.yml")
TESTS = os.path.join(SOURCE, "tests", "system", "operating/monitoring_rules.yml")


def node_with_table(t, *flags):
    node = t.node("n1", *flags)
    node.wait_ready()
    execute(node, "CREATE TABLE t(id INTEGER PRIMARY KEY, a)")
    wait_for("the first metrics", LONG, lambda: b"rq_applied_index" in ask(node, "GET", "/metrics").body)
    return node


def request_ids(t):
    client = node_with_table(t).client()
    for sent, expected in (("order-4711", "order-4711"), ("a b", None), ("x" * 129, None), ("y" * 128, "y" * 128), ("ä", None)):
        answer = client.request("GET", "/db/query?q=SELECT%201", None, {"X-Request-Id": sent})
        t.check(answer.status == 200 and answer.get("X-Request-Id") == expected, f"the answer to X-Request-Id {sent!r} has {answer.get('X-Request-Id')!r}")
    t.check(client.request("GET", "/readyz").get("X-Request-Id") is None, "the next answer has none")


def audit(t):
    node = node_with_table(t)
    client = node.client()
    client.request("DELETE", "/remove", '{"id":"n9"}', {"X-Request-Id": "a-1"})
    client.request("GET", "/db/backup")
    client.request("GET", "/status")
    t.check(node.log_says('requested DELETE /remove {"id":"n9"}: status 200'), "the journal tells of an administrator's request")
    t.check("RQ_REQUEST_ID=a-1" in node.log() and node.log_says("requested GET %s: status 200" % named_form.target("/db/backup")), "and of a copy of the database")
    t.check("GET /status" not in node.log(), "but not of one who only looks")


def metrics_follow_the_database(t):
    node = node_with_table(t)

    def totals():
        found = Counter()
        for name, value in re.findall(r"^(\w+)\S* (\S+)$", ask(node, "GET", "/metrics").body.decode(), re.M):
            found[name] += float(value)
        return found
    ask(node, "PUT", "/db/changes")
    before = totals()
    for _ in range(10):
        execute(node, "INSERT INTO t(a) VALUES(randomblob(100000))")
        query(node, "SELECT count(*) FROM t", "weak")
    ask(node, "POST", "/db/execute", ["INSERT INTO t(id) VALUES(1)"])
    ask(node, "POST", "/db/query", ["SELECT * FROM missing"])

    def expect_growth(**least):
        def short():
            now = totals()
            return {name: now[name] - before[name] for name in least if now[name] - before[name] < least[name]}
        with contextlib.suppress(NodeError):
            wait_for("the metrics", LONG, lambda: not short(), 0.1)
        t.check(not short(), f"these grew too little: {short()}")
    expect_growth(rq_store_writes_total=10, rq_store_write_errors_total=1, rq_store_reads_total=10, rq_store_read_errors_total=1,
                  rq_store_errors_total=2, rq_changes_size_bytes=500000)
    ask(node, "POST", "/snapshot")
    expect_growth(rq_store_checkpoints_total=1, **{"rq_named_databases_size_bytes" if named_form.is_on else "rq_database_size_bytes": 900000})


def promtool(t, what, *arguments, text=None):
    result = subprocess.run(["promtool", *arguments], input=text, capture_output=True, check=False)
    t.check(result.returncode == 0 and (text is None or not result.stdout + result.stderr), f"promtool {what}: {(result.stdout + result.stderr).decode()[-2000:]}")


def promtool_accepts_the_metrics(t):
    promtool(t, "check metrics", "check", "metrics", text=ask(node_with_table(t), "GET", "/metrics").body)


@named_form.default_only("it starts no node")
def promtool_accepts_the_rules(t):
    promtool(t, "check rules", "check", "rules", RULES)
    promtool(t, "test rules", "test", "rules", TESTS)


@named_form.default_only("it starts no node")
def rules_are_tested(t):
    """Each alert comes in one test, and doesn't in another."""
    with open(RULES, encoding="utf-8") as rules, open(TESTS, encoding="utf-8") as tests:
        alerts, tested = re.findall(r"- alert: (\w+)", rules.read()), tests.read()
    t.check(len(alerts) > 10, "there are alerts")
    for alert in alerts:
        t.check(re.search(rf"alertname: {alert}\n +exp_alerts:\n +- ", tested) and f"alertname: {alert}, exp_alerts: []" in tested, f"{alert} lacks a test")


class Prometheus:
    def __init__(self, nodes, folder):
        self.port = free_port()
        config = os.path.join(folder, "prometheus.yml")
        with open(config, "w", encoding="utf-8") as file:
            json.dump({"global": {"scrape_interval": "1s", "evaluation_interval": "1s"}, "rule_files": [RULES],
                       "scrape_configs": [{"job_name": "rq", "static_configs": [{"targets": [node.address() for node in nodes]}]}]}, file)
        with open(os.path.join(folder, "prometheus.log"), "wb") as log:
            self.process = subprocess.Popen(["prometheus", f"--config.file={config}", f"--storage.tsdb.path={folder}/prometheus",
                                             f"--web.listen-address={HOST}:{self.port}"], stdout=log, stderr=log)

    def get(self, path, **parameters):
        client = Client(self.port)
        try:
            return json.loads(client.request("GET", f"/api/v1/{path}?{urlencode(parameters)}").body)
        finally:
            client.close()

    def answers(self, nodes):
        """It has read all nodes some times, and the leader knows how old its backup is."""
        try:
            seen = self.get("query", query="rq_applied_index[1m]")["data"]["result"]
            return len(seen) == nodes and all(len(one["values"]) >= 4 for one in seen) and self.get("query", query="rq_backup_lag_seconds")["data"]["result"]
        except (HttpFailure, KeyError, ValueError): # not there yet
            return False

    def end(self):
        self.process.terminate()
        self.process.wait()


def backup_config(folder):
    path = os.path.join(folder, "backup.json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"version": 1, "type": "file", "interval": "2s", "sub": {"dir": folder, "name": "copy.sqlite"}}, file)
    return path


def dashboard(t):
    with tempfile.TemporaryDirectory(prefix="rqtest-monitoring-") as folder:
        tls = os.path.join(folder, "tls")
        make_certificates(tls)
        cluster = t.started(3, ["-node-cert", f"{tls}/n1.pem", "-node-key", f"{tls}/n1-key.pem", "-node-ca-cert", f"{tls}/ca.pem",
                                "-auto-backup", backup_config(folder)])
        try:
            read_by_prometheus(list(cluster), folder, t)
        finally:
            cluster.kill()


def read_by_prometheus(nodes, folder, t):
    with open(os.path.join(SHIPPED, "rq-dashboard.json"), encoding="utf-8") as file:
        panels = json.load(file)["panels"]
    expressions = [(p["title"], target["expr"]) for p in panels for target in p.get("targets", [])]
    t.check(len(expressions) > 20, "the dashboard has queries")
    mixed = [title for title, expression in expressions if expression.count("{") != expression.count('namespace="$namespace", job="$job"')]
    t.check(not mixed, f"every query selects one cluster: {mixed}")
    execute(nodes[0], "CREATE TABLE t(id INTEGER PRIMARY KEY, a)")
    prometheus = Prometheus(nodes, folder)
    try:
        until = time.monotonic() + LONG
        while not prometheus.answers(len(nodes)) and time.monotonic() < until:
            execute(nodes[0], "INSERT INTO t(a) VALUES(1)")
            query(nodes[0], "SELECT * FROM t", level="none")
            time.sleep(0.2)
        for title, expression in expressions:
            for name, value in (("$namespace", ""), ("$job", "rq"), ("$instance", ".*"), ("$__rate_interval", "10s")):
                expression = expression.replace(name, value)
            answer = prometheus.get("query", query=expression)
            t.check(answer["status"] == "success" and answer["data"]["result"], f"{title}: {expression}: {answer}")
        for node in nodes:
            promtool(t, "check metrics of %s" % node.node_id, "check", "metrics", text=node.client().request("GET", "/metrics").body)
        rules = prometheus.get("rules")["data"]["groups"][0]["rules"]
        t.check(len(rules) > 10 and all(rule["health"] in ("ok", "unknown") for rule in rules), f"the rules can be worked out: {rules}")
        firing = [rule["name"] for rule in rules if rule["state"] != "inactive"]
        t.check(not firing, f"no alert of a healthy cluster: {firing}")
        targets = prometheus.get("targets")["data"]["activeTargets"]
        t.check(len(targets) == len(nodes) and all(target["health"] == "up" for target in targets), f"the nodes are read without complaint: {targets}")
    finally:
        prometheus.end()


class Collector(http.server.BaseHTTPRequestHandler):
    """Takes what an OpenTelemetry collector takes."""

    got = []

    def do_POST(self): # pylint: disable=invalid-name
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.got.append((self.path, self.headers["Content-Type"], json.loads(body)))
        self.send_response(200)
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"{}")

    def log_message(self, *_args): # pylint: disable=arguments-differ
        pass


def pushed(t):
    """-otlp-endpoint: the collector gets the same names as who reads /metrics."""
    server = http.server.ThreadingHTTPServer((HOST, 0), Collector)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    node = node_with_table(t, "-otlp-endpoint", f"{HOST}:{server.server_port}", "-otlp-insecure", "-otlp-interval", "500ms")
    before = len(Collector.got)
    wait_for("pushed metrics", LONG, lambda: len(Collector.got) >= before + 3)
    path, kind, request = Collector.got[-1]
    t.check((path, kind) == ("/v1/metrics", "application/json"), f"path and type: {path} {kind}")
    metrics = {m["name"]: m for m in request["resourceMetrics"][0]["scopeMetrics"][0]["metrics"]}
    text = node.client().request("GET", "/metrics").body.decode()
    named = {line.split()[2] for line in text.splitlines() if line.startswith("# TYPE ")}
    t.check(named - set(metrics) <= {"rq_http_request_duration_seconds"}, f"not pushed: {named - set(metrics)}")
    point = metrics["rq_stage_duration_seconds"]["histogram"]["dataPoints"][0]
    t.check(len(point["bucketCounts"]) == len(point["explicitBounds"]) + 1 and point["count"] == str(sum(map(int, point["bucketCounts"]))), f"a histogram: {point}")
    server.shutdown()
    server.server_close()
    t.check(node.log_says("Cannot push metrics to"), "a collector that is gone is told of once")
    execute(node, "INSERT INTO t(a) VALUES(1)")
    t.check(node.log().count("Cannot push metrics to") == 1, "and only once")


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--prometheus", action=argparse.BooleanOptionalAction, default=True, help="run the tests that need Prometheus")
    args = parser.parse_args()
    tests = [request_ids, audit, metrics_follow_the_database, rules_are_tested, pushed]
    with_prometheus = [promtool_accepts_the_metrics, promtool_accepts_the_rules, dashboard]
    return cases.main(tests + (with_prometheus if args.prometheus else []), cases.Case, args)


if __name__ == "__main__":
    sys.exit(main())
