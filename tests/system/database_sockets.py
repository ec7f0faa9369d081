"""Creates, writes and reads named databases through the sockets of a node, as one of its services would."""

import json
import os
import socket
import struct
import threading
import time
import uuid

PROPOSE, READ, REQUEST_FAILED, QUERY, RESULT = 16, 17, 18, 48, 51
CHANGES_READ, CHANGES, CHANGES_NO_DATABASE = 96, 97, 11
RECORD_SQL, RECORD_CATALOG = 2, 12
CREATE, FORK, DROP, UNDROP, PURGE, SET_LIMIT, PUBLISH = range(1, 8)
OVERLOADED, NO_DATABASE, DATABASE_FULL = 3, 20, 21
WEAK, LINEARIZABLE, STRONG = 1, 2, 3


def varint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def pack(**fields):
    """A Protobuf message: pack(_1=5, _2="text")."""
    out = b""
    for key, value in fields.items():
        value = value.encode() if isinstance(value, str) else value
        tag = int(key[1:]) << 3
        out += varint(tag | 2) + varint(len(value)) + value if isinstance(value, bytes) else varint(tag) + varint(int(value))
    return out


def unpack(data):
    """The list of each field's values, by its number."""
    fields, at = {}, 0

    def number():
        nonlocal at
        value = shift = 0
        while True:
            byte, at = data[at], at + 1
            value, shift = value | (byte & 127) << shift, shift + 7
            if byte < 128:
                return value

    while at < len(data):
        tag = number()
        if tag & 7 == 0:
            value = number()
        else:
            size = number() if tag & 7 == 2 else 8 if tag & 7 == 1 else 4
            value, at = data[at:at + size], at + size
        fields.setdefault(tag >> 3, []).append(value)
    return fields


def first(fields, number, default=0):
    return fields.get(number, [default])[0]


class Failed(Exception):
    """reason: that of a REQUEST_FAILED, or the name of a result's error code."""

    def __init__(self, reason, text):
        super().__init__("%s: %s" % (reason, text))
        self.reason = reason


class Call:
    def __init__(self):
        self.done, self.payload, self.failure, self.index = threading.Event(), b"", None, 0

    def wait(self, seconds=60.0):
        if not self.done.wait(seconds):
            raise Failed("TIMEOUT", "no result within %s s" % seconds)
        if self.failure:
            raise self.failure
        return self.payload


