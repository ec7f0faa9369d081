#!/usr/bin/env python3
"""rqctl certificates renew, and what the programs say about expired certificates. tests/systemd/secure_install.py uses a real sshd."""

import itertools
import json
import os
import pathlib
import re
import socket
import ssl
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import Refused, ask, execute, query, wait_for
from rqnode import HANG, Client, HttpFailure, free_port
from rqproxy import Proxy
from slow_link import SlowLink

sys.path.insert(0, os.path.join(cases.ROOT, "packaging/django/rq_django"))
import stream

RENEW = "rqctl certificates renew"
DAY = 86400
LONG_AGO, EXPIRY, FUTURE = "20190101000000Z", "20200102030405Z", "20900102030405Z"
EXPIRED, NOT_YET = "has expired (valid until 2020-01-02T03:04:05Z)", "is not valid yet (valid from 2090-01-02T03:04:05Z)"

# Stands for ssh. Each host is a directory, and a file "down" in it makes the login fail. A file "cut" ends the next tunnel at once.
SSH = r"""#!/usr/bin/env python3
import os, re, select, socket, subprocess, sys
words = sys.argv[1:]
machine = os.path.join(os.path.dirname(os.path.abspath(__file__)), words[words.index("--") + 1])
if os.path.exists(machine + "/down"):
    sys.exit(255)
if "-W" in words:
    if os.path.exists(machine + "/cut"):
        os.unlink(machine + "/cut")
        sys.exit(0)
    host, port = words[words.index("-W") + 1].rsplit(":", 1)
    if os.path.exists(machine + "/hidden-port"):
        with open(machine + "/hidden-port") as f:
            port = f.read()
    peer = socket.create_connection((host, int(port)))
    while True:
        source, target = (0, peer.fileno()) if 0 in select.select([0, peer], [], [])[0] else (peer.fileno(), 1)
        if not os.write(target, os.read(source, 65536)):
            sys.exit(0)
script = re.sub(r"/(etc|var/lib)/rq", machine + r"\g<0>", sys.stdin.read())
print("Welcome", end="", flush=True)
sys.exit(subprocess.run(["sh"], input=script, text=True, env={"PATH": machine + "/bin:" + os.environ["PATH"]}).returncode)
"""


def openssl(*words):
    return subprocess.run(["openssl", *words], capture_output=True, text=True, check=True).stdout


def dates(path):
    return [ssl.cert_time_to_seconds(line.split("=")[1]) for line in openssl("x509", "-in", path, "-noout", "-dates").splitlines()]


