#!/usr/bin/env python3
"""rqctl start and stop, init --backup, --save-token and rq-proxy -config, on one machine. The S3 case needs moto."""

import json
import os
import pathlib
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import wait_for
from rqnode import HANG, free_port


class Operator(cases.Case):
    def __init__(self, name, args, tally):
        super().__init__(name, args, tally)
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="rqtest-a $b #c-", dir=args.dir))
        self.cluster = self.root / "cluster"
        self.ports, self.proxy = [free_port(2) for _ in range(3)], f"127.0.0.1:{free_port(1)}"
        self.children = []
        self.env = {name: value for name, value in os.environ.items() if not name.startswith(("RQ", "AWS_", "GOOGLE_"))}
        self.env |= {"HOME": str(self.root), "RQ_PROXY_LISTEN": self.proxy, "AWS_EC2_METADATA_DISABLED": "true", "no_proxy": "*"}

    def words(self, line):
        program, *words = shlex.split(line)
        return [pathlib.Path(self.args.rqd).with_name(program), *words]

    def run(self, line, **environment):
        return subprocess.run(self.words(line), cwd=self.root, env=self.env | environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, start_new_session=True, timeout=300, check=False)

    def expect(self, code, text, line, **environment):
        done = self.run(line, **environment)
        self.check(done.returncode == code and text in done.stdout + done.stderr, f"{line}: {done}")
        return done.stdout + done.stderr

    def spawn(self, words, **more):
        self.children.append(subprocess.Popen(words, **{"cwd": self.root, "env": self.env, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL} | more))
        return self.children[-1]

    def init(self, options="--secure", count=3, **environment):
        nodes = " ".join(f"n{i + 1}=127.0.0.1:{port}" for i, port in enumerate(self.ports[:count]))
        return self.expect(0, "rqctl start", f"rqctl init {options} {nodes}", **environment)

    def shop(self):
        self.expect(0, "Saved", "rqctl database create shop --owner shop --save-token shop.token")
        self.sql("CREATE TABLE t(x)")

    def sql(self, statement):
        return self.expect(0, "", f"rqsql -list -noheader --token-file shop.token http://{self.proxy}/databases/shop/ {shlex.quote(statement)}")

    def pids(self):
        return {lock.parts[-3]: int(lock.read_text()) for lock in self.cluster.glob("*/data/rqd.lock")}

    def edit(self, change):
        plan = json.loads((self.cluster / "backup.json").read_text())
        change(plan)
        (self.cluster / "backup.json").write_text(json.dumps(plan))

    def end(self, failed):
        for child in self.children:
            child.kill()
            child.wait()
        self.run("rqctl stop")
        if failed:
            print(f"data of {self.name}: {self.root}")
        else:
            shutil.rmtree(self.root)


def is_open(port):
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) == 0


def a_cluster_starts_and_stops(c):
    c.init()
    both = [threading.Thread(target=c.expect, args=(0, "Access control is enabled", "rqctl start")) for _ in range(2)]
    for thread in both:
        thread.start()
    for thread in both:
        thread.join()
    c.shop()
    before = c.pids()
    c.check("Starting" not in c.expect(0, "already running", "rqctl start") and c.pids() == before, "a repeat has started something")
    for turn, how in enumerate(("--leader --kill", "--leader", "--kill --leader")):
        (leader,) = (line.split()[1] for line in c.run("rqctl nodes").stdout.splitlines() if " leader " in line)
        c.expect(0, f"the leader, {leader}.", f"rqctl stop {how}")
        c.check(not is_open(c.ports[int(leader[1]) - 1]), f"{leader} still listens")
        c.sql(f"INSERT INTO t VALUES({turn})")
        c.check(c.expect(0, f"Starting {leader}", "rqctl start").count("Starting") == 1, "more than the leader was started")
    c.expect(1, "has no node n4", "rqctl stop n1 n4")
    c.expect(2, "needs a node's name", "rqctl stop --kill")
    c.expect(0, "", "rqctl status")
    c.expect(0, "Stopped the proxy", "rqctl stop")
    c.check(not any(map(is_open, [*c.ports, int(c.proxy.split(":")[1])])), "a port is still open")
    c.expect(1, "nothing was stopped", "rqctl stop --leader")
    c.expect(1, "n1 is not ready", "rqctl start n1 --wait 3s")
    c.expect(0, "", "rqctl start")
    c.check(c.sql("SELECT group_concat(x) FROM t").strip() == "0,1,2", "rows are missing after the restart")
    c.expect(0, "To retire it", "rqctl node remove n3 --yes")
    c.check(all(str(c.ports[2]) not in (c.cluster / name).read_text() for name in ("admin.profile", "rq-proxy/app.conf")), "n3 is still listed")


