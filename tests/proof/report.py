"""The report of a trial: one page of HTML that needs no other file, with a picture of answers and faults over time."""

import math
from collections import Counter
from html import escape

from history import ACKED, FAILED, UNKNOWN

WIDTH, LEFT, PLOT, LANE = 1000, 56, 200, 16
FASTEST, SLOWEST = 1e-4, 1e2    # seconds, at the ends of the picture's scale
OUTCOMES = {ACKED: "#0072b2", FAILED: "#e69f00", UNKNOWN: "#cc0000"}
# By the first word of a fault's kind. All others are faults of the network.
FAMILIES = {"killed or restarted": ("#333333", "kill", "restart", "upgrade", "remove", "wipe"), "power cut": ("#cc79a7", "power"), "paused or slow": ("#56b4e9", "stop", "slow"),
            "full or damaged disk": ("#d55e00", "full", "damaged"), "clock": ("#b8a800", "clock", "all"), "other": ("#aaaaaa", "transfer", "strangers", "bad", "differing", "index"),
            "network": ("#009e73",)}
CHECKED = {
    "registers": "each key is linearizable",
    "lists": "nothing lost, twice or out of order; no read older than its level allows",
    "sets": "queued writes: nothing lost or twice",
    "bank": "no read sees half a transfer",
    "transactions": "strictly serializable",
    "sessions": "a session reads its own writes on any node",
    "keys": "a write with an Idempotency-Key is done once, and has one answer",
    "changes": "each change of a row comes once, in order",
    "past": "a past state has exactly the writes up to its index",
    "orders": "generated ids are those that clients were told, and rise in commit order; a poller misses no row",
    "concurrency": "orders overlap; without faults, no other writer makes a concurrent one conflict",
    "predicates": "transactions that read ranges are strictly serializable: no phantoms",
    "loads": "a load is atomic, and is neither lost nor done twice",
    "backups": "a backup is the state at its index, with every write acknowledged before it",
    "restores": "a restored database equals its backup",
    "tokens": "a token works until it is revoked, and never afterwards",
    "replica": "a distant read replica serves requests, and ends with the voters' rows",
    "alarms": "a node reports only damage that the trial has caused, and repairs one database without a snapshot of all",
    "members": "a removed node is no member; a replaced one becomes a voter",
    "upgrade": "the feature level rises when the last node is upgraded, and no earlier",
    "recovery": "a forced recovery keeps every write that the backup held; no consumer skips a change unnoticed",
    "databases": "no acknowledged database is lost; a fork equals its source at the fork's index",
    "availability": "no autocommit request through rq-proxy fails while at most one node is faulty",
}
STYLE = """body { font: 14px/1.4 system-ui, sans-serif; max-width: 1000px; margin: 1.5em auto; padding: 0 1em; color: #111; background: #fff }
h1 { font-size: 1.5em; margin: 0 } p { margin: .6em 0 } table { border-collapse: collapse; width: 100% } code, li { overflow-wrap: anywhere }
th, td { text-align: left; padding: 2px 8px 2px 0; border-bottom: 1px solid #ddd } .n { text-align: right } .bad { color: #c00 }
svg { width: 100%; font-size: 11px } i { display: inline-block; width: .8em; height: .8em; margin: 0 .3em 0 1em }"""


def _colour(fault):
    word = fault.kind.split()[0]
    return next((colour for colour, *words in FAMILIES.values() if word in words), FAMILIES["network"][0])


