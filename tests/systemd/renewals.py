"""Certificates of the package that are replaced while clients come and go, as certbot and an operator do it."""

import hashlib
import os
import ssl
import threading
import time

from machines import NetClient, run

FOLDER = "/etc/rq/credentials/gateway"


def make(folder, name, days):
    """A self-signed certificate and its key in the machine; what its connections are known by."""
    path = os.path.join(folder, name)
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", str(days),
        "-subj", "/CN=" + name, "-keyout", path + ".key", "-out", path + ".pem")
    with open(path + ".pem") as f:
        return hashlib.sha256(ssl.PEM_cert_to_DER_cert(f.read())).hexdigest()


def shown(machine):
    """The certificate that a new connection sees, and the status of a request on it."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    client = NetClient(machine.network, (machine.ip, 4001), 10)
    client._connect(time.monotonic() + 10)
    with context.wrap_socket(client._sock) as s:
        s.sendall(b"GET /db/query?q=SELECT%201 HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
        answer = s.recv(4096)
        return hashlib.sha256(s.getpeercert(binary_form=True)).hexdigest(), answer[9:12]


def until(machine, wanted, seconds=60):
    begin = time.monotonic()
    while time.monotonic() < begin + seconds:
        if shown(machine)[0] == wanted:
            return time.monotonic() - begin
        time.sleep(0.1)
    return None


class Clients(threading.Thread):
    """One new connection after the other; none may fail."""

    def __init__(self, machine):
        super().__init__(daemon=True)
        self.machine, self.count, self.failures, self.ending = machine, 0, [], threading.Event()

    def run(self):
        while not self.ending.wait(0.02):
            try:
                status = shown(self.machine)[1]
                self.failures += [] if status == b"200" else [status]
            except Exception as e:  # noqa: BLE001  # whatever it is, a client saw it
                self.failures.append(repr(e))
            self.count += 1


def renewed(machine, tally):
    check = tally.check
    first, second, third = (make(machine.root + "/tmp", name, days) for name, days in (("one", 100), ("two", 200), ("three", 300)))
    put = "cd %s && install -m 0600 /tmp/%%s.pem http.pem.new && install -m 0600 /tmp/%%s.key http.key.new && mv http.pem.new http.pem && mv http.key.new http.key" % FOLDER
    machine.sh("cp /etc/rq/rq.conf /tmp/rq.conf; " + put % ("one", "one"))
    machine.sh("printf 'http-cert = %s/http.pem\\nhttp-key = %s/http.key\\n' >>/etc/rq/rq.conf" % (FOLDER, FOLDER))
    check(machine.ok("rqd --check-config -config /etc/rq/rq.conf /var/lib/rq"), "new files can't be checked before the service has them")
    machine.sh("systemctl restart rq.target")
    check(until(machine, first) is not None, "HTTPS with root's files")

    clients = Clients(machine)
    clients.start()
    # temporary names that are gone when they are to be copied
    machine.sh("cd %s; for i in $(seq 300); do echo $i >passing.$i; mv passing.$i passed; done; rm passed; " % FOLDER + put % ("two", "two"))
    took = until(machine, second)
    told = machine.journal("-u 'rq-credentials*' -n 60")
    check(took is not None and "Failed to start" not in told, "replaced files aren't used, or copying has failed: %s" % told)
    # certbot: a link into its own folder, and a reload as its hook
    machine.sh("umask 077; mkdir -p /etc/letsencrypt/live/db; cp /tmp/two.pem /etc/letsencrypt/live/db/fullchain.pem; cp /tmp/two.key /etc/letsencrypt/live/db/privkey.pem; "
               "ln -sf /etc/letsencrypt/live/db/fullchain.pem %s/http.pem; ln -sf /etc/letsencrypt/live/db/privkey.pem %s/http.key; sleep 4" % (FOLDER, FOLDER))
    machine.sh("cd /etc/letsencrypt/live/db && cp /tmp/three.pem fullchain.pem && cp /tmp/three.key privkey.pem && systemctl reload rq-gateway")
    check(until(machine, third, 5) is not None, "linked files after a reload")
    text = machine.sh("rqd doctor --json --quick", check=False)
    check("still uses" not in text, "rqd doctor of certificates that are in use: %s" % text)
    # what is no good is told, by all who are asked, and not used
    machine.sh("echo rubbish >/etc/letsencrypt/live/db/privkey.pem")
    check(not machine.ok("systemctl reload rq-gateway"), "reload says nothing of a key that is no good")
    check(not machine.ok("rqd --check-config -config /etc/rq/rq.conf /var/lib/rq"), "--check-config says nothing of it")
    check(shown(machine)[0] == third, "the certificate from before is gone")
    machine.sh("cp /tmp/three.key /etc/letsencrypt/live/db/privkey.pem")
    check(machine.ok("systemctl reload 'rq-*.service'"), "reload of all: %s" % machine.journal("-n 20"))
    clients.ending.set()
    clients.join()
    check(clients.count > 20 and not clients.failures, "%d connections meanwhile, failed: %s" % (clients.count, clients.failures[:5]))
    print("   replaced files are used after %.1f s; %d connections meanwhile" % (took or -1, clients.count), flush=True)

    # a configuration of before: names that systemd gives to its own copies
    machine.sh("sed -i 's|%s/|/run/credentials/rq-gateway.service/gateway_|' /etc/rq/rq.conf && systemctl restart rq-gateway" % FOLDER)
    machine.sh("rm %s/http.pem %s/http.key; " % (FOLDER, FOLDER) + put % ("one", "one"))
    check(until(machine, first) is not None, "replaced files under their older names aren't used")
    machine.sh("cp /tmp/rq.conf /etc/rq/rq.conf; rm -r /etc/letsencrypt %s/*; systemctl restart rq.target" % FOLDER)
    machine.wait_ready()
