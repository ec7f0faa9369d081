#!/usr/bin/env python3
"""rq-proxy without node failures: flags, sockets, credentials, TLS, foreign clusters, large bodies and slow clients."""

import gzip
import http.client
import json
import os
import signal
import socket
import sqlite3
import ssl
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import rqproxy
from cluster_nodes import PATIENT, Cluster, ask, document, execute, query, wait_for
from http_api.auth import basic
from http_api.http_tls import Https, make_certificates
from proxying.tap import Faults, Tap
from rqnode import HOST, HttpFailure, free_port

LONG = 60.0
MIB = 1 << 20
CALM = ("-probe-timeout", "10s")


def one_node(c, *flags, name="n1"):
    node = c.node(name, *flags)
    node.wait_ready(LONG)
    return node


def unstarted(c, nodes, *flags):
    c.nodes.append(rqproxy.Proxy(c.args.rqd, nodes, c.args.dir, [*CALM, *flags]))
    return c.nodes[-1]


def running(c, nodes, *flags):
    proxy = unstarted(c, nodes, *flags)
    proxy.start()
    wait_for("it listens", LONG, lambda: ask(proxy, "GET", "/proxy/livez").status == 200)
    return proxy


def problem_of(proxy, words):
    """Waits until a node has this problem, and checks that clients are told at once."""
    wait_for(words, LONG, lambda: any(words in node.get("problem", "") for node in proxy.status()["nodes"]), 0.05)
    response = ask(proxy, "POST", "/db/execute?timeout=10m", ["CREATE TABLE never(a)"], LONG)
    return response.status == 503 and words.encode() in response.body


def stop_all(c):
    for proxy in c.nodes:
        if isinstance(proxy, rqproxy.Proxy) and proxy.root is not None:
            c.check(proxy.stop() == 0, "the proxy's exit: %s" % proxy.log()[-2000:])


def flags(c):
    proxy = unstarted(c, [])

    def run(words, **variables):
        done = subprocess.run([proxy.binary, *words.split()], capture_output=True, text=True, timeout=LONG, check=False,
                              env={**os.environ, "TMPDIR": proxy.work_dir, **variables})
        return done.returncode, done.stdout + done.stderr

    for words, expected in (("--help", "-nodes URL"), ("-h -nodes ::", "Usage"), ("--version", "rq-proxy 0.")):
        code, text = run(words)
        c.check(code == 0 and expected in text, "%s: %d %s" % (words, code, text))
    for words in ("-nodes db1", "--nodes=HTTP://db1:4001/,db2:4001, -nodes [::1]:4001", "-nodes db1 -listen 4000,/run/p.sock",
                  "-nodes https://db1,db2 -listen http://localhost:4000/ -timeout 1m -log-level WARN"):
        c.check(run("--check-config " + words) == (0, "configuration is valid\n"), "%s: %s" % (words, run("--check-config " + words)))
    c.check(run("--check-config", RQ_PROXY_NODES="db1 db2", RQ_PROXY_USER="u", RQ_PROXY_PASSWORD="p")[0] == 0, "the environment")
    for words, expected in (
            ("", "-nodes is missing"), ("-node db1", "did you mean -nodes?"), ("-nodes", "needs a value"), ("-nodes db1 db2", "with commas"),
            ("-nodes libsql://db1", "http:// or https://"), ("-nodes http://u:secret@db1", "-user"), ("-nodes db1:4001/db/query", "no path"),
            ("-nodes https://db1,http://db2", "plain HTTP"), ("-nodes http://db1 -ca-cert ca.pem", "plain HTTP"),
            ("-nodes db1 -ca-cert /nonexistent", "-ca-cert: /nonexistent"), ("-nodes db1 -node-cert c", "-node-cert and -node-key"),
            ("-nodes db1 -listen :4000", "-cert and -key"), ("-nodes db1 -listen 0.0.0.0:4000", "-cert and -key"),
            ("-nodes db1 -listen localhost", "host:port"), ("-nodes db1 -cert /nonexistent -key k", "-cert: /nonexistent"),
            ("-nodes db1 -timeout 30", "such as 30s"), ("-nodes db1 -user u", "needs a password"), ("-nodes db1 -user u:secret", "only a name"),
            ("-nodes db1 -password secret", "-password-file"), ("-nodes db1 -user u -password-file /nonexistent", "cannot read"),
            ("-nodes db1 -buffer-dir /nonexistent", "-buffer-dir"), ("-nodes db1 -unix-mode rw", "octal"), ("-nodes db1 -cluster-id 7", "32 hex")):
        code, text = run("--check-config " + words)
        c.check(code == 78 and expected in text and "secret" not in text and text.count("\n") == 1, "%s: %d %s" % (words, code, text))
    with socket.create_server((HOST, proxy.port)):
        code, text = run("-nodes %s:%d -listen %s" % (HOST, free_port(), proxy.address()))
    c.check(code == 1 and "already in use" in text, "a port in use: %d %s" % (code, text))


