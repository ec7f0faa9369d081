"""Restarts, failover, a node that joins by snapshot, and changes that are deleted to make space."""

from cluster_nodes import led, state_of, wait_for
from content import Fault
from deployment import PATIENCE
from steps import action, generator


def lose_memory(world, killed):
    for trial in world.trials():
        trial.end_session()
        trial.branch_may_end()
        if killed:
            trial.killed_at = trial.index


@action("restart")
def restart(trial, step):
    """kill: with SIGKILL instead of SIGTERM."""
    node = trial.node(step)
    if step.get("kill"):
        node.kill_tree()
    elif (status := node.stop(PATIENCE)) != 0:
        raise Fault("restart: the node doesn't stop cleanly", "exit status %s" % status)
    lose_memory(trial.world, step.get("kill"))
    trial.deployment.start([node])
    trial.verify("restart", node)
    return "exact"


@generator(4, needs="restarts")
def restart_node(rng, trial):
    return {"do": "restart", **({"kill": True} if rng.random() < 0.5 else {})}


@action("failover")
def failover(trial, step):
    """Kills the leader, and starts it again once another node leads."""
    if trial.setup.get("nodes", 1) < 3:
        return "skipped"
    nodes = trial.deployment.nodes
    leader = led(nodes, PATIENCE)
    leader.kill_tree()
    lose_memory(trial.world, True)
    trial.world.verify("failover", led([node for node in nodes if node is not leader], PATIENCE))
    trial.deployment.start([leader])
    trial.world.verify("failover", leader)
    return "exact"


@generator(1.5, needs="nodes")
def kill_leader(rng, trial):
    return {"do": "failover"} if not any(step["do"] == "failover" for step in trial.steps) else None


def write_filler(trial):
    """Writes 3 MB to the log and to the changes, and leaves the content as it was."""
    for _ in range(6):
        statements = ["INSERT INTO filler VALUES('%s')" % ("x" * 250000), "DELETE FROM filler"]
        trial.model.request(statements, transaction=True)
        trial.request(trial.node(), "POST", "/db/execute", statements, transaction=True)
    trial.request(trial.node(), "POST", "/snapshot")


@action("overflow")
def overflow(trial, step):
    """Pushes the earlier requests out of the kept changes. It needs the table `filler`."""
    if not trial.setup.get("short_memory") or trial.model.serial_of("filler") is None:
        return "skipped"
    write_filler(trial)
    trial.record(step, "rows")
    for node in trial.deployment.nodes:
        trial.world.keep_from(node)
    return "exact"


@action("join")
def join(trial, step):
    """Adds a read replica after the log was truncated."""
    if not trial.setup.get("short_memory") or len(trial.deployment.nodes) > 1:
        return "skipped"

    def truncated():
        trial.request(trial.node(), "POST", "/db/execute", ["PRAGMA user_version = %d /* %s */" % (*trial.model.db.execute("PRAGMA user_version").fetchone(), "x" * 300000)])
        trial.request(trial.node(), "POST", "/snapshot")
        return int(state_of(trial.node(), PATIENCE)["first_log_index"]) > 2
    wait_for("a truncated log", PATIENCE, truncated, 0.05)
    node = trial.deployment.add_replica()
    trial.record(step, "rows", actual=trial.observe(node))
    trial.world.verify("join", node)
    trial.world.keep_from(node)
    return "exact"


@generator(6, needs="short_memory")
def forget(rng, trial):
    done = {step["do"] for step in trial.steps}
    if len(trial.steps) < 12:
        return None
    if "join" not in done and rng.random() < 0.5:
        return {"do": "join"}
    return {"do": "overflow"} if "overflow" not in done else None
