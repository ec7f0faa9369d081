#!/usr/bin/env python3
"""The Helm chart on a real Kubernetes of one node (one-node), under load: what a user does to a release, and how many requests fail.

    tests/kubernetes/release.py                 root, Debian 12, micromamba; builds the image first
    tests/kubernetes/release.py --only scaling  one task; --list names them
    tests/kubernetes/release.py --folder DIR    keeps the programs, the image and the logs there: the next run is quicker
    tests/kubernetes/release.py --families 6    an IPv6-only cluster; 6,4 is dual-stack with IPv6 as the primary family

The cluster runs in network and mount namespaces of its own. Only one can run on a machine: kubelets share their control groups.
"""

import argparse
import base64
import http.client
import json
import os
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.insert(0, os.path.join(ROOT, "tests", "system"))
import cluster_net
from rqnode import Tally, exit_on_sigterm

CHART = os.path.join(ROOT, "packaging", "kubernetes", "rq")
ONE_NODE = os.path.join(HERE, "one-node")
OLDER = "776b435e"  # version 0.2
SMALL = ["--set", "resources.requests.cpu=10m", "--set", "resources.requests.memory=64Mi", "--set", "storage.size=1Gi"]
USERS = [
    {"username": "app", "password": "a-secret", "perms": ["execute", "query"]},
    {"username": "node", "password": "another", "perms": ["join"]},
    {"username": "keeper", "password": "a-third", "perms": ["leader-ops", "remove", "status"]},
    {"username": "*", "perms": ["ready"]},
]
SECURED = ["tls.http.secret=web", "auth.secret=users", "auth.joinAs=node", "auth.removeAs=keeper", "auth.password.secret=keeper"]
# What docs/clusters.md prescribes for a dual-stack cluster whose primary family is IPv6.
BOTH_FAMILIES = ("env[0].name=RQ_HTTP_ADDR", "env[0].value=:4001", "env[1].name=RQ_RAFT_ADDR", "env[1].value=:4002")
# The kubelet sets these for the whole machine, unless it finds them set.
KERNEL_SETTINGS = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1}
# What the cluster writes to outside its own directory.
FIXED_DIRECTORIES = ("/run/netns", "/run/containerd", "/var/lib/cni", "/var/lib/kubelet", "/var/log/containers")


class Kubernetes:
    """The cluster, and a release "rq" in it."""

    def __init__(self, folder, families):
        self.folder, self.families = folder, families.split(",")
        self.environment = {**os.environ, "FAMILIES": families, "KUBECONFIG": os.path.join(folder, "kubeconfig"),
                            "PATH": os.path.join(folder, "tools", "bin") + ":" + os.environ["PATH"]}
        self.environment |= {"HELM_%s_HOME" % kind: os.path.join(folder, "helm", kind) for kind in ("CACHE", "CONFIG", "DATA")}
        self.secured = False

    def run(self, *words, text=None, may_fail=False):
        """Returns the output; with may_fail (exit code, output with errors)."""
        done = subprocess.run(words, input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT if may_fail else subprocess.PIPE, text=True,
                              env=self.environment, check=False)
        if may_fail:
            return done.returncode, done.stdout
        if done.returncode:
            raise RuntimeError("%s: %s%s" % (" ".join(words), done.stdout, done.stderr))
        return done.stdout

    def kubectl(self, *words, **more):
        return self.run("kubectl", *words, **more)

    def helm(self, command, *settings, chart=CHART, flags=(), **more):
        if self.families == ["6", "4"]:
            settings += BOTH_FAMILIES
        return self.run("helm", command, "rq", chart, *SMALL, *(word for s in settings for word in ("--set", s)), *flags, **more)

    def address(self):
        return self.kubectl("get", "service", "rq", "-o", "jsonpath={.spec.clusterIP}")

    def pods(self):
        """Those that are ready and stay."""
        found = json.loads(self.kubectl("get", "pods", "-l", "app.kubernetes.io/name=rq", "-o", "json"))["items"]
        return sorted(p["metadata"]["name"] for p in found if "deletionTimestamp" not in p["metadata"] and
                      any(c["type"] == "Ready" and c["status"] == "True" for c in p["status"].get("conditions", [])))

    def gone(self):
        """No pod is left that is to go."""
        found = json.loads(self.kubectl("get", "pods", "-l", "app.kubernetes.io/name=rq", "-o", "json"))["items"]
        return not any("deletionTimestamp" in p["metadata"] for p in found)

    def nodes(self):
        """What a pod says of the members, or why it doesn't."""
        more = ["-s", "https", "-i", "-u", "keeper", "--password-file", "/etc/rq/password/password"] if self.secured else []
        code, text = self.kubectl("exec", "rq-0", "-c", "rq", "--", "rqctl", *more, "nodes", "--json", may_fail=True)
        if code or "[" not in text:
            return text
        return json.JSONDecoder().raw_decode(text[text.index("["):])[0]

    def members(self):
        found = self.nodes()
        return sorted(n["node"] for n in found if n["role"] != "replica") if isinstance(found, list) else found

    def leader(self):
        return next(n["node"] for n in self.nodes() if n["role"] == "leader")

    def settled(self, count, seconds=240):
        """Waits until so many pods are ready, and are all members."""
        wanted = ["rq-%d" % n for n in range(count)]
        return wait_for(lambda: self.gone() and self.pods() == wanted and self.members() == wanted, seconds)


