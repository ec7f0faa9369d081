#!/usr/bin/env python3
"""The packages' programs and the tarball's one file run with the oldest glibc in packaging/systems, and with OpenSSL 3.0. The libraries come from conda-forge."""

import glob
import os
import pathlib
import platform
import re
import subprocess
import sys
import tarfile
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../system"))
import cases
from conda_programs import find_program
from rqnode import HANG, free_port

VERSIONS = re.findall(r"^\w.* (?:deb|rpm) +(2\.\d+)", pathlib.Path(cases.ROOT, "packaging/systems").read_text(), re.M)
GLIBC = min(VERSIONS, key=lambda version: int(version[2:]))
PACKAGES = f"sysroot_linux-64={GLIBC} openssl=3.0 libcurl libzlib libxcrypt libsystemd0"
LOADER = "/lib64/ld-linux-x86-64.so.2"


def with_old_libraries(root):
    """Words before a command. The launcher starts its services by path, so the loader itself must be replaced."""
    glibc = root / "x86_64-conda-linux-gnu/sysroot/lib64"
    script = f'mount --bind "$0/ld-linux-x86-64.so.2" {LOADER} && export LD_BIND_NOW=1 LD_LIBRARY_PATH="$0:$1" && shift && exec "$@"'
    return ["unshare", "-rm", "sh", "-c", script, str(glibc), str(root / "lib")]


def run_the_guide(c, rqd):
    """With TLS, hashed passwords, host names, a backup and the proxy, so that each library is used."""
    c.args.rqd = rqd
    prefix, port, front = with_old_libraries(c.args.libraries), free_port(2), free_port()
    programs = pathlib.Path(c.args.rqd).parent
    node, proxy = c.node("n1", start=False), c.node("proxy", start=False, ports=(front, 0))

    def run(program, *words, **variables):
        done = subprocess.run([*prefix, programs / program, *words], cwd=node.work_dir, env=os.environ | variables, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=2 * HANG, check=False)
        c.need(done.returncode == 0, f"{program} {words}: {done.stdout}{done.stderr}")
        return done.stdout

    for program in programs.iterdir():
        run(program.name, "--version")
    run("rqctl", "init", "--secure", f"n1=localhost:{port}")
    cluster = pathlib.Path(node.work_dir, "cluster")
    (cluster / "backups").mkdir()
    (cluster / "backup.json").write_text('{"type": "file", "interval": "1h", "sub": {"dir": "%s/backups", "name": "db.sqlite.gz"}}' % cluster)
    node.command = [*prefix, c.args.rqd, "-config", "cluster/n1/rq.conf", "-auto-backup", "cluster/backup.json", node.data_dir]
    node.start()
    run("rqctl", "install")
    token = run("rqctl", "database", "create", "shop", "--owner", "shop").split()[-1]
    proxy.command = [*prefix, programs / "rq-proxy", "-listen", proxy.address(), "-nodes", f"https://localhost:{port}", "-ca-cert", cluster / "clients-ca.pem",
                     "-user", "proxy", "-password-file", cluster / "rq-proxy/proxy.password"]
    proxy.start()
    proxy.wait_ready()
    said = run("rqsql", f"http://{proxy.address()}/databases/shop/", "CREATE TABLE t AS SELECT pow(6, 2) + 6 AS a; SELECT a FROM t", RQSQL_TOKEN=token)
    c.check("42" in said, "the result: " + said)
    run("rqd", "backup-now", node.data_dir)
    run("rqd", "verify-backup", "cluster/backup.json")
    processes = node.members() + proxy.members()
    c.check({"rq-store", "rq-consensus", "rq-gateway", "rq-backup", "rq-proxy"} <= {p.comm for p in processes}, f"the processes: {processes}")
    for process in processes:
        mapped = set(re.findall(r"/\S+/lib[^/\s]+\.so\S*", pathlib.Path(f"/proc/{process.pid}/maps").read_text()))
        c.check(mapped and all(path.startswith(str(c.args.libraries)) for path in mapped), f"{process.comm} uses this system's libraries: {mapped}")


def the_packages_run(c):
    run_the_guide(c, c.args.packaged)


def the_one_file_runs(c):
    run_the_guide(c, c.args.one_file)


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("packages", help="a directory that packaging/build-packages has filled")
    args = parser.parse_args()
    openssl, why = find_program("openssl", PACKAGES, "RQ_TEST_OLD_OPENSSL", "glibc-" + GLIBC) if platform.machine() == "x86_64" else (None, "needs x86-64")
    if why is None and subprocess.run(["unshare", "-rm", "true"], check=False).returncode != 0:
        why = "needs a mount namespace"
    args.libraries = openssl and pathlib.Path(openssl).resolve().parents[1]
    with tempfile.TemporaryDirectory(dir=args.dir) as top:
        with tarfile.open(glob.glob(args.packages + "/*.tar.gz")[0]) as archive:
            archive.extraction_filter = getattr(tarfile, "data_filter", None)
            archive.extractall(top)
        args.one_file, = glob.glob(top + "/*/bin/rqd")
        for deb in glob.glob(args.packages + "/*.deb"):
            subprocess.run(["dpkg-deb", "-x", deb, top + "/deb"], check=True)
        for program in pathlib.Path(top, "deb/usr/bin").iterdir():
            program.rename(pathlib.Path(top, "deb/usr/sbin", program.name))
        args.packaged = top + "/deb/usr/sbin/rqd"
        return cases.main([the_packages_run, the_one_file_runs], cases.Case, args, lambda _: why)


if __name__ == "__main__":
    sys.exit(main())
