"""Branches: a second model that starts as a copy, and is merged back by the same oracle as an undo."""

import re

import content
import generate_migrations
import generate_sql
from content import Fault
from model import DDL, Model, failed
from oracle import verdict
from oracle.plan import plan_apply, way_back
from oracle.rebuilds import has_false_rebuild
from steps import action, generator
from steps.undo import adopt, may_lack_changes, recent
from steps.writes import compare_results, send
from trial import DEFAULT


class Branch:
    def __init__(self, name, node, origin, foreign_keys):
        self.name, self.node, self.origin = name, node, origin
        self.model = Model(foreign_keys, origin.image, origin.bookmark)
        self.migrated = self.may_have_ended = False
        self.applied = False
        self.back = None        # The changes that an apply reverts. They are fixed once it has succeeded.


def discard(trial):
    if trial.branch and trial.branch.node.root.poll() is None:
        trial.request(trial.branch.node, "DELETE", "/db/branches/" + trial.branch.name)
    trial.branch = None


def has_ended(trial, reply):
    if reply.status == 404 and (trial.branch.may_have_ended or trial.setup.get("short_memory")):
        trial.branch = None
    return trial.branch is None


@action("branch")
def branch(trial, step):
    """as_of: the id of the step after which it branches off; without it, the present."""
    discard(trial)
    trial.cleanup.callback(discard, trial)
    node, entry = trial.node(step), trial.entry(step.get("as_of"))
    reply = trial.request(node, "POST", "/db/branches", as_of=entry and entry.last, complete=entry and "false")
    if entry and reply.status == 410 and entry.last <= max(trial.killed_at, trial.kept_from.get(node, 0)):
        return "refused: not kept"
    document = trial.require_done("branch", reply).json()
    origins = trial.entries_at(document["as_of"]["index"]) if entry else trial.history[-1:]
    trial.branch = Branch(document["branch"], node, origins[0] if origins else trial.history[-1], trial.model.foreign_keys)
    if len(origins) != 1:
        discard(trial)
        return "skipped"
    return "exact"


@action("branch-write")
def branch_write(trial, step):
    branch = trial.branch
    if not branch or branch.applied:
        return "skipped"
    reply = send(trial, branch.node, step, step["sql"], branch=branch.name, transaction=bool(step.get("transaction")))
    if has_ended(trial, reply):
        return "refused: ended"
    expected = branch.model.request(step["sql"], bool(step.get("transaction")))
    compare_results("branch-write", step["sql"], expected, reply)
    branch.migrated |= any(DDL.match(sql) and not failed([result]) for sql, result in zip(step["sql"], expected))
    copy = trial.require_done("branch-write", trial.request(branch.node, "GET", "/db/backup", branch=branch.name), parse=False)
    content.require_same("branch-write", content.read(branch.model.db), content.of_image(copy.body))
    trial.verified = False
    return "SQL error" if failed(expected) else "exact"


def reason_to_refuse(trial, branch, plan):
    if branch.migrated:
        return "migration"
    if may_lack_changes(trial, branch.node, branch.origin.last):
        return "not kept"
    if verdict.may_conflict(plan):
        return "conflict"
    if plan.may_fail_on_foreign_keys():
        return "foreign key"
    return None if plan.chosen else "no rows"


@action("apply")
def apply(trial, step):
    branch = trial.branch
    if not branch:
        return "skipped"
    if branch.origin.model is trial.model and has_false_rebuild(trial.model.timeline[branch.origin.end:]):
        return "skipped"
    path = "/db/branches/%s/apply" % branch.name
    reply = trial.deployment.bounded("apply", branch.node, lambda: trial.request(branch.node, "POST", path))
    refusal, actual = reply.error(), trial.observe()
    is_reloaded = branch.origin.model is not trial.model
    if refusal or is_reloaded:
        content.require_same("refused apply" if refusal else "apply across a load", trial.expected(), actual)
    if has_ended(trial, reply):
        return "refused: ended"
    if refusal and (reply.status >= 500 or re.search("taken back|undo", refusal)):
        raise Fault("apply: misleading refusal", refusal)
    if is_reloaded:
        return "refused: load"
    if not branch.applied:
        branch.back = way_back(branch.model, branch.origin.end)
    plan = plan_apply(trial.model, branch.model, branch.origin.end, branch.back)
    if refusal:
        reason = reason_to_refuse(trial, branch, plan)
        if not reason:
            raise Fault("apply: refused without cause", refusal)
        return "refused: " + reason
    if branch.migrated:
        raise Fault("apply: a migration is not refused", reply.body.decode(errors="replace"))
    content.require_same_schema("apply", trial.expected(), actual)
    adopt(trial, step, verdict.judge_apply(plan, actual), actual)
    branch.applied = True
    return "exact" if plan.rows else "nothing to do"


@generator(16, needs="branches")
def branch_step(rng, trial):
    branch, draw = trial.branch, rng.random()
    if not branch or (branch.applied and draw < 0.85) or draw < 0.08:
        return {"do": "branch", **({"as_of": recent(rng, trial.history).id} if rng.random() < 0.2 else {})}
    if branch.applied or (len(branch.model.timeline) > 1 and draw < 0.55):
        return {"do": "apply"}
    if draw > 0.98:
        fields = generate_migrations.add_column(rng, branch.model, rng.choice(list(branch.model.tables.values()))) if branch.model.tables else None
        return fields and {"do": "branch-write", **fields}
    tables = [table for table in branch.model.tables.values() if table.kind == "table" and len(table.rows) < 200]
    if trial.setup.get("sizes") and tables and draw > 0.8:
        return {"do": "branch-write", "sql": [generate_sql.Writer(rng, branch.model, rng.choice(tables)).bulk(1500)]}
    statements = generate_sql.writes(rng, branch.model, trial.setup.get("sizes", ()))
    return statements and {"do": "branch-write", "sql": statements}


@generator(2, needs="branches")
def same_write_on_both_sides(rng, trial):
    last = next((step for step in reversed(trial.steps) if step["do"] == "branch-write" and step.get("in", DEFAULT) == trial.name), None)
    if not last or not trial.branch or trial.branch.applied or trial.branch.migrated:
        return None
    # REPLACE skips delete triggers, so it would damage a full-text index that the branch didn't have.
    if any(sql.startswith("REPLACE") for sql in last["sql"]) and "index" in content.kinds_of_tables(trial.model.db).values():
        return None
    return {"do": "write", "sql": last["sql"]}