def only_its_own_processes_are_signalled(c):
    c.init(count=1)
    by_hand = c.spawn(c.words("rqd -config cluster/n1/rq.conf cluster/n1/data"))
    c.expect(0, "", "rqctl install")
    c.check("Starting n1" not in c.expect(0, "", "rqctl start"), "a running node was started again")
    c.expect(0, "Stopped n1", "rqctl stop")
    c.check(by_hand.wait(HANG) == 0, "the node that was started by hand has not stopped in order")
    stranger = c.spawn(["sleep", "1000"])
    for lock in ("n1/data/rqd.lock", "proxy.lock"):  # as after a reboot
        (c.cluster / lock).write_text(f"{stranger.pid}\n")
    c.expect(0, "Not running: n1", "rqctl stop")
    c.expect(0, "Starting the proxy", "rqctl start")
    holder = (c.cluster / "proxy.lock").read_text()
    (c.cluster / "proxy.lock").write_text(f"{stranger.pid}\n")
    c.expect(1, "in another container", "rqctl stop proxy")
    (c.cluster / "proxy.lock").write_text(holder)
    c.check(stranger.poll() is None, "another process was signalled")


def a_failed_start_says_why(c):
    c.init(count=1)
    for port, name in ((c.ports[0], "n1"), (int(c.proxy.split(":")[1]), "proxy")):
        with socket.create_server(("127.0.0.1", port)):
            c.check(f"{name} did not start" in c.expect(1, "already in use", "rqctl start"), f"{name} is not named")
    shutil.copy(c.cluster / "nodes-ca.pem", c.cluster / "rq-proxy/clients-ca.pem")
    c.expect(1, "reaches no leader", "rqctl start proxy --wait 2s")
    c.expect(0, "", "rqctl stop")
    with open(c.cluster / "n1/rq.conf", "a") as f:
        f.write("no-such-setting = 1\n")
    c.expect(1, "no-such-setting", "rqctl start")
    c.expect(1, "Run this where rqctl init ran", "rqctl start --dir elsewhere")


def a_cluster_without_users(c):
    c.init("", count=1)
    c.check("proxy" not in c.expect(0, "n1 is ready", "rqctl start"), "it has a proxy")
    c.expect(1, "only rqctl init --secure", "rqctl start proxy")
    c.expect(0, "Stopped the leader, n1", "rqctl stop --leader")


def a_token_goes_to_a_private_file(c):
    c.init(count=1)
    c.expect(0, "", "rqctl start")
    said = c.expect(0, "", "rqctl database create shop --owner shop --save-token shop.token")
    token = (c.root / "shop.token").read_text()
    c.check(token.strip() not in said and (c.root / "shop.token").stat().st_mode & 0o777 == 0o600, f"it is not private: {said}")
    c.check(c.sql("SELECT 42").strip() == "42", "the token does not work")
    for path, why in (("shop.token", "exists"), ("missing/t", "cannot create"), ("''", "cannot create")):
        c.expect(1, why, f"rqctl database create blog --owner blog --save-token {path}")
    c.check("blog" not in c.expect(0, "", "rqctl database list") and (c.root / "shop.token").read_text() == token, "a refusal has had an effect")
    c.expect(1, "shop", "rqctl database create shop --owner other --save-token other.token")
    c.check(not (c.root / "other.token").exists(), "an empty file is left")
    c.expect(2, "needs --owner", "rqctl database create blog --save-token t")
    c.expect(2, "--json", "rqctl --json database create blog --owner blog --save-token t")
    c.expect(0, "Saved", "rqctl token create shop --expires 1d --save-token second.token")
    c.expect(0, "42", "rqsql --token-file second.token --database shop 'SELECT 42'")


