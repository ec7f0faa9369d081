"""Runs the commands of docs/install.md on Debian machines without a network, whose only package source is the release."""

import contextlib
import json
import pathlib
import shutil

import readme_example
import units
from artifacts import HOUR, ROOT, Skip, commands_after, keyring, new_key
from machines import Machine, run
from replication.upgrade import RELEASED

SYSTEMS = {"Debian-12": "", **units.OTHER_SYSTEMS}


@contextlib.contextmanager
def booted(r, work, system, binds=()):
    if units.forbidden():
        raise Skip(units.forbidden())
    tree = units.prepare_tree(r.args, str(r.directory), SYSTEMS[system], more=("curl", "dnf", "libpam-systemd", "polkitd"))
    machine = Machine(system, tree, str(work), binds=[(r.directory, "/srv/rq", False), *binds])
    try:
        machine.boot()
        machine.sh("rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*; echo 'APT::Get::Assume-Yes true;' >/etc/apt/apt.conf.d/yes")
        yield machine
    finally:
        machine.kill()


def serves(machine, version, tally):
    machine.wait_ready()
    check_version(machine, version, tally)
    readme_example.check(tally, machine.name, machine.sh)


def check_version(machine, version, tally):
    running = json.loads(machine.client().request("GET", "/status").body)["build"]["version"].lstrip("v")
    tally.check(running == version, "%s runs %s instead of %s" % (machine.name, running, version))


def serves_through_proxy(machine, database, tally):
    machine.sh("echo RQ_PROXY_NODES=http://localhost:4001 >/etc/rq-proxy/app.conf && systemctl enable --now rq-proxy@app.socket")
    machine.sh("rqctl database create " + database)
    readme_example.check(tally, machine.name + ", through the proxy", machine.sh, "localhost:4000/databases/" + database)


def rejects_another_key(machine, commands, work, tally):
    if not (work / "other.asc").exists():
        with keyring(work / "gpg") as env:
            run("gpg", "--armor", "--output", str(work / "other.asc"), "--export", new_key(env), env=env)
    shutil.copy(work / "other.asc", machine.root + "/other.asc")
    text = machine.sh(commands.replace("/srv/rq/rq-release-key.asc", "/other.asc"), check=False, timeout=600)
    tally.check("signature" in text and not machine.ok("command -v rqd"), "%s accepts the repository with another key: %s" % (machine.name, text))


def apt(r, work, tally):
    for system in SYSTEMS:
        with booted(r, work, system) as machine:
            rejects_another_key(machine, commands_after("## apt"), work, tally)
            machine.sh(commands_after("## apt") + "apt install rq-proxy", timeout=600)
            serves(machine, r.version, tally)
            serves_through_proxy(machine, "shop", tally)


