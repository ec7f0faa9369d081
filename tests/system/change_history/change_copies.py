"""Copies of a database that are made from its changes of rows alone: the copy is plain SQLite (plain_sqlite.c), the
changes come by GET /db/changes, by questions over ZeroMQ (where pyzmq is there), or to a webhook."""

import base64
import json
import os
import queue
import socket
import struct
import threading
import time

try:
    import zmq
except ImportError:
    zmq = None

import named_form
from change_history.cdc import Webhook
from sql.sql_property import Plain
from sql.sql_random import quoted


class Stream:
    """What GET /db/changes tells, line by line."""

    def __init__(self, node, target, headers="", timeout=60.0):
        self.socket = socket.create_connection((node.host, node.http_port), timeout)
        self.socket.sendall(("GET %s HTTP/1.0\r\n%s\r\n" % (named_form.target(target), headers)).encode())
        self.file = self.socket.makefile("rb")
        self.status = int(self.file.readline().split()[1])
        while self.file.readline() not in (b"\r\n", b""):
            pass

    def lines(self):
        for line in self.file:
            if not line.endswith(b"\n"):
                return          # it was cut off
            yield line

    def hang_up(self):
        """Of another thread: who reads gets the end."""
        try:
            self.socket.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass

    def close(self):
        self.file.close()
        self.socket.close()


class Questions:
    """The same, over ZeroMQ."""
    status = 200

    def __init__(self, node, place):
        index, sequence = (int(x) for x in (place + ".0").split(".")[:2])
        self.place, self.over = {"from": index, "sequence": sequence, "wait": 0.1}, False
        self.socket = zmq.Context.instance().socket(zmq.REQ)
        self.socket.linger, self.socket.rcvtimeo = 0, 2000
        self.socket.connect("ipc://" + os.path.join(node.data_dir, "run", "store.sock"))

    def lines(self):
        while not self.over:
            self.socket.send_multipart([struct.pack("<HQ", 96, 1), b"", json.dumps(self.place).encode()])
            try:
                head, *lines = self.socket.recv_multipart()[-1].splitlines()
            except zmq.Again:
                return          # its service was killed
            head = json.loads(head)
            if head["outcome"] != "read":
                return
            yield from lines
            self.place.update({"from": head["next"], "sequence": head["next_sequence"]})

    def hang_up(self):
        self.over = True

    def close(self):
        self.socket.close()


# ---------------------------------------------------------------------------- a copy

def literal(value, kind):
    if value is None:
        return "NULL"
    if kind == "real":
        return "9e999" if value == "Infinity" else "-9e999"
    if kind == "blob":
        return "x'%s'" % base64.b64decode(value).hex()
    if kind == "text":
        return "CAST(x'%s' AS TEXT)" % base64.b64decode(value).hex()
    if isinstance(value, str):
        return "CAST(x'%s' AS TEXT)" % value.encode("utf-8", "surrogatepass").hex()
    return repr(value)


class Copy:
    def __init__(self, program):
        self.program = program
        self.plain = Plain(program)
        self.columns = {}       # of tables: which ones are stored and not generated, and the key of one WITHOUT ROWID
        self.todo = []          # statements
        self.marker = 0

    def run(self, sql):
        answer = self.plain.run(sql)
        if answer.error is not None:
            raise ValueError("%s: %.2000s" % (answer.error, sql))
        return answer.rows

    def work(self):
        if self.todo:
            todo, self.todo = self.todo, []
            self.run("; ".join(todo))

    def shape(self, name):
        if name not in self.columns:
            self.work()
            rows = self.run("SELECT name, hidden, pk FROM pragma_table_xinfo('%s')" % name.replace("'", "''"))
            self.columns[name] = {c for c, hidden, _ in rows if hidden == 0}, [c for c, _, pk in rows if pk > 0]
        return self.columns[name]

    def apply(self, events):
        for event in events:
            op = event.get("op")
            if op is None:
                raise ValueError(event["error"])
            if op == "RELOAD":
                if "table" in event:
                    raise ValueError("a table is to be read anew, though nothing writes in place: %s" % event)
                self.end()
                self.plain, self.columns, self.todo = Plain(self.program), {}, []
            elif op == "SCHEMA":
                self.columns = {}
                self.work()
                if "TRIGGER" not in event["sql"].upper().split()[:2]:       # what they do is told
                    self.run(event["sql"])
            else:
                self.change(event, op)
        self.work()

    def change(self, event, op):
        name, table = event["table"], quoted(event["table"])
        own, key = self.shape(name)
        old, new = ({c: literal(v, event.get(w + "_types", {}).get(c)) for c, v in event.get(w, {}).items()} for w in ("before", "after"))
        if "old_row_id" in event:
            where = "_rowid_ = %d" % event["old_row_id"]
        else:
            where = " AND ".join("%s IS %s" % (quoted(c), old[c]) for c in key if op != "INSERT")
        values = {quoted(c): v for c, v in new.items() if c in own}
        if "new_row_id" in event:
            values["_rowid_"] = str(event["new_row_id"])
        if op == "INSERT":
            self.todo.append("INSERT OR ABORT INTO %s(%s) VALUES(%s)" % (table, ", ".join(values), ", ".join(values.values())))
        elif op == "UPDATE":
            self.todo.append("UPDATE OR ABORT %s SET %s WHERE %s" % (table, ", ".join("%s = %s" % v for v in values.items()), where))
        else:
            self.todo.append("DELETE FROM %s WHERE %s" % (table, where))
        if name == "marker" and op == "INSERT":
            self.work()
            self.marker = event["after"]["n"]

    def end(self):
        self.plain.end()


