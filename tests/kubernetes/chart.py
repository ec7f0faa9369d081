#!/usr/bin/env python3
"""The Helm chart by Helm itself: checked by it, rendered with each option, and packed. What it renders is decoded strictly into
Kubernetes' own types, and has to fit together.

    tests/kubernetes/chart.py            needs Go; Helm comes from conda-forge, by micromamba
    tests/kubernetes/chart.py --write    writes packaging/kubernetes/rq.yaml: the same for those without Helm
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.insert(0, os.path.join(ROOT, "tests", "system"))
from conda_programs import find_program
from rqnode import Tally

CHART = os.path.join(ROOT, "packaging", "kubernetes", "rq")
MANIFESTS = CHART + ".yaml"

OPTIONS = {
    "HTTPS": ["tls.http.secret=web"],
    "TLS between nodes": ["tls.nodes.secret=nodes"],
    "users": ["auth.secret=users", "auth.joinAs=node", "auth.removeAs=admin", "auth.password.secret=admin"],
    "backups": ["backup.secret=backup", "backup.restore=true"],
    "ServiceMonitor": ["serviceMonitor.enabled=true", "serviceMonitor.labels.release=prometheus", "serviceMonitor.basicAuth.username.name=watch",
                       "serviceMonitor.basicAuth.username.key=name"],
    "five nodes": ["replicas=5"],
    "fewer nodes than the cluster began with": ["replicas=1"],
    "an account of one's own": ["serviceAccount=mine"],
    "one node": ["replicas=1", "bootstrapExpect=1"],
    "places": ["antiAffinity=required", "nodeSelector.disk=ssd", "tolerations[0].key=db", "tolerations[0].operator=Exists", "priorityClassName=high",
               "podAnnotations.team=shop"],
    "an image of one's own": ["image.repository=registry.example.com/rq", "image.tag=7", "image.pullPolicy=Always", "imagePullSecrets[0].name=pull"],
    "storage": ["storage.size=50Gi", "storage.className=fast", "storage.whenScaled=Delete", "resources.limits.memory=4Gi"],
    "a load balancer": ["service.type=LoadBalancer", "service.annotations.scheme=internal"],
    "more flags": ["env[0].name=RQ_LOG_LEVEL", "env[0].value=debug", "volumes[0].name=more", "volumes[0].configMap.name=more",
                   "volumeMounts[0].name=more", "volumeMounts[0].mountPath=/etc/more"],
}
EVERYTHING = [word for name, words in OPTIONS.items() if name not in ("one node", "fewer nodes than the cluster began with") for word in words]

REFUSED = {
    "bootstrapExpect=1": "set bootstrapExpect=3",
    "tls.http.secert=web": "secert",
    "replicas=none": "replicas",
    "replicas=0": "must be at least 1",
    "replicas=0,storage.whenScaled=Delete": "all data. To stop all nodes, first upgrade with storage.whenScaled=Retain",
}


class Chart:
    """Helm, with folders of its own, and the program that decodes."""

    def __init__(self, folder, helm):
        self.folder = folder
        self.program = helm
        self.environment = {**os.environ, **{"HELM_%s_HOME" % kind: os.path.join(folder, kind) for kind in ("CACHE", "CONFIG", "DATA")}}
        self.decoder = os.path.join(folder, "decode")
        subprocess.run(["go", "build", "-o", self.decoder, "."], cwd=HERE, check=True)

    def helm(self, *words):
        return subprocess.run([self.program, *words], capture_output=True, text=True, env=self.environment, check=False)

    def render(self, settings=(), chart=CHART, more=()):
        """(exit code, text)"""
        flags = [word for s in settings for word in ("--set", s)]
        done = self.helm("template", "rq", chart, "--namespace", "default", *flags, *more)
        return done.returncode, done.stdout if done.returncode == 0 else done.stderr

    def decode(self, text):
        """(the manifests, what is wrong)"""
        done = subprocess.run([self.decoder], input=text, capture_output=True, text=True, check=False)
        return json.loads(done.stdout) if done.returncode == 0 else [], done.stderr


def plain(text):
    """Without what only Helm needs."""
    lines = [line for line in text.splitlines() if line and not re.match(r"# Source: | *(app.kubernetes.io/managed-by|helm.sh/chart): ", line)]
    return "\n".join(["# What the chart beside this file makes by default: tests/kubernetes/chart.py --write", *lines, ""])


def flags_of_rqd():
    with open(os.path.join(ROOT, "common", "config", "catalog.c"), encoding="utf-8") as f:
        return {"RQ_" + name.upper().replace("-", "_") for name in re.findall(r'"([a-z][a-z0-9-]+)"', f.read())}


def misfits(manifests):
    """Names in a set of manifests that nothing has."""
    of_kind = lambda kind: [m for m in manifests if m["kind"] == kind]
    nodes = of_kind("StatefulSet")[0]["spec"]
    pod = nodes["template"]["spec"]
    container = pod["containers"][0]
    labels = nodes["template"]["metadata"]["labels"].items()
    ports = {p["name"] for p in container["ports"]}
    volumes = {v["name"] for v in pod.get("volumes", [])} | {c["metadata"]["name"] for c in nodes["volumeClaimTemplates"]}
    found = [m["name"] for m in container["volumeMounts"] if m["name"] not in volumes]
    found += [p["targetPort"] for s in of_kind("Service") for p in s["spec"]["ports"] if p["targetPort"] not in ports]
    found += [e["name"] for e in container["env"] if e["name"].startswith("RQ_") and e["name"] not in flags_of_rqd()]
    selectors = [s["spec"]["selector"] for s in of_kind("Service")] + [nodes["selector"]["matchLabels"]]
    selectors += [b["spec"]["selector"]["matchLabels"] for b in of_kind("PodDisruptionBudget")]
    found += [s for s in selectors if not s.items() <= labels]
    if nodes["serviceName"] not in {s["metadata"]["name"] for s in of_kind("Service")}:
        found.append(nodes["serviceName"])
    accounts = {a["metadata"]["name"] for a in of_kind("ServiceAccount")}
    if accounts and (accounts != {pod["serviceAccountName"]} or of_kind("Role")[0]["rules"][0]["resourceNames"] != [of_kind("StatefulSet")[0]["metadata"]["name"]]):
        found.append(pod["serviceAccountName"])
    clients = [s for s in of_kind("Service") if "rq/clients" in s["metadata"]["labels"]]
    for monitor in of_kind("ServiceMonitor"):
        if not monitor["spec"]["selector"]["matchLabels"].items() <= clients[0]["metadata"]["labels"].items():
            found.append(monitor["spec"]["selector"])
        found += [e["port"] for e in monitor["spec"]["endpoints"] if e["port"] not in {p["name"] for p in clients[0]["spec"]["ports"]}]
    return found


def check_rendering(t, chart):
    for name, settings in {"the defaults": [], **OPTIONS, "everything": EVERYTHING}.items():
        code, text = chart.render(settings)
        manifests, problem = chart.decode(text) if code == 0 else ([], text)
        t.check(manifests and not problem and misfits(manifests) == [], "%s: %s %s" % (name, problem, manifests and misfits(manifests)))
    for setting, why in REFUSED.items():
        code, text = chart.render([setting])
        t.check(code != 0 and why in text, "%s is refused: %d %s" % (setting, code, text[-300:]))
    with open(MANIFESTS, encoding="utf-8") as f:
        t.check(f.read() == plain(chart.render()[1]), "%s is what the chart makes: tests/kubernetes/chart.py --write" % os.path.relpath(MANIFESTS, ROOT))


def nodes_of(t, chart, values, release="rq", namespace="default"):
    """Renders with a values file, in which numbers are floats. Returns the StatefulSet, or None after a failed check."""
    path = os.path.join(chart.folder, "values.json")
    with open(path, "w", encoding="utf-8") as f:
        json.dump(values, f)
    done = chart.helm("template", release, CHART, "--namespace", namespace, "--values", path)
    manifests, problem = chart.decode(done.stdout) if done.returncode == 0 else ([], done.stderr)
    if not t.check(manifests and not problem and misfits(manifests) == [], "%s in %s: %s" % (release, namespace, problem)):
        return None
    t.check(all(m["metadata"]["namespace"] == namespace and m["metadata"]["name"][0].isalpha() for m in manifests), "the names of %s" % release)
    return next(m for m in manifests if m["kind"] == "StatefulSet")


def check_quoting(t, chart):
    """Names that YAML would read as a number, a boolean or null stay strings."""
    for name in ("2024", "n", "null"):
        secret, numbers = {"secret": name}, {"port": 4001, "enabled": True}
        nodes = nodes_of(t, chart, {
            "auth": {**secret, "joinAs": name, "removeAs": name, "password": {**secret, "key": name}}, "tls": {"http": secret, "nodes": secret},
            "backup": secret, "storage": {"className": name, "size": 10 * 2**30}, "priorityClassName": name, "image": {"tag": 20240101},
            "podAnnotations": numbers, "nodeSelector": numbers, "service": {"annotations": numbers},
            "serviceMonitor": {"enabled": True, "labels": numbers}}, release=name, namespace="123")
        if nodes:
            pod = nodes["spec"]["template"]["spec"]
            names = {v["secret"]["secretName"] for v in pod["volumes"]} | {nodes["metadata"]["labels"]["app.kubernetes.io/instance"]}
            names |= {pod["priorityClassName"], nodes["spec"]["volumeClaimTemplates"][0]["spec"]["storageClassName"]}
            t.check(names == {name} and pod["containers"][0]["image"] == "rq:20240101", "%s stays as it is: %s" % (name, pod))
        nodes = nodes_of(t, chart, {"serviceAccount": name}, namespace=name)
        t.check(nodes and nodes["spec"]["template"]["spec"]["serviceAccountName"] == name, "the account %s" % name)


def check_overrides(t, chart):
    """An entry of env replaces the chart's variable in its position, so that $(POD_NAME) is still defined before its uses."""
    def variables(env):
        nodes = nodes_of(t, chart, {"env": env})
        return nodes["spec"]["template"]["spec"]["containers"][0]["env"] if nodes else []

    overrides = {"RQ_HTTP_ADV_ADDR": {"value": "$(POD_NAME).example:4001"}, "POD_NAME": {"value": "mine"},
                 "RQ_JOIN": {"valueFrom": {"secretKeyRef": {"name": "n", "key": "join"}}}}
    wanted = [{"name": e["name"], **overrides.get(e["name"], e)} for e in variables([])]
    found = variables([{"name": "RQ_MAX_CONNECTIONS", "value": 1000000}, *({"name": name, **rest} for name, rest in overrides.items())])
    t.check(found == [*wanted, {"name": "RQ_MAX_CONNECTIONS", "value": "1000000"}], "each variable appears once: %s" % found)


