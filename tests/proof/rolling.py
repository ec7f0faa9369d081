"""A rolling upgrade from the last release, spread over the first half of a trial."""

from cluster_nodes import raft_state, state_of, wait_for
from replication.upgrade import RELEASED, build_released
from rqnode import NodeError

VERSION, OLD_LEVEL = "0.7", 8
SHARE = 0.5     # of the trial, after which all nodes are new


def old_programs():
    """Their directory, or None if this clone lacks the release's commit."""
    return build_released(RELEASED[VERSION])


def _switch(node, binary):
    node.command[node.command.index(node.binary)] = binary
    node.binary = binary


class Upgrade:
    """Is created before the nodes start, and makes them start as the old version."""

    def __init__(self, cluster, old_rqd):
        self.cluster, self.new_rqd = cluster, cluster[0].binary
        self.old = list(cluster)
        self.problems = []
        for node in cluster:
            _switch(node, old_rqd)

    def is_due(self, elapsed):
        """elapsed: the share of the trial that is over."""
        return bool(self.old) and elapsed >= SHARE * (len(self.cluster) - len(self.old) + 1) / len(self.cluster)

    def install(self, node):
        """The node has stopped. Until now it was an old member, so no node may have used a newer feature level."""
        for other in self.cluster:
            level = (raft_state(other) or {}).get("feature_level", 0)
            if level > OLD_LEVEL:
                self.problems.append("too early: %s has feature level %d while %s runs %s" % (other.node_id, level, node.node_id, VERSION))
        self.old.remove(node)
        _switch(node, self.new_rqd)

    def verify(self):
        try:
            wait_for("a feature level above %d" % OLD_LEVEL, 30, lambda: all(state_of(node)["feature_level"] > OLD_LEVEL for node in self.cluster), 0.1)
        except NodeError as e:
            self.problems.append("unfinished: %s" % e)