def the_proxy_reads_its_file(c):
    c.init(count=1)
    c.expect(0, "", "rqctl start n1")
    moved = shutil.move(c.cluster / "rq-proxy", c.root / "moved")
    config = pathlib.Path(moved, "app.conf")
    text = config.read_text()
    del c.env["RQ_PROXY_LISTEN"]
    config.write_text(text + f"RQ_PROXY_LISTEN=0.0.0.0:1\nRQ_PROXY_LISTEN={c.proxy}\n")
    c.spawn(c.words(f"rq-proxy -config {shlex.quote(str(config))}"), cwd="/")
    wait_for("the proxy", HANG, lambda: is_open(int(c.proxy.split(":")[1])))
    c.shop()
    check = "rq-proxy --check-config -config moved/app.conf"
    for variant in ("\ufeff" + text.replace("\n", "\r\n"), text.replace("/etc/rq-proxy/", ""), text.replace("=proxy", ' = "proxy" '),
                    "; a comment\nSSL_CERT_DIR=/none\n" + text.rstrip()):
        config.write_text(variant)
        c.expect(0, "valid", check)
    for line, why in (("RQ_PROXY_TIMEOUTS=1s", "no flag has this variable"), ("timeout = 1s", "only a variable's name"),
                      ("export RQ_PROXY_USER=a", "only a variable's name"), ("secret", "write NAME=VALUE"),
                      ("RQ_PROXY_PASSWORD='secret", "closing quote"), ("RQ_PROXY_PASSWORD=secret\\", "backslash")):
        config.write_text(f"\n{line}\n{text}")
        said = c.expect(78, why, check)
        c.check("app.conf, line 2" in said and "secret" not in said, said)
    config.write_text(text + "RQ_PROXY_TIMEOUT=never\n")
    c.expect(78, "never", check)
    c.expect(0, "valid", check + " -timeout 1s")
    c.expect(0, "valid", check, RQ_PROXY_TIMEOUT="1s")
    c.expect(78, "cannot read moved:", "rq-proxy -config moved")


def backups_are_added_and_changed(c):
    c.init()
    c.expect(0, "", "rqctl start")
    c.shop()
    (c.cluster / "backup.json").write_text("a copy that somebody keeps here")
    c.check("backup" not in c.expect(0, "", "rqctl install"), "a file that init has not written was used")
    c.expect(1, "exists", "rqctl init --backup first")
    (c.cluster / "backup.json").unlink()
    c.expect(0, "rqctl install", "rqctl init --backup first")
    c.expect(0, "", "rqctl stop n3")
    before = c.pids()
    c.expect(1, "only while all voters are ready", "rqctl install n1 n2 --wait 2s")
    c.check(c.pids() == before, "a node was restarted without a spare vote")
    written, stop = [], threading.Event()

    def write():
        while not stop.is_set():
            written.append(c.sql("INSERT INTO t VALUES(1)"))
    writer = threading.Thread(target=write)
    writer.start()
    said = c.expect(0, "first backup", "rqctl start")
    stop.set()
    writer.join()
    c.check(said.count("Restarting") == 2 and list(c.root.glob("first/*db.sqlite.gz")), said)
    c.expect(0, "", "rqctl backups restore shop --as copy")
    c.expect(0, f"{len(written)}\n", "rqsql -list -noheader --database copy 'SELECT count(*) FROM t'")
    admin = (c.cluster / "admin.password").read_text().strip()
    c.expect(0, "To undo this: rqctl backups restore copy --to-index", f"rqctl -H http://{c.proxy} -u admin:{admin} backups restore copy --yes")
    before = c.pids()
    c.check("backup" not in c.expect(0, "", "rqctl install"), "an unchanged plan was tested again")
    c.edit(lambda plan: plan.update(continous=True))
    c.expect(1, "continous", "rqctl install")
    (c.root / "file").touch()
    c.edit(lambda plan: (plan.pop("continous"), plan["sub"].update(dir=plan["sub"]["dir"].replace("first", "file/below"))))
    for _ in range(2):
        c.expect(1, "backup.json", "rqctl install")
    c.edit(lambda plan: plan["sub"].update(dir=plan["sub"]["dir"].replace("file/below", "second")))
    c.expect(0, "are untested", "rqctl install n1")
    c.expect(0, "first backup", "rqctl install")
    c.check(list(c.root.glob("second/*db.sqlite.gz")) and c.pids() == before, "the new directory is not used, or a node has restarted")


