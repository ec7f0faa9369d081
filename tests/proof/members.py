"""Membership changes: a node is removed, or loses its disk, and joins again with an empty data directory."""

import os
import shutil
import uuid

from cluster_nodes import ask, document, wait_for
from power import sync_folder
from rqnode import NodeError

PATIENCE = 60.0


def voters(node):
    """{node id: whether it votes}, as this node knows the members."""
    return {entry["id"]: entry["voter"] for entry in document(ask(node, "GET", "/nodes?ver=2&nonvoters&timeout=200ms"))["nodes"]}


class Members:
    """One node at a time is replaced. Other faults continue while it catches up."""

    def __init__(self, cluster, full, replica):
        self.replica = replica      # a read replica, which stays one; or None
        self.cluster, self.full = cluster, full     # full: the nodes that take requests
        self.joining = None     # the node that may not be a voter yet
        self.outsider = None    # the one that is being removed, and still runs with its old data
        self.log_from = 0       # where the log of the joining node's new machine begins
        self.problems = []

    def has_logged(self, text):
        """Of the joining node's new machine."""
        with open(self.joining.log_path, "rb") as log:
            log.seek(self.log_from)
            return text.encode() in log.read()

    def wait_started(self, node):
        """A new node that cannot create its files exits with an error. Once it has started, it must outlast a full disk."""
        if node is self.joining:
            wait_for("the first start of " + node.node_id, PATIENCE, lambda: self.has_logged("All services are running"))

    def settle(self):
        """Without other faults, the last replaced node must become a voter."""
        if self.joining is None:
            return
        everyone = {node.node_id: True for node in self.cluster} | ({self.replica.node_id: False} if self.replica else {})
        try:
            if self.joining in self.full:
                self.joining.wait_ready(PATIENCE)
            else:   # Until then, the list has the witness that was lost.
                wait_for("the new witness to be a member", PATIENCE, lambda: self.has_logged('"%s" of cluster ' % self.joining.node_id), 0.05)
            wait_for("all nodes list all as voters", PATIENCE, lambda: all(voters(node) == everyone for node in self.full), 0.05)
        except NodeError as e:
            self.problems.append("no voter: %s after it was replaced: %s" % (self.joining.node_id, e))
            raise
        self.joining = None

    def remove(self, node, rng):
        """The node keeps running, and its clients keep sending requests."""
        def removed():
            response = ask(rng.choice(others), "DELETE", "/remove", {"id": node.node_id})
            if response.status != 200:
                raise ValueError("%d %s" % (response.status, response.body[:200]))
            return True
        others = [other for other in self.full if other is not node]
        self.joining = self.outsider = node
        wait_for("the removal of " + node.node_id, PATIENCE, removed, 0.1)
        try:
            wait_for("the others drop it", 20, lambda: all(node.node_id not in voters(other) for other in others), 0.05)
        except NodeError as e:
            self.problems.append("still a member: %s after its removal was acknowledged: %s" % (node.node_id, e))
            raise

    def wipe(self, node):
        """Prepares the start of a new machine under the same id, as docs/members.md describes it."""
        self.joining = node
        node.kill_tree()
        self.outsider, self.log_from = None, os.path.getsize(node.log_path)
        for entry in os.scandir(node.data_dir):
            if entry.is_dir(follow_symlinks=False):
                shutil.rmtree(entry.path)
            else:
                os.unlink(entry.path)
        sync_folder(node.data_dir)      # No power cut may bring the files back.
        node.mark = uuid.uuid4().hex    # Writes in the log that were to fail on the old machine don't fail on this one.
        command = node.command
        if "-bootstrap-expect" in command:
            at = command.index("-bootstrap-expect")
            del command[at:at + 2]
        command[command.index("-join") + 1] = ",".join(other.raft_address() for other in self.cluster if other is not node)