# ---------------------------------------------------------------------------- who makes them

class Reader(threading.Thread):
    """Follows any node, for a while, and then goes on at another one."""

    def __init__(self, nodes, program, chance, first):
        super().__init__(daemon=True)
        self.nodes, self.chance = nodes, chance
        self.copy = Copy(program)
        self.place, self.lines, self.connections = str(first), 0, 0
        self.stream, self.problem, self.over = None, None, threading.Event()

    def follow(self):
        node = self.chance.choice(self.nodes)
        asks = zmq is not None and self.chance.random() < 0.3
        left = self.chance.choice((1, 5, 50, 100000))
        self.stream = stream = Questions(node, self.place) if asks else Stream(node, "/db/changes?from=" + self.place)
        try:
            if stream.status != 200:        # 410: this node has them no more, another one does
                return
            self.connections += 1
            for line in stream.lines():
                change = json.loads(line)
                if "events" not in change or left == 0 or self.over.is_set():
                    return
                self.take(change)
                left -= 1
        finally:
            stream.close()

    def take(self, change):
        index, sequence, events = change["index"], change.get("sequence", 0), change["events"]
        at = [int(x) for x in (self.place + ".0").split(".")[:2]]
        if [index, sequence] < at and events:
            raise ValueError("%d.%d comes again behind %s" % (index, sequence, self.place))
        self.copy.apply(events)
        self.place = "%d.%d" % (index, sequence + len(events)) if events else str(index + 1)
        self.lines += 1

    def run(self):
        while not self.over.is_set():
            try:
                self.follow()
            except (OSError, IndexError):       # the node is gone for a moment
                time.sleep(0.02)
            except ValueError as e:
                self.problem = "by /db/changes, behind %s: %s" % (self.place, e)
                return

    def stop(self):
        self.over.set()
        if self.stream is not None:
            self.stream.hang_up()
        self.join(20)
        self.copy.end()


class Hook(Webhook):
    """A receiver. What comes again it leaves out, by its place."""

    def __init__(self, program):
        super().__init__()
        self.copy, self.problem = Copy(program), None
        self.place, self.lines, self.again = (0, 0), 0, 0
        self.order, self.bodies_taken = threading.Lock(), queue.Queue()
        self.worker = threading.Thread(target=self.work, daemon=True)
        self.worker.start()

    def take(self, path, headers, body):
        with self.order:
            status = super().take(path, headers, body)
            self.requests.clear()
            if 200 <= status < 300:
                self.bodies_taken.put(body)
            return status

    def work(self):
        for body in iter(self.bodies_taken.get, None):
            try:
                for change in json.loads(body)["payload"]:
                    self.take_change(change)
            except ValueError as e:
                self.problem = "to the webhook, behind %d.%d: %s" % (*self.place, e)
                return

    def take_change(self, change):
        index, sequence, events = change["index"], change.get("sequence", 0), change["events"]
        seen = max(0, self.place[1] - sequence) if index == self.place[0] else len(events) if index < self.place[0] else 0
        self.again += min(seen, len(events))
        self.lines += 1
        if seen < len(events):
            self.copy.apply(events[seen:])
            self.place = (index, sequence + len(events))

    def close(self):
        super().close()
        self.bodies_taken.put(None)
        self.worker.join(20)
        self.copy.end()