def wait_for(probe, seconds):
    end = time.monotonic() + seconds
    while not probe():
        if time.monotonic() > end:
            return False
        time.sleep(0.5)
    return True


class Load:
    """Clients of the service, with a new connection for each request or one that stays; they write rows and read them."""

    def __init__(self, kubernetes):
        self.host, self.secured = kubernetes.address(), kubernetes.secured
        self.headers = {"Content-Type": "application/json"}
        if self.secured:
            self.headers["Authorization"] = "Basic " + base64.b64encode(b"app:a-secret").decode()
        self.lock, self.ends = threading.Lock(), False
        self.count, self.slowest, self.failures, self.written = 0, 0.0, [], set()
        self.threads = [threading.Thread(target=self.work, args=(number, number % 2 == 0, number < 2), daemon=True) for number in range(4)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *error):
        self.ends = True
        for thread in self.threads:
            thread.join()

    def connect(self):
        if self.secured:
            return http.client.HTTPSConnection(self.host, 4001, timeout=15, context=ssl._create_unverified_context())   # pylint: disable=protected-access
        return http.client.HTTPConnection(self.host, 4001, timeout=15)

    def ask(self, connection, statement, *values):
        connection.request("POST", "/db/request", json.dumps([[statement, *values]]), self.headers)
        answer = connection.getresponse()
        text = answer.read().decode(errors="replace")
        if answer.status != 200 or '"error"' in text:
            raise OSError("%d %s" % (answer.status, text[:200]))
        return json.loads(text)["results"][0]

    def work(self, number, writes, stays):
        connection, row = None, time.time_ns() // 1000 * 10 + number
        while not self.ends:
            begin, failure = time.monotonic(), None
            row += 10
            try:
                connection = connection or self.connect()
                if writes:
                    self.ask(connection, "INSERT INTO t(id) VALUES(?)", row)
                else:
                    self.ask(connection, "SELECT max(id) FROM t")
            except (OSError, http.client.HTTPException) as error:
                failure = "%s after %.1f s: %s %s" % (time.strftime("%H:%M:%S"), time.monotonic() - begin, type(error).__name__, error)
            with self.lock:
                self.count += 1
                self.slowest = max(self.slowest, time.monotonic() - begin)
                if failure:
                    self.failures.append(failure)
                elif writes:
                    self.written.add(row)
            if connection and (failure or not stays):
                connection.close()
                connection = None
            time.sleep(0.02)


def under_load(t, k, name, act, failures=0):
    """Runs act() while clients work. None of their requests may fail, and no acknowledged row may be missing."""
    begin = time.monotonic()
    with Load(k) as load:
        time.sleep(2)
        act()
        time.sleep(2)
    rows = {row[0] for row in load.ask(load.connect(), "SELECT id FROM t")["values"]}
    print("%s: %d of %d requests failed, the slowest took %.1f s; %d s in all" %
          (name, len(load.failures), load.count, load.slowest, time.monotonic() - begin), flush=True)
    t.check(len(load.failures) <= failures, "%s: %d requests failed:\n  %s" % (name, len(load.failures), "\n  ".join(load.failures[:10])))
    t.check(load.written <= rows, "%s: %d acknowledged rows are missing" % (name, len(load.written - rows)))


