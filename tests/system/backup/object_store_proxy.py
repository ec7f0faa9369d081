"""What stands between a client and an S3 server in object_stores.py: checks the digests of what is sent, and does
what networks and busy servers do."""

import base64
import hashlib
import http.client
import socket
import ssl
import struct
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

HOP = {"connection", "transfer-encoding", "keep-alive"}


class Fault:
    """For the next `times` requests whose line has `part`, or for which it says yes: a made-up answer, a broken connection, or silence."""

    def __init__(self, part, times=1, answer=None, cut_after=None, take_only=None, lose_answer=False, delay=0.0, call=None):
        self.fits = part if callable(part) else lambda line: part in line
        self.times = times
        self.answer = answer            # (status, headers, body)
        self.cut_after = cut_after      # bytes of the answer's body, then a reset
        self.lose_answer = lose_answer  # the server does it, the client hears nothing
        self.take_only = take_only      # bytes of the request's body, then a reset
        self.delay = delay
        self.call = call                # when the client is about to lose the connection


class Proxy(ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self, port, target, credentials, certificate=None):
        super().__init__(("127.0.0.1", port), Handler)
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        self.target = target
        self.credentials = Credentials(*credentials)
        self.faults = []
        self.lines = []                 # of requests, as they came
        self.wrong_digests = []
        self.with_digest = self.with_md5 = 0    # bodies
        self.part_sizes = []            # of the last upload in parts, as they came
        self.locked = False             # its buckets lock objects: Amazon then wants MD5
        self.wrong_signatures = []      # of requests with the right key: Amazon's own library signs them otherwise
        self.lock = threading.Lock()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def take_fault(self, line):
        with self.lock:
            self.lines.append(line)
            for fault in self.faults:
                if fault.fits(line) and fault.times > 0:
                    fault.times -= 1
                    return fault
        return None

    def handle_error(self, request, client_address):
        pass # clients that go away are part of the test


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, format, *args):
        pass

    def reset(self):
        self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.connection.close()
        self.close_connection = True

    def check_digests(self, body):
        sha256, md5 = self.headers.get("x-amz-content-sha256"), self.headers.get("content-md5")
        right_sha256 = sha256 == hashlib.sha256(body).hexdigest() or (sha256 == "UNSIGNED-PAYLOAD" and md5)
        right_md5 = md5 in (None, base64.b64encode(hashlib.md5(body).digest()).decode())
        if not right_sha256 or not right_md5:
            self.server.wrong_digests.append(self.requestline)
        self.server.with_digest += len(body) > 0
        self.server.with_md5 += md5 is not None

    def check_signature(self):
        """Whether it is right, for a key that we know."""
        said = dict(word.strip().split("=", 1) for word in self.headers["Authorization"].removeprefix("AWS4-HMAC-SHA256 ").split(","))
        key, _, region, service, _ = said["Credential"].split("/")
        if key != self.server.credentials.access_key:
            return
        auth = S3SigV4Auth(self.server.credentials, service, region)
        request = AWSRequest(self.command, "http://%s%s" % (self.headers["Host"], self.path), {n: self.headers[n] for n in said["SignedHeaders"].split(";")})
        request.context["timestamp"] = self.headers["x-amz-date"]
        if auth.signature(auth.string_to_sign(request, auth.canonical_request(request)), request) != said["Signature"]:
            self.server.wrong_signatures.append(self.requestline)

    def send(self, status, headers, body, cut_after=None):
        self.wfile.write(b"HTTP/1.1 %d x\r\n" % status)
        for name, value in headers:
            self.wfile.write(("%s: %s\r\n" % (name, value)).encode("latin-1"))
        self.wfile.write(b"\r\n")
        if self.command != "HEAD":
            self.wfile.write(body if cut_after is None else body[:cut_after])
        self.wfile.flush()

    def forward(self):
        fault = self.server.take_fault(self.requestline)
        wanted = int(self.headers.get("Content-Length") or 0)
        if fault and fault.take_only is not None:
            self.rfile.read(min(wanted, fault.take_only))
            self.reset()
            return
        body = self.rfile.read(wanted)
        if len(body) < wanted:      # the client gave it up
            self.close_connection = True
            return
        self.check_digests(body)
        self.check_signature()
        if "?uploads=" in self.path:
            self.server.part_sizes = []
        if "partNumber=" in self.path:
            self.server.part_sizes.append(len(body))
        if fault and fault.delay:
            time.sleep(fault.delay)
        if self.server.locked and self.command == "PUT" and not self.headers.get("content-md5"):
            fault = Fault("", answer=(400, [], "<Error><Code>InvalidRequest</Code><Message>Content-MD5 OR x-amz-checksum- HTTP header is required for "
                                               "Put Part requests with Object Lock parameters</Message></Error>"))
        if fault and fault.answer:
            status, headers, text = fault.answer
            self.send(status, [*headers, ("Content-Length", len(text))], text.encode())
            return
        if fault and fault.cut_after is None and not fault.lose_answer and not fault.delay:
            if fault.call:
                fault.call()
            self.reset()
            return
        server = http.client.HTTPConnection("127.0.0.1", self.server.target, timeout=60)
        server.putrequest(self.command, self.path, skip_host=True, skip_accept_encoding=True)
        for name, value in self.headers.items():
            if name.lower() not in HOP:
                server.putheader(name, value)
        server.endheaders(body if body else None)
        answer = server.getresponse()
        content = answer.read()
        headers = [(n, v) for n, v in answer.getheaders() if n.lower() not in HOP | {"content-length"}]
        length = answer.getheader("Content-Length") if self.command == "HEAD" else len(content)
        server.close()
        if fault and fault.lose_answer:
            if fault.call:
                fault.call()
            self.reset()
            return
        if answer.status != 204:
            headers.append(("Content-Length", length))
        self.send(answer.status, headers, content, fault.cut_after if fault else None)
        if fault and fault.cut_after is not None:
            time.sleep(0.2) # what was sent is to arrive before the reset
            self.reset()

    do_GET = do_PUT = do_POST = do_DELETE = do_HEAD = forward