class Operator(cases.Case):
    def __init__(self, name, args, tally):
        super().__init__(name, args, tally)
        self.root = pathlib.Path(self.node("operator", start=False).work_dir)
        self.directory = self.root / "cluster"
        self.bin = pathlib.Path(args.rqd).resolve().parent

    def expect(self, code, line, *texts):
        """code: None for any."""
        clean = {name: value for name, value in os.environ.items() if not name.startswith(("RQSQL_", "RQLITE_"))}
        done = subprocess.run(line, shell=True, cwd=self.root, env=clean | {"PATH": f"{self.bin}:{os.environ['PATH']}"},
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False)
        said = done.stdout + done.stderr
        self.check(code in (None, done.returncode) and all(text in said for text in texts), f"{line}: wanted {texts}, got {done}")
        return said

    def init(self, count, options="", more=""):
        members = [self.member(number, free_port(2)) for number in range(1, count + 1)]
        self.expect(0, f"rqctl init {options} {' '.join(f'{n.node_id}={n.address()}' for n in members)} {more}")
        return members

    def member(self, number, port):
        node = self.node(f"n{number}", start=False, host=f"127.0.0.{number}", ports=(port, port + 1))
        node.config = self.directory / node.node_id / "rq.conf"
        node.client = lambda timeout=HANG: Client(port, timeout, node.host, tls=self.trust())
        return node

    def trust(self):
        return ssl.create_default_context(cafile=self.directory / "clients-ca.pem")

    def start(self, members):
        for node in members:
            node.command = [node.binary, "-config", str(node.config), node.data_dir]
            node.start()

    def proxy(self, members, *flags):
        proxy = Proxy(self.args.rqd, ["https://" + node.address() for node in members], self.args.dir,
                      ["-ca-cert", str(self.directory / "clients-ca.pem"), *flags])
        self.nodes.append(proxy)
        proxy.start()
        return proxy

    def redate(self, name, begin=LONG_AGO, end=EXPIRY):
        """Gives a certificate of the directory other dates."""
        path, work = self.directory / name, self.root / "ca"
        ca = self.directory / ("nodes-ca" if path.name.startswith("node") else "clients-ca")
        key = self.directory / name.replace("-cert", "").replace(".pem", "-key.pem")
        work.mkdir(exist_ok=True)
        (work / "index").write_text("")
        (work / "conf").write_text(f"[ca]\ndefault_ca=a\n[a]\ndatabase={work}/index\nserial={work}/serial\nnew_certs_dir={work}\ndefault_md=sha256\n"
                                   "policy=p\ncopy_extensions=copy\n[p]\ncommonName=supplied\n")
        openssl("x509", "-x509toreq", "-copy_extensions", "copy", "-ext", "basicConstraints,keyUsage,extendedKeyUsage,subjectAltName",
                "-in", path, "-key", key, "-out", work / "request")
        openssl("ca", "-batch", "-rand_serial", "-notext", "-config", work / "conf", "-cert", f"{ca}.pem", "-keyfile", f"{ca}-key.pem",
                "-in", work / "request", "-startdate", begin, "-enddate", end, "-out", work / "new")
        (work / "new").replace(path)

    def files(self, pattern, top=None):
        return {path: path.read_bytes() for path in (top or self.directory).glob(pattern)}

    def serves(self, node, path):
        with socket.create_connection((node.host, node.http_port), HANG) as raw, self.trust().wrap_socket(raw, server_hostname=node.host) as tls:
            return tls.getpeercert(True) == ssl.PEM_cert_to_DER_cert(path.read_text())

    def django_error(self, node):
        try:
            stream.Stream("https://" + node.address(), "", "", HANG, str(self.directory / "clients-ca.pem")).execute({"sql": "SELECT 1"})
        except stream.sqlite3.Error as e:
            return str(e)
        return ""


def no_request_fails(c):
    members = c.init(3)
    c.start(members)
    for node in members:
        node.wait_ready()
    proxy = c.proxy(members)
    proxy.wait_ready()
    execute(members[0], "CREATE TABLE t(a)")
    stop, done, failures = threading.Event(), [], []

    def write():
        """Never retries, and makes a new connection for each request."""
        while not stop.wait(0.03):
            try:
                done.append(execute([*members, proxy][(len(done) + len(failures)) % 4], "INSERT INTO t VALUES(1)"))
            except (HttpFailure, Refused) as e:
                failures.append(e)

    keys, old, logs = c.files("**/*key.pem") | c.files("**/*-ca.pem"), c.files("n?/node.pem") | c.files("n?/http-cert.pem"), [n.log() for n in members]
    writer = threading.Thread(target=write)
    writer.start()
    try:
        c.expect(0, RENEW, *(f"{node.node_id} serves new certificates" for node in members))
        c.check(all(c.serves(node, node.config.with_name("http-cert.pem")) for node in members), "a node serves its old certificate")
        count = len(done)
        wait_for("more writes", HANG, lambda: failures or len(done) > count + 4)
    finally:
        stop.set()
        writer.join()
    c.check(not failures and query(members[0], "SELECT count(*) FROM t") == [(len(done),)], f"of {len(done)} writes, these failed: {failures}")
    c.check(len(old) == 6 and all(path.read_bytes() != text for path, text in old.items()), "a certificate was not replaced")
    c.check(all(path.read_bytes() == text for path, text in keys.items()), "a key or a CA has changed")
    c.check(all(end - begin + 1 == 825 * DAY for begin, end in map(dates, old)), "Apple's systems allow 825 days")
    warnings = [line for node, log in zip(members, logs) for line in node.log()[len(log):].splitlines() if re.search("warning.*(certificate|Refused)", line)]
    c.check(not warnings, f"the renewal has caused warnings: {warnings}")

    (c.directory / "n3").rename(c.directory / ".n3")
    c.expect(1, RENEW, "the member n3 was not renewed")
    (c.directory / ".n3").rename(c.directory / "n3")
    members[2].kill_tree()
    c.expect(1, RENEW + " n3", "If it is stopped", "incomplete for n3.")
    c.expect(1, RENEW + " n1 n9", "has no node n9")