def clean(k):
    """What an earlier task left goes."""
    k.run("helm", "uninstall", "rq", "--ignore-not-found", "--wait")
    k.kubectl("delete", "statefulset,service,poddisruptionbudget,serviceaccount,role,rolebinding", "-l", "app.kubernetes.io/name=rq")
    k.kubectl("delete", "pods,pvc", "-l", "app.kubernetes.io/name=rq")


def install(t, k, *settings, count=3, chart=CHART):
    """A new release with an empty table. Returns what Helm says."""
    clean(k)
    k.secured = "auth.secret=users" in settings
    notes = k.helm("install", *settings, chart=chart).partition("NOTES:")[2]
    t.check(k.settled(count), "%d nodes: %s %s" % (count, k.pods(), k.members()))
    load = Load(k)
    load.ask(load.connect(), "CREATE TABLE t(id INTEGER PRIMARY KEY)")
    return notes


def run_note(t, k, notes):
    """The command that Helm says after an installation works as it stands."""
    command = next(line.strip() for line in notes.splitlines() if "rqctl" in line)
    if k.secured:   # a person types the name and the password
        command = command.replace(" -it ", " ").replace("-u USER", "-u keeper --password-file /etc/rq/password/password")
    code, text = k.run("sh", "-c", command, may_fail=True)
    t.check(code == 0 and "leader" in text, "%s: %d %s" % (command, code, text))


def accepts(address, port):
    try:
        socket.create_connection((address, port), 15).close()
        return True
    except ConnectionRefusedError:
        return False


def network(t, k):
    """The Services and listeners follow the cluster's IP family. A failover, the sidecar, and a node that leaves work over it."""
    run_note(t, k, install(t, k))
    for service in json.loads(k.kubectl("get", "service", "rq", "rq-nodes", "-o", "json"))["items"]:
        found = service["spec"]["ipFamilyPolicy"], service["spec"]["ipFamilies"]
        t.check(found == ("SingleStack", ["IPv" + k.families[0]]), "the Service %s: %s" % (service["metadata"]["name"], found))
    addresses = k.kubectl("get", "pod", "rq-0", "-o", "jsonpath={.status.podIPs[*].ip}").split()
    t.check(["6" if ":" in a else "4" for a in addresses] == k.families, "the pod's addresses: %s" % addresses)
    for port in (4001, 4002):
        found = [a for a in addresses if accepts(a, port)]
        t.check(found == (addresses[:1] if k.families[0] == "4" else addresses), "port %d is open on %s of %s" % (port, found, addresses))
    code, text = k.kubectl("exec", "rq-0", "--", "curl", "-sS", "-o", "/tmp/x", "http://localhost:4001/readyz", may_fail=True)
    t.check(code != 0 and "Failure writing" in text, "the root is read-only: %d %s" % (code, text))

    # The application is the pause image. Requests come from the sidecar's container, which has curl.
    with open(os.path.join(os.path.dirname(CHART), "proxy-sidecar.yaml"), encoding="utf-8") as f:
        k.kubectl("apply", "-f", "-", text=f.read().replace("registry.example.com/app:1", "pause:local").replace("replicas: 2", "replicas: 1"))
    k.kubectl("rollout", "status", "deployment/app", "--timeout=240s")

    def through_sidecar(statement):
        text = k.kubectl("exec", "deployment/app", "-c", "rq-proxy", "--", "curl", "-sS", "--json", json.dumps([statement]), "http://localhost:4000/db/request")
        return json.loads(text)["results"][0]
    t.check(through_sidecar("INSERT INTO t VALUES(1)").get("rows_affected") == 1, "a write through the sidecar")

    def replace_leader():
        leader = k.leader()
        address = lambda: k.kubectl("get", "pod", leader, "-o", "jsonpath={.status.podIP}")
        before = address()
        k.kubectl("delete", "pod", leader)
        t.check(k.settled(3) and address() != before, "the leader is back at another address: %s %s" % (k.pods(), k.members()))
    under_load(t, k, "the leading pod deleted", replace_leader)
    t.check(through_sidecar("SELECT min(id) FROM t").get("values") == [[1]], "the sidecar follows")
    k.kubectl("delete", "deployment", "app", "--wait=false")
    k.kubectl("scale", "statefulset/rq", "--replicas=2")    # the pod asks the API server whether it is to leave
    t.check(k.settled(2), "a node has left: %s %s" % (k.pods(), k.members()))


