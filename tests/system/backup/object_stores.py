#!/usr/bin/env python3
"""Object stores as backups use them: an S3 server that checks signatures, with faults between; Google's API; a folder;
credentials from each of their places; encryption.

All runs in a network of its own that has nothing but the loopback interface, and every address is given: no cloud is
ever asked. Where there can be no such network, only the checks of SELF_CONTAINED run. Needs moto (packaging/build-deps.sh: prepare_venv).
"""

import argparse
import email.utils
import http.client
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import boto3

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from backup.object_store_google import GoogleStore
from backup.object_store_proxy import Fault, Proxy
from rqnode import Tally, exit_on_sigterm, free_port

POLICY = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}]}
SETTING_UP = 5 # requests that need no signature
MIB = 1024 * 1024


class Stores:
    """The program, the server that it talks to, and the proxy between."""

    def __init__(self, tally, program, folder):
        self.t, self.program, self.folder = tally, os.path.abspath(program), folder
        # Nothing of this machine's own credentials, and no address but ours.
        nowhere = "127.0.0.1:%d" % free_port()
        self.env = {"PATH": os.environ["PATH"], "HOME": folder, "AWS_EC2_METADATA_DISABLED": "true", "AWS_EC2_METADATA_SERVICE_ENDPOINT": "http://" + nowhere,
                    "AWS_ENDPOINT_URL": "http://" + nowhere, "GCE_METADATA_HOST": nowhere, "ASAN_OPTIONS": "quarantine_size_mb=1"}
        self.servers = []
        port = self.start_server({"INITIAL_NO_AUTH_ACTION_COUNT": str(SETTING_UP), "MOTO_S3_DEFAULT_MAX_KEYS": "3"})
        self.access_key_id, self.secret_access_key = self.set_up(port)
        self.proxy = Proxy(free_port(), port, (self.access_key_id, self.secret_access_key))

    def start_server(self, settings):
        port = free_port()
        with open(os.path.join(self.folder, "server.log"), "a", encoding="utf-8") as log:
            self.servers.append(subprocess.Popen([sys.executable, "-m", "moto.server", "-H", "127.0.0.1", "-p", str(port)], stdout=log, stderr=log,
                                                 env={**self.env, **settings}))
        deadline = time.monotonic() + 120
        while True:
            try:
                http.client.HTTPConnection("127.0.0.1", port, timeout=1).connect()
                return port
            except OSError:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.05)

    def set_up(self, port):
        options = {"endpoint_url": "http://127.0.0.1:%d" % port, "region_name": "us-east-1", "aws_access_key_id": "any", "aws_secret_access_key": "any"}
        iam = boto3.client("iam", **options)
        iam.create_user(UserName="rq")
        key = iam.create_access_key(UserName="rq")["AccessKey"]
        iam.put_user_policy(UserName="rq", PolicyName="all", PolicyDocument=json.dumps(POLICY))
        for bucket in ("backups", "other"):
            boto3.client("s3", **options).create_bucket(Bucket=bucket)
        return key["AccessKeyId"], key["SecretAccessKey"]

    def config(self, file, kind="s3", top=(), **sub):
        own = {"endpoint": "http://127.0.0.1:%d" % self.proxy.server_port, "bucket": "backups", "path": "unused", "force_path_style": True,
               "access_key_id": self.access_key_id, "secret_access_key": self.secret_access_key}
        path = os.path.join(self.folder, file + ".json")
        with open(path, "w", encoding="utf-8") as f:
            json.dump({"version": 1, "type": kind, "sub": {k: v for k, v in {**(own if kind == "s3" else {}), **sub}.items() if v is not None}, **dict(top)}, f)
        return path

    def run(self, config, *words, content=b"", env=()):
        return subprocess.run([self.program, config, *words], input=content, capture_output=True, env={**self.env, **dict(env)}, timeout=120, check=False)

    def works(self, config, *words, **options):
        done = self.run(config, *words, **options)
        self.t.check(done.returncode == 0, "%s: %s" % (words, done.stderr.decode()[-1000:]))
        return done.stdout

    def fails(self, said, config, *words, **options):
        done = self.run(config, *words, **options)
        self.t.check(done.returncode == 1 and said in done.stderr.decode(), "%s fails with %r: %d %s" % (words, said, done.returncode, done.stderr.decode()[-1000:]))

    def lines(self, part):
        return [line for line in self.proxy.lines if part in line]

    def close(self):
        self.proxy.shutdown()
        for server in self.servers:
            server.terminate()
            server.wait()