def expired_certificates_are_named_and_renewed(c):
    members = one, two = c.init(2)
    c.redate("n1/node.pem")
    c.redate("n1/http-cert.pem")
    c.start(members)
    proxy = c.proxy([one])
    for node, text in ((one, "n1/node.pem "), (one, "n1/http-cert.pem "), (one, "this node's certificate "), (two, "its certificate ")):
        wait_for(f"{node.node_id} to log {text}", HANG, lambda: re.search(re.escape(text + EXPIRED) + ".*" + RENEW, node.log()))
    options = "-c cluster/clients-ca.pem -H "
    for line in (f"rqsql {options}{one.address()} 'SELECT 1'", f"rqctl {options}{one.address()} status", "rqctl install n1 --wait 1ms",
                 f"rqctl {options}{one.address()} mirror --once m.db"):
        c.check("--ca-cert" not in c.expect(1, line, "its certificate " + EXPIRED, RENEW), f"{line} blames the CA")
    wait_for("the reason why no cluster forms", HANG, lambda: EXPIRED in ask(two, "GET", "/status").body.decode())
    c.expect(1, f"rqctl {options}{two.address()} status", "has not joined", EXPIRED, RENEW)
    c.expect(2, f"rqd doctor --quick -config {one.config} {one.data_dir}", "days ago, at 2020-01-02T03:04:05Z", RENEW)
    wait_for("the proxy's status", HANG, lambda: EXPIRED in json.dumps(proxy.status()))
    response = ask(proxy, "POST", "/db/query?timeout=1s", ["SELECT 1"])
    c.check(response.status == 503 and EXPIRED in response.body.decode() and RENEW in response.body.decode() and proxy.log_says(EXPIRED),
            f"the proxy: {response.body}")
    said = c.django_error(one)
    c.check("server's certificate was valid until Jan  2 03:04:05 2020" in said and RENEW in said, "Django: " + said)
    c.expect(0, RENEW)
    for node in (*members, proxy):
        node.wait_ready()
    execute(proxy, "CREATE TABLE t(a)")

    port = free_port(2)
    c.expect(0, f"rqctl node add n3=127.0.0.3:{port}")
    replica = c.member(3, port)
    replica.config.write_text(replica.config.read_text() + "raft-non-voter = true\n")
    c.redate("n3/node.pem")
    c.redate("n1/node.pem")
    two.stop()
    wait_for("n1 to load its certificate", HANG, lambda: one.log().count("n1/node.pem " + EXPIRED) > 1)
    c.start([two, replica])
    wait_for("the reason in /nodes", HANG, lambda: EXPIRED in ask(two, "GET", "/nodes?timeout=1s").body.decode())
    wait_for("the reason why n3 cannot join", HANG, lambda: EXPIRED in json.loads(ask(replica, "GET", "/status").body)["store"]["raft"]["joining"])
    c.expect(0, RENEW, "n3 serves new")
    replica.wait_ready()


def a_cut_handshake_is_repeated(c):
    """When a renewal lets a cluster form, its nodes close all connections to their Raft ports."""
    (node,) = c.init(1, "--secure")
    c.start([node])
    node.wait_ready()
    with SlowLink() as link:
        link.route(node.raft_port)
        link.route(node.http_port)
        renew = f"{' '.join(link.prefix)} {RENEW} n1"
        link.connection_bytes = itertools.cycle([100, 100, sys.maxsize]).__next__
        c.expect(0, renew, "n1 serves new certificates")
        c.check(len(link.dialed) >= 6, f"only {len(link.dialed)} connections have crossed the link")
        link.connection_bytes = lambda: 100
        c.expect(1, renew, "closed during the TLS handshake", "incomplete for n1.")


