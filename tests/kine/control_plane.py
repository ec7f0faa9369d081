#!/usr/bin/env python3
"""Kubernetes on two nodes and a witness, while leaders and kines are killed: no event is lost or double, and no list is old.

Each full node has an rq-kine and an API server. Kubernetes comes from conda-forge, by micromamba. All listen on loopback.
"""

import json
import os
import secrets
import signal
import ssl
import subprocess
import sys
import time

from kine_programs import LONG, Case, Kine, Program, build, cases, free_port, go_missing, wait_for, whole
from cluster_nodes import launcher_first, query, signal_all
from conda_programs import find_program
from kubernetes_load import Api, Round, controllers_work
from slow_writes import UNEXPLAINED, Causes


def api_server():
    return find_program("kube-apiserver", "kubernetes-server=1.34", "RQ_TEST_KUBE_APISERVER")


def start_kubernetes(c, folder, kines):
    """Returns the API servers."""
    program, token = api_server()[0], secrets.token_hex()
    certificate, key, tokens, config = (os.path.join(folder, name) for name in ("api.pem", "api-key.pem", "tokens.csv", "kubeconfig"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=api", "-addext", "subjectAltName=IP:127.0.0.1",
                    "-keyout", key, "-out", certificate], capture_output=True, check=True)
    apis = [Api(free_port(), ssl.create_default_context(cafile=certificate), token) for _ in kines]
    with open(tokens, "w", encoding="utf-8") as f:
        f.write("%s,admin,admin,system:masters\n" % token)
    with open(config, "w", encoding="utf-8") as f:
        json.dump({"clusters": [{"name": "c", "cluster": {"server": "https://127.0.0.1:%d" % apis[0].port, "certificate-authority": certificate}}],
                   "users": [{"name": "u", "user": {"token": token}}], "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
                   "current-context": "c"}, f)
    for api, kine in zip(apis, kines):
        c.run(Program(os.path.join(folder, "api-%d.log" % api.port), [
            program, "--etcd-servers", kine.url, "--etcd-cafile", kine.certificate, "--etcd-certfile", kine.certificate, "--etcd-keyfile", kine.key,
            "--etcd-compaction-interval=2m", "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--secure-port=%d" % api.port,
            "--endpoint-reconciler-type=none", "--tls-cert-file", certificate, "--tls-private-key-file", key, "--token-auth-file", tokens,
            "--service-account-issuer=https://localhost", "--service-account-key-file", key, "--service-account-signing-key-file", key,
            "--service-cluster-ip-range=10.43.0.0/24"]))
        api.wait_ready()
    c.run(Program(os.path.join(folder, "controllers.log"), [
        os.path.join(os.path.dirname(program), "kube-controller-manager"), "--kubeconfig", config, "--secure-port=0", "--root-ca-file", certificate,
        "--service-account-private-key-file", key, "--flex-volume-plugin-dir", os.path.join(folder, "volumes"),
        "--leader-elect-lease-duration=3m", "--leader-elect-renew-deadline=2m"]))      # a busy machine takes long to restart a kine
    return apis


def the_port_opens_while_rq_has_no_leader(c):
    """Otherwise the API server's connections are refused, and its backoff outlasts the election."""
    full, _ = c.two_and_a_witness()
    kine = Kine(build(), full)
    c.programs.append(kine)
    stopped = [process for node in full for process in launcher_first(node)]
    signal_all(stopped, signal.SIGSTOP)
    Program.start(kine)
    wait_for("rq-kine listens or gives up", LONG, lambda: kine.process.poll() is not None or kine.is_listening(), 0.02)
    signal_all(stopped, signal.SIGCONT)
    c.need(kine.process.poll() is None, "rq-kine gave up without opening its port")
    wait_for("rq-kine is ready", LONG, lambda: " is ready at " in kine.log(), 0.05)


def kubernetes_while_leaders_and_kines_die(c):
    program = build()
    full, _ = c.two_and_a_witness()
    kines = [c.run(Kine(program, nodes)) for nodes in (full, full[::-1])]
    apis = start_kubernetes(c, full[0].work_dir, kines)
    servers = [p for p in c.programs if p.command[0] == api_server()[0]]
    causes = Causes(full, list(zip(servers, kines)))

    for number in range(c.args.rounds):
        begin, name = time.monotonic(), "round-%d" % number
        load = Round(c, apis, name, c.args.objects)
        # Each kind of fault meets creates, changes and deletes in turn.
        for third in range(3):
            fault = ("leader", "kine", "both")[(number + third) % 3]
            leader = whole(full)
            load.reach((third + 0.4) / 3)
            kine = kines[full.index(leader) if fault == "both" else number % 2]
            if fault != "kine":
                signal_all(launcher_first(leader), 9)
            if fault != "leader":
                causes.restart(kines.index(kine), kine)
            load.reach((third + 0.7) / 3)
            if fault != "kine":
                leader.kill_tree()
                leader.start()
        load.check()
        controllers_work(c, apis[number % 2], name)
        print("       round %d: %.0f s, %d events at each server, %d lists, %d writes were sent again, the longest took %.1f s"
              % (number + 1, time.monotonic() - begin, len(load.watches[0].events), load.lists, load.repeated, load.longest), flush=True)
        for write in load.slow:
            rest, text = causes.explain(*write)
            print("         " + text)
            c.check(rest <= UNEXPLAINED, "unexplained: " + text)
    causes.stop()
    for each in c.programs:
        c.check(each.process.poll() is None, "%s still runs" % each.command[0])
    print("       revision %d, compacted up to %d" % query(whole(full), "SELECT (SELECT max(id) FROM kine), prev_revision FROM kine WHERE name = 'compact_rev_key'")[0])


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("--objects", type=int, default=1000)
    sys.exit(cases.main([the_port_opens_while_rq_has_no_leader, kubernetes_while_leaders_and_kines_die], Case, parser.parse_args(), lambda _: go_missing() or api_server()[1]))