def updates(t, k):
    """A rolling update, and a pod that is deleted, cost no request. A machine can be drained."""
    run_note(t, k, install(t, k))

    def restart():
        k.kubectl("rollout", "restart", "statefulset/rq")
        k.kubectl("rollout", "status", "statefulset/rq", "--timeout=300s")
        t.check(k.settled(3), "after an update: %s %s" % (k.pods(), k.members()))
    under_load(t, k, "rolling update", restart)

    def delete_leader():
        k.kubectl("delete", "pod", k.leader())
        t.check(k.settled(3), "after a deletion: %s %s" % (k.pods(), k.members()))
    under_load(t, k, "the leading pod deleted", delete_leader)
    code, text = k.kubectl("drain", "node", "--ignore-daemonsets", "--dry-run=client", may_fail=True)
    t.check(code == 0, "kubectl drain: %s" % text)


def scaling(t, k):
    """More and fewer nodes, also so few at once that the rest was no majority before."""
    install(t, k)

    def scale(count):
        k.kubectl("scale", "statefulset/rq", "--replicas=%d" % count)
        t.check(k.settled(count), "%d nodes: %s %s" % (count, k.pods(), k.members()))
    under_load(t, k, "kubectl scale, 3 to 5", lambda: scale(5))
    under_load(t, k, "kubectl scale, 5 to 2", lambda: scale(2))
    under_load(t, k, "kubectl scale, 2 to 3", lambda: scale(3))


def nothing(t, k):
    """Whoever stops all nodes finds the data again, also if the release was installed when that deleted it."""
    notes = install(t, k, "storage.whenScaled=Delete")
    t.check("deletes all data" in notes, "a warning: %s" % notes)
    k.helm("upgrade")
    load = Load(k)
    load.ask(load.connect(), "INSERT INTO t(id) VALUES(17)")
    k.kubectl("scale", "statefulset/rq", "--replicas=0")
    t.check(wait_for(lambda: not k.kubectl("get", "pods", "-l", "app.kubernetes.io/name=rq", "-o", "name"), 180), "all nodes stop")
    time.sleep(5)
    claims = k.kubectl("get", "pvc", "-o", "name").split()
    t.check(len(claims) == 3, "their volumes stay: %s" % claims)
    k.kubectl("scale", "statefulset/rq", "--replicas=3")
    t.check(k.settled(3), "they are back: %s %s" % (k.pods(), k.members()))
    t.check(load.ask(load.connect(), "SELECT id FROM t").get("values") == [[17]], "with all data")


def upgrades(t, k):
    """Helm changes the number of nodes, and says so if somebody else has changed it meanwhile."""
    install(t, k)

    def upgrade(count, *flags):
        k.helm("upgrade", "replicas=%d" % count, flags=flags)
        t.check(k.settled(count), "%d nodes: %s %s" % (count, k.pods(), k.members()))
    under_load(t, k, "helm upgrade, 3 to 5", lambda: upgrade(5))
    under_load(t, k, "helm upgrade, 5 to 3", lambda: upgrade(3))
    k.kubectl("scale", "statefulset/rq", "--replicas=4")
    t.check(k.settled(4), "4 nodes: %s %s" % (k.pods(), k.members()))
    code, text = k.helm("upgrade", "replicas=3", may_fail=True)
    t.check(code != 0 and "conflict" in text and k.settled(4, 5), "Helm 4 refuses, and nothing has happened: %d %s %s" % (code, text, k.members()))
    under_load(t, k, "helm upgrade --force-conflicts, 4 to 3", lambda: upgrade(3, "--force-conflicts"))


