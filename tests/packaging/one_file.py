#!/usr/bin/env python3
"""The one file (--rqd): what it needs, its links, replacing it on disk, and a secure cluster in a root with only glibc."""

import base64
import json
import os
import pathlib
import re
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile

sys.path[:0] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), place) for place in ("../system", "../bench")]
import cases
from cluster_nodes import execute, query, wait_for
from object_server import ObjectServer
from rqnode import HANG, free_port, send_signal

ROOT = pathlib.Path(cases.ROOT)
PROGRAMS = {"rqd", "rqctl", "rqsql", "rq-proxy", "rq-consensus", "rq-store", "rq-gateway", "rq-backup", "rq-discovery", "rq-cdc", "rqd-doctor"}
GLIBC = {"libc.so.6", "libm.so.6", "libresolv.so.2", "ld-linux-x86-64.so.2", "ld-linux-aarch64.so.1"}
CA_BUNDLES = {"Debian": "etc/ssl/certs/ca-certificates.crt", "Fedora": "etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
              "SUSE": "etc/ssl/ca-bundle.pem", "Alpine": "etc/ssl/cert.pem", "RHEL": "etc/pki/tls/certs/ca-bundle.crt"}
ENTER = ('mount --rbind /proc "$0/proc" && mount --rbind /dev "$0/dev" && '
         'exec env -u SSL_CERT_FILE -u SSL_CERT_DIR TMPDIR=/tmp HOME=/site AWS_EC2_METADATA_DISABLED=true unshare --root "$0" --wd /site "$@"')


class Case(cases.Case):
    """Has a directory of its own, with an awkward name."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.top = pathlib.Path(tempfile.mkdtemp(prefix="rq one $file%-", dir=self.args.dir)).resolve()

    def copy(self, name):
        path = self.top / name
        path.parent.mkdir(parents=True, exist_ok=True)
        return pathlib.Path(shutil.copy(self.args.rqd, path))

    def run(self, *words, code=0, **variables):
        done = subprocess.run(words, cwd=self.top, env=os.environ | variables, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=4 * HANG, check=False)
        self.need(code in (None, done.returncode), f"{words[-8:]} exits with {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def end(self, failed):
        super().end(failed)
        shutil.rmtree(self.top)


class TlsObjectServer(ObjectServer):
    def __init__(self, directory, certificate, key):
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(certificate, key)
        super().__init__(directory)

    def get_request(self):
        connection, address = super().get_request()
        return self.context.wrap_socket(connection, server_side=True, do_handshake_on_connect=False), address


def it_is_small_and_needs_only_glibc(c):
    size = os.path.getsize(c.args.rqd)
    c.check(size < 20_000_000, f"its size is {size}")
    needed = set(re.findall(r"\(NEEDED\).*\[(.*)\]", c.run("readelf", "-dW", c.args.rqd)))
    c.check("libc.so.6" in needed and needed <= GLIBC, f"it needs {needed}")
    versions = set(re.findall(r"Name: (\S+)", c.run("readelf", "-VW", c.args.rqd)))
    c.check(versions and all(re.fullmatch(r"GLIBC_2\.([0-9]|[12][0-9]|3[0-4])(\.\d+)?", v) for v in versions), f"it needs {sorted(versions)}")
    exported = [line.split()[-1] for line in c.run("readelf", "--dyn-syms", "-W", c.args.rqd).splitlines() if " FUNC " in line and " UND " not in line]
    foreign = [name for name in exported if not name.startswith("sqlite3_")]
    c.check("sqlite3_open" in exported and not foreign, f"an extension's own libraries would get these functions: {foreign[:10]}")


def links_make_it_each_program(c):
    file = c.copy("bin/rqd-download")
    for _ in range(2):
        c.run(file, "links")
    moved = file.parent.rename(c.top / "moved")
    c.need({path.name for path in moved.iterdir()} == PROGRAMS | {file.name}, f"the links: {os.listdir(moved)}")
    for name in PROGRAMS:
        said = c.run(moved / name, "--help")
        c.check(name.replace("rqd-", "rqd ") in said.partition("\n\n")[0], f"{name} --help: {said[:200]}")
    other = c.top / "other"
    c.check("Name an existing directory" in c.run(moved / "rqd", "links", other, code=1), "a missing directory")
    other.mkdir()
    (other / "rqsql").write_text("another program")
    (other / "rqctl").symlink_to("nowhere")
    said = c.run(moved / "rqd", "links", other, code=1)
    c.check("rqsql exists" in said and "rqctl exists" in said, "the conflicts: " + said)
    c.check(len(os.listdir(other)) == 2 and (other / "rqsql").read_text() == "another program", "it changed a directory with other programs")
    for path in list(other.iterdir()):
        path.unlink()
    c.run(moved / "rqd", "links", "other")
    c.check(all((other / name).samefile(moved / file.name) for name in PROGRAMS), f"links elsewhere: {os.listdir(other)}")


def a_data_directory_named_links_still_runs(c):
    file, node = c.copy("rqd"), c.node("n1", start=False)
    os.mkdir(os.path.join(node.work_dir, "links"))
    node.command = ["env", "RQ_HTTP_ADDR=" + node.address(), "RQ_RAFT_ADDR=" + node.raft_address(), file, "links"]
    node.start()
    node.wait_ready()
    c.check(os.path.isdir(os.path.join(node.work_dir, "links/store")) and os.listdir(c.top) == ["rqd"], "it is not the data directory")


def a_node_survives_replacing_the_file(c):
    file, node = c.copy("rqd"), c.node("n1", start=False)
    node.command[0] = file
    node.start()
    node.wait_ready()
    execute(node, "CREATE TABLE t AS SELECT 42 AS a")
    shutil.copy("/bin/false", c.top / "new")
    (c.top / "new").rename(file)
    old = [p for p in node.members() if p.comm != "rqd"]
    for process in old:
        send_signal(process, signal.SIGKILL)
    wait_for("new services", HANG, lambda: len({p.pid for p in node.members()} - {p.pid for p in old}) == 4)
    node.wait_ready()
    c.check(query(node, "SELECT a FROM t") == [(42,)], "the row is missing")
    names = {(p.comm, pathlib.Path(f"/proc/{p.pid}/cmdline").read_text().split("\0")[0]) for p in node.members()}
    c.check(names == {("rqd", str(file)), *((name, name) for name in ("rq-consensus", "rq-store", "rq-gateway"))}, f"ps shows {names}")


def make_root(c):
    """The file has no links next to it. Returns the words before a command that runs in the root."""
    c.copy("opt/rqd")
    for name in ("proc", "dev", "tmp", "site", "bin"):
        (c.top / name).mkdir()
    for library in re.findall(r"(/\S+) \(0x", c.run("ldd", c.args.rqd)):
        c.need(os.path.basename(library) in GLIBC, library + " is not part of glibc")
        (c.top / library[1:]).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(library, c.top / library[1:])
    prefix = ["unshare", "-rm", "sh", "-c", ENTER, str(c.top)]
    c.run(*prefix, "/opt/rqd", "links", "/bin")
    return prefix


def install_ca(c, system, certificate):
    shutil.rmtree(c.top / "etc", ignore_errors=True)
    (c.top / CA_BUNDLES[system]).parent.mkdir(parents=True)
    shutil.copy(certificate, c.top / CA_BUNDLES[system])


def start_s3(c):
    """Returns the server, whose certificate is from the CA of the cluster's clients."""
    (c.top / "bucket").mkdir()
    server = TlsObjectServer(c.top / "bucket", c.top / "site/cluster/n1/http-cert.pem", c.top / "site/cluster/n1/http-key.pem")
    (c.top / "site/s3.json").write_text(json.dumps({"version": 1, "type": "s3", "interval": "24h", "verify": False, "sub": {
        "endpoint": f"https://127.0.0.1:{server.server_port}", "region": "us-east-1", "bucket": "backups", "path": "db.sqlite.gz",
        "force_path_style": True, "access_key_id": "test", "secret_access_key": "test"}}))
    return server


