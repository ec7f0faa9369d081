"""Builds rq on minimal Debian systems, as an unprivileged user, and runs the result."""

import contextlib
import filecmp
import pathlib
import re
import shutil
import subprocess

from artifacts import HOUR, ROOT, Skip, commands_after, serving, status_of
from machines import run
from rqnode import free_port

# $0 is the tree. Its mounts and processes end with the command.
ENTER = ('mount --rbind /dev "$0/dev" && mount -t proc proc "$0/proc" && '
         'exec chroot --userspec=tester:tester "$0" /usr/bin/env -i -C /tester HOME=/tester PATH=/usr/local/bin:/usr/bin "$@"')


class System:
    """A Debian tree with git, sudo, micromamba and a user, but without a compiler."""

    def __init__(self, r, work, suite):
        micromamba = shutil.which("micromamba")
        if not micromamba:
            raise Skip("needs micromamba, with which the manual installs CMake")
        kept, self.tree = pathlib.Path(r.args.trees) / ("bare-" + suite), work / suite
        run(str(ROOT / "tests/systemd/tree.sh"), str(kept), "git,sudo,ca-certificates", suite, timeout=HOUR)
        run("cp", "-a", str(kept), str(self.tree))
        run("cp", "/etc/resolv.conf", "/etc/hosts", str(self.tree / "etc"))
        shutil.copy(micromamba, self.tree / "usr/local/bin")
        # This machine may reach conda-forge through a mirror with a private CA.
        shutil.copytree("/usr/local/share/ca-certificates", self.tree / "usr/local/share/ca-certificates", dirs_exist_ok=True)
        run("chroot", str(self.tree), "/usr/sbin/update-ca-certificates")
        (self.tree / "etc/apt/apt.conf.d/yes").write_text("APT::Get::Assume-Yes true;\n")
        run("chroot", str(self.tree), "/usr/sbin/useradd", "-m", "-d", "/tester", "tester")
        (self.tree / "etc/sudoers.d/tester").write_text("Defaults !fqdn\ntester ALL=(ALL) NOPASSWD: ALL\n")
        self.home = self.tree / "tester"
        self.enter = ["unshare", "--mount", "--pid", "--kill-child", "sh", "-c", ENTER, str(self.tree)]
        self.exports = ""

    def sh(self, script, offline=False):
        return run(*["unshare", "--net"] * offline, *self.enter, "bash", "-ec", self.exports + script, timeout=HOUR)

    def follow(self, heading):
        """Runs the commands of a section of the manual. Later scripts get the variables that they export."""
        commands = commands_after("### " + heading, ROOT / "docs/internals/building.md")
        self.sh(commands)
        self.exports += "".join(re.findall(r"^ *export .*\n", commands, re.M))

    def serves(self, r, command, tally):
        """command gets the data directory in $data, and the node's flags in $@."""
        script = self.exports + 'data=${@: -1}; set -- "${@:1:$#-1}"; ' + command
        with serving("/bin/bash", self.tree.parent, tally, HOUR, prefix=[*self.enter, "bash", "-ec", script], data_dir="/tester/data") as node:
            build = status_of(node)["build"]
            tally.check(build["commit"] == r.commit, "%s built %s" % (self.tree.name, build))
            output = pathlib.Path(node.log_path).read_text()
            tally.check(": warning: " not in output, "%s: %s" % (self.tree.name, [line for line in output.splitlines() if ": warning: " in line]))
        self.sh("rm -r data")


@contextlib.contextmanager
def git_server(r, work):
    """The URL of a repository whose main branch is the release's commit."""
    run("git", "init", "--quiet", "--bare", "--initial-branch=main", str(work / "rq.git"))
    run("git", "-C", str(work / "rq.git"), "fetch", "--quiet", "--depth=1", ROOT.as_uri(), r.commit + ":refs/heads/main")
    port = free_port()
    with subprocess.Popen(["git", "daemon", "--verbose", "--export-all", "--reuseaddr", "--listen=127.0.0.1", "--port=%d" % port, "--base-path=%s" % work],
                          stderr=subprocess.PIPE) as server:
        try:
            server.stderr.readline()    # it is listening
            yield "git://127.0.0.1:%d/rq.git" % port
        finally:
            server.terminate()


def clone(r, work, tally):
    with git_server(r, work) as url:
        for suite, directory in (("bookworm", "rq"), ("trixie", "My Projects/rq")):
            system = System(r, work, suite)
            text = system.sh(f'git clone -q {url} "{directory}"; "{directory}/quickstart" || echo stopped')
            tally.check("needs CMake" in text and text.endswith("stopped\n") and "Installing" not in text, f"{suite} without a toolchain: {text}")
            system.follow("Toolchain")
            if suite == "bookworm":
                system.follow("GCC from conda-forge")
            system.serves(r, f'cd "{directory}"; ./quickstart "$data" "$@"', tally)


def offline(r, work, tally):
    """The source archive, with no network and an empty cache. Debian testing has GCC 16."""
    system = System(r, work, "testing")
    system.follow("Toolchain")
    run("cp", str(r.source), str(system.home))
    # Clang warns if the newest GCC lacks its C++ headers.
    system.sh('tar xf %s; . rq-%s/packaging/build-deps.sh; install_packages "${BUILD_PACKAGES[@]}" g++' % (r.source.name, r.version))
    for compiler in ("gcc", "clang-22"):
        print("   " + system.sh(compiler + " --version").splitlines()[0], flush=True)
        system.sh(f"CC={compiler} cmake -G Ninja -S rq-{r.version} -B {compiler} -DCMAKE_BUILD_TYPE=Release -DRQ_WERROR=ON -DRQ_SQLITE_HASTY=ON; "
                  f"cmake --build {compiler}", offline=True)
        system.serves(r, compiler + '/bin/rqd "$@" "$data"', tally)


def reproduced(r, work, tally):
    """In another directory, time zone and umask. Signatures contain their time, so only unsigned files can be equal."""
    with git_server(r, work) as url:
        run("git", "clone", "--quiet", url, str(work / "a clone"))
    again = work / "the release"
    run("sh", "-c", 'umask 077; exec "$@"', "-", str(work / "a clone/packaging/release"), "--arch", r.args.arch, str(again), env={"TZ": "Asia/Tokyo"}, timeout=3 * HOUR)
    for name in [*(line.split()[1] for line in (r.directory / "SHA256SUMS").read_text().splitlines()), "apt/dists/stable/Release"]:
        tally.check(filecmp.cmp(r.directory / name, again / name, shallow=False), name + " is not reproducible")
