"""The arm64 debs, rpm and image on an arm64 kernel. QEMU's user-mode emulation can't apply the units' system call filters."""

import functools
import json
import shutil

import readme_example
from emulated_debian import base_system, booted
from machines import run

PACKAGES = ("curl", "rpm", "runc")  # these and systemd depend on all the libraries that rq needs
NODE_UNITS = ("rq-consensus", "rq-store", "rq-gateway")
PROXY = "localhost:4000"

# An emulator on a loaded host can miss the units' deadlines.
EXTEND_TIMEOUTS = r"""
mkdir /etc/systemd/system/rq-.service.d
printf '[Service]\nTimeoutSec=10min\n' >/etc/systemd/system/rq-.service.d/slow.conf
for unit in consensus store gateway backup cdc discovery proxy@; do
  mkdir -p /run/systemd/system/rq-$unit.service.d
  printf '[Service]\nWatchdogSec=2min\n' >/run/systemd/system/rq-$unit.service.d/watchdog.conf
done
"""

APT_INSTALL = """
cp /srv/rq/rq-release-key.asc /etc/apt/keyrings/rq.asc
echo 'deb [signed-by=/etc/apt/keyrings/rq.asc] file:/srv/rq/apt stable main' >/etc/apt/sources.list.d/rq.list
apt update
apt install -y rq-server rq-proxy
"""

START_OPTIONAL_SERVICES = r"""
install -d -o rq-backup /srv/backups
mkdir /etc/systemd/system/rq-backup.service.d
printf '[Service]\nReadWritePaths=/srv/backups\n' >/etc/systemd/system/rq-backup.service.d/directory.conf
(umask 077; echo '{"type": "file", "interval": "5s", "sub": {"dir": "/srv/backups", "name": "backup.gz"}}' >/etc/rq/credentials/backup/backup.json)
cat >>/etc/rq/rq.conf <<END
auto-backup = /etc/rq/credentials/backup/backup.json
cdc-config = stdout
disco-mode = dns
disco-config = {"name": "localhost"}
bootstrap-expect = 1
END
systemctl daemon-reload
systemctl restart rq.target
"""

START_PROXY = r"""
printf 'RQ_PROXY_NODES=http://localhost:4001\nRQ_PROXY_PROBE_TIMEOUT=30s\n' >/etc/rq-proxy/app.conf
systemctl enable --now rq-proxy@app.socket
"""


def wait(sh, condition):
    sh("SECONDS=0; until %s; do [ $SECONDS -lt 600 ]; sleep 3; done" % condition)


def wait_ready(sh, address=readme_example.ADDRESS):
    wait(sh, "curl -fsS -m 120 %s/readyz" % address)


def check_example(sh, tally, what, address=readme_example.ADDRESS):
    readme_example.check(tally, "arm64 " + what, functools.partial(sh, check=False), address)


def check_units(sh, tally, what, units):
    """The units run under a system call filter, and no unit has failed or been restarted by systemd since boot."""
    for unit in units:
        status = sh("grep Seccomp: /proc/$(systemctl show -P MainPID %s)/status" % unit, check=False)
        tally.check(status.split() == ["Seccomp:", "2"], "arm64 %s: %s is not running under a filter: %s" % (what, unit, status))
    failures = [line for line in sh("journalctl -o cat _PID=1").splitlines() if "Failed with result" in line or "Scheduled restart" in line]
    tally.check(not failures, "arm64 %s: %s" % (what, failures))
    denied = [line for line in sh("journalctl -u 'rq-*'").splitlines() if "Operation not permitted" in line]
    tally.check(not denied, "arm64 %s: the sandbox denied a system call: %s" % (what, denied))


def debs(sh, tally):
    sh(APT_INSTALL)
    wait_ready(sh)
    check_example(sh, tally, "deb")

    sh(START_OPTIONAL_SERVICES)
    wait_ready(sh)
    sh("""rqsql "INSERT INTO pets(name) VALUES('Declan')" """)
    wait(sh, "zcat /srv/backups/backup.gz | grep -c Declan")
    wait(sh, "journalctl -u rq-cdc | grep -c Declan")

    sh(START_PROXY + "rqctl database create shop --no-foreign-keys")
    wait_ready(sh, PROXY + "/proxy")
    check_example(sh, tally, "rq-proxy", PROXY + "/databases/shop")
    check_units(sh, tally, "deb", (*NODE_UNITS, "rq-backup", "rq-cdc", "rq-discovery", "rq-proxy@app"))
    sh("RQ_PURGE_DATA=yes apt purge -y rq-server rq-proxy")


def rpm(sh, tally):
    sh("rpm -i --nodeps /srv/rq/rq-server-*.rpm; systemctl start rq.target")
    wait_ready(sh)
    check_example(sh, tally, "rpm")
    check_units(sh, tally, "rpm", NODE_UNITS)
    sh("rpm -e rq-server")


def image(sh, tally):
    sh("install -d -o 10001 -g 10001 /srv/data; systemd-cat runc run --detach --bundle /srv/bundle rq")
    wait_ready(sh)
    check_example(sh, tally, "image")


def unpack_image(r, work, bundle):
    """A bundle for runc with a read-only root, no capabilities, and the machine's network."""
    layout = "%s:%s" % (work / "layout", r.version)
    run("skopeo", "--override-arch", "arm64", "copy", "oci-archive:%s" % r.image, "oci:" + layout)
    run("umoci", "unpack", "--image", layout, str(bundle))
    config = json.loads((bundle / "config.json").read_text())
    config["process"].update(terminal=False, capabilities={})
    config["root"]["readonly"] = True
    config["mounts"] = [m for m in config["mounts"] if m["destination"] != "/data"] + [
        {"destination": "/data", "source": "/srv/data", "options": ["bind"]}, {"destination": "/tmp", "type": "tmpfs", "source": "tmpfs"}]
    config["linux"]["namespaces"] = [n for n in config["linux"]["namespaces"] if n["type"] != "network"]
    (bundle / "config.json").write_text(json.dumps(config))


def arm64_packages(r, work, tally):
    r.require("arm64")
    files = work / "srv"
    shutil.copytree(r.directory / "apt", files / "rq/apt")
    for path in (r.key, r.directory / ("rq-server-%s-1.aarch64.rpm" % r.version)):
        shutil.copy(path, files / "rq")
    unpack_image(r, work, files / "bundle")
    with booted(base_system(r.args.trees, PACKAGES), files, work) as sh:
        sh(EXTEND_TIMEOUTS)
        debs(sh, tally)
        rpm(sh, tally)
        image(sh, tally)