def check_sidecar(t, chart):
    """The example for rq-proxy has Kubernetes' types, and fits the chart's image and addresses."""
    with open(os.path.join(os.path.dirname(CHART), "proxy-sidecar.yaml"), encoding="utf-8") as f:
        manifests, problem = chart.decode(f.read())
    if not t.check(manifests and not problem, "the sidecar: %s" % problem):
        return
    pod = manifests[0]["spec"]["template"]["spec"]
    proxy = pod["initContainers"][0]
    nodes = next(m for m in chart.decode(chart.render()[1])[0] if m["kind"] == "StatefulSet")["spec"]
    node = nodes["template"]["spec"]["containers"][0]
    env = {e["name"]: e.get("value") for e in (*proxy["env"], *node["env"])}
    urls = ["http://" + env["RQ_HTTP_ADV_ADDR"].replace("$(POD_NAME)", "rq-%d" % i) for i in range(nodes["replicas"])]
    t.check(proxy["image"] == node["image"] and env["RQ_PROXY_NODES"].split(",") == urls, "the sidecar uses %s and %s" % (node["image"], urls))
    mounts = {m["mountPath"]: m["name"] for m in proxy["volumeMounts"]}
    t.check(mounts.get(env["RQ_PROXY_BUFFER_DIR"]) in {v["name"] for v in pod["volumes"]}, "the sidecar's buffers are on a volume")


