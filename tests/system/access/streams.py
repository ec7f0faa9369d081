"""Clients that stay connected, for the suites of access control: WebSockets and change streams."""

import json
import socket

from session.hrana import execute
from session.hrana_socket import OPEN, Socket

CLOSE = 8


def hello(caller):
    """A WebSocket that has sent the caller's token, and the response to that."""
    s = Socket(caller.node, path=caller.base + "/")
    return s, s.hello(caller.authorization.removeprefix("Bearer "))


def opened(caller):
    """A WebSocket with one stream."""
    s, said = hello(caller)
    if said != {"type": "hello_ok"}:
        raise ValueError(f"hello: {said}")
    s.ask(OPEN)
    return s


def run(s, sql):
    """The response or the error of one statement; None if the socket is closed instead."""
    try:
        s.tell({"type": "request", "request_id": 0, "request": {"stream_id": 1, **execute(sql)}})
        opcode, data = s.hear()
    except ConnectionError:
        return None
    return None if opcode == CLOSE else json.loads(data).get("response") or json.loads(data)["error"]


def close_of(s):
    """Waits until the server closes the socket. Returns the code and the reason."""
    opcode, data = s.hear()
    while opcode != CLOSE:
        opcode, data = s.hear()
    return int.from_bytes(data[:2], "big"), data[2:].decode()


class Download:
    """A GET whose body is read line by line. HTTP/1.0 has no chunks."""

    def __init__(self, caller, target, version="1.0"):
        self.socket = socket.create_connection((caller.node.host, caller.node.http_port), 60)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 18)    # so that a download waits for its reader
        credentials = f"Authorization: {caller.authorization}\r\n" if caller.authorization else ""
        self.socket.sendall(f"GET {caller.base}{target} HTTP/{version}\r\nHost: x\r\nConnection: close\r\n{credentials}\r\n".encode())
        self.file = self.socket.makefile("rb")
        self.status = int(self.file.readline().split()[1])
        while self.file.readline() not in (b"\r\n", b""):
            pass

    def next_line(self):
        """Of a change stream, without heartbeats. None at its end."""
        for line in self.file:
            found = json.loads(line)
            if found.get("events") != []:
                return found
        return None

    def rest(self):
        return list(iter(self.next_line, None))

    def is_cut(self):
        """Reads a response in chunks (version 1.1) to its end."""
        try:
            return not self.file.read().endswith(b"\r\n0\r\n\r\n")
        except ConnectionError:
            return True