def objects_in(text):
    return [json.loads(line) for line in text.decode().splitlines()]


def check_kinds(s, config, other):
    """The same for all: there and back, the id, lists, nothing under the name before the end."""
    t, large = s.t, os.urandom(20 * MIB + 12345)
    s.works(config, "put", "one file.sqlite", "23", content=b"first")
    found = objects_in(s.works(config, "head", "one file.sqlite"))[0]
    t.check(found["id"] == 23 and found["size"] == 5 and found["modified_ms"] > 1.7e12, "the id is kept: %s" % found)
    s.works(config, "put", "one file.sqlite", content=b"")
    found = objects_in(s.works(config, "head", "one file.sqlite"))[0]
    t.check(found["id"] is None and found["size"] == 0 and s.works(config, "get", "one file.sqlite") == b"", "an empty one takes its place: %s" % found)
    s.works(config, "put", "large", "7", "of-a-cluster/2", content=large)
    t.check(s.works(config, "get", "large") == large, "a large object comes back")
    found = objects_in(s.works(config, "head", "large"))[0]
    t.check(found["id"] == 7 and found["owner"] == "of-a-cluster" and found["timeline"] == 2, "a large object has its id, owner and timeline: %s" % found)
    s.works(config, "give-up", "large", content=os.urandom(9 * MIB))
    t.check(s.works(config, "get", "large") == large, "an upload that was given up changes nothing")
    for i in range(7):
        s.works(config, "put", "log/%d" % i, content=b"x" * i)
    found = [(o["key"], o["size"]) for o in objects_in(s.works(config, "list", "log"))]
    t.check(found == [("log/%d" % i, i) for i in range(7)], "a list of several pages: %s" % found)
    s.works(config, "delete", "large")
    s.works(config, "delete", "large")
    s.fails("not found", config, "head", "large")
    s.fails("not found", config, "get", "large")
    t.check(objects_in(s.works(other, "list", "")) == [], "nothing is anywhere else")


def check_s3(s):
    check_kinds(s, s.config("s3"), s.config("other", bucket="other"))
    s.t.check(s.proxy.wrong_digests == [], "each request has the digests of its body: %s" % s.proxy.wrong_digests[:3])
    s.t.check(s.proxy.wrong_signatures == [], "each request is signed as Amazon's library does: %s" % s.proxy.wrong_signatures[:3])
    s.t.check(any("uploadId" in line for line in s.lines("DELETE")), "parts that were given up are removed")


def check_leading_slash(s):
    """Amazon keeps it, so "/lead/" and "lead/" are two locations. minio.py has a store that drops it."""
    config = s.config("s3")
    s.works(config, "put", "lead/other", content=b"x")
    s.t.check(objects_in(s.works(config, "list", "/lead/")) == [], "the objects of another location are not listed")
    s.works(config, "put", "/lead/own", content=b"x")
    found = [o["key"] for o in objects_in(s.works(config, "list", "/lead/"))]
    s.t.check(found == ["/lead/own"], "its own are: %s" % found)
    s.proxy.faults = [Fault("prefix=none", answer=(403, [], "<Error><Code>AccessDenied</Code></Error>"))]
    s.t.check(objects_in(s.works(config, "list", "/none/")) == [], "a policy may allow only the given prefix")
    s.proxy.faults = []


