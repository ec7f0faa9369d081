"""Other routes to the same data: the shell, streams on a session's URL, misspelled parameters, and vector search."""

import json
import math
import threading

import generate_sql
from content import Fault, literal
from deployment import PATIENCE
from model import Model, failed
from rqnode import HttpFailure
from steps import action, generator


def ordinary_writer(rng, trial):
    tables = [table for table in trial.model.tables.values() if table.kind == "table"]
    return generate_sql.Writer(rng, trial.model, rng.choice(tables)) if tables else None


def shell(trial, lines, *options):
    path = trial.directory + "/script.sql"
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(line + ("\n" if line.startswith(".") else ";\n") for line in lines)
    return trial.run("rqsql", trial.node(), "-list", "-noheader", "-bail", "-f", path, *options)


@action("shell-import", often_refused=True)
def shell_import(trial, step):
    """rqsql imports `words` into a temporary table, and `sql` copies them from there. It may refuse the import."""
    path = trial.directory + "/words.csv"
    with open(path, "w", encoding="utf-8") as file:
        file.writelines("%s,%d\n" % (word, i) for i, word in enumerate(step["words"]))
    create = "CREATE TEMP TABLE arrived(word TEXT, position INTEGER)"
    status, _, _ = shell(trial, [create, ".import --csv %s arrived" % path, *step["sql"]])
    if status:
        trial.verify("refused shell-import")
        return "refused"
    trial.model.request([create, *("INSERT INTO arrived VALUES(%s, %d)" % (literal(word), i) for i, word in enumerate(step["words"])), *step["sql"], "DROP TABLE temp.arrived"])
    trial.record(step, "rows")
    return "exact"


@generator(3, needs="clients")
def import_through_temporary_table(rng, trial):
    writer = ordinary_writer(rng, trial)
    texts = [c for c in writer.free if writer.types[c] == "TEXT" and c not in writer.table.references] if writer else []
    if not texts:
        return None
    update = "UPDATE %s SET %s = (SELECT max(word) FROM arrived)%s" % (writer.name, writer.column(rng.choice(texts)), writer.some_rows())
    return {"do": "shell-import", "words": rng.sample(generate_sql.WORDS, 3), "sql": [update]}


@action("shell-branch")
def shell_branch(trial, step):
    """rqsql --branch runs `sql` as one connection, and leaves the database unchanged. Queries return integers."""
    expected = Model(trial.model.foreign_keys, trial.history[-1].image).request(step["sql"])
    if failed(expected):
        return "skipped"
    branch = trial.require_done("shell-branch", trial.request(trial.node(), "POST", "/db/branches")).json()["branch"]
    status, output, errors = shell(trial, step["sql"], "--branch", branch)
    trial.request(trial.node(), "DELETE", "/db/branches/" + branch)
    if status or output.split() != [str(value) for rows in expected for row in rows for value in row]:
        raise Fault("shell-branch: wrong result", "expected %s, got %r, %s" % (expected, output, errors.strip()))
    trial.verify("shell-branch")
    return "exact"


@generator(3, needs="clients")
def rehearsal(rng, trial):
    writer = ordinary_writer(rng, trial)
    if not writer:
        return None
    statements = [writer.update(), "SELECT changes()", "CREATE TEMP TABLE kept AS SELECT * FROM %s" % writer.name, "SELECT count(*) FROM kept"]
    if generate_sql.has_rowid_key(trial.model, writer.table):
        statements += [writer.insert(), "SELECT last_insert_rowid()"]
    return {"do": "shell-branch", "sql": statements}