def start_in_root(c, prefix, name, *words):
    node = c.node(name, start=False)
    node.command = [*prefix, *words]
    node.start()
    return node


def load_csv(c, prefix, encoding, text, *url, code=0):
    (c.top / "site/in.csv").write_bytes(f"{text}\n".encode({"latin1": "cp1252"}.get(encoding, encoding)))
    return c.run(*prefix, "/bin/rqsql", *url, f".import in.csv words header=no encoding={encoding}", code=code)


def a_secure_cluster_runs_with_only_glibc(c):
    prefix, work = make_root(c), c.top / "site"
    ports = [free_port(2) for _ in range(3)]
    c.run("cc", "-shared", "-fPIC", "-o", work / "rot13.so", ROOT / "tests/unit/store/extension/rot13.c")
    c.run(*prefix, "/bin/rqctl", "init", "--secure", *(f"n{i}=127.0.0.1:{port}" for i, port in enumerate(ports, 1)))
    c.check('"$' in (work / "cluster/users.json").read_text(), "the passwords are not hashed")
    server, ca = start_s3(c), work / "cluster/clients-ca.pem"
    install_ca(c, "RHEL", ca)
    flags = {n: ["-config", f"cluster/{n}/rq.conf", "-extensions-path", "/site/rot13.so", "-auto-backup", "s3.json", n] for n in ("n1", "n2", "n3")}
    nodes = [start_in_root(c, prefix, n, "/opt/rqd", *flags[n]) for n in flags]
    c.run(*prefix, "/bin/rqctl", "install")
    c.run(*prefix, "/bin/rqsql", "CREATE TABLE words(w TEXT); CREATE TABLE t(v); INSERT INTO t VALUES(rot13('Hello'))")
    load_csv(c, prefix, "latin1", "Zoë 5 €")
    load_csv(c, prefix, "utf-16", "Clef 𝄞")
    c.check("iconv" in load_csv(c, prefix, "koi8-r", "мир", code=1), "KOI8-R without gconv modules")
    for node in nodes:
        names = sorted(p.comm for p in node.members())
        c.check(names == ["rq-backup", "rq-consensus", "rq-gateway", "rq-store", "rqd"], f"the processes: {names}")

    token = c.run(*prefix, "/bin/rqctl", "database", "create", "shop", "--owner", "shop", "--json")
    token = re.search(r'"(?:token|secret)": ?"([^"]{20,})"', token)[1]
    proxy = c.node("proxy", start=False)
    proxy.command = [*prefix, "/bin/rq-proxy", "-listen", proxy.address(), "-nodes", ",".join(f"https://127.0.0.1:{port}" for port in ports),
                     "-user", "proxy", "-password-file", "cluster/rq-proxy/proxy.password"]
    proxy.start()
    proxy.wait_ready()
    said = c.run(*prefix, "/bin/rqsql", f"http://{proxy.address()}/databases/shop/", "SELECT rot13('Uryyb')", RQSQL_TOKEN=token)
    c.check("Hello" in said, "through a proxy that trusts the system's CAs: " + said)
    said = c.run(*prefix, "/opt/rqd", "doctor", *flags["n1"], code=None)
    c.check(all(re.search(rf"^OK +{check} ", said, re.M) for check in ("start", "running", "certificates", "backup")), "the doctor: " + said)

    for name in flags:
        c.run(*prefix, "/opt/rqd", "backup-now", name, code=None)
    c.need(server.arrivals, "no backup has arrived")
    for node in nodes:
        c.check(node.stop() == 0, node.node_id + " doesn't stop cleanly")
    for system in CA_BUNDLES:
        install_ca(c, system, ca)
        c.run(*prefix, "/opt/rqd", "restore", "--from", "s3.json", "--database", "default", "--to", system + ".db")
    c.run(*prefix, "/opt/rqd", "restore", "--from", "s3.json", "restored")
    install_ca(c, "RHEL", work / "cluster/nodes-ca.pem")
    c.check("certificate" in c.run(*prefix, "/opt/rqd", "restore", "--from", "s3.json", "--all", "--to", "other.tar", code=1), "S3 with another CA")
    server.shutdown()

    modules = f"/usr/lib/{os.uname().machine}-linux-gnu/gconv"
    shutil.copytree(modules, c.top / modules[1:])
    node, password = c.node("n1", start=False), (work / "cluster/admin.password").read_text().strip()
    node.headers = {"Authorization": "Basic " + base64.b64encode(f"admin:{password}".encode()).decode()}
    node.command = [*prefix, "/opt/rqd", *node.command[1:-1], "-auth", "cluster/users.json", "restored"]
    node.start()
    node.wait_ready()
    load_csv(c, prefix, "koi8-r", "мир", f"http://admin:{password}@{node.address()}/")
    rows = query(node, "SELECT v FROM t UNION ALL SELECT w FROM words")
    c.check(rows == [("Uryyb",), ("Zoë 5 €",), ("Clef 𝄞",), ("мир",)], f"the restored rows, and one loaded with gconv modules: {rows}")