def check_parts(s):
    """Cloudflare wants parts of one size, Scaleway at most 1000 of them: so their size depends on what an object may become."""
    config, content = s.config("s3"), os.urandom(40 * MIB)
    s.works(config, "put", "parts", "1", "of-a-cluster", str(900 * 17 * MIB), content=content, env={"TMPDIR": s.folder})
    s.t.check(sorted(s.proxy.part_sizes) == [6 * MIB, 17 * MIB, 17 * MIB], "parts of one size: %s" % s.proxy.part_sizes)
    s.t.check(s.works(config, "get", "parts") == content, "large parts come back")
    s.works(config, "put", "parts", content=content[:11 * MIB])
    s.t.check(sorted(s.proxy.part_sizes) == [MIB, 5 * MIB, 5 * MIB], "small parts, of one size: %s" % s.proxy.part_sizes)


def check_versions(s):
    config = s.config("s3")
    client = boto3.client("s3", endpoint_url="http://127.0.0.1:%d" % s.proxy.target, region_name="us-east-1",
                          aws_access_key_id=s.access_key_id, aws_secret_access_key=s.secret_access_key)
    s.t.check(s.works(config, "advice", "") == b"", "a bucket without versions")
    client.put_bucket_versioning(Bucket="backups", VersioningConfiguration={"Status": "Enabled"})
    s.t.check(b"keeps old versions" in s.works(config, "advice", ""), "a bucket that keeps them for ever")
    rule = {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": ""}, "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}
    client.put_bucket_lifecycle_configuration(Bucket="backups", LifecycleConfiguration={"Rules": [rule]})
    s.t.check(s.works(config, "advice", "") == b"", "a bucket with a rule for them")


def check_odd_names(s):
    """The server can't check signatures of names that are escaped in a URL, Amazon's own library has the same trouble with
    it. So here the proxy alone does."""
    port = s.start_server({"MOTO_S3_DEFAULT_MAX_KEYS": "3"})
    urllib.request.urlopen(urllib.request.Request("http://127.0.0.1:%d/backups" % port, method="PUT"), timeout=10).close()
    proxy = Proxy(free_port(), port, (s.access_key_id, s.secret_access_key))
    config = s.config("odd", endpoint="http://127.0.0.1:%d" % proxy.server_port)
    names = ["a/b c+d&e=f%25.gz", "a/\u00e4\u20ac", "a/<x>'\u2019;:@$,!*()~", "a//b/../c"]
    for name in names:
        s.works(config, "put", name, content=name.encode())
        s.t.check(s.works(config, "get", name).decode() == name, "%r comes back" % name)
    found = [o["key"] for o in objects_in(s.works(config, "list", "a/"))]
    s.t.check(found == sorted(names, key=str.encode), "odd names are listed: %s" % found)
    s.t.check(proxy.wrong_signatures == [], "signatures of odd names: %s" % proxy.wrong_signatures)
    proxy.shutdown()


