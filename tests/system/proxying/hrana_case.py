"""What the suites for libSQL's protocol through rq-proxy share."""

import cases
from cluster_nodes import wait_for
from proxying.failover import CALM, LONG, all_healthy
from proxying.tap import Faults, Tap
from rqnode import HttpFailure
from rqproxy import Proxy
from session.hrana import Stream


class Front(Proxy):
    """Its clients wait for a failover, and its readiness takes no credentials."""

    def client(self, timeout=LONG):
        return super().client(timeout)

    def wait_ready(self, timeout=LONG):
        def is_ready():
            try:
                return self.client().request("GET", "/proxy/readyz").status == 200
            except HttpFailure:
                return False
        wait_for("the proxy is ready", timeout, is_ready)


def node_in_use(front, cluster):
    address = Stream(front).answer().get("X-Rqlite-Served-By")
    return next(node for node in cluster if address.endswith(node.own_address))


class Case(cases.Case):
    def front(self, targets, flags=CALM):
        """A proxy that finds all its nodes healthy."""
        front = Front(self.args.rqd, targets, self.args.dir, flags)
        self.nodes.append(front)
        front.start()
        front.wait_ready()
        all_healthy(front, len(targets))
        return front

    def tapped(self, nodes):
        """A proxy that reaches each node through a Tap, and their Faults."""
        faults = Faults()
        return self.front([Tap(node, faults).url for node in nodes]), faults

    def end(self, failed):
        for front in self.nodes:
            if isinstance(front, Front):
                code = front.stop()
                failed |= not self.check(code == 0, "the proxy exits with %s" % code)
        super().end(failed)