def check_monitor(t, chart):
    """The ServiceMonitor keeps rq's labels, can verify HTTPS, and yields a job that the alert rules match."""
    def monitor(*settings):
        manifests = chart.decode(chart.render(["serviceMonitor.enabled=true", *settings])[1])[0]
        return next(m for m in manifests if m["kind"] == "ServiceMonitor")["spec"]["endpoints"][0]

    t.check(monitor().get("honorLabels") is True and "tlsConfig" not in monitor(), "plain HTTP: %s" % monitor())
    for settings, wanted in (([], {"serverName": "rq.default.svc"}),
                             (["serviceMonitor.tlsConfig.serverName=db.example"], {"serverName": "db.example"}),
                             (["serviceMonitor.tlsConfig.ca.secret.name=web", "serviceMonitor.tlsConfig.ca.secret.key=ca.crt"],
                              {"serverName": "rq.default.svc", "ca": {"secret": {"name": "web", "key": "ca.crt"}}})):
        found = monitor(*OPTIONS["HTTPS"], *settings).get("tlsConfig")
        t.check(found == wanted, "HTTPS with %s: %s" % (settings, found))
    with open(os.path.join(ROOT, "packaging", "monitoring", "rq-alerts.yml"), encoding="utf-8") as f:
        jobs = re.search(r'up\{job=~"(.*?)"', f.read())[1]
    for release in ("rq", "shop", "rq-shop"):
        manifests = chart.decode(chart.helm("template", release, CHART).stdout)[0]
        job = next(m["metadata"]["name"] for m in manifests if m["kind"] == "Service" and "rq/clients" in m["metadata"]["labels"])
        t.check(re.fullmatch(jobs, job), "the alert rules match the job %s" % job)


def check_package(t, chart):
    for settings in ([], EVERYTHING):
        done = chart.helm("lint", "--strict", CHART, *(word for s in settings for word in ("--set", s)))
        t.check(done.returncode == 0 and "0 chart(s) failed" in done.stdout, "lint: %s%s" % (done.stdout, done.stderr))
    done = chart.helm("package", CHART, "--destination", chart.folder)
    packed = [name for name in os.listdir(chart.folder) if name.endswith(".tgz")]
    t.check(done.returncode == 0 and len(packed) == 1, "package: %s%s" % (done.stdout, done.stderr))
    if packed:
        t.check(chart.render(chart=os.path.join(chart.folder, packed[0])) == chart.render(), "the package makes the same")