def old_packages(r, work):
    """The packages of release 0.4, without optimization. They are kept between runs."""
    kept = pathlib.Path(r.args.trees) / ("packages-" + RELEASED["0.4"])
    if not kept.exists():
        if not units.has_commit(RELEASED["0.4"]):
            raise Skip("this clone lacks release 0.4")
        run("bash", "-c", 'mkdir "$1" && git -C "$0" archive %s | tar -x -C "$1"' % RELEASED["0.4"], str(ROOT), str(work / "old"))
        # With Debian's own GCC and CMake, which its script installs: it was released with those, and finds libstdc++ by GCC's version.
        env = {"CC": str(ROOT / "tests/system/quick-cc"), "PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}
        run(str(work / "old/packaging/build-packages"), "%s.new" % kept, env=env, timeout=HOUR)
        shutil.move("%s.new" % kept, kept)
    return kept


def upgrade(r, work, tally):
    for system in SYSTEMS:
        with booted(r, work, system, [(old_packages(r, work), "/mnt/old", False)]) as machine:
            machine.sh("apt install /mnt/old/*.deb", timeout=600)
            serves(machine, "0.4.0", tally)
            serves_through_proxy(machine, "shop", tally)
            machine.sh(commands_after("## apt").replace("apt install rq-server", "apt upgrade"), timeout=600)
            machine.wait_ready()
            check_version(machine, r.version, tally)
            for base in ("", "/databases/shop"):
                found = machine.sh("curl -sS localhost:4000%s/db/query -d '[\"SELECT * FROM pets, pragma_foreign_keys\"]'" % base)
                tally.check('[[1,"Fiona",1]]' in found, "%s%s after the upgrade: %s" % (system, base, found))
            proxy = machine.sh("/proc/%s/exe -version" % machine.show("rq-proxy@app", "MainPID"))
            tally.check(r.version in proxy, "%s: the running proxy is %s" % (system, proxy))
            serves_through_proxy(machine, "blog", tally)


def register_debian_libraries(machine):
    """rpm's database is empty on Debian. An empty package declares what is installed, so that dnf can resolve dependencies."""
    provided = machine.sh("realpath /usr/lib/*-linux-gnu/l*.so.* | /usr/lib/rpm/elfdeps --provides | sort -u").splitlines()
    machine.write_file("/debian.spec", "Name: debian\nVersion: 1\nRelease: 1\nSummary: -\nLicense: -\n%s%%description\n%%files\n"
                       % "".join("Provides: %s\n" % name for name in (*provided, "systemd", "/bin/sh", "/bin/bash", "rtld(GNU_HASH)")))
    machine.sh("rpmbuild -bb --define '_rpmdir /rpms' /debian.spec && rpm -i /rpms/*/*.rpm && mkdir -p /etc/yum.repos.d && "
               "printf '[main]\\nassumeyes=1\\n' >/etc/dnf/dnf.conf")


def dnf(r, work, tally):
    for system in SYSTEMS:
        with booted(r, work, system) as machine:
            register_debian_libraries(machine)
            rejects_another_key(machine, commands_after("## dnf"), work, tally)
            machine.sh(commands_after("## dnf") + "dnf install rq-proxy", timeout=600)
            serves(machine, r.version, tally)
            serves_through_proxy(machine, "shop", tally)
            text = machine.sh("rpmkeys --checksig /srv/rq/dnf/Packages/*")
            tally.check(text.count("digests signatures OK") == 2 * len(r.architectures), "the signatures: " + text)


def tarball(r, work, tally):
    """An unprivileged user runs a node in the foreground, and then as a service."""
    top = r.unpack("amd64", work).parent
    as_user = "systemd-run --quiet --uid=tester -p PAMName=login -p WorkingDirectory='~' "
    for system in SYSTEMS:
        with booted(r, work, system) as machine:
            machine.sh("useradd -m tester")
            machine.write_file("/file.sh", commands_after("## One file"))
            machine.sh(as_user + "sh /file.sh")
            machine.wait_ready()
            tally.check(r.version in machine.sh("~tester/.local/bin/rqctl status"), system + ": rqctl doesn't show the one file's node")
            machine.sh("pid=$(pgrep -x rqd) && kill $pid && tail --pid=$pid -f /dev/null")
            machine.write_file("/first.sh", commands_after("## Without root"))
            machine.sh(as_user + "sh /first.sh")
            serves(machine, r.version, tally)
            commit = json.loads(machine.client().request("GET", "/status").body)["build"]["commit"]
            tally.check(commit == r.commit, "the tarball is of commit " + commit)
            machine.sh("pid=$(pgrep -x rqd) && kill $pid && tail --pid=$pid -f /dev/null")
            machine.write_file("/service.sh", "cd %s\n%s" % (top.name, commands_after("a service of your user:", top / "README")))
            machine.sh(as_user + "--wait --pipe sh /service.sh")
            machine.wait_ready()
            tally.check(machine.query("SELECT name FROM pets") == "Fiona", system + ": the service has other data")
            owner = machine.sh("ps -o user=,uunit= -C rq-store").split()
            tally.check(owner == ["tester", "rq.service"], "%s: the store belongs to %s" % (system, owner))
