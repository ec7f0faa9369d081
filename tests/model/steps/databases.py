"""Creates, forks, drops and restores named databases. Each has a Trial of its own, on which all other steps run."""

import content
from content import Fault
from model import Model
from steps import action, generator
from steps.branches import discard
from steps.foreign_keys import check_keys
from steps.readers import stop_mirror
from steps.undo import recent
from trial import DEFAULT, Trial

NAMES = ("a", "b", "c")     # Few, so that a name often returns with another number.


def listing(world, node):
    """The (name, number) of the live databases, and those of the others."""
    document = Trial.require_done("list", world.deployment.request(node, "GET", "/databases")).json()
    return [{(entry["name"], entry["id"]) for entry in document[part]} for part in ("databases", "dropped")]


def purge_all(world):
    """Removes the databases of the deployment's previous script."""
    node = world.deployment.nodes[0]
    live, dropped = listing(world, node)
    live.remove((DEFAULT, 0))
    for name, _ in live:
        Trial.require_done("setup", world.deployment.request(node, "DELETE", "/databases/" + name))
    for name, number in live | dropped:
        Trial.require_done("setup", world.deployment.request(node, "POST", "/databases/%s/purge" % name, {"id": number}))


def verify_catalog(trial, step):
    """Each node lists what the model has, and refuses all other names, whatever it has cached."""
    world = trial.world
    expected = [{(other.name, other.number) for other in part.values()} for part in (world.live, world.dropped)]
    for node in trial.deployment.nodes:
        live, dropped = listing(world, node)
        if live != expected[0] or not dropped >= expected[1]:      # A fork that has failed is purged in the background.
            raise Fault("%s: wrong list of databases" % step["do"], "expected %s, got %s" % (expected, [live, dropped]))
    for name in sorted(set(NAMES) - world.live.keys()):
        reply = trial.request(trial.node(step), "POST", "/databases/%s/db/execute" % name, ["CREATE TABLE stray(a)"])
        if reply.status != 404:
            raise Fault("%s: a missing database responds" % step["do"], "%s: %s" % (name, reply.error() or "success"))
    return "exact"


def is_taken(trial, step, name, reply):
    if name in trial.world.live and reply.status != 409:
        raise Fault("%s: a name is given twice" % step["do"], reply.error() or "success")
    return name in trial.world.live


def register(trial, step, reply, model):
    made = trial.world.live[step["name"]] = Trial(trial.world, step["name"], trial.require_done(step["do"], reply).json()["id"], model)
    if trial.setup.get("stream"):      # A fork does not inherit the change stream.
        made.require_done("setup", made.request(trial.node(step), "PUT", "/db/changes"), parse=False)
    made.record({**step, "id": 0}, "reload", actual=made.observe(trial.node(step)))
    check_keys(made, step)
    trial.observe()
    trial.foreign_index = trial.index
    return verify_catalog(trial, step)


@action("create")
def create(trial, step):
    """name. fk: whether it enforces foreign keys."""
    reply = trial.request(trial.node(step), "PUT", "/databases/" + step["name"], None if step["fk"] else {"foreign_keys": False})
    return "refused: exists" if is_taken(trial, step, step["name"], reply) else register(trial, step, reply, Model(step["fk"]))


@action("fork")
def fork(trial, step):
    """name. as_of: the id of the step after which it forks; without it, the present."""
    node, entry = trial.node(step), trial.entry(step["as_of"]) if "as_of" in step else trial.history[-1]
    if not entry:
        return "skipped"
    is_incomplete = False
    if "as_of" in step:
        # History may have only an earlier state. A read says so, and the fork must then be refused.
        past = trial.request(node, "GET", "/db/query", q="SELECT 1", as_of=entry.last, complete="false")
        is_incomplete = past.status == 200 and "incomplete" in past.json()["as_of"]
    reply = trial.request(node, "POST", "/databases/%s/fork/%s" % (trial.name, step["name"]), as_of=entry.last if "as_of" in step else None)
    if "as_of" in step and reply.status == 410 and (is_incomplete or entry.last <= max(trial.killed_at, trial.kept_from.get(node, 0)) or trial.setup.get("short_memory")):
        return "refused: not kept"
    if is_taken(trial, step, step["name"], reply):
        return "refused: exists"
    return register(trial, step, reply, Model(trial.model.foreign_keys, entry.image))


