"""A proxy that serves a node below a path of its own, as nginx does with `location /path/ { proxy_pass http://node/; }`."""

import re
import select
import socket
import socketserver
import threading

from rqnode import free_port

BAD_GATEWAY = b"HTTP/1.1 502 Bad Gateway\r\nContent-Type: text/html\r\nConnection: close\r\n\r\n<html>Bad Gateway</html>"
NOT_FOUND = b"HTTP/1.1 404 Not Found\r\nConnection: close\r\n\r\n"


class PathProxy(socketserver.ThreadingTCPServer):
    """strays: what was asked for outside the path. loses: the answers to so many loads, or writes with a key, become a 502."""

    daemon_threads = allow_reuse_address = True
    request_queue_size = 128

    def __init__(self, node, path):
        super().__init__(("127.0.0.1", free_port()), Passage)
        self.node, self.path = node, path.encode()
        self.address = "127.0.0.1:%d%s" % (self.server_address[1], path)
        self.strays, self.loses = [], 0
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()


class Passage(socketserver.BaseRequestHandler):
    """One request. If either side ends its connection, the other one's ends, too."""

    def handle(self):
        try:
            self.carry(self.request, self.server)
        except OSError:
            pass

    @staticmethod
    def carry(client, proxy):
        data = b""
        while b"\r\n\r\n" not in data:
            more = client.recv(65536)
            if not more:
                return
            data += more
        head, body = data.split(b"\r\n\r\n", 1)
        # As nginx does. Closing a connection with an unread body would reset it, and the browser would miss the response.
        length = re.search(rb"(?i)\r\ncontent-length: *(\d+)", head)
        while length and len(body) < int(length[1]):
            more = client.recv(65536)
            if not more:
                return
            body += more
        method, target, rest = head.split(b" ", 2)
        if not target.startswith(proxy.path + b"/"):
            proxy.strays.append(target.decode())
            client.sendall(NOT_FOUND)
            return
        is_lost = proxy.loses > 0 and (b"idempotency-key:" in head.lower() or (method == b"POST" and b"/db/load?" in target and b"preview" not in target))
        if is_lost:
            proxy.loses -= 1
        with socket.create_connection((proxy.node.host, proxy.node.http_port)) as node:
            rest = re.sub(rb"(?i)\r\nconnection:[^\r]*", b"", rest)
            rest = re.sub(rb"(?i)\r\nhost:[^\r]*", b"\r\nHost: " + proxy.node.address().encode(), rest)
            node.sendall(b"%s %s %s\r\nConnection: close\r\n\r\n%s" % (method, target[len(proxy.path):], rest, body))
            while True:
                for side in select.select([client, node], [], [])[0]:
                    data = side.recv(65536)
                    if side is node and is_lost:
                        client.sendall(BAD_GATEWAY)
                        return
                    if not data:
                        return
                    (client if side is node else node).sendall(data)