class Databases:
    """Valid until the node's consensus or store restarts. Only the role "gateway" may read with a level."""

    def __init__(self, node, role="cdc"):
        self.incarnation, self.calls, self.lock, self.index = uuid.uuid4(), {}, threading.Lock(), 0
        self.store, self.consensus = (self.connect(os.path.join(node.data_dir, "run", name), role) for name in ("store.sock", "consensus.sock"))

    def connect(self, path, role):
        link = socket.socket(socket.AF_UNIX)
        link.connect(path)
        properties = {"Socket-Type": "DEALER", "X-Rq-Service": "rq-" + role, "X-Rq-Incarnation": str(self.incarnation), "X-Rq-Protocol-Minor": "17"}
        ready = b"\5READY" + b"".join(bytes([len(k)]) + k.encode() + struct.pack(">I", len(v)) + v.encode() for k, v in properties.items())
        link.sendall((b"\xff" + bytes(8) + b"\x7f\3\1NULL").ljust(64, b"\0") + bytes([4, len(ready)]) + ready)
        stream = link.makefile("rb")
        stream.read(64)
        self.frame(stream)
        threading.Thread(target=self.listen, args=(stream,), daemon=True).start()
        return link

    @staticmethod
    def frame(stream):
        flags = stream.read(1)[0]
        return flags, stream.read(int.from_bytes(stream.read(8 if flags & 2 else 1), "big"))

    def listen(self, stream):
        frames = []
        try:
            while True:
                flags, data = self.frame(stream)
                frames += [] if flags & 4 else [data]
                if frames and not flags & 1:
                    self.take(*struct.unpack("<HQ", frames[0]), *[*frames[1:], b"", b""][:2])
                    frames = []
        except (IndexError, OSError):
            stream.close()

    def take(self, kind, request, body, payload):
        call = self.calls.get(request) if kind in (RESULT, REQUEST_FAILED, CHANGES) else None
        if call is None or call.done.is_set():
            return
        fields = unpack(body)
        call.payload += payload
        if kind == CHANGES:
            call.outcome = first(fields, 1)
            call.done.set()
        elif kind == REQUEST_FAILED:
            call.failure = Failed(first(fields, 2), first(fields, 4, b"").decode())
        elif 10 in fields:
            call.failure = Failed(first(fields, 10).decode(), call.payload)
        else:
            call.index = first(fields, 2)
            self.index = max(self.index, call.index)
        if kind == REQUEST_FAILED or first(fields, 1):
            call.done.set()

    def close(self):
        for link in (self.store, self.consensus):
            link.shutdown(socket.SHUT_RDWR)
            link.close()

    def send(self, link, kind, body, payload_of):
        with self.lock:
            request = len(self.calls) + 1
            call = self.calls[request] = Call()
            frames = [struct.pack("<HQ", kind, request), body, payload_of(pack(_1=self.incarnation.bytes, _2=request))]
            link.sendall(b"".join(bytes([2 | (i < 2)]) + struct.pack(">Q", len(f)) + f for i, f in enumerate(frames)))
        return call

    def begin_change(self, operation, name, source="", foreign_keys=True, size_limit=0):
        fields = pack(_2=operation, _3=name, _4=source, _5=foreign_keys, _6=size_limit)
        return self.send(self.consensus, PROPOSE, pack(_1=RECORD_CATALOG), lambda origin: pack(_1=origin) + fields)

    def change(self, operation, name, **more):
        """Returns the number of the database."""
        return first(unpack(first(unpack(self.begin_change(operation, name, **more).wait()), 2, b"")), 1)

    def create(self, name, **more):
        return self.change(CREATE, name, **more)

    def fork(self, source, name):
        return self.change(FORK, name, source=source)

    def begin_execute(self, database, *statements):
        fields = b"".join(pack(_16=pack(_1=sql)) for sql in statements)
        return self.send(self.consensus, PROPOSE, pack(_1=RECORD_SQL, _4=database), lambda origin: pack(_1=origin) + fields)

    def execute(self, database, *statements):
        return json.loads(self.begin_execute(database, *statements).wait() + b"}")["results"]

    def entry(self, database, fields):
        """Proposes a SqlEntry with these fields."""
        return self.send(self.consensus, PROPOSE, pack(_1=RECORD_SQL, _4=database), lambda origin: pack(_1=origin) + fields).wait()

    def switch_changes(self, database):
        self.entry(database, pack(_22=pack(_1=True)))

    def begin_changes(self, database, from_index=0, wait_seconds=0):
        return self.send(self.store, CHANGES_READ, pack(_1=from_index, _4=wait_seconds * 1000000, _15=database), lambda _: b"")

    def request(self, fields, level, min_index):
        """Without a level, it sees the entry min_index; by default the last one whose result this object has got."""
        fields += pack(_7=1 << 30, _8=60_000_000)
        if level:
            return self.send(self.consensus, READ, pack(_1=level), lambda _: fields).wait()
        return self.send(self.store, QUERY, b"", lambda _: fields + pack(_6=self.index if min_index is None else min_index)).wait()

    def query(self, database, sql, level=0, min_index=None):
        """The rows."""
        document = self.request(pack(_21=1, _22=database, _1=pack(_1=sql)), level, min_index)
        return json.loads(document + b"}")["results"][0].get("values", [])

    def live(self, level=0, min_index=None):
        """The numbers of the live databases, by name."""
        entries = map(unpack, unpack(self.request(pack(_21=5, _30=b""), level, min_index)).get(3, []))
        return {first(e, 2).decode(): first(e, 1) for e in entries if first(e, 3) == 0}


def connected(node, role="cdc", seconds=60.0):
    """Waits until the node's sockets accept a connection."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            return Databases(node, role)
        except (OSError, IndexError):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.05)
