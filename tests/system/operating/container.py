#!/usr/bin/env python3
"""The container image: nodes run by runc, on an IPv4 and an IPv6-only network of namespaces; and packaging/container/compose.yaml by podman.

Needs root, skopeo, umoci, runc and dnsmasq; for the compose file, podman-compose, netavark, aardvark-dns and iptables.
packaging/container/build makes the image: tests/system/operating/container.py --image rq.tar [--only WORD]...
"""

import argparse
import contextlib
import json
import os
import pathlib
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
from cluster_nodes import ask, execute, led, query, wait_for
from rqnode import HANG, Client, HttpFailure, Tally, exit_on_sigterm

MIB = 1 << 20
IMAGE_MIB_MAX = 60
USER = 10001


def run(*words, **more):
    return subprocess.run(words, capture_output=True, text=True, check=False, **more)


class Container:
    """One node: the image's own settings, a read-only root, a volume for /data and nothing else to write to, no privilege."""

    def __init__(self, layout, folder, network, number, variables):
        self.name, self.number, self.network = "rqtest-%d-%d" % (os.getpid(), number), number, network
        self.node_id, self.bundle = variables.get("RQ_NODE_ID"), os.path.join(folder, "bundle%d" % number)
        done = run("umoci", "unpack", "--image", layout, self.bundle)
        if done.returncode:
            raise OSError(done.stderr)
        self.data, self.log = os.path.join(folder, "data%d" % number), os.path.join(folder, "log%d" % number)
        os.mkdir(self.data)
        os.chown(self.data, USER, USER)
        self.process = None
        self.health_check = json.loads(run("skopeo", "inspect", "--config", "--raw", "oci:" + layout).stdout)["config"]["Healthcheck"]["Test"][1:]
        self.configure(variables)

    def configure(self, variables):
        # Every container engine provides these two files.
        pathlib.Path(self.bundle, "rootfs/etc/hosts").write_text("127.0.0.1 localhost\n::1 localhost\n", encoding="utf-8")
        pathlib.Path(self.bundle, "rootfs/etc/resolv.conf").write_text("nameserver %s\n" % hub(self.network), encoding="utf-8")
        path = os.path.join(self.bundle, "config.json")
        with open(path, encoding="utf-8") as f:
            config = json.load(f)
        process = config["process"]
        process["terminal"] = False
        process["env"] = [e for e in process["env"] if e.split("=")[0] not in variables] + ["%s=%s" % v for v in variables.items()]
        process["capabilities"], process["noNewPrivileges"] = {}, True
        config["root"]["readonly"] = True
        config["mounts"] = [m for m in config["mounts"] if m["destination"] not in ("/data", "/tmp", "/dev/shm", "/etc/resolv.conf")]
        config["mounts"] += [{"destination": "/data", "type": "none", "source": self.data, "options": ["bind", "rw", "nosuid"]}]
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
            try:
                with open("/proc/%d/status" % pid, encoding="utf-8") as f:
                    lines = dict(line.rstrip("\n").split(":\t", 1) for line in f if ":\t" in line)
            except (FileNotFoundError, ProcessLookupError):     # it has ended since the listing
                continue
            found[lines["Name"]] = (pid, int(lines["Uid"].split("\t")[0]), lines["State"][0])
        return found

    def client(self, timeout=HANG):
        return Client(4001, timeout, self.network.host(self.number))

    def is_ready(self):
        try:
            return ask(self, "GET", "/readyz").status == 200
        except HttpFailure:
            return False

    def is_healthy(self):
        return self.execute(*self.health_check).returncode == 0

    def listeners(self):
        return set(run(*self.inside(), "ss", "-Hltn").stdout.split()[3::5])

    def kill(self):
        run("runc", "delete", "--force", self.name)
        if self.process:
            self.process.wait(HANG)


def hub(network):
    return network.PREFIX + str(cluster_net.HUB)