KINDS = {"v1": ["Service", "ServiceAccount"], "apps/v1": ["StatefulSet"], "policy/v1": ["PodDisruptionBudget"],
         "rbac.authorization.k8s.io/v1": ["Role", "RoleBinding"]}


def answers(account):
    """What a cluster says of its kinds, and of the set of five nodes that runs."""
    groups = [{"name": version.split("/")[0], "versions": [{"groupVersion": version, "version": "v1"}]} for version in KINDS if "/" in version]
    found = {
        "/version": {"major": "1", "minor": "34", "gitVersion": "v1.34.0"},
        "/api": {"kind": "APIVersions", "versions": ["v1"]},
        "/apis": {"kind": "APIGroupList", "apiVersion": "v1", "groups": groups},
        "/apis/apps/v1/namespaces/default/statefulsets/rq": {
            "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "rq", "namespace": "default"},
            "spec": {"replicas": 5, "template": {"spec": account}}},
    }
    for version, kinds in KINDS.items():
        resources = [{"name": kind.lower() + "s", "singularName": kind.lower(), "namespaced": True, "kind": kind, "verbs": ["get"]} for kind in kinds]
        found[("/apis/" if "/" in version else "/api/") + version] = {
            "kind": "APIResourceList", "apiVersion": "v1", "groupVersion": version, "resources": resources}
    return found


class Cluster(BaseHTTPRequestHandler):
    """As much of Kubernetes as Helm asks for."""

    def do_GET(self):   # pylint: disable=invalid-name
        answer = self.server.answers.get(self.path.split("?")[0])
        text = json.dumps(answer or {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "NotFound", "code": 404}).encode()
        self.send_response(200 if answer else 404)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, format, *args):   # pylint: disable=redefined-builtin
        pass


def check_fewer_nodes(t, chart):
    """An upgrade from five nodes to three is refused if those that go couldn't leave the cluster."""
    server = ThreadingHTTPServer(("127.0.0.1", 0), Cluster)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    asking = ["--is-upgrade", "--dry-run=server", "--disable-openapi-validation", "--kube-apiserver", "http://127.0.0.1:%d" % server.server_port]
    today, older = {"serviceAccountName": "rq"}, {}
    for account, settings, refused in ((today, [], None), (today, OPTIONS["users"], None), (today, ["auth.secret=users"], "auth.removeAs"),
                                       (older, ["replicas=5"], None), (older, [], "replicas=5 first")):
        server.answers = answers(account)
        code, text = chart.render(settings, more=asking)
        t.check(refused in text if code else refused is None, "from five, %s %s: %s" % (account, settings, text[-300:]))
    server.shutdown()


def check_notes(t, chart):
    """What Helm says behind an installation."""
    for settings, wanted, unwanted in (
            ([], "exec rq-0 -- rqctl status", "WARNING"),
            (OPTIONS["HTTPS"] + OPTIONS["users"], "exec -it rq-0 -- rqctl -s https -i -u USER status", "WARNING"),
            (["auth.secret=users"], "without auth.removeAs", "deletes all data"),
            (["storage.whenScaled=Delete"], "deletes all data", "auth.removeAs"),
            (["replicas=1"], "forms when there are 3 nodes", "deletes all data")):
        flags = [word for s in settings for word in ("--set", s)]
        done = chart.helm("install", "rq", CHART, "--namespace", "default", "--dry-run=client", *flags)
        notes = done.stdout.partition("NOTES:")[2]
        t.check(wanted in notes and unwanted not in notes, "notes with %s: %s%s" % (settings, notes, done.stderr))


def main():
    helm, missing = find_program("helm", "kubernetes-helm=4.2.0", "RQ_TEST_HELM") if shutil.which("go") else (None, "no Go here")
    if missing:
        print("SKIP the chart: %s\n0 passed, 0 failed, 1 skipped" % missing)
        return 0
    t = Tally()
    folder = tempfile.mkdtemp(prefix="rqchart-")
    try:
        chart = Chart(folder, helm)
        if sys.argv[1:] == ["--write"]:
            with open(MANIFESTS, "w", encoding="utf-8") as f:
                f.write(plain(chart.render()[1]))
            return 0
        check_rendering(t, chart)
        check_quoting(t, chart)
        check_overrides(t, chart)
        check_sidecar(t, chart)
        check_monitor(t, chart)
        check_package(t, chart)
        check_fewer_nodes(t, chart)
        check_notes(t, chart)
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    return t.finish()


if __name__ == "__main__":
    sys.exit(main())
