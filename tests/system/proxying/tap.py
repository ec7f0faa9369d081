"""A TCP relay between the proxy and a node, which records clients' requests and breaks connections on demand."""

import contextlib
import socket
import threading

from rqnode import HOST, free_port


class Faults:
    """Shared by several taps. Each fault hits the next request that the proxy sends for a client."""

    def __init__(self):
        self.lock = threading.Lock()
        self.next = None        # ("request" or "response", the bytes that pass before the cut), or ("hold", 0)
        self.hit = False        # the message was longer than that
        self.marker = b""
        self.held = None        # (node, request)
        self.requests = []

    def arm(self, where, size=0, marker=b""):
        """Requests without the marker pass."""
        self.marker, self.next, self.hit = marker, (where, size), False

    def take(self, _tap, request):
        with self.lock:
            self.requests.append(request)
            if self.marker not in request:
                return None, 0
            fault, self.next = self.next, None
        return fault or (None, 0)


class Tap:
    def __init__(self, node, faults):
        self.node, self.faults = node, faults
        self.listener = socket.create_server((HOST, free_port()))
        self.url = "http://%s:%d" % self.listener.getsockname()
        self.connections = []
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=self.listener.accept()[:1], daemon=True).start()

    def serve(self, proxy):
        with proxy, contextlib.suppress(OSError), socket.create_connection((self.node.host, self.node.http_port)) as node:
            self.connections.append(proxy)
            limit = [None]      # of the response
            for side in (proxy, node):
                side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=self.pass_responses, args=(node, proxy, limit), daemon=True).start()
            try:
                self.pass_requests(proxy, node, limit)
            finally:
                self.connections.remove(proxy)
                node.shutdown(socket.SHUT_RDWR)

    def pass_requests(self, proxy, node, limit):
        while data := proxy.recv(1 << 16):
            where, size = self.faults.take(self, data) if b"\r\nX-Rq-Attempt: " in data else (None, 0)
            if b" HTTP/1.1\r\n" in data:    # not the rest of a body
                limit[0] = size if where == "response" else None
            if where == "hold":
                self.faults.held = (self.node, data)
                data = b""
            if where == "request":
                self.faults.hit = size < len(data)
                data = data[:size]
            node.sendall(data)
            if where in ("request", "hold"):
                proxy.shutdown(socket.SHUT_RDWR)
                return

    def pass_responses(self, node, proxy, limit):
        with contextlib.suppress(OSError):
            while data := node.recv(1 << 16):
                if limit[0] is not None and limit[0] < len(data):
                    self.faults.hit = True
                    proxy.sendall(data[:limit[0]])
                    break
                if limit[0] is not None:
                    limit[0] -= len(data)
                proxy.sendall(data)
        with contextlib.suppress(OSError):
            proxy.shutdown(socket.SHUT_RDWR)

    def cut_all(self):
        for connection in list(self.connections):
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)