@action("two-streams")
def two_streams(trial, step):
    """On a session's URL, one Hrana stream begins a transaction and rolls it back, while another runs `sql`. An acknowledged write stays."""
    node, responses = trial.node(), []
    path = trial.require_done("two-streams", trial.request(node, "POST", "/session")).json()["path"]

    def pipeline(baton, sql, close):
        return json.dumps({"baton": baton, "requests": [{"type": "execute", "stmt": {"sql": sql}}, *([{"type": "close"}] if close else [])]})

    def write():
        client = node.client(PATIENCE)
        try:
            responses.append(client.request("POST", path + "v2/pipeline", pipeline(None, step["sql"][0], True), {"Content-Type": "application/json"}))
        except HttpFailure:
            pass
        finally:
            client.close()
    baton = trial.request(node, "POST", path + "v2/pipeline", json.loads(pipeline(None, "BEGIN IMMEDIATE", False))).json()["baton"]
    other = threading.Thread(target=write)
    other.start()
    other.join(0.2)         # The write may wait for the transaction. Either order is correct.
    trial.request(node, "POST", path + "v2/pipeline", json.loads(pipeline(baton, "ROLLBACK", True)))
    other.join()
    trial.request(node, "DELETE", path.rstrip("/"))
    if not responses:
        raise Fault("no response", "to the second stream")
    acknowledged = responses[0].status == 200 and json.loads(responses[0].body)["results"][0]["type"] == "ok"
    if acknowledged:
        trial.model.request(step["sql"])
    trial.record(step, "rows")
    return "exact" if acknowledged else "SQL error"


@generator(1.5, needs="clients")
def concurrent_streams(rng, trial):
    writer = ordinary_writer(rng, trial)
    return writer and {"do": "two-streams", "sql": [writer.insert()]}


@action("mistake")
def mistake(trial, step):
    """A request with a misspelled parameter, or with the Idempotency-Key of other statements, is refused and changes nothing."""
    node, statements = trial.node(), step["sql"]
    if "parameters" in step:
        status, reply = 400, trial.request(node, "POST", "/db/request", statements, typed=True, **step["parameters"])
    else:
        key = {"Idempotency-Key": "%s-%d" % (trial.directory.rpartition("/")[2], step["id"])}
        trial.request(node, "POST", "/db/execute", statements, key)
        trial.model.request(statements)
        trial.record(step, "rows")
        status, reply = 422, trial.request(node, "POST", "/db/execute", [*statements, *statements], key)
    trial.verify("refused mistake")
    if reply.status != status:
        raise Fault("mistake: not refused", reply.error() or "success")
    return "exact"


@generator(2, needs="clients")
def careless_request(rng, trial):
    writer = ordinary_writer(rng, trial)
    return writer and {"do": "mistake", "sql": [writer.insert()], **rng.choice([{"parameters": {"transacton": True}}, {"parameters": {"level": "stong"}}, {}])}


@action("vectors")
def vectors(trial, step):
    """Fills a table with `points`, searches it by its index, and drops it. Plain SQLite has no vectors, so Python computes the result."""
    def run(sql):
        return trial.request(trial.node(), "POST", "/db/request", [sql])
    points, wanted = step["points"], step["near"]
    key, options = ("TEXT", " WITHOUT ROWID") if step["without_rowid"] else ("INTEGER", "")
    trial.require_done("vectors", run("CREATE TABLE embedding(id %s PRIMARY KEY, v F32_BLOB(3))%s; CREATE INDEX near ON embedding(libsql_vector_idx(v, 'metric=l2'))" % (key, options)))
    for i, point in enumerate(points):
        error = run("INSERT INTO embedding(id, v) VALUES(%d, vector32('%s'))" % (i, point)).error()
        if bool(error) != (len(point) != 3):
            raise Fault("vectors: wrong outcome of an insert", "%s into F32_BLOB(3): %s" % (point, error or "accepted"))
    reply = run("SELECT id FROM vector_top_k('%s', '%s', 1)" % (step["index"], wanted))
    if bool(reply.error()) != (len(wanted) != 3):
        raise Fault("vectors: wrong outcome of a search", "%s: %s" % (wanted, reply.error() or "accepted"))
    if not reply.error():
        distances = {str(i): math.dist(point, wanted) for i, point in enumerate(points) if len(point) == 3}
        found = [distances.get(str(row[0])) for row in reply.json()["results"][0].get("values", [])]
        if found != sorted(distances.values())[:1]:
            raise Fault("vectors: wrong result", reply.body.decode(errors="replace"))
    trial.require_done("vectors", run("DROP TABLE embedding"))
    trial.record(step, "opaque")
    return "exact"


@generator(1.5, needs="clients")
def vector_search(rng, trial):
    def point():
        return [rng.randrange(1, 20) for _ in range(3 if rng.random() < 0.85 else rng.choice([2, 4]))]
    return {"do": "vectors", "points": [point() for _ in range(4)], "near": point(), "without_rowid": rng.random() < 0.5, "index": rng.choice(["near", "main.near"])}
