#!/usr/bin/env python3
"""The container image: three nodes by runc, each in a network namespace of its own; and packaging/container/compose.yaml by podman.

Root, skopeo, umoci, runc; podman-compose, netavark, aardvark-dns and iptables for the second part. The image is what packaging/container/build
has made: tests/system/operating/container.py --image rq.tar
"""

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../packaging"))
import cases
import cluster_net
import readme_example
from cluster_nodes import wait_for
from rqnode import Client, HttpFailure, Tally, exit_on_sigterm

MIB = 1 << 20
IMAGE_MIB_MAX = 60
USER = 10001


def run(*words, **more):
    return subprocess.run(words, capture_output=True, text=True, check=False, **more)


class Container:
    """One node: the image's own settings, a read-only root, a volume for /data, no privilege."""

    def __init__(self, layout, folder, network, number):
        self.name, self.number, self.network = "rqtest-%d-%d" % (os.getpid(), number), number, network
        self.bundle = os.path.join(folder, "bundle%d" % number)
        done = run("umoci", "unpack", "--image", layout, self.bundle)
        if done.returncode:
            raise OSError(done.stderr)
        self.data, self.log = os.path.join(folder, "data%d" % number), os.path.join(folder, "log%d" % number)
        os.mkdir(self.data)
        os.chown(self.data, USER, USER)
        self.process = None
        self.configure()

    def configure(self):
        hosts = ["%s:4002" % self.network.host(i) for i in range(3)]
        own = self.network.host(self.number)
        variables = {"RQ_NODE_ID": "n%d" % (self.number + 1), "RQ_RAFT_ADV_ADDR": own + ":4002", "RQ_HTTP_ADV_ADDR": own + ":4001",
                     "RQ_BOOTSTRAP_EXPECT": "3", "RQ_JOIN": ",".join(hosts)}
        path = os.path.join(self.bundle, "config.json")
        with open(path, encoding="utf-8") as f:
            config = json.load(f)
        process = config["process"]
        process["terminal"] = False
        process["env"] = [e for e in process["env"] if e.split("=")[0] not in variables] + ["%s=%s" % v for v in variables.items()]
        process["capabilities"], process["noNewPrivileges"] = {}, True
        config["root"]["readonly"] = True
        config["mounts"] = [m for m in config["mounts"] if m["destination"] not in ("/data", "/tmp", "/etc/resolv.conf")]
        config["mounts"] += [{"destination": "/data", "type": "none", "source": self.data, "options": ["bind", "rw", "nosuid"]},
                             {"destination": "/tmp", "type": "tmpfs", "source": "tmpfs", "options": ["nosuid", "nodev"]}]
        config["linux"]["namespaces"] = [n for n in config["linux"]["namespaces"] if n["type"] not in ("network", "user", "cgroup")]
        with open(path, "w", encoding="utf-8") as f:
            json.dump(config, f)

    def inside(self):
        """Words before a command that is to run in the node's network; "ip netns exec" would hide the control groups."""
        return ["nsenter", "--net=/run/netns/" + self.network.name(self.number)]

    def start(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([*self.inside(), "runc", "run", "--bundle", self.bundle, self.name],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def execute(self, *words):
        return run(*self.inside(), "runc", "exec", self.name, *words)

    def processes(self):
        """name -> (pid outside, uid)"""
        found = {}
        for pid in json.loads(run("runc", "ps", "--format", "json", self.name).stdout or "[]"):
            with open("/proc/%d/status" % pid, encoding="utf-8") as f:
                lines = dict(line.rstrip("\n").split(":\t", 1) for line in f if ":\t" in line)
            found[lines["Name"]] = (pid, int(lines["Uid"].split("\t")[0]), lines["State"][0])
        return found

    def ask(self, method, target, body=None):
        client = Client(4001, host=self.network.host(self.number))
        try:
            return client.request(method, target, body, {"Content-Type": "application/json"} if body else None)
        finally:
            client.close()

    def is_ready(self):
        try:
            return self.ask("GET", "/readyz").status == 200
        except HttpFailure:
            return False

    def end(self):
        run("runc", "delete", "--force", self.name)


def check(t, image, folder):
    layout = os.path.join(folder, "layout")
    subprocess.run(["skopeo", "copy", "--quiet", "oci-archive:" + image, "oci:%s:rq" % layout], check=True)    # this machine's architecture
    size = sum(blob.stat().st_size for blob in os.scandir(layout + "/blobs/sha256"))
    t.check(size <= IMAGE_MIB_MAX * MIB, "the image has %d MiB" % (size // MIB))
    network = cluster_net.Network(3)
    nodes = []
    try:
        for i in range(3):
            nodes.append(Container(layout + ":rq", folder, network, i))
        for node in nodes:
            node.start()
        for node in nodes:
            wait_for("node %d is ready" % node.number, 20, node.is_ready)
        t.check(nodes[0].ask("POST", "/db/execute", b'["CREATE TABLE t(a)","INSERT INTO t VALUES(1)"]').status == 200, "a write")
        t.check(b"[[1]]" in nodes[2].ask("GET", "/db/query?level=strong&q=SELECT%20a%20FROM%20t").body, "a read at another node")
        check_one(t, nodes[0])
    except cases.STOPS as e:
        t.check(False, "stopped: %s" % e)
    finally:
        if t.failed:
            for node in nodes:
                print(open(node.log, encoding="utf-8", errors="replace").read()[-1500:])   # pylint: disable=consider-using-with
        for node in nodes:
            node.end()


def check_one(t, node):
    processes = node.processes()
    t.check({"rqd", "rq-store", "rq-consensus", "rq-gateway"} <= set(processes), "its processes: %s" % processes)
    t.check(all(uid == USER for _, uid, _ in processes.values()), "none is root: %s" % processes)
    with open("/proc/%d/status" % processes["rqd"][0], encoding="utf-8") as f:
        t.check("NSpid:\t%d\t1\n" % processes["rqd"][0] in f.read(), "rqd is process 1")
    healthy = node.execute("curl", "-fsS", "-m", "3", "http://localhost:4001/readyz?noleader")
    t.check(healthy.returncode == 0, "the health check: %s%s" % (healthy.stdout, healthy.stderr))
    t.check(node.execute("rqctl", "status").returncode == 0, "rqctl status")
    t.check(node.execute("curl", "-sS", "-o", "/usr/x", "http://localhost:4001/readyz").returncode != 0, "its root can't be written to")
    os.kill(processes["rq-store"][0], signal.SIGKILL)
    wait_for("the store runs again", 30, lambda: node.processes().get("rq-store", processes["rq-store"])[0] != processes["rq-store"][0] and node.is_ready())
    t.check(all(state != "Z" for _, _, state in node.processes().values()), "nothing dead is left")
    with open(node.log, encoding="utf-8") as f:
        t.check("All services are running" in f.read(), "it logs to its standard output")
    run("runc", "kill", node.name, "TERM")
    t.check(node.process.wait(60) == 0, "it ends on SIGTERM: %s" % node.process.returncode)


# --- the compose file -------------------------------------------------------------------

CONTAINERS = """[containers]
default_ulimits = ["nofile=1024:4096", "nproc=1024:4096"]
[network]
network_backend = "netavark"
network_config_dir = "{0}/networks"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
runtime = "runc"
static_dir = "{0}/static"
tmp_dir = "{0}/tmp"
volume_path = "{0}/volumes"
"""
STORAGE = """[storage]
driver = "vfs"
graphroot = "{0}/graph"
runroot = "{0}/run"
"""
COMPOSE, MIRROR = (os.path.join(cases.ROOT, "packaging/container", name) for name in ("compose.yaml", "mirror.yaml"))


def check_compose(t, image, folder):
    """As docs/clusters.md says, with folders of podman's own. Its networks are in this program's namespace."""
    environment = dict(os.environ)
    for variable, name, text in (("CONTAINERS_CONF", "containers.conf", CONTAINERS), ("CONTAINERS_STORAGE_CONF", "storage.conf", STORAGE)):
        environment[variable] = os.path.join(folder, name)
        with open(environment[variable], "w", encoding="utf-8") as f:
            f.write(text.format(folder))

    def podman(*words, program="podman"):
        return run(program, *words, env=environment, timeout=180)

    def compose(*words):
        return podman("-f", COMPOSE, "-f", MIRROR, *words, program="podman-compose")

    def ask(port, method, target, body=None):
        client = Client(port)
        try:
            return client.request(method, target, body, {"Content-Type": "application/json"} if body else None)
        except HttpFailure:
            return None
        finally:
            client.close()

    loaded = podman("load", "-i", image)
    t.check(loaded.returncode == 0, "podman load: %s%s" % (loaded.stdout, loaded.stderr))
    started = compose("up", "-d")
    try:
        for port in (4001, 4011, 4021):
            wait_for("the node at port %d is ready" % port, 60, lambda p=port: getattr(ask(p, "GET", "/readyz"), "status", 0) == 200)
        t.check(ask(4001, "POST", "/db/execute", b'["CREATE TABLE t(a)","INSERT INTO t VALUES(1)"]').status == 200, "a write")
        t.check(b"[[1]]" in ask(4021, "GET", "/db/query?level=strong&q=SELECT%20a%20FROM%20t").body, "a read at another node")
        readme_example.check(t, "the image")
        mirror = podman("ps", "--quiet", "--filter", "name=mirror").stdout.strip()
        status = lambda: json.loads(podman("exec", mirror, "rqctl", "--json", "mirror", "status", "/data/app.db").stdout or "{}")
        wait_for("the mirror follows", 60, lambda: status().get("running") and status()["index"] > 0, 0.5)
    except cases.STOPS as e:
        t.check(False, "stopped: %s: %s%s" % (e, started.stdout[-2000:], started.stderr[-2000:]))
    finally:
        ended = compose("down", "--volumes")
        t.check(ended.returncode == 0 and podman("ps", "--all", "--quiet").stdout == "", "all are gone: %s" % ended.stderr[-500:])


def main():
    if "--image" not in sys.argv[1:-1]:
        print("usage: container.py --image FILE.tar", file=sys.stderr)
        return 2
    why = cluster_net.missing() or next(("no " + p for p in ("skopeo", "umoci", "runc") if shutil.which(p) is None), None)
    if why is not None:
        print("0 passed, 0 failed, 1 skipped (%s)" % why)
        return 0
    if not cluster_net.inside():
        cluster_net.enter()
    exit_on_sigterm()
    t, skipped = Tally(), 0
    image = os.path.abspath(sys.argv[sys.argv.index("--image") + 1])
    for part in (check, check_compose):
        missing = part is check_compose and next((p for p in ("podman", "podman-compose", "iptables") if shutil.which(p) is None), None)
        if missing:
            print("SKIP the compose file: no %s" % missing)
            skipped += 1
            continue
        folder = tempfile.mkdtemp(prefix="rqcontainer-")
        os.chmod(folder, 0o755)
        try:
            part(t, image, folder)
        finally:
            shutil.rmtree(folder, ignore_errors=True)
    return t.finish(skipped)


if __name__ == "__main__":
    sys.exit(main())