def responses_are_the_nodes(c):
    node = one_node(c, "-http-self-url", "http://db1.example:4001")
    proxy = rqproxy.started(c, ["localhost:%d" % node.http_port], *CALM)
    execute(proxy, "CREATE TABLE t(a)", "INSERT INTO t VALUES(hex(zeroblob(5000)))")
    read = b'["SELECT a FROM t"]'
    for method, target, body, headers in (
            ("GET", "/db/query?q=SELECT%20'%C3%A4'&pretty&typo", None, {"X-Request-Id": "r1", "X-Empty": ""}),
            ("POST", "/db/query", read, {"Accept-Encoding": "gzip"}), ("POST", "/db/query", gzip.compress(read), {"Content-Encoding": "gzip"}),
            ("POST", "/db/query?fmt=csv", b"%x\r\n%s\r\n0\r\n\r\n" % (len(read), read), {"Transfer-Encoding": "chunked"}),
            ("POST", "/db/request", read, {"Expect": "100-continue", "Idempotency-Key": ""}), ("POST", "/db/execute", b"[", {}),
            ("POST", "/v1/execute", b'{"stmt":{"sql":"SELECT nothing"}}', {}), ("POST", "/", b'{"statements":["SELECT 1"]}', {}),
            ("GET", "/db/query?q=1&min_index=0000000000000001.1", None, {}), ("GET", "/db/query?q=1&timeout=x", None, {}),
            ("GET", "/", None, {}), ("GET", "/console/", None, {}), ("HEAD", "/console/", None, {}), ("GET", "/v2", None, {}),
            ("OPTIONS", "/db/execute", None, {}), ("PATCH", "/db/execute", b"", {}), ("GET", "/nothing", None, {}),
            ("GET", "/db/changes?fmt=xml", None, {}), ("DELETE", "/db/tx/" + "0" * 32, None, {})):
        def seen(server, method=method, target=target, body=body, headers=headers):
            response = server.client(LONG).request(method, target, body, headers)
            ignored = {"date", "x-rq-token", "transfer-encoding", "content-length", "connection"}
            return response.status, response.body, sorted(field for field in response.headers if field[0].lower() not in ignored)
        c.check(seen(proxy) == seen(node), "%s %s: %s instead of %s" % (method, target, str(seen(proxy))[:600], str(seen(node))[:600]))
    old = proxy.client().raw(b"GET /db/query?q=SELECT%201 HTTP/1.0\r\n\r\n", time.monotonic() + LONG)
    c.check(old.status == 200, "HTTP/1.0 without Host: %s" % old.body)
    session = document(ask(proxy, "POST", "/session"))
    c.check(session == {"session": session["session"], "path": "/session/%s/" % session["session"]}, "no URL leads past the proxy: %s" % session)
    c.check(problem_of(running(c, [proxy.url]), "is an rq-proxy"), "a proxy is no node")
    stop_all(c)


def requests_for_one_node(c):
    node = one_node(c)
    proxy = rqproxy.started(c, [node], *CALM)
    for method, target in (("POST", "/drain"), ("GET", "/drain"), ("DELETE", "/%64rain?pretty"), ("POST", "/consistency"), ("GET", "/consistency"),
                           ("GET", "/requests"), ("DELETE", "/requests/1"), ("POST", "/snapshot"), ("DELETE", "/db/stats"), ("GET", "/metrics")):
        response = ask(proxy, method, target)
        c.check(response.status == 400 and b"node's own address" in response.body, "%s %s: %s" % (method, target, response.body[:200]))
    for words in ("node drain", "node undrain", "consistency", "requests"):
        done = subprocess.run([os.path.join(os.path.dirname(proxy.binary), "rqctl"), "-H", proxy.url, *words.split()],
                              capture_output=True, text=True, timeout=LONG, check=False)
        c.check(done.returncode != 0 and "node's own address" in done.stderr, "rqctl %s: %s" % (words, done.stderr))
    c.check(not document(ask(node, "GET", "/drain"))["draining"], "the node is not drained")
    stop_all(c)


