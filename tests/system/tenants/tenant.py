"""The clients of one database with its owner token, which can leave requests unfinished."""

import contextlib
import http.client
import json
import socket
import struct

from cluster_nodes import Refused, document
from rqnode import HANG, Client

MIB = 1 << 20
ENDLESS = "(WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n)"


def numbers(count):
    """A table expression with the column i, from 1 to count."""
    return f"(WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {count}) SELECT i FROM n)"


def rows_of(size, row_bytes=1 << 16):
    """A query whose result has about so many bytes."""
    return f"SELECT hex(zeroblob({row_bytes // 2})) FROM {numbers(max(1, size // row_bytes))}"


class Tenant:
    """front: a Node or a Proxy. tls: an SSLContext. close() closes every connection, and the object stays usable."""

    def __init__(self, front, name, token, tls=None):
        self.front, self.name, self.token, self.tls = front, name, token, tls
        self.base, self.headers = "/databases/" + name, {"Authorization": "Bearer " + token}
        self.client = Client(front.http_port, HANG, front.host, tls=tls, headers=self.headers)
        self.connections = contextlib.ExitStack()

    def close(self):
        self.client.close()
        self.connections.close()

    def request(self, method, path, body=None):
        """A body other than bytes is sent as JSON. Returns the Response."""
        return self.client.request(method, self.base + path, body if body is None or isinstance(body, bytes) else json.dumps(body))

    def post(self, path, body=None):
        """The document. Raises Refused on any error in it, also in libSQL's results."""
        return document(self.request("POST", path, body))

    def pipeline(self, *requests, baton=None, params=""):
        return self.post("/v2/pipeline?" + params, {"baton": baton, "requests": list(requests)})

    def connect(self, stalls=False):
        """stalls: the buffers of both ends stay small, so that a response that isn't read soon blocks the server."""
        sock = self.connections.enter_context(socket.socket())
        if stalls:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)
        sock.settimeout(HANG)
        sock.connect((self.front.host, self.front.http_port))
        return self.connections.enter_context(self.tls.wrap_socket(sock, server_hostname=self.front.host)) if self.tls else sock

    def begin(self, method, path, body=b"", stalls=False, unsent=0):
        """Sends a request, except for the last `unsent` bytes of its body, and doesn't read the response."""
        body = body if isinstance(body, bytes) else json.dumps(body).encode()
        connection = http.client.HTTPConnection(self.front.host, self.front.http_port)
        connection.sock = self.connect(stalls)
        connection.request(method, self.base + path, body, {**self.headers, "Content-Length": str(len(body) + unsent)})
        return connection

    def websocket(self, params="", stalls=False):
        return WebSocket(self, params, stalls)


class WebSocket:
    """A libSQL connection whose hello was accepted."""

    def __init__(self, tenant, params, stalls):
        self.sock, self.last_id = tenant.connect(stalls), 0
        self.input = tenant.connections.enter_context(self.sock.makefile("rb"))
        self.sock.sendall(f"GET {tenant.base}/?{params} HTTP/1.1\r\nHost: {tenant.front.host}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                          "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: hrana3\r\n\r\n".encode())
        head = b"".join(iter(lambda: self.input.readline().rstrip(), b""))
        if not head.startswith(b"HTTP/1.1 101"):
            raise Refused(503, head.decode())
        self.write([{"type": "hello", "jwt": tenant.token}])
        self.results(1)

    def write(self, messages):
        texts = [json.dumps(message).encode() for message in messages]
        self.sock.sendall(b"".join(b"\x81" + (struct.pack(">BH", 0xfe, len(t)) if len(t) >= 126 else bytes([0x80 | len(t)])) + bytes(4) + t for t in texts))

    def send(self, requests):
        self.write({"type": "request", "request_id": self.last_id + i, "request": request} for i, request in enumerate(requests))
        self.last_id += len(requests)

    def results(self, count):
        """Reads so many messages. Raises Refused at the first error."""
        while count > 0:
            head = self.input.read(2).ljust(2, b"\0")
            data = self.input.read(head[1] if head[1] < 126 else int.from_bytes(self.input.read(2 if head[1] == 126 else 8), "big"))
            if head[0] == 0x89:    # a ping
                continue
            if head[0] != 0x81 or json.loads(data)["type"].endswith("_error"):
                raise Refused(200, data.decode(errors="replace"))
            count -= 1

    def open_streams(self, count):
        self.send([{"type": "open_stream", "stream_id": i} for i in range(count)])
        self.results(count)