def rendered(t, k):
    """As Argo CD does: Helm renders without asking the cluster, and others apply it."""
    install(t, k)
    k.run("helm", "uninstall", "rq", "--wait")

    def apply(count):
        k.kubectl("apply", "-f", "-", text=k.helm("template", "replicas=%d" % count))
        t.check(k.settled(count), "%d nodes: %s %s" % (count, k.pods(), k.members()))
    apply(3)
    under_load(t, k, "kubectl apply, 3 to 5", lambda: apply(5))
    under_load(t, k, "kubectl apply, 5 to 2", lambda: apply(2))


def secured(t, k):
    """The same with HTTPS and users."""
    run_note(t, k, install(t, k, *SECURED))

    def restart():
        k.kubectl("rollout", "restart", "statefulset/rq")
        k.kubectl("rollout", "status", "statefulset/rq", "--timeout=300s")

    def upgrade(count):
        k.helm("upgrade", "replicas=%d" % count, *SECURED)
        t.check(k.settled(count), "%d nodes: %s %s" % (count, k.pods(), k.members()))
    under_load(t, k, "rolling update, HTTPS and users", restart)
    under_load(t, k, "helm upgrade, 3 to 5, HTTPS and users", lambda: upgrade(5))
    under_load(t, k, "helm upgrade, 5 to 2, HTTPS and users", lambda: upgrade(2))


def growing(t, k):
    """A cluster that began with one node."""
    install(t, k, "replicas=1", "bootstrapExpect=1", count=1)
    load = Load(k)
    load.ask(load.connect(), "INSERT INTO t(id) VALUES(17)")
    k.helm("upgrade", "replicas=3", "bootstrapExpect=3")
    t.check(k.settled(3), "three nodes: %s %s" % (k.pods(), k.members()))
    t.check(load.ask(load.connect(), "SELECT id FROM t").get("values") == [[17]], "with its data")


def older(t, k):
    """A release of the chart of version 0.2 gets today's. Its volumes would have gone with their pods."""
    chart = os.path.join(k.folder, "older")
    shutil.rmtree(chart, ignore_errors=True)
    os.makedirs(chart)
    packed = subprocess.run(["git", "-C", ROOT, "archive", OLDER, "packaging/kubernetes/rq"], capture_output=True, check=True)
    subprocess.run(["tar", "-C", chart, "-x"], input=packed.stdout, check=True)
    tag = k.run("helm", "show", "chart", CHART).partition("appVersion: ")[2].split()[0]
    install(t, k, "image.tag=" + tag, chart=os.path.join(chart, "packaging", "kubernetes", "rq"))
    code, text = k.helm("upgrade", "replicas=1", may_fail=True)
    t.check(code != 0 and "replicas=3 first" in text, "fewer nodes at once are refused: %d %s" % (code, text))
    kept = lambda: k.kubectl("get", "statefulset", "rq", "-o", "jsonpath={.spec.persistentVolumeClaimRetentionPolicy.whenScaled}")
    text = k.helm("upgrade", flags=["--reuse-values"])
    t.check(kept() == "Delete" and "deletes all data" in text, "--reuse-values keeps the old default, with a warning: %s" % text)
    k.helm("upgrade")
    k.kubectl("rollout", "status", "statefulset/rq", "--timeout=300s")
    t.check(kept() == "Retain" and k.settled(3), "volumes stay from now on: %s %s" % (kept(), k.members()))
    under_load(t, k, "kubectl scale, 3 to 1", lambda: k.kubectl("scale", "statefulset/rq", "--replicas=1") and t.check(k.settled(1), "one: %s" % k.members()))


TASKS = {f.__name__: f for f in (network, updates, scaling, nothing, upgrades, rendered, secured, growing, older)}