def framing(c):
    node = one_node(c)
    proxy = rqproxy.started(c, [node], *CALM)
    for size in (300_000, 500_000, 3_000_000):
        sql = "SELECT printf('%%.*c', %d, 'y')" % size
        for target, body in ((b"/db/query", [sql]), (b"/v2/pipeline", {"requests": [{"type": "execute", "stmt": {"sql": sql}}]})):
            for version in (b"HTTP/1.1\r\nConnection: close", b"HTTP/1.0"):
                with socket.create_connection((proxy.host, proxy.port)) as client:
                    client.sendall(request_bytes(target, json.dumps(body).encode()).replace(b"HTTP/1.1", version))
                    c.check("y" * size in str(json.load(response_of(client))), "%d bytes from %s with %s" % (size, target, version))
    client = proxy.client(LONG)
    for target in ("/console/", "/version", "/nothing"):
        lengths = [via.request("HEAD", target).get("Content-Length") for via in (client, node.client(LONG))]
        c.check(lengths[0] == lengths[1], "HEAD %s: Content-Length %s" % (target, lengths))
    stop_all(c)


def errors_in_the_protocols_format(c):
    proxy = running(c, ["http://%s:%d" % (HOST, free_port())])
    for target, member in (("/v1/execute", "message"), ("/v1/batch", "message"), ("/", "error")):
        response = ask(proxy, "POST", target + "?timeout=50ms", {}, LONG)
        error = json.loads(response.body)
        c.check(response.status == 503 and "nothing was done" in error[member] and (target == "/" or error["code"] == "SQLITE_BUSY"), "%s: %s" % (target, error))
        response = proxy.client().raw(request_bytes(target.encode(), b"", 64 * MIB + 1), time.monotonic() + LONG)
        c.check(response.status == 413 and "64 MiB" in json.loads(response.body)[member], "%s: %s" % (target, response.body))
    stop_all(c)


def credentials(c):
    proxy = unstarted(c, [])
    users, password = (os.path.join(proxy.work_dir, name) for name in ("users.json", "password"))
    with open(users, "w") as f, open(password, "w") as g:
        json.dump([{"username": "proxy", "password": "p", "perms": ["all"]}, {"username": "probe", "password": "p", "perms": ["ready"]},
                   {"username": "app", "password": "a", "perms": ["execute", "query"]}], f)
        g.write("p\n")
    cluster = Cluster(c.args.rqd, 2, c.args.dir, [*PATIENT, "-auth", users, "-join-as", "proxy"])
    c.nodes += cluster
    cluster.start()
    faults = Faults()
    proxy = running(c, [Tap(node, faults).url for node in cluster], "-user", "proxy", "-password-file", password)
    wait_for("ready", LONG, lambda: proxy.states() == {"n1": "healthy", "n2": "healthy"})
    app, client, write = basic("app", "a"), proxy.client(LONG), '["CREATE TABLE IF NOT EXISTS t(a)"]'
    c.check(client.request("POST", "/db/execute", write, app).status == 200, "a client's own user")
    for method, target in (("POST", "/db/execute"), ("GET", "/status"), ("GET", "/nodes"), ("GET", "/readyz"), ("GET", "/db/changes"),
                           ("GET", "/db/backup"), ("POST", "/db/load"), ("POST", "/db/tx"), ("GET", "/console/")):
        c.check(client.request(method, target, write if method == "POST" else None).status == 401, "%s without credentials" % target)
    c.check(client.request("GET", "/nodes", None, app).status == 401, "a client gains no permission")
    c.check(not any(basic("proxy", "p")["Authorization"].encode() in request for request in faults.requests), "the proxy's user is not lent")
    for origin, more, status in (("http://other.example", {}, 403), ("http://other.example", {"Connection": "origin"}, 403), (proxy.url, {}, 200)):
        found = client.request("POST", "/db/execute", write, {**app, **more, "Origin": origin, "Content-Type": "text/plain"})
        c.check(found.status == status and found.get("Access-Control-Allow-Origin") is None, "a page of %s: %d" % (origin, found.status))
    done = subprocess.run([os.path.join(os.path.dirname(proxy.binary), "rqctl"), "-H", proxy.url, "-u", "app:a", "foreign-keys", "off", "--yes"],
                          capture_output=True, text=True, timeout=LONG, check=False)
    c.check(done.stderr.count("Error:") == 1 and "permission" in done.stderr, "rqctl reports a refusal once: %s" % done.stderr)
    follower = next(node for node in cluster if node is not proxy.current(cluster))
    limited = running(c, [follower], "-user", "probe", "-password-file", password)
    c.check(limited.client(LONG).request("POST", "/db/execute?redirect", write, app).status == 200, "no redirect leads past the proxy")
    problems = wait_for("a problem", LONG, lambda: limited.status()["problems"])
    c.check("permission status" in problems[0] and "Check its password" in problems[0] and len(limited.states()) == 1, "without status: %s" % limited.status())
    c.check(problem_of(running(c, [follower]), "pass -user"), "without a user")
    stop_all(c)