def arm64_runs_under_emulation(c):
    """binfmt_misc lets the file execute itself. Since Linux 6.7, a user namespace can have its own."""
    emulator, sysroot = shutil.which("qemu-aarch64-static"), pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "rq/arm64-sysroot")
    rule = r":arm64:M:18:\xb7\x00::" + emulator + ":PF"
    script = 'mount -t binfmt_misc none /proc/sys/fs/binfmt_misc && printf %s "$0" >/proc/sys/fs/binfmt_misc/register && exec "$@"'
    node = c.node("n1", start=False, prefix=["unshare", "-rm", "sh", "-c", script, rule, "env", f"QEMU_LD_PREFIX={sysroot}"])
    node.start()
    node.wait_ready(300)
    execute(node, "CREATE TABLE t AS SELECT pow(6, 2) + 6 AS a")
    c.check(query(node, "SELECT a FROM t") == [(42,)], "the row is missing")
    c.check(node.stop() == 0, "it doesn't stop cleanly")


def why_skipped(test):
    if test in (a_secure_cluster_runs_with_only_glibc, arm64_runs_under_emulation):
        script = "mount -t binfmt_misc none /proc/sys/fs/binfmt_misc" if test is arm64_runs_under_emulation else "true"
        if subprocess.run(["unshare", "-rm", "sh", "-c", script], check=False).returncode != 0:
            return "needs a user namespace, and for arm64 Linux 6.7"
    return None


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--arm64", action="store_true", help="the file is for arm64, and is emulated")
    args = parser.parse_args()
    tests = [arm64_runs_under_emulation] if args.arm64 else [
        links_make_it_each_program, a_data_directory_named_links_still_runs, a_node_survives_replacing_the_file, a_secure_cluster_runs_with_only_glibc]
    return cases.main([it_is_small_and_needs_only_glibc, *tests], Case, args, why_skipped)


if __name__ == "__main__":
    sys.exit(main())