def the_ca_of_a_single_node_expires(c):
    (node,) = c.init(1, "--secure")
    c.redate("nodes-ca.pem")
    c.redate("clients-ca.pem")
    for name in ("n1/nodes-ca.pem", "rq-proxy/clients-ca.pem"):
        (c.directory / name).write_bytes((c.directory / os.path.basename(name)).read_bytes())
    c.start([node])
    c.check(node.log_says(f'the CA "rq nodes CA" in {c.directory.resolve()}/n1/nodes-ca.pem {EXPIRED}'), "the log lacks the CA")
    proxy = c.proxy([node])
    wait_for("the proxy's status", HANG, lambda: "the certificate of its CA " + EXPIRED in json.dumps(proxy.status()))
    c.expect(1, "rqctl status", "the certificate of its CA " + EXPIRED + ": if this machine's clock (2")
    c.check("CA's certificate was valid until Jan  2 03:04:05 2020" in c.django_error(node), "Django: " + c.django_error(node))
    c.expect(0, f"cp -r cluster copy; rqctl node add --dir copy n2=127.0.0.1:{free_port(2)}", "the CA expires before")
    c.expect(0, RENEW, "Renewed the CA in cluster/nodes-ca.pem", "clients and proxies have " + EXPIRED)
    cas = c.files("**/*-ca.pem")
    c.check(len(cas) == 4 and all(dates(path)[1] > time.time() + 3600 * DAY for path in cas), "a copy of a CA is old")
    c.expect(0, "rqctl install")
    proxy.wait_ready()
    c.expect(0, RENEW + " n1", "clients-ca.old.pem")
    c.check(c.files("**/*-ca.pem") == cas, "a CA was renewed twice")

    c.redate("n1/http-cert.pem", FUTURE, "20910101000000Z")
    c.check(node.log_says(f"n1/http-cert.pem {NOT_YET}"), "the log lacks a certificate from the future")
    c.expect(1, "rqsql 'SELECT 1'", NOT_YET, "check the clocks", "if this machine's clock (2", "is wrong, set it")
    c.check("is valid from Jan  2 03:04:05 2090" in c.django_error(node), "Django: " + c.django_error(node))


def an_expired_client_certificate_is_named(c):
    (node,) = c.init(1)
    c.expect(0, f"rqctl node add app=127.0.0.1:{free_port(2)}")
    c.redate("app/http-cert.pem")
    node.config.write_text(node.config.read_text() + f"http-verify-client = true\nhttp-ca-cert = {c.directory}/clients-ca.pem\n")
    c.start([node])
    cert, key = (str(c.directory / "app" / name) for name in ("http-cert.pem", "http-key.pem"))
    proxy = c.proxy([node], "-node-cert", cert, "-node-key", key)
    wait_for("the proxy's status", HANG, lambda: "this node's certificate " + EXPIRED in json.dumps(proxy.status()))
    c.expect(1, f"rqsql -c cluster/clients-ca.pem -d {cert} -k {key} -H {node.address()} 'SELECT 1'", "app/http-cert.pem " + EXPIRED)
    c.expect(0, RENEW + " n1")