def backups_go_to_s3(c):
    endpoint = f"http://127.0.0.1:{(port := free_port(1))}"
    c.spawn([sys.executable, "-m", "moto.server", "-H", "127.0.0.1", "-p", str(port)])
    wait_for("the object store", HANG, lambda: is_open(port))
    c.init("--secure --backup s3://backups//prod/", count=1, AWS_ENDPOINT_URL=endpoint, AWS_ACCESS_KEY_ID="id", AWS_SECRET_ACCESS_KEY='a$b"c')
    plan = c.cluster / "backup.json"
    c.check(json.loads(plan.read_text())["sub"]["secret_access_key"] == 'a$$b"c' and plan.stat().st_mode & 0o777 == 0o600, plan.read_text())
    c.expect(1, "its backups do not work", "rqctl start")
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    direct.open(urllib.request.Request(endpoint + "/backups", method="PUT"), timeout=HANG).close()
    c.expect(0, "first backup", "rqctl start")
    with direct.open(endpoint + "/backups", timeout=HANG) as listing:
        c.check(b"<Key>prod/" in listing.read(), "the bucket has no backup under the prefix")


def wrong_destinations_create_nothing(c):
    (c.root / "broken.json").write_text('{"type": "file",\n "sub": }')
    (c.root / "relative.json").write_text('{"type": "s3", "sub": {}, "encryption_key_file": "backup.key"}')
    (c.root / "other.json").write_text("[]")
    for destination, why in (("''", "takes a directory"), ("s3:bucket", "takes a directory"), ("s3://", "takes a directory"),
                             ("https://store.example/bucket", "takes a directory"), ("s3://id:secret@bucket", "AWS_ACCESS_KEY_ID"),
                             ("n0=10.0.0.9", "takes a directory"), ("'~/backups'", "takes a directory"), ("missing.json", "missing.json"),
                             ("broken.json", "broken.json:2"), ("other.json", "not a backup configuration"), ("backups", "absolute path"),
                             ("relative.json", "absolute path"),
                             ("/var/tmp/backups", "sandbox"), ("/tmp", "sandbox"), ("'/srv/a\"b'", "quotes")):
        said = c.expect(1, why, f"rqctl init --secure --backup {destination} n1=10.0.0.1 n2=10.0.0.2")
        c.check("secret" not in said and not c.cluster.exists(), f"{destination}: {said}")
    c.expect(1, "Run this where rqctl init ran", "rqctl init --backup /srv/backups")
    c.expect(2, "too few arguments", "rqctl init")
    said = c.expect(0, "no permanent AWS key", "rqctl --json init --backup s3://b n1=10.0.0.1",
                    AWS_ACCESS_KEY_ID="id", AWS_SECRET_ACCESS_KEY="secret", AWS_SESSION_TOKEN="temporary")
    c.check(json.loads(said.splitlines()[0])["next"][0] == "rqctl install" and "secret" not in (c.cluster / "backup.json").read_text(), said)
    c.expect(1, "name no nodes", "rqctl init --backup gs://b n1=10.0.0.1")


TESTS = [a_cluster_starts_and_stops, only_its_own_processes_are_signalled, a_failed_start_says_why, a_cluster_without_users,
         a_token_goes_to_a_private_file, the_proxy_reads_its_file, backups_are_added_and_changed, backups_go_to_s3,
         wrong_destinations_create_nothing]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, Operator, cases.arguments(__doc__).parse_args()))