def make_secrets(k):
    with tempfile.TemporaryDirectory() as folder:
        users, key, certificate = (os.path.join(folder, name) for name in ("users.json", "key", "crt"))
        with open(users, "w", encoding="utf-8") as f:
            json.dump(USERS, f)
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "90", "-subj", "/CN=rq",
                        "-addext", "subjectAltName=DNS:localhost,DNS:*.rq-nodes.default.svc,DNS:rq.default.svc", "-keyout", key, "-out", certificate],
                       check=True, capture_output=True)
        k.kubectl("delete", "secret", "users", "web", "keeper", "--ignore-not-found")
        k.kubectl("create", "secret", "generic", "users", "--from-file", users)
        k.kubectl("create", "secret", "generic", "keeper", "--from-literal=password=a-third")
        k.kubectl("create", "secret", "tls", "web", "--cert", certificate, "--key", key)


def missing(families):
    """Why no cluster can run here; None if one can."""
    if not shutil.which("micromamba"):
        return "needs micromamba"
    if subprocess.run(["pgrep", "-x", "kubelet|k3s.*"], stdout=subprocess.DEVNULL, check=False).returncode == 0:
        return "a kubelet is running, and a second one would kill its pods"
    return cluster_net.ipv6_missing() if "6" in families else cluster_net.missing()


def isolate(folder):
    """Prepares the new namespaces, and keeps the cluster from changing the machine's files and kernel settings."""
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for path in FIXED_DIRECTORIES:
        subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "none", path], check=True)
    for name, value in KERNEL_SETTINGS.items():
        path = os.path.join(folder, os.path.basename(name))
        with open(path, "w", encoding="utf-8") as f:
            print(value, file=f)
        subprocess.run(["mount", "--bind", path, "/proc/sys/" + name], check=True)


def run_tasks(args, tasks):
    t, k = Tally(), Kubernetes(args.folder, args.families)
    isolate(args.folder)
    try:
        k.run(ONE_NODE, "start", args.folder)
        k.run(ONE_NODE, "load", args.folder, args.image)
        make_secrets(k)
        for name in tasks:
            failed = t.failed
            try:
                TASKS[name](t, k)
            except (RuntimeError, OSError, ValueError, KeyError) as error:
                t.check(False, "%s: %s" % (name, error))
            if t.failed > failed:
                print(k.kubectl("get", "pods,pvc", may_fail=True)[1], k.kubectl("get", "events", "--sort-by=.lastTimestamp", may_fail=True)[1][-3000:])
    finally:
        subprocess.run([ONE_NODE, "stop", args.folder], check=False)
    return t.finish()


def main():
    exit_on_sigterm()
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", help="names of tasks, with commas")
    parser.add_argument("--folder", help="where the cluster lives (default: a new one, which goes)")
    parser.add_argument("--image", help="an image that packaging/container/build has made; default: a new one")
    parser.add_argument("--families", default="4", choices=("4", "6", "4,6", "6,4"), metavar="LIST", help="IP versions, the primary one first (default: 4)")
    parser.add_argument("--list", action="store_true", help="name the tasks")
    args = parser.parse_args()
    if args.list:
        for name, task in TASKS.items():
            print("%-10s %s" % (name, task.__doc__))
        return 0
    tasks = args.only.split(",") if args.only else list(TASKS)
    if not set(tasks) <= set(TASKS):
        parser.error("--only takes some of %s" % ", ".join(TASKS))
    if cluster_net.inside():
        return run_tasks(args, tasks)
    why = missing(args.families)
    if why:
        print("SKIP the chart on Kubernetes: %s\n0 passed, 0 failed, 1 skipped" % why)
        return 0
    folder = os.path.abspath(args.folder or tempfile.mkdtemp(prefix="rqkube-"))
    os.makedirs(folder, exist_ok=True)
    image = os.path.abspath(args.image or os.path.join(folder, "rq.tar"))
    try:    # downloads first: the namespace has no route to the outside
        if not args.image:
            subprocess.run([os.path.join(ROOT, "packaging", "container", "build"), image], check=True)
        subprocess.run([ONE_NODE, "install", folder], check=True)
        with subprocess.Popen(["unshare", "--net", "--mount", sys.executable, *sys.argv, "--folder", folder, "--image", image],
                              env={**os.environ, cluster_net.INSIDE: "1"}) as inner:
            try:
                return inner.wait()
            finally:
                inner.terminate()
    finally:
        if not args.folder:
            shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    sys.exit(main())