def check_tls(s):
    pem = os.path.join(s.folder, "server.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=store",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", pem + ".key", "-out", pem], check=True, capture_output=True)
    with open(pem + ".both", "w", encoding="utf-8") as both:
        for name in (pem + ".key", pem):
            with open(name, encoding="utf-8") as part:
                both.write(part.read())
    proxy = Proxy(free_port(), s.proxy.target, (s.access_key_id, s.secret_access_key), pem + ".both")
    endpoint = "https://127.0.0.1:%d" % proxy.server_port
    content = os.urandom(9 * MIB)
    s.works(s.config("tls", endpoint=endpoint, ca_file=pem), "put", "by-tls", content=content)
    s.t.check(s.works(s.config("tls", endpoint=endpoint, ca_file=pem), "get", "by-tls") == content, "TLS: there and back")
    s.t.check(proxy.with_digest >= 3 and not proxy.wrong_digests and not proxy.wrong_signatures, "TLS: %s %s" % (proxy.wrong_digests, proxy.wrong_signatures))
    s.fails('set "ca_file" to the server', s.config("tls-unknown", endpoint=endpoint), "put", "x", content=b"x")
    authorities = os.path.join(s.folder, "authorities")
    os.mkdir(authorities)
    shutil.copy(pem, os.path.join(authorities, "ours.crt"))
    for name, value in (("SSL_CERT_FILE", pem), ("SSL_CERT_DIR", "/nowhere:" + authorities)):
        s.works(s.config("tls-unknown", endpoint=endpoint), "put", "x", content=b"x", env={name: value})
    proxy.shutdown()


def check_faults(s):
    config, large = s.config("s3"), os.urandom(17 * MIB)
    proxy = s.proxy
    slow_down = (503, [("Retry-After", "1")], "<Error><Code>SlowDown</Code><Message>Reduce your request rate.</Message></Error>")
    proxy.faults = [Fault("uploads=", answer=(500, [], "")), Fault("partNumber=1", times=2, answer=slow_down), Fault("partNumber=2"),
                    Fault("partNumber=3", lose_answer=True), Fault("POST /backups/hard?uploadId", lose_answer=True)]
    s.works(config, "put", "hard", "9", content=large)
    s.t.check(all(f.times == 0 for f in proxy.faults), "all faults of the upload came")
    proxy.faults = [Fault("GET /backups/hard", times=1, cut_after=5 * MIB), Fault("GET /backups/hard", answer=(500, [], "")), Fault("GET /backups/hard", cut_after=100000)]
    s.t.check(s.works(config, "get", "hard") == large, "a download goes on where it broke")
    s.t.check(all(f.times == 0 for f in proxy.faults), "all faults of the download came")
    proxy.faults = [Fault("PUT /backups/never", times=100, answer=(500, [], "<Error><Code>InternalError</Code></Error>"))]
    began = time.monotonic()
    s.fails("InternalError", config, "put", "never", content=b"x")
    tries = len(s.lines("PUT /backups/never"))
    s.t.check(tries == 6 and time.monotonic() - began > 3, "%d tries, with pauses" % tries)
    proxy.locked = True
    for content in (b"x", large):
        before = proxy.with_md5
        s.works(config, "put", "locked", content=content)
        s.t.check(proxy.with_md5 > before, "a bucket with object lock wants MD5, and gets it")
    proxy.locked = False
    full = (507, [], "<Error><Code>XMinioStorageFull</Code><Message>Storage backend has reached its limit.</Message></Error>")
    proxy.faults = [Fault("PUT /backups/full", answer=full)]
    s.fails("no space left", config, "put", "full", content=b"x")
    skewed = (403, [("Date", "Mon, 21 Dec 2020 10:00:00 GMT")], "<Error><Code>RequestTimeTooSkewed</Code></Error>")
    proxy.faults = [Fault("PUT /backups/late", answer=skewed), Fault("HEAD /backups/late", answer=skewed)]
    s.fails("clock is", config, "put", "late", content=b"x")
    s.fails("clock is", config, "head", "late")
    denied = (403, [("Date", email.utils.formatdate(time.time() + 600, usegmt=True))], "<Error><Code>AccessDenied</Code></Error>")
    proxy.faults = [Fault("PUT /backups/denied", answer=denied)]
    s.fails("the access key lacks permission", config, "put", "denied", content=b"x") # stores allow 15 minutes
    elsewhere = (301, [("x-amz-bucket-region", "eu-west-1")], "<Error><Code>PermanentRedirect</Code></Error>")
    proxy.faults = [Fault("PUT /backups/far", answer=elsewhere)]
    s.fails('"region": "eu-west-1"', config, "put", "far", content=b"x")
    garage = (400, [], "<Error><Code>AuthorizationHeaderMalformed</Code><Region>garage</Region></Error>")
    proxy.faults = [Fault("HEAD /backups/far", answer=garage), Fault("GET /backups/far", answer=garage)]
    s.fails('"region": "garage"', config, "head", "far")
    proxy.faults = []


def check_refusals(s):
    s.fails("SignatureDoesNotMatch", s.config("wrong", secret_access_key="wrong"), "put", "x", content=b"x")
    s.fails("InvalidAccessKeyId", s.config("unknown", access_key_id="AKIAUNKNOWNUNKNOWN00"), "put", "x", content=b"x")
    s.fails("NoSuchBucket", s.config("no-bucket", bucket="not-there"), "put", "x", content=b"x")
    s.fails("endpoint", s.config("path", endpoint="http://127.0.0.1:1/some/path"), "put", "x", content=b"x")
    s.fails("no credentials", s.config("none", access_key_id=None, secret_access_key=None), "put", "x", content=b"x")


class InstanceService(ThreadingHTTPServer):
    """Of a cloud's machine, version 2; the first keys that it gives are no good. It gives keys for the token of a service account, too."""

    daemon_threads = True

    def __init__(self, port, access_key_id, secret_access_key):
        super().__init__(("127.0.0.1", port), InstanceHandler)
        self.keys = [("AKIAOLDOLDOLDOLDOLD0", "old"), (access_key_id, secret_access_key)]
        self.busy = []                  # which of the next requests get 503, by their number from 0 on
        self.asked = 0
        self.roles = []                 # that were asked for with a token
        threading.Thread(target=self.serve_forever, daemon=True).start()


class InstanceHandler(BaseHTTPRequestHandler):
    def log_message(self, format, *args):
        pass

    def answer(self, ok, text):
        self.send_response(200 if ok else 401)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def is_busy(self):
        self.server.asked += 1
        if self.server.asked - 1 not in self.server.busy:
            return False
        self.send_response(503)
        self.send_header("Content-Length", "0")
        self.end_headers()
        return True

    def do_POST(self):
        form = urllib.parse.parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        good = form["Action"] == ["AssumeRoleWithWebIdentity"] and form["Version"] == ["2011-06-15"] and form["WebIdentityToken"] == ["a.b+c/d="]
        self.server.roles += form["RoleArn"] + form["RoleSessionName"]
        key = self.server.keys[-1]
        self.answer(good, "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>%s</AccessKeyId>"
                          "<SecretAccessKey>%s</SecretAccessKey><SessionToken></SessionToken><Expiration>2126-01-01T00:00:00Z</Expiration></Credentials>"
                          "</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>" % key if good else "<Error><Message>no such token</Message></Error>")

    def do_PUT(self):
        if self.is_busy():
            return
        self.answer(self.path == "/latest/api/token" and self.headers["X-aws-ec2-metadata-token-ttl-seconds"], "TOKEN")

    def do_GET(self):
        roles = "/latest/meta-data/iam/security-credentials/"
        text = "backup-role\n"
        if self.path == roles + "backup-role":
            key = self.server.keys.pop(0) if len(self.server.keys) > 1 else self.server.keys[0]
            text = json.dumps({"Code": "Success", "AccessKeyId": key[0], "SecretAccessKey": key[1], "Token": "", "Expiration": "2126-01-01T00:00:00Z"})
        self.answer(self.path.startswith(roles) and self.headers["X-aws-ec2-metadata-token"] == "TOKEN", text)


def check_credentials(s):
    bare = s.config("bare", access_key_id=None, secret_access_key=None)
    keys = {"AWS_ACCESS_KEY_ID": s.access_key_id, "AWS_SECRET_ACCESS_KEY": s.secret_access_key}
    text = "[default]\naws_access_key_id = nobody\naws_secret_access_key = x\n\n# ours\n[backup]\r\naws_access_key_id=%s\r\naws_secret_access_key = %s\r\n"
    for name in ("rq-aws-credentials", "shared"):
        with open(os.path.join(s.folder, name), "w", encoding="utf-8", newline="") as f:
            f.write(text % (s.access_key_id, s.secret_access_key))
    s.works(bare, "put", "by-environment", content=b"x", env=keys)
    s.works(bare, "put", "by-systemd", content=b"x", env={"CREDENTIALS_DIRECTORY": s.folder, "AWS_PROFILE": "backup"})
    s.works(bare, "put", "by-file", content=b"x", env={"AWS_SHARED_CREDENTIALS_FILE": os.path.join(s.folder, "shared"), "AWS_PROFILE": "backup"})
    s.fails("InvalidAccessKeyId", bare, "put", "x", content=b"x", env={"AWS_SHARED_CREDENTIALS_FILE": os.path.join(s.folder, "shared")})
    service = InstanceService(free_port(), s.access_key_id, s.secret_access_key)
    own = {"AWS_EC2_METADATA_DISABLED": "false", "AWS_EC2_METADATA_SERVICE_ENDPOINT": "http://127.0.0.1:%d" % service.server_port}
    s.works(bare, "put", "by-instance", content=b"x", env=own)
    s.t.check(len(service.keys) == 1, "keys that are refused are asked for anew")
    container = "http://127.0.0.1:%d/latest/meta-data/iam/security-credentials/backup-role" % service.server_port
    s.fails("no credentials", bare, "put", "x", content=b"x", env={"AWS_CONTAINER_CREDENTIALS_FULL_URI": container}) # it wants its token
    service.busy = [service.asked]
    s.works(bare, "put", "by-busy-instance", content=b"x", env=own)
    s.t.check(service.asked == service.busy[0] + 2, "a busy instance service is asked again")
    token = os.path.join(s.folder, "token")
    with open(token, "w", encoding="utf-8") as f:
        f.write("a.b+c/d=\n")
    role = {"AWS_WEB_IDENTITY_TOKEN_FILE": token, "AWS_ROLE_ARN": "arn:aws:iam::1:role/backup", "AWS_ENDPOINT_URL_STS": "http://127.0.0.1:%d" % service.server_port}
    s.works(bare, "put", "by-web-identity", content=b"x", env=role)
    s.t.check(service.roles == ["arn:aws:iam::1:role/backup", "rq-backup"], "the role of a service account: %s" % service.roles)
    with open(token, "w", encoding="utf-8") as f:
        f.write("another")
    s.fails("no such token", bare, "put", "x", content=b"x", env={**own, **role}) # and not the machine's role instead
    s.fails("AWS_ROLE_ARN isn't", bare, "put", "x", content=b"x", env={**own, **role, "AWS_ROLE_ARN": ""})
    service.shutdown()


def check_google(s):
    google = GoogleStore(free_port())
    account = os.path.join(s.folder, "account.json")
    with open(account, "w", encoding="utf-8") as f:
        json.dump(google.account(), f)
    config = s.config("gcs", kind="gcs", endpoint=google.url, bucket="bucket", name="unused", credentials_path=account)
    google.takes_part = True
    google.keeps_nothing = 2
    large = os.urandom(17 * MIB)
    s.works(config, "put", "a folder/large+1", "7", "of-a-cluster/2", content=large)
    google.cut_after = 3 * MIB
    s.t.check(s.works(config, "get", "a folder/large+1") == large, "Google: a download goes on where it broke")
    found = objects_in(s.works(config, "head", "a folder/large+1"))[0]
    s.t.check(found["id"] == 7 and found["owner"] == "of-a-cluster" and found["timeline"] == 2 and found["size"] == len(large), "Google: the id is kept: %s" % found)
    for i in range(5):
        s.works(config, "put", "log/%d" % i, content=b"x" * i)
    found = [(o["key"], o["size"]) for o in objects_in(s.works(config, "list", "log/"))]
    s.t.check(found == [("log/%d" % i, i) for i in range(5)], "Google: a list of several pages: %s" % found)
    s.works(config, "give-up", "log/0", content=os.urandom(9 * MIB))
    s.t.check(s.works(config, "get", "log/0") == b"", "Google: an upload that was given up changes nothing")
    s.works(config, "delete", "log/0")
    s.fails("not found", config, "get", "log/0")
    google.wrong_checksum = True
    s.fails("corrupted in transit", config, "put", "damaged", content=b"x")
    s.t.check("damaged" not in google.objects, "Google: what arrived damaged is deleted")
    s.fails("no credentials", s.config("gcs-none", kind="gcs", endpoint=google.url, bucket="bucket", name="unused"), "put", "x", content=b"x")
    s.t.check(google.problems == [], "Google: %s" % google.problems)
    google.shutdown()


def check_folder(s):
    def config(name):
        return s.config(name, kind="file", dir=os.path.join(s.folder, name), name="unused")
    check_kinds(s, config("folder"), config("folder-other"))


def check_encryption(s):
    key = os.path.join(s.folder, "key")
    with open(key, "wb") as f:
        f.write(subprocess.run(["openssl", "rand", "-base64", "32"], capture_output=True, check=True).stdout)
    sealed, plain = s.config("sealed", top={"encryption_key_file": key}), s.config("s3")
    content = b"SQLite format 3\0" + b"secret" * MIB
    s.works(sealed, "put", "sealed", "5", content=content)
    s.t.check(s.works(sealed, "get", "sealed") == content, "what was encrypted comes back")
    raw = s.works(plain, "get", "sealed")
    s.t.check(raw.startswith(b"rqsealed") and b"secretsecret" not in raw, "the store sees nothing of it")
    s.works(plain, "put", "cut", content=raw[:len(raw) // 2])
    s.fails("truncated", sealed, "get", "cut")
    s.works(plain, "put", "plain", content=content)
    s.fails("isn't encrypted", sealed, "get", "plain")


def check_memory(s):
    """The same at any size: of 72 MiB no more than of 24 MiB."""
    peaks = []
    config = s.config("s3")
    for size in (24, 72):
        child = subprocess.Popen([s.program, config, "put", "memory"], stdin=subprocess.PIPE, env=s.env)
        for _ in range(size):
            child.stdin.write(bytes(MIB))
        child.stdin.close()
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
        s.t.check(child.returncode == 0, "%d MiB are uploaded" % size)
        peaks.append(usage.ru_maxrss // 1024)
    s.t.check(peaks[1] <= peaks[0] + 8, "MiB of memory for 24 and 72 MiB: %s" % peaks)


def in_own_network():
    """Begins this program anew where nothing can be reached but the loopback interface. Returns None there, or why it can't."""
    if os.environ.get("RQ_TEST_NETWORK") == "own":
        return None
    as_root = [] if os.geteuid() == 0 else ["--map-root-user"]
    prefix = ["unshare", "--net", *as_root, "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    if not shutil.which("unshare") or subprocess.run([*prefix, "true"], capture_output=True, check=False).returncode:
        return "needs unshare, ip and permission to create a network namespace"
    return os.execvpe("unshare", [*prefix, sys.executable, *sys.argv], {**os.environ, "RQ_TEST_NETWORK": "own"})


CHECKS = {check.__name__.removeprefix("check_"): check for check in (
    check_s3, check_leading_slash, check_parts, check_odd_names, check_tls, check_refusals, check_faults, check_credentials, check_google, check_folder, check_encryption, check_memory, check_versions)}
# These configure both endpoint and keys, so the program has no default address to fall back on.
SELF_CONTAINED = ("s3", "tls", "folder", "encryption")


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--objects", required=True, help="the program that tests/system/backup/objects.c makes")
    parser.add_argument("--only", action="append", choices=CHECKS, help="only these checks")
    args = parser.parse_args()
    why = in_own_network()
    wanted = [name for name in CHECKS if name in (args.only or CHECKS)]
    skipped = [name for name in wanted if why and name not in SELF_CONTAINED]
    for name in skipped:
        print("SKIP %s: %s" % (name, why), flush=True)
    exit_on_sigterm()
    t = Tally()
    folder = tempfile.mkdtemp(prefix="rqtest-")
    stores = Stores(t, args.objects, folder)
    try:
        for check in (CHECKS[name] for name in wanted if name not in skipped):
            began = time.monotonic()
            check(stores)
            print("%s: %.1f s" % (check.__name__, time.monotonic() - began), flush=True)
    finally:
        stores.close()
        shutil.rmtree(folder, ignore_errors=True)
    return t.finish(len(skipped))


if __name__ == "__main__":
    sys.exit(main())
