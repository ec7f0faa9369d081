#!/usr/bin/env python3
"""Has TLC check the specification of the Raft core: its models, its mutants, and runs of the simulator against it. docs/internals/proof.md.

TLC is tla2tools.jar, version 1.8 or later, which $RQ_TEST_TLC names.
If none is named, this program says so and skips what needs it. A named jar that can't be run is an error.
"""

import argparse
import itertools
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
from collections import Counter

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(1, str(HERE.parent / "system"))
from rqnode import Tally

JAR = pathlib.Path(os.environ.get("RQ_TEST_TLC", "")).absolute()
TABLE = tomllib.loads((HERE / "models.toml").read_text())
RAFT = (HERE / "Raft.tla").read_text()
INVARIANTS = ["OneLeaderInATerm", "LogsMatch", "LeadersHaveAllThatIsCommitted", "NodesApplyWhatIsCommitted", "ReadsAreCurrent", "LeasesAreCurrent",
              "SomeVoterHasTheData"]
WRITES = 2      # on their way to a slow disk: a new term and a vote in it, or entries of it
MODES = ("faults", "duel", "wild")
NODES = "{%s}" % ", ".join(map(str, range(1, 13)))     # of a run: a wiped disk is another node
OF_TRACES = """SPECIFICATION Spec VIEW Place CHECK_DEADLOCK FALSE
CONSTANTS Node = %s SlowDisks = %s Nobody = 0 PreVote = TRUE Promises = TRUE""" % (NODES, NODES)


