"""Generates, runs, saves and reads scripts. A script is a setup and a list of steps, stored as one JSON object per line."""

import json
import random
import subprocess
import time
from collections import namedtuple

import generate_sql
from cluster_nodes import Refused
from content import Fault
from rqnode import HttpFailure, NodeError
from steps import ACTIONS, GENERATORS
from steps.databases import new_database, purge_all
from trial import DEFAULT, Unsound, World

Result = namedtuple("Result", "setup steps counts rows fault")
# The share of seeds that have each feature. The costly ones are rare.
FEATURES = {"fk": 0.4, "migrations": 0.7, "branches": 0.45, "loads": 0.35, "backups": 0.15, "sessions": 0.15, "stream": 0.3, "timed": 0.1, "clients": 0.1,
            "mirror": 0.06, "restarts": 0.05, "nodes": 0.05, "short_memory": 0.03, "sizes": 0.03, "switches": 0.25, "databases": 0.25}
# A profile replaces those shares. "undo" has only cheap features, and adds the generators of steps/dense.py.
PROFILES = {"all": FEATURES, "undo": {"dense": 1, "fk": 0.4, "migrations": 0.5, "branches": 0.3, "switches": 0.05}}
# Faults after which a deployment is not used again.
FATAL = ("no response", "a service crashes", "a node fails", "fills the disk", "server error", "restart")


def draw_setup(rng, profile, forced, limits):
    setup = {name: True for name, share in PROFILES[profile].items() if rng.random() < share}
    setup.update(dict.fromkeys(forced, True))
    if "short_memory" in setup:
        setup["timed"] = True
        setup.pop("nodes", None)
    if "nodes" in setup:
        setup["nodes"] = 3
    if "sizes" in setup:
        # 34 MB is more than half of the limit for a statement, so it doesn't fit into one as a hexadecimal literal.
        setup["sizes"] = [34_000_000] if limits and rng.random() < 0.15 else [70_000, 1_400_000]
    return setup


def first_tables(rng, trial):
    for _ in range(rng.randint(1, 3)):
        known = set(trial.model.tables)
        yield {"do": "write", "sql": [generate_sql.create_table(rng, trial.model)]}
        for serial in trial.model.tables.keys() - known:
            yield {"do": "write", "sql": [generate_sql.Writer(rng, trial.model, trial.model.tables[serial]).populate()]}
    if trial.setup.get("short_memory"):
        yield {"do": "write", "sql": ['CREATE TABLE "filler"("body" TEXT)']}


def generated_steps(rng, world, omitted):
    """Each step is drawn after the one before has run, because it depends on the state."""
    usable = [(generate, weight) for generate, weight, needs in GENERATORS if needs is None or world.setup.get(needs)]
    length = rng.randint(12, 20) if world.setup.get("sizes") else rng.randint(25, 45) + 15 * bool(world.setup.get("databases"))
    trial = world.live[DEFAULT]
    while len(world.steps) < length:
        if trial not in world.live.values() or rng.random() < 0.3:
            trial = rng.choice(list(world.live.values()))
        if len(trial.history) == 1 and not trial.model.tables:
            drawn = first_tables(rng, trial)
        elif world.setup.get("databases") and len(world.trials()) == 1 and rng.random() < 0.5:
            drawn = new_database(rng, trial)
        else:
            drawn = rng.choices(*zip(*usable))[0](rng, trial) or []
        for step in [drawn] if isinstance(drawn, dict) else drawn:
            nodes = len(world.deployment.nodes)
            if step["do"] not in omitted:
                yield {**({"in": trial.name} if trial.number else {}), **step, **({"node": rng.randrange(nodes)} if nodes > 1 else {})}


def perform(world, step):
    trial = world.live.get(step.get("in", DEFAULT))
    if not trial:       # Shrinking has removed the step that created it.
        world.steps.append(step)
        return
    # Blames a wrong write on the write, and waits until a follower has applied the requests that the step refers to.
    is_unverified = not trial.verified and not trial.setup.get("dense")     # That profile leaves it to the next undo.
    if step["do"] != "write" and (is_unverified or len(trial.deployment.nodes) > 1):
        trial.verify("write", trial.node(step))
    trial.steps.append(step)
    if trial.setup.get("timed"):        # Separates the times of the steps, which the log keeps in milliseconds.
        time.sleep(0.003)
        trial.began = time.time()
        time.sleep(0.003)
    world.counts[step["do"], ACTIONS[step["do"]](trial, step)] += 1
    world.verify_others(step, trial)


def run(pool, setup, steps_of, verbose=False):
    """steps_of(world) yields the steps. Raises Unsound."""
    deployment = pool.take(setup)
    world, fault, healthy = World(deployment, setup, pool.directory), None, False
    try:
        with world.cleanup:
            try:
                purge_all(world)
                world.live[DEFAULT].begin()
                for step in steps_of(world):
                    step = {"id": len(world.steps) + 1, **step}
                    if verbose:
                        print(json.dumps(step, ensure_ascii=False), flush=True)
                    perform(world, step)
                for node in deployment.nodes:
                    world.verify("write", node)
                deployment.require_no_crash()
            except Fault as e:
                fault = e
            except Unsound:
                healthy = True
                raise
            except (NodeError, HttpFailure, Refused, subprocess.TimeoutExpired) as e:
                fault = Fault("a node fails", str(e))
            healthy = not fault or not any(word in fault.kind for word in FATAL)
    finally:
        deployment.reusable &= healthy and not setup.get("sizes")
        pool.give_back(setup, deployment)
    return Result(setup, world.steps, world.counts, world.rows, fault)


def run_seed(pool, seed, profile="all", forced=(), omitted=(), limits=False, verbose=False):
    rng = random.Random(seed)
    return run(pool, draw_setup(rng, profile, forced, limits), lambda world: generated_steps(rng, world, omitted), verbose)


def replay(pool, setup, steps, verbose=False):
    return run(pool, setup, lambda world: steps, verbose)


def text_of(setup, steps):
    return "".join(json.dumps(line, ensure_ascii=False) + "\n" for line in [{"setup": setup}, *steps])


def parse(text):
    first, *steps = [json.loads(line) for line in text.splitlines() if line.strip() and not line.startswith("#")]
    return first["setup"], steps