@contextlib.contextmanager
def running(t, image, folder, network, settings):
    """Ready containers, one for each set of environment variables. Removes the network afterwards."""
    layout, nodes, failed = os.path.join(folder, "layout"), [], t.failed
    subprocess.run(["skopeo", "copy", "--quiet", "oci-archive:" + image, "oci:%s:rq" % layout], check=True)    # this machine's architecture
    size = sum(blob.stat().st_size for blob in os.scandir(layout + "/blobs/sha256"))
    t.check(size <= IMAGE_MIB_MAX * MIB, "the image has %d MiB" % (size // MIB))
    try:
        nodes.extend(Container(layout + ":rq", folder, network, i, variables) for i, variables in enumerate(settings))
        for node in nodes:
            node.start()
        for node in nodes:
            wait_for("node %d is ready" % node.number, HANG, node.is_ready)
        yield nodes
    finally:
        for node in nodes:
            node.kill()
            if node.process and (t.failed > failed or sys.exc_info()[0]):
                print(pathlib.Path(node.log).read_text(encoding="utf-8", errors="replace")[-1500:])
        network.remove()


def members(hosts):
    """The environment of each node of a new cluster."""
    return [{"RQ_NODE_ID": "n%d" % (i + 1), "RQ_RAFT_ADV_ADDR": host + ":4002", "RQ_HTTP_ADV_ADDR": host + ":4001",
             "RQ_BOOTSTRAP_EXPECT": str(len(hosts)), "RQ_JOIN": ",".join(h + ":4002" for h in hosts)} for i, host in enumerate(hosts)]


def ipv4_cluster(t, image, folder):
    network = cluster_net.Network(3)
    with running(t, image, folder, network, members([network.host(i) for i in range(3)])) as nodes:
        execute(nodes[0], "CREATE TABLE t(a)", "INSERT INTO t VALUES(1)")
        t.check(query(nodes[2], "SELECT a FROM t") == [(1,)], "a read at another node")
        t.check(nodes[0].listeners() == {"0.0.0.0:4001", "0.0.0.0:4002"}, "it listens on IPv4 only: %s" % nodes[0].listeners())
        check_one(t, nodes[0])


def ipv6_defaults(t, image, folder):
    with running(t, image, folder, cluster_net.Ipv6Network(1), [{}]) as (node,):
        execute(node, "CREATE TABLE t(a)", ["INSERT INTO t VALUES(?)", "x" * 3 * MIB])
        for words in (("rqctl", "backup", "--all", "/data/all.backup"), ("rqctl", "load", "--all", "--yes", "/data/all.backup"),
                      ("rqsql", "http://localhost:4001", "VACUUM")):
            done = node.execute(*words)
            t.check(done.returncode == 0, "%s: %s%s" % (" ".join(words), done.stdout, done.stderr))
        check_one(t, node)
        node.start()
        wait_for("it is ready after a restart", HANG, node.is_ready)
        t.check(query(node, "SELECT length(a) FROM t") == [(3 * MIB,)], "the volume has kept the data")


def ipv6_cluster(t, image, folder):
    """The nodes' names have only AAAA records."""
    network, names = cluster_net.Ipv6Network(3), ["n%d.test" % n for n in (1, 2, 3)]
    with subprocess.Popen(["dnsmasq", "--keep-in-foreground", "--no-resolv", "--no-hosts", "--conf-file=/dev/null", "--pid-file=", "--user=root",
                           "--log-facility=" + os.path.join(folder, "dns.log"), "--local=/#/",
                           *("--host-record=%s,%s" % (name, network.host(i)) for i, name in enumerate(names))]) as dns:
        try:
            with running(t, image, folder, network, members(names)) as nodes:
                check_failover(t, nodes)
        finally:
            dns.terminate()


def check_failover(t, nodes):
    execute(nodes[0], "CREATE TABLE t(a)")
    for node in nodes:
        execute(node, ["INSERT INTO t VALUES(?)", node.number])
        t.check(node.is_healthy(), "the health check of node %d" % node.number)
    old = led(nodes)
    old.kill()
    others = [node for node in nodes if node is not old]
    leader = led(others)
    follower = next(node for node in others if node is not leader)
    execute(follower, "INSERT INTO t VALUES(3)")
    leader.kill()
    wait_for("the last node is not ready", HANG, lambda: not follower.is_ready())
    t.check(follower.is_healthy(), "a node without a leader stays healthy, so that no engine restarts it")
    for node in (old, leader):
        node.start()
    for node in nodes:
        wait_for("node %d has all rows" % node.number, HANG, lambda n=node: query(n, "SELECT a FROM t", "none") == [(0,), (1,), (2,), (3,)])
    led(nodes)
    wait_for("rqctl status finds no problem", HANG, lambda: old.execute("rqctl", "status").returncode == 0)
    doctor = old.execute("rqd", "doctor")   # 1 is a warning, such as one about this machine's clock
    t.check(doctor.returncode in (0, 1) and "3 of 3 members respond" in doctor.stdout, "rqd doctor: %s%s" % (doctor.stdout, doctor.stderr))


def check_one(t, node):
    processes = node.processes()
    t.check({"rqd", "rq-store", "rq-consensus", "rq-gateway"} <= set(processes), "its processes: %s" % processes)
    t.check(all(uid == USER for _, uid, _ in processes.values()), "none is root: %s" % processes)
    with open("/proc/%d/status" % processes["rqd"][0], encoding="utf-8") as f:
        t.check("NSpid:\t%d\t1\n" % processes["rqd"][0] in f.read(), "rqd is process 1")
    t.check(node.is_healthy(), "the health check")
    t.check(node.execute("rqctl", "status").returncode == 0, "rqctl status")
    t.check(node.execute("curl", "-sS", "-o", "/tmp/x", "http://localhost:4001/readyz").returncode != 0, "its root can't be written to")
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


def compose_file(t, image, folder):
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

    def request(port, method, target, body=None):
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
            wait_for("the node at port %d is ready" % port, 60, lambda p=port: getattr(request(p, "GET", "/readyz"), "status", 0) == 200)
        t.check(request(4001, "POST", "/db/execute", b'["CREATE TABLE t(a)","INSERT INTO t VALUES(1)"]').status == 200, "a write")
        t.check(b"[[1]]" in request(4021, "GET", "/db/query?level=strong&q=SELECT%20a%20FROM%20t").body, "a read at another node")
        readme_example.check(t, "the image")
        mirror = podman("ps", "--quiet", "--filter", "name=mirror").stdout.strip()
        status = lambda: json.loads(podman("exec", mirror, "rqctl", "--json", "mirror", "status", "/data/app.db").stdout or "{}")
        wait_for("the mirror follows", 60, lambda: status().get("running") and status()["index"] > 0, 0.5)
    except cases.STOPS as e:
        t.check(False, "stopped: %s: %s%s" % (e, started.stdout[-2000:], started.stderr[-2000:]))
    finally:
        ended = compose("down", "--volumes")
        t.check(ended.returncode == 0 and podman("ps", "--all", "--quiet").stdout == "", "all are gone: %s" % ended.stderr[-500:])


# Each part, and the programs that it needs.
RUNC = ("skopeo", "umoci", "runc")
PARTS = {ipv4_cluster: RUNC, ipv6_defaults: RUNC, ipv6_cluster: (*RUNC, "dnsmasq"), compose_file: ("runc", "podman", "podman-compose", "iptables")}


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--image", required=True, type=os.path.abspath)
    parser.add_argument("--only", action="append", help="parts with this in their names")
    args, why = parser.parse_args(), cluster_net.missing()
    if why is not None:
        print("SKIP the image: %s\n0 passed, 0 failed, 1 skipped" % why)
        return 0
    if not cluster_net.inside():
        cluster_net.enter()
    exit_on_sigterm()
    t, skipped = Tally(), 0
    for part, programs in PARTS.items():
        if not any(word in part.__name__ for word in args.only or [""]):
            continue
        why = next(("no " + p for p in programs if shutil.which(p) is None), None) or ("ipv6" in part.__name__ and cluster_net.ipv6_missing())
        if why:
            print("SKIP %s: %s" % (part.__name__, why))
            skipped += 1
            continue
        folder = tempfile.mkdtemp(prefix="rqcontainer-")
        os.chmod(folder, 0o755)
        try:
            part(t, args.image, folder)
        except cases.STOPS as e:
            t.check(False, "%s: %s" % (part.__name__, cases.stop_text(e)))
        finally:
            shutil.rmtree(folder, ignore_errors=True)
    return t.finish(skipped)


if __name__ == "__main__":
    sys.exit(main())
