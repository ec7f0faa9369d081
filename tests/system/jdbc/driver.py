#!/usr/bin/env python3
"""The JDBC driver against real nodes: what frameworks rely on, and what it reports when requests or nodes are lost."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import guide_form
import named_form
import rqproxy
from cluster_nodes import led
from conda_programs import find_program
from http_api.http_tls import make_certificates
from jdbc.programs import OLDEST_JAVA, junit


def ready(c, *flags):
    node = c.node("a", *flags)
    node.wait_ready()
    return node


def restart(node):
    node.kill_tree()
    node.start()
    node.wait_ready()


def basics(c):
    junit(c, "BasicsTest", ready(c))


def oldest_java(c):
    """Its HTTP client can't abort a request, and differs in other details."""
    launcher, problem = find_program("java", "openjdk=11", "RQ_TEST_JAVA_11", "java-11")
    c.need(launcher, problem)
    node = ready(c, "-transaction-turn-timeout", "2s")
    for name in ("BasicsTest", "LossesTest#lostCommitIsResolved", "LossesTest#lostResponseOfAWriteIsUnknownAndOfAReadIsRepeated",
                 "TimeoutsTest#cancelEndsAQueryAndItsTransaction"):
        junit(c, name, node, "jdk.httpclient.enableAllMethodRetry=true", launcher=launcher, target=OLDEST_JAVA)


def timeouts_and_cancellation(c):
    junit(c, "TimeoutsTest", ready(c, "-transaction-turn-timeout", "1m"), "java.util.concurrent.ForkJoinPool.common.parallelism=2")


def lost_requests_and_responses(c):
    """With this property, Java's HTTP client repeats a POST by itself."""
    junit(c, "LossesTest", ready(c, "-transaction-turn-timeout", "2s"), "jdk.httpclient.enableAllMethodRetry=true")


def idle_time_and_restarts(c):
    node = ready(c, "-http-idle-timeout", "1s", "-transaction-idle-timeout", "2s")
    junit(c, "RestartsTest", node, actions={"restart": lambda: restart(node)})


def leaders_killed_behind_the_proxy(c):
    cluster = c.started(3)
    proxy = rqproxy.started(c, cluster.nodes)
    dead, before = [], {}

    def kill_the_used_node():
        after = proxy.request_counts()
        used = [node for node in cluster if after[node.node_id] != before[node.node_id]]
        c.need(len(used) == 1, "a connection with state uses one node: %s, then %s" % (before, after))
        dead.extend(used)
        dead[-1].kill_tree()

    def start():
        dead.pop().start()
        cluster.wait_ready()
    junit(c, "FailoverTest", cluster[0], url=guide_form.url(proxy), actions={
        "count requests": lambda: before.update(proxy.request_counts()), "kill the node that got more": kill_the_used_node, "start it": start,
        "kill the leader": lambda: (restart(led(cluster.nodes)), cluster.wait_ready()), "restart the proxy": lambda: restart(proxy)})


def credentials_and_tls(c):
    node = ready(c)
    other_ca = make_certificates(os.path.join(node.work_dir, "other"))("http-ca.pem")
    secrets = node.front.secrets
    junit(c, "SecurityTest", node, "rq.node=jdbc:rq:%s%s/" % (node.front.node_url, named_form.base()), "rq.ca=" + secrets.ca,
          "rq.other_ca=" + other_ca, "rq.admin=" + guide_form.ADMIN, "rq.password=" + secrets.password)


@guide_form.plain
def transactions_stay_on_their_node(c):
    cluster = c.started(3)
    for node in cluster:
        node.command[-1:-1] = ["-http-self-url", node.own_url()]
        restart(node)
    cluster.wait_ready()
    junit(c, "BalancerTest", cluster[0], "rq.second=" + cluster[1].own_url())


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=200, help="of the random tests")
    args = parser.parse_args()
    tests = [basics, oldest_java, timeouts_and_cancellation, lost_requests_and_responses, idle_time_and_restarts, leaders_killed_behind_the_proxy,
             transactions_stay_on_their_node]
    return cases.main([*tests, credentials_and_tls] if guide_form.is_on() else tests, cases.Case, args)


if __name__ == "__main__":
    sys.exit(main())