def another_cluster(c):
    own, foreign = one_node(c), one_node(c, name="foreign")
    faults = Faults()
    taps = [Tap(node, faults) for node in (foreign, own, own)]
    proxy = rqproxy.started(c, [tap.url for tap in taps], *CALM)
    execute(proxy, "CREATE TABLE t(a)")
    wait_for("the minority is rejected", LONG, lambda: proxy.states()["foreign"] == "rejected")
    c.check(problem_of(running(c, [foreign, own]), "as many listed nodes"), "a tie")
    identifier = proxy.status()["cluster_id"]
    c.check(query(rqproxy.started(c, [foreign, own], *CALM, "-cluster-id", identifier), "SELECT count(*) FROM t") == [(0,)], "-cluster-id")
    for tap in taps:    # the addresses now lead to the other cluster
        tap.node = foreign
        tap.cut_all()
    c.check(ask(proxy, "POST", "/db/execute", ["CREATE TABLE never(a)"], LONG).status in (503, 504), "a write meanwhile")
    c.check(problem_of(proxy, "another cluster"), "clients are told")
    c.check(query(foreign, "SELECT count(*) FROM sqlite_schema") == [(0,)], "the other cluster is untouched")
    stop_all(c)


def advertised_addresses(c):
    cluster = Cluster(c.args.rqd, 3, c.args.dir)
    file = make_certificates(os.path.join(cluster[0].work_dir, "tls"))
    tls = ["-http-cert", file("http-cert.pem"), "-http-key", file("http-key.pem")]
    cluster[0].command[-1:-1] = tls
    cluster[1].command[-1:-1] = [*tls, "-http-adv-addr", "%s:%d" % (HOST, free_port())]
    c.nodes += cluster
    cluster.start()
    proxy = rqproxy.started(c, ["https://" + cluster[0].address()], *CALM, "-ca-cert", file("http-ca.pem"))
    wait_for("the unreachable one", LONG, lambda: proxy.states() == {"n1": "healthy", "n2": "down"}, 0.1)
    problems = wait_for("the plain one", LONG, lambda: proxy.status()["problems"], 0.1)
    c.check("n3" in problems[0] and "plain HTTP" in problems[0], "problems: %s" % problems)
    execute(proxy, "CREATE TABLE t(a)")
    stop_all(c)


def tls(c):
    folder = unstarted(c, []).work_dir
    file, other = make_certificates(os.path.join(folder, "own")), make_certificates(os.path.join(folder, "other"))
    server = (file("http-cert.pem"), file("http-key.pem"))
    node = c.node("n1", "-http-cert", server[0], "-http-key", server[1], "-http-ca-cert", file("http-ca.pem"), "-http-verify-client")
    urls, client = ["https://" + node.address()], ("-node-cert", file("app-cert.pem"), "-node-key", file("app-key.pem"))
    trusting = ("-ca-cert", file("http-ca.pem"))
    proxy = unstarted(c, urls, *trusting, *client, "-cert", server[0], "-key", server[1])
    proxy.start()
    c.need(proxy.log_says("is healthy", LONG), "the node is healthy")
    https = Https(proxy, file("http-ca.pem"))
    text = "x" * (3 * MIB)
    status, body, _ = https.ask("POST", "/db/query", json.dumps([["SELECT ?", text]]))
    c.check(status == 200 and json.loads(body)["results"][0]["values"] == [[text]], "TLS on both sides: %d" % status)
    c.check(https.ask("POST", "/db/load", "CREATE TABLE t(a); INSERT INTO t VALUES('%s');" % text)[0] == 200, "a load")
    c.check(len(https.ask("GET", "/db/backup")[1]) > len(text), "a backup")
    https.close()
    try:
        Https(proxy, other("http-ca.pem")).ask()
        c.check(False, "another CA accepts the proxy")
    except ssl.SSLError:
        pass

    c.check(problem_of(running(c, urls, *trusting, *client, "-server-name", "db2"), "not for the host"), "another name")
    c.check(problem_of(running(c, urls, *trusting), "TLS failed"), "no client certificate")
    c.check(problem_of(running(c, [node]), "HTTPS server"), "plain HTTP to an HTTPS node")
    plain = one_node(c, name="plain")
    c.check(problem_of(running(c, ["https://" + plain.address()]), "TLS failed"), "no fallback to plain HTTP")
    doubting = running(c, urls, "-ca-cert", other("http-ca.pem"), *client)
    c.check(problem_of(doubting, "TLS failed"), "another CA")
    os.replace(file("http-ca.pem"), other("http-ca.pem"))
    doubting.root.send_signal(signal.SIGHUP)
    wait_for("the new CA is used", LONG, lambda: query(doubting, "SELECT count(*) FROM sqlite_schema WHERE name = 'never'") == [(0,)])
    stop_all(c)