def picture(history, faults, nodes, begin, end):
    """Above, a dot for the time that each operation took; where dots meet, the commonest outcome shows. Below, a lane for each node with its faults."""
    seconds = max(end - begin, 1e-3)

    def x(at):
        return round(LEFT + (WIDTH - LEFT - 20) * min(1, max(0, at - begin) / seconds))

    def y(taken):
        return round(PLOT - (PLOT - 8) * math.log(min(max(taken, FASTEST), SLOWEST) / FASTEST) / math.log(SLOWEST / FASTEST))
    bottom = PLOT + 6 + LANE * len(nodes)
    parts = ['<svg viewBox="0 0 %d %d" role="img" aria-label="How long operations took, and the faults of each node, over time">' % (WIDTH, bottom + 16)]
    for taken, label in ((1e-3, "1 ms"), (1e-2, "10 ms"), (0.1, "100 ms"), (1, "1 s"), (10, "10 s")):
        parts.append('<path d="M%d %dH%d" stroke="#ddd"/><text x="%d" y="%d" text-anchor="end">%s</text>' % (LEFT, y(taken), WIDTH - 20, LEFT - 6, y(taken) + 4, label))
    count = Counter(((x(op.begin) // 2 * 2, y(op.end - op.begin) // 2 * 2), op.outcome) for op in history)
    commonest = dict(key for key, _ in reversed(count.most_common()))
    for outcome, colour in OUTCOMES.items():
        dots = [dot for dot, its in commonest.items() if its == outcome]
        parts.append('<path stroke="%s" stroke-width="2" d="%s"/>' % (colour, "".join("M%d %dh2" % dot for dot in sorted(dots))))
    for lane, node in enumerate(nodes):
        top = PLOT + 6 + LANE * lane
        parts.append('<text x="%d" y="%d" text-anchor="end">%s</text>' % (LEFT - 6, top + 11, node))
        parts += ['<rect x="%d" y="%d" width="%d" height="%d" fill="%s"><title>%.1f s: %s</title></rect>'
                  % (x(f.struck), top, max(2, x(f.end) - x(f.struck)), LANE - 3, _colour(f), f.struck - begin, escape(f.text))
                  for f in faults if node in (f.victims or nodes)]
    step = next(n * 10 ** power for power in range(8) for n in (1, 2, 5) if seconds / (n * 10 ** power) <= 10)
    parts += ['<text x="%d" y="%d" text-anchor="middle">%d s</text>' % (x(begin + at), bottom + 12, at) for at in range(0, int(seconds) + 1, step)]
    legends = (OUTCOMES.items(), ((name, family[0]) for name, family in FAMILIES.items()))
    return "\n".join(parts) + "</svg>\n<p>Operations:%s<br>Faults:%s</p>" % tuple(
        "".join('<i style="background: %s"></i>%s' % (colour, name) for name, colour in legend) for legend in legends)


def _verdict(problems):
    if problems is None:
        return "<td>not run</td>"
    kinds = Counter(problem.split(":")[0] for problem in problems)
    return '<td class="bad">%s</td>' % escape(", ".join("%s (%d)" % item for item in kinds.items())) if problems else "<td>nothing found</td>"


def _list(title, lines):
    return "<p><b>%s</b></p><ul>%s</ul>" % (title, "".join("<li>%s</li>" % escape(line[:700]) for line in lines)) if lines else ""


def write_report(path, trial, server, command, published, skipped):
    """published: {(checker, workload): problems, or None}. skipped: the faults that can't be made here, each with the reason."""
    history, faults = trial.history(), trial.nemesis.faults
    count = Counter((op.workload, op.outcome) for op in history)
    rows = ["<tr><td>%s</td><td>%s</td>%s%s</tr>" % (name, CHECKED[name], "".join('<td class="n">%d</td>' % count[name, outcome] for outcome in OUTCOMES),
                                                   _verdict(trial.findings.get(name))) for name in CHECKED if name in (*trial.args.workloads, *trial.findings)]
    rows += ['<tr><td>%s</td><td colspan="4">the same history, judged by %s</td>%s</tr>' % (name, checker, _verdict(problems))
             for (checker, name), problems in published.items()]
    found = ["%s: %s" % (name, problem) for name, problems in (*trial.findings.items(), *((c, p) for (c, _), p in published.items())) for problem in (problems or ())[:3]]
    title = "%s: %s" % (server, "something is wrong" if trial.tally.failed else "nothing wrong was found")
    with open(path, "w", encoding="utf-8") as f:
        f.write("\n".join([
            '<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">',
            "<title>%s</title><style>%s</style>" % (escape(title), STYLE),
            '<h1%s>%s</h1>' % (' class="bad"' * bool(trial.tally.failed), escape(title)),
            "<p>Seed %d. Nodes: %d. %d clients, %.0f s, %d operations, %d faults. To run it again: <code>%s</code></p>"
            % (trial.args.seed, len(trial.cluster), trial.args.clients, trial.end - trial.begin, len(history), len(faults), escape(command)),
            picture(history, faults, [node.node_id for node in (*trial.cluster, trial.proxy) if node], trial.begin, trial.end),
            "<table><tr><th>workload</th><th>what must hold</th>%s<th>verdict</th></tr>" % "".join('<th class="n">%s</th>' % outcome for outcome in OUTCOMES),
            *rows, "</table>",
            "<p>Faults: %s. After faults had ended, every node took writes again within %.1f s.</p>"
            % (", ".join("%d %s" % (n, kind) for kind, n in trial.nemesis.count.most_common()) or "none", max(trial.recovery, default=0)),
            _list("Found", found + trial.failures[:5]), _list("Noted, and not promised by this server", trial.remarks[:5]), _list("Not tried", skipped),
            '<p>The raw history: <a href="history.edn">history.edn</a>, <a href="registers.edn">registers.edn</a>, <a href="transactions.edn">transactions.edn</a></p>',
            "</html>\n"]))