@action("drop")
def drop(trial, step):
    if not trial.number:
        return "skipped"
    discard(trial)
    if trial.mirror:
        stop_mirror(trial.mirror)
        trial.mirror = None
    trial.require_done("drop", trial.request(trial.node(step), "DELETE", trial.base))
    trial.end_session()
    trial.world.dropped[step["id"]] = trial.world.live.pop(trial.name)
    return verify_catalog(trial, step)


@action("undrop")
def undrop(trial, step):
    """of: the id of a drop. The database returns with its history, so later steps can undo writes from before the drop."""
    dropped = trial.world.dropped.get(step["of"])
    if not dropped:
        return "skipped"
    reply = trial.request(trial.node(step), "POST", dropped.base + "/undrop", {"id": dropped.number})
    if is_taken(trial, step, dropped.name, reply):
        return "refused: exists"
    trial.require_done("undrop", reply)
    trial.world.live[dropped.name] = trial.world.dropped.pop(step["of"])
    dropped.verify("undrop", trial.node(step))
    check_keys(dropped, step)
    trial.observe()
    trial.foreign_index = trial.index
    return verify_catalog(trial, step)


@action("purge")
def purge(trial, step):
    """of: the id of a drop."""
    dropped = trial.world.dropped.pop(step["of"], None)
    if not dropped:
        return "skipped"
    trial.require_done("purge", trial.request(trial.node(step), "POST", dropped.base + "/purge", {"id": dropped.number}))
    if trial.request(trial.node(step), "POST", dropped.base + "/undrop", {"id": dropped.number}).status not in (404, 409):
        raise Fault("purge: the database returns", dropped.name)
    trial.verify("purge")
    trial.foreign_index = trial.index
    return verify_catalog(trial, step)


@action("foreign-undo", often_refused=True)
def foreign_undo(trial, step):
    """of: the id of a write to another database, such as the source of this fork. Its undo must change nothing here."""
    entry = next((entry for other in trial.world.trials() if other is not trial and (entry := other.entry(step["of"]))), None)
    if not entry or entry.first != entry.last:
        return "skipped"
    reply = trial.request(trial.node(step), "POST", "/db/undo", from_=entry.first, to=entry.last)
    if reply.status >= 500:
        raise Fault("undo: server error", reply.error())
    content.require_same("undo of a write to another database", trial.expected(), trial.observe())
    return "refused" if reply.error() else "nothing to do"


@generator(7, needs="databases")
def new_database(rng, trial):
    free = [name for name in NAMES if name not in trial.world.live]
    if not free and rng.random() < 0.8:
        return []
    name, draw = rng.choice(free if free and rng.random() < 0.9 else NAMES), rng.random()
    if draw < 0.3:
        return {"do": "create", "name": name, "fk": rng.random() < 0.5}
    return {"do": "fork", "name": name, **({"as_of": recent(rng, trial.history).id} if draw < 0.6 else {})}


@generator(9, needs="databases")
def drop_or_restore(rng, trial):
    if trial.world.dropped and rng.random() < 0.5:
        return {"do": "undrop" if rng.random() < 0.8 else "purge", "of": rng.choice(list(trial.world.dropped))}
    return {"do": "drop"} if trial.number else None


@generator(1.5, needs="databases")
def undo_in_the_wrong_database(rng, trial):
    writes = [entry.id for other in trial.world.trials() if other is not trial for entry in other.history if entry.kind == "rows"]
    return writes and {"do": "foreign-undo", "of": rng.choice(writes)}