def request_bytes(target, body, length=None):
    return b"POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s" % (target, length or len(body), body)


def stalled(proxy, data):
    """A client that has sent this, and reads nothing."""
    client = socket.socket()
    client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    client.connect((proxy.host, proxy.http_port))
    client.sendall(data)
    return client


def response_of(client):
    client.settimeout(LONG)
    response = http.client.HTTPResponse(client)
    response.begin()
    return response


def rows_of(mib):
    return json.dumps(["WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT %d) "
                       "SELECT i, hex(zeroblob(%d)) FROM n" % (mib * 16, MIB // 32)]).encode()


def has_rows(body, mib):
    return [row[0] for row in json.loads(body)["results"][0]["values"]] == list(range(1, mib * 16 + 1))


def large_bodies_and_slow_clients(c):
    faults = Faults()
    node = one_node(c)
    proxy = rqproxy.started(c, [node], *CALM)
    cutting = rqproxy.started(c, [Tap(node, faults).url], *CALM)
    faults.arm("response", 2 * MIB)
    c.check(has_rows(cutting.client(LONG).request("POST", "/db/query", rows_of(3)).body, 3) and faults.hit, "half an attempt is not seen")
    execute(cutting, "CREATE TABLE t(a)")
    faults.arm("response")
    execute(cutting, ["INSERT INTO t VALUES(?)", "x" * (20 * MIB)], timeout=LONG)
    c.check(query(proxy, "SELECT length(a) FROM t") == [(20 * MIB,)] and faults.hit, "a spilled request is retried")
    faults.requests.clear()
    endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n"
    slow = ask(cutting, "POST", "/db/query?timeout=300ms", [endless], LONG)
    c.check(slow.status in (503, 504) and len(faults.requests) == 1, "a slow query is not retried: %s" % slow.body)
    c.check(proxy.client().raw(request_bytes(b"/db/execute", b"", 64 * MIB + 1), time.monotonic() + LONG).status == 413, "the limit")

    # Streams wait for their reader, and hold no buffers.
    backup = stalled(proxy, b"GET /db/backup HTTP/1.1\r\nHost: x\r\n\r\n")
    response = response_of(backup)
    c.stays("a stalled backup is not buffered", 0.5, lambda: proxy.status()["buffered_bytes"] == 0)
    copy = response.read()
    path = os.path.join(node.work_dir, "copy.sqlite")
    with open(path, "wb") as f:
        f.write(copy)
    c.check(sqlite3.connect(path).execute("SELECT length(a) FROM t").fetchall() == [(20 * MIB,)], "the backup is whole")
    execute(proxy, "DELETE FROM t")
    loader = http.client.HTTPConnection(proxy.host, proxy.port, timeout=LONG)
    loader.request("POST", "/db/load", (copy[i:i + MIB] for i in range(0, len(copy), MIB)), encode_chunked=True)
    c.check(loader.getresponse().status == 200 and query(proxy, "SELECT count(*) FROM t") == [(1,)], "a chunked load")
    c.check(proxy.client(LONG).request("POST", "/db/load", gzip.compress(b"INSERT INTO t VALUES(1);"), {"Content-Encoding": "gzip"}).status == 200, "gzip")
    stalled(proxy, request_bytes(b"/db/load", b"INSERT INTO t VALUES(2);", 1000)).close()

    # Slow clients fill all buffers.
    huge = stalled(proxy, request_bytes(b"/db/query", rows_of(70)))
    response = response_of(huge)
    writers = [stalled(proxy, request_bytes(b"/db/execute", b" " * (52 * MIB), 53 * MIB)) for _ in range(3)]
    wait_for("full buffers", LONG, lambda: proxy.status()["buffered_bytes"] > 219 * MIB)
    c.check(os.listdir(proxy.work_dir) == ["log"], "spill files have no name: %s" % os.listdir(proxy.work_dir))
    with socket.create_connection((proxy.host, proxy.port)) as late:
        late.sendall(request_bytes(b"/db/execute", b" " * (5 * MIB), 64 * MIB))
        c.check(response_of(late).getheader("X-Rq-Error") == "OVERLOADED", "a large request is refused")
    c.check(query(proxy, "SELECT count(*) FROM t") == [(2,)], "small requests are served, and the incomplete load did nothing")
    c.check(has_rows(proxy.client(LONG).request("POST", "/db/query", rows_of(8)).body, 8), "a large response is streamed")
    c.check(has_rows(response.read(), 70), "a response over 64 MiB is whole")
    for client in (*writers, huge, backup):
        client.close()
    wait_for("free buffers", LONG, lambda: proxy.status()["buffered_bytes"] == 0)

    faults.arm("response", MIB)
    try:
        c.check(False, "a cut backup looks whole: %d" % len(cutting.client(LONG).request("GET", "/db/backup").body))
    except HttpFailure:
        c.check(faults.hit, "a backup is cut, not retried")
    stop_all(c)


ACTIVATE = "import os, sys; os.dup2(int(sys.argv[1]), 3); os.environ.update(LISTEN_PID=str(os.getpid()), WATCHDOG_PID=str(os.getpid())); os.execv(sys.argv[2], sys.argv[2:])"


def sockets_and_supervision(c):
    node = one_node(c)
    proxy = unstarted(c, [node])
    path, notify_path = (os.path.join(proxy.work_dir, name) for name in ("socket", "notify"))
    proxy.command += ["-listen", "%s,unix:%s" % (proxy.address(), path), "-unix-mode", "0600"]
    proxy.start()
    proxy.wait_ready(LONG)
    c.check(os.stat(path).st_mode & 0o777 == 0o600, "the socket's mode")
    c.check(rqproxy.UnixClient(path).request("GET", "/db/query?q=SELECT%201").status == 200, "a Unix socket")

    # A stop completes the request in progress.
    body = b'["CREATE TABLE t(a)"]'
    client = stalled(proxy, request_bytes(b"/db/execute", body[:5], len(body)).replace(b"\r\n\r\n", b"\r\nExpect: 100-continue\r\n\r\n"))
    client.recv(len(b"HTTP/1.1 100 Continue\r\n\r\n"), socket.MSG_WAITALL)
    proxy.root.send_signal(signal.SIGTERM)
    wait_for("it listens no more", LONG, lambda: not os.path.exists(path))
    client.sendall(body[5:])
    c.check(response_of(client).status == 200 and proxy.stop(told=True) == 0, "a graceful stop: %s" % proxy.log())

    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify, socket.create_server((HOST, free_port())) as listener:
        notify.bind(notify_path)
        notify.settimeout(LONG)
        early = socket.create_connection(listener.getsockname())
        early.sendall(b"GET /db/query?q=SELECT%20*%20FROM%20t HTTP/1.1\r\nHost: x\r\n\r\n")
        variables = {**os.environ, "LISTEN_FDS": "1", "NOTIFY_SOCKET": notify_path, "WATCHDOG_USEC": "200000"}
        with subprocess.Popen([sys.executable, "-c", ACTIVATE, str(listener.fileno()), *proxy.command], env=variables,
                              pass_fds=[listener.fileno()], stderr=subprocess.DEVNULL) as activated:
            try:
                c.check(response_of(early).status == 200, "a request that was sent before the start")
                told = b""
                while b"READY=1" not in told or told.count(b"WATCHDOG=1") < 2:
                    told += notify.recv(4096)
            finally:
                activated.terminate()
        c.check(activated.returncode == 0, "its exit: %s" % activated.returncode)


if __name__ == "__main__":
    sys.exit(cases.main([flags, responses_are_the_nodes, requests_for_one_node, framing, errors_in_the_protocols_format, credentials,
                         another_cluster, advertised_addresses, tls, large_bodies_and_slow_clients, sockets_and_supervision], cases.Case, cases.arguments(__doc__).parse_args()))