def packaged_nodes_are_reached_through_ssh(c):
    """The unused node makes init write files for other machines. Nothing connects to it."""
    members = full, witness = c.init(2, "--secure", "unused=192.0.2.1")
    subprocess.run(["rm", "-r", c.directory / "unused"], check=True)
    (c.root / "ssh").write_text(SSH)
    (c.root / "ssh").chmod(0o755)
    c.redate("n2/node.pem")
    for node in members:
        machine = node.machine = c.root / node.host
        for service, names in (("consensus", "node.pem node-key.pem nodes-ca.pem"), ("gateway", "http-cert.pem http-key.pem users.json"), ("admin", "clients-ca.pem")):
            c.expect(0, f"cd cluster/{node.node_id}; install -D -m 0600 -t {machine}/etc/rq/credentials/{service} {names}")
        text = node.config.read_text().replace(",192.0.2.1:4002", "").replace("expect = 3", "expect = 2").replace("/etc/rq", f"{machine}/etc/rq")
        node.config = machine / "etc/rq/rq.conf"
        node.config.write_text(text + ("witness = true\n" if node is witness else ""))
        (machine / "bin").mkdir()
    c.expect(0, "sed -i 's|,https://192.0.2.1:4001||' cluster/admin.profile")
    # The witness's Raft port is closed to the operator.
    (witness.machine / "hidden-port").write_text(str(witness.raft_port))
    c.expect(0, f"sed -i '/^raft-addr/s/:{witness.raft_port}$/:{free_port()}/' cluster/n2/rq.conf")
    c.start(members)
    renew, installed = RENEW + " --ssh ./ssh", "etc/rq/credentials/*/*"
    c.check(full.log_says("its certificate " + EXPIRED), "the witness is not refused")

    before = c.files(installed, witness.machine)
    (witness.machine / "down").touch()
    c.expect(1, renew, "n1 serves new", "n2 (127.0.0.2): ssh failed", "incomplete for n2.")
    (witness.machine / "down").unlink()
    for program, script, text in (("date", "echo 86400", "not be valid by its clock"), ("mv", "exit 1", "cannot replace")):
        (witness.machine / "bin" / program).write_text(f"#!/bin/sh\n{script}\n")
        (witness.machine / "bin" / program).chmod(0o755)
        c.expect(1, renew + " n2", text)
        (witness.machine / "bin" / program).unlink()
    c.expect(1, f"rqctl init --dir other n2={witness.address()} unused=192.0.2.1 && {renew} --dir other n2", "not from this directory's CA")
    c.check(all(path.read_bytes() == text for path, text in before.items()), "a failed renewal has changed a file")

    (witness.machine / "cut").touch()
    c.expect(0, renew, "n1 serves new", "n2 serves new")
    c.check(not (witness.machine / "cut").exists(), "no tunnel was opened")
    full.wait_ready()
    for node in members:
        changed = c.files("etc/rq/credentials/*/node.pem", node.machine) | c.files("etc/rq/credentials/*/http-cert.pem", node.machine)
        c.check(all(text == (c.directory / node.node_id / path.name).read_bytes() != before.get(path) for path, text in changed.items()),
                f"the files of {node.node_id} differ from their copies")
        c.check({path.stat().st_mode & 0o777 for path in node.machine.glob(installed)} == {0o600}, "a mode has changed")

    # The old procedure left a directory with other keys. And somebody has installed a certificate of another CA.
    c.expect(0, f"cp other/n2/http-*.pem {witness.machine}/etc/rq/credentials/gateway/ && rm cluster/n2/*.pem && cp other/n2/node*.pem cluster/n2/")
    c.expect(0, renew + " n2", "from another CA, and stays")
    c.expect(0, f"cmp other/n2/http-cert.pem {witness.machine}/etc/rq/credentials/gateway/http-cert.pem")


def init_writes_what_clients_accept(c):
    c.expect(0, "rqctl init n1=[2001:db8::1] n2=db2.example:5001", "scp -r cluster/n1 'root@[2001:db8::1]:'", "-H '[2001:db8::1]:4001'")
    c.check("http-addr = :5001\n" in (c.directory / "n2/rq.conf").read_text() and "raft-addr = :5002\n" in (c.directory / "n2/rq.conf").read_text(),
            "a node with a host name listens on one address family")
    c.expect(0, "openssl verify -x509_strict -CAfile cluster/clients-ca.pem -verify_ip 2001:db8::1 cluster/n1/http-cert.pem")
    c.expect(0, "rm -r cluster/n1 cluster/n2; rqctl node add n2=db2.example:5001", "cluster of one", RENEW)
    c.check(all(end - begin + 1 == 825 * DAY for begin, end in map(dates, (c.directory / "n2/node.pem", c.directory / "n2/http-cert.pem"))), "825 days")


def an_advertised_address_of_the_other_family_is_reported(c):
    node = c.node("n1", start=False)
    flags = ["-http-adv-addr", f"[::1]:{node.http_port}", "-raft-adv-addr", f"[::1]:{node.raft_port}"]
    node.command[1:1] = flags
    node.start()
    texts = [f"resolves only to IPv6, but -{kind}-addr 127.0.0.1:" for kind in ("http", "raft")] + [f"or to :{node.raft_port} for all addresses"]
    c.check(all(node.log_says(text) for text in texts), "the log has no warning")
    c.expect(None, "rqd doctor --quick " + " ".join(node.command[1:]), *texts)


if __name__ == "__main__":
    sys.exit(cases.main([no_request_fails, expired_certificates_are_named_and_renewed, a_cut_handshake_is_repeated, the_ca_of_a_single_node_expires,
                         an_expired_client_certificate_is_named, packaged_nodes_are_reached_through_ssh, init_writes_what_clients_accept,
                         an_advertised_address_of_the_other_family_is_reported], Operator, cases.arguments(__doc__).parse_args()))