def tlc(module, configuration, long, files=None, workers="1"):
    """What TLC says. files: {name: text}, beside the modules or in their place."""
    with tempfile.TemporaryDirectory(prefix="rq-tlc-") as folder:
        for name, text in {**{p.name: p.read_text() for p in HERE.glob("*.tla")}, module + ".cfg": configuration, **(files or {})}.items():
            pathlib.Path(folder, name).write_text(text)
        # A short run is over before the better compiler has paid for itself.
        java = ["java", "-Xss64m", "-Xmx3g", "-Djava.io.tmpdir=" + folder, *(["-XX:+UseParallelGC"] if long else ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"])]
        said = subprocess.run([*java, "-cp", JAR, "tlc2.TLC", "-workers", workers, "-fpmem", "0.1", module], cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False).stdout
    return re.sub(r"^(Parsing file|Semantic processing|Linting of).*\n", "", said, flags=re.M)


def explore(model, args, raft=RAFT):
    """(the invariant that is violated or None, distinct states, steps to the deepest one, what TLC said)"""
    def names(key, default):
        return "{%s}" % ", ".join("abc"[:model.get(key, default)])
    steps = model.get("with", [])
    constants = {"Node": "{a, b, c}", "Nobody": "Nobody", "Founders": names("founders", 3), "SlowDisks": names("slow_disks", 0), "Writes": WRITES,
                 "Witnesses": "{c}" if model.get("witness") else "{}",
                 "Contested": str(model.get("contested", True)).upper(), "Elections": model["elections"], "Entries": model["entries"], "With": "{%s}" % ", ".join(map(json.dumps, steps)),
                 "PreVote": str("pre-vote" in steps).upper(), "Promises": str("leases" in steps).upper()}
    said = tlc("Model", "SPECIFICATION Spec CONSTRAINT Bounded SYMMETRY Alike VIEW Essence CHECK_DEADLOCK FALSE\nINVARIANTS %s\nCONSTANTS %s" % (
        " ".join(INVARIANTS + model.get("also", [])), " ".join("%s = %s" % item for item in constants.items())), model.get("long"), {"Raft.tla": raft}, args.workers)
    violated, states, depth = (re.findall(pattern, said) for pattern in (r"Invariant (\w+) is violated", r"(\d+) distinct states found", r"search is (\d+)"))
    return violated[0] if violated else None, int(states[-1]) if states else 0, int(depth[-1]) if depth else 0, said


def wanted(row, args):
    return any(word in row["name"] for word in args.only) if args.only else args.long or not row.get("long")


def models(args, tally):
    for model in (m for m in TABLE["model"] if wanted(m, args)):
        _, states, depth, said = explore(model, args)
        if tally.check("No error has been found" in said, "model %s:\n%s" % (model["name"], said[-20000:])):
            print("%s: %d states, up to %d steps deep" % (model["name"], states, depth), flush=True)


def mutants(args, tally):
    for mutant in (m for m in TABLE["mutant"] if wanted(m, args)):
        model = next(m for m in TABLE["model"] if m["name"] == mutant["model"])
        violated, states, _, said = explore(model, args, RAFT.replace(mutant["old"], mutant["new"]))
        if tally.check(violated == mutant["violates"], "mutant \"%s\" should violate %s:\n%s" % (mutant["name"], mutant["violates"], said[-2000:])):
            print("%s: violates %s, found after %d states" % (mutant["name"], violated, states), flush=True)


def steps_of(args, seed):
    """The first lines of a run, up to a disk that has lost what it had promised, if there is one."""
    with tempfile.NamedTemporaryFile("r", prefix="rq-steps-") as f:
        subprocess.run([args.sim, "--seed", str(seed), "--mode", MODES[seed % len(MODES)], "--last", "0"], env={**os.environ, "RQ_SIM_STEPS": f.name},
                       capture_output=True, check=False)
        lines = list(itertools.takewhile(lambda line: '"Forgets"' not in line, itertools.islice(f, args.lines)))
    steps = list(map(json.loads, lines))
    founder = next((step for step in steps if step.get("voters")), None)
    holders = [node for node, first in {step["node"]: step for step in reversed(steps)}.items() if first.get("tip") == [1, 1]]
    return [json.dumps({**founder, "step": "Found", "holders": holders}) + "\n", *lines] if founder else []


def traces(args, tally):
    lines = [(seed, line) for seed in range(args.seed, args.seed + args.seeds) for line in steps_of(args, seed)]
    if not tally.check(len({seed for seed, _ in lines}) == args.seeds, "%s hasn't written the steps of each seed" % args.sim):
        return
    said = tlc("Trace", OF_TRACES, args.long, {"steps.ndjson": "".join(line for _, line in lines)})
    states = re.findall(r"(\d+) distinct states found", said)
    followed = int(states[-1]) - 1 if states else 0
    if tally.check(followed == len(lines) and "No error has been found" in said, "the specification doesn't allow the last of these steps of seed %d (tests/spec/tlc.py traces --seed %d --seeds 1 --lines %d):\n%s%s" % (
            *[lines[min(followed, len(lines) - 1)][0]] * 2, args.lines, "".join(line for _, line in lines[max(0, followed - 12):followed + 1]),
            "".join(re.findall(r"^Error:(?:.*\n){1,6}", said, re.M)[:1]))):
        count = Counter(json.loads(line)["step"] for _, line in lines)
        print("%d lines of the seeds %d to %d: %s" % (len(lines), args.seed, args.seed + args.seeds - 1, ", ".join("%d %s" % (n, step) for step, n in count.most_common())))


def main():
    parts = {"models": models, "mutants": mutants, "traces": traces}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", default=list(parts), help="of: " + ", ".join(parts))
    parser.add_argument("--long", action="store_true", help="the larger models and all mutants, too")
    parser.add_argument("--only", action="append", default=[], help="models and mutants with this in their names")
    parser.add_argument("--workers", default="1", help="threads of TLC for a model, or auto")
    parser.add_argument("--sim", default=HERE.parents[1] / "build-sim/bin/rq-sim")
    parser.add_argument("--seed", type=int, default=1, help="the first one of the simulator")
    parser.add_argument("--seeds", type=int, default=6)
    parser.add_argument("--lines", type=int, default=5000, help="of each seed")
    args = parser.parse_args()
    if set(args.parts) - set(parts):
        parser.error("the parts are " + ", ".join(parts))
    tally = Tally()
    for mutant in TABLE["mutant"]:
        tally.check(RAFT.count(mutant["old"]) == 1, "mutant \"%s\": Raft.tla doesn't have its text once" % mutant["name"])
    if not os.environ.get("RQ_TEST_TLC"):
        print("SKIP TLC (%s): optional; name tla2tools.jar with RQ_TEST_TLC" % ", ".join(args.parts))
        tally.passed = 0    # the mutants still apply, but nothing was verified
        return tally.finish(len(args.parts))
    if not tally.check(JAR.is_file() and shutil.which("java"), "RQ_TEST_TLC needs java and the file %s" % JAR):
        return tally.finish(0)
    for part in args.parts:
        parts[part](args, tally)
    return tally.finish(0)


if __name__ == "__main__":
    sys.exit(main())
