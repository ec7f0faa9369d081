#!/usr/bin/env python3
"""Units and packages under a real systemd: builds the packages, installs them into a Debian tree, boots it.

What the kernel or a missing tool forbids is skipped aloud. Needs root. The version before, from which is upgraded,
is the commit in the file version-before (or --old), built with a lower version number; where the history doesn't
reach so far, this one's programs under that number, which is said aloud. Ends with "N passed, M failed".
"""

import argparse
import hashlib
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.abspath(os.path.join(HERE, "../.."))
sys.path.insert(0, HERE)
from machines import Failure, run
from rqnode import Tally, exit_on_sigterm

OLD_VERSION = "0.1.0"
OTHER_SYSTEMS = {"Debian-13": "trixie"}
WITHOUT_PACKAGES = {"guide", "copy", "backups"}
TOOLS = ("mmdebstrap", "systemd-nspawn", "ip", "lintian", "rpmbuild", "rpmlint", "dpkg-deb")


def forbidden():
    """Why machines can't be booted here, or None."""
    if os.geteuid() != 0:
        return "machines need root"
    missing = [t for t in TOOLS if shutil.which(t) is None]
    if missing:
        return "not installed: " + ", ".join(missing)
    done = subprocess.run(["unshare", "-m", "-n", "-p", "-f", "true"], stderr=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        return "the kernel allows no namespaces: " + done.stderr.strip()
    for line in open("/proc/mounts"):
        _, where, kind, *_ = line.split()
        if kind == "cgroup2":
            return None if os.access(where, os.W_OK) and not os.statvfs(where).f_flag & os.ST_RDONLY else "cgroups can't be written"
    return "no cgroup2 is mounted"


def build(out, build_dir, *options, source=ROOT, env=None):
    begin = time.monotonic()
    run(os.path.join(source, "packaging/build-packages"), *options, "--build", build_dir, out, timeout=1800, env=env)
    print("   built in %s: %.0f s" % (os.path.basename(out), time.monotonic() - begin), flush=True)


def files_in(folder, of_proxy=False):
    return [name for name in sorted(os.listdir(folder)) if name.startswith("rq-proxy") == of_proxy]


def one(folder, ending, of_proxy=False):
    names = [n for n in files_in(folder, of_proxy) if n.endswith(ending)]
    if len(names) != 1:
        raise Failure("%s: not one %s: %s" % (folder, ending, names))
    return os.path.join(folder, names[0])


def lint(new, tally):
    text = run("lintian", "--fail-on", "error,warning", "--pedantic", "--allow-root", one(new, ".deb"), one(new, ".deb", True), check=False)
    tally.check(not [l for l in text.splitlines() if l[:2] in ("E:", "W:", "I:", "P:")], "lintian:\n%s" % text)
    text = run("rpmlint", "-c", os.path.join(ROOT, "packaging/rpm/rpmlint.toml"), one(new, ".rpm"), one(new, ".rpm", True), check=False)
    tally.check("0 errors, 0 warnings" in text, "rpmlint:\n%s" % text[-2000:])
    tally.check("rq-server-dbgsym" in " ".join(os.listdir(new)), "no package of debug symbols")
    with tarfile.open(one(new, ".tar.gz")) as archive:
        telling = [m.name for m in archive if m.isfile() and (ROOT + "/").encode() in archive.extractfile(m).read()]
    tally.check(not telling, "these files name the folder that they were built in: %s" % telling)


def prepare_tree(args, packages, suite="", more=()):
    """The tree with what the packages depend on, and more."""
    depends = ",".join(run("dpkg-deb", "-f", os.path.join(packages, name), "Depends").replace(" ", "").strip()
                       for name in files_in(packages) if name.endswith(".deb"))
    names = sorted({d.split("|")[0].split("(")[0] for d in depends.split(",")} - {"systemd"}) + ["rpm", "init-system-helpers", *more]
    return tree_with(args, names, suite)


def tree_with(args, names, suite=""):
    """Made once, then taken from the directory of an earlier run."""
    key = hashlib.sha256(" ".join(["2", *names, suite]).encode()).hexdigest()[:12]
    tree = os.path.join(args.trees, key)
    os.makedirs(args.trees, exist_ok=True)
    begin = time.monotonic()
    run(os.path.join(HERE, "tree.sh"), tree, ",".join(names), suite, timeout=1200)
    print("   tree %s: %.0f s" % (suite, time.monotonic() - begin), flush=True)
    return tree


def bake(tree, package, target, tally):
    """The package installed without a running systemd: nothing is started, all is enabled."""
    run("cp", "-a", tree, target)
    shutil.copy(package, os.path.join(target, "tmp/package.deb"))
    text = run("chroot", target, "env", "DEBIAN_FRONTEND=noninteractive", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "dpkg", "-i",
               "/tmp/package.deb", check=False)
    tally.check("Errors were encountered" not in text, "installing in a chroot: %s" % text)
    tally.check(os.path.islink(os.path.join(target, "etc/systemd/system/multi-user.target.wants/rq.target")), "chroot: rq.target is not enabled")
    tally.check(not os.listdir(os.path.join(target, "run/rq")) if os.path.isdir(os.path.join(target, "run/rq")) else True, "chroot: something was started")
    with open(os.path.join(target, "etc/rq/rq.conf"), "a") as f:
        f.write("node-id = n1\nhttp-adv-addr = 127.0.0.1:4001\n")
    return target


def has_commit(commit):
    return subprocess.run(["git", "-C", ROOT, "cat-file", "-e", commit + "^{commit}"], stderr=subprocess.DEVNULL, check=False).returncode == 0


def build_old(args, out, work):
    if args.old is None:
        with open(os.path.join(HERE, "version-before")) as f:
            args.old = f.read().strip()
    if not has_commit(args.old):
        print("NOTE: commit %s is not in this clone: upgrades are from this version's programs under number %s" % (args.old, OLD_VERSION), flush=True)
        build(out, args.build, "--package-version", OLD_VERSION, "--readers-since", OLD_VERSION)
        return
    source = os.path.join(work, "old-source")
    run("git", "-C", ROOT, "worktree", "add", "--detach", source, args.old)
    try:
        build(out, os.path.join(work, "old-build"), "--version", OLD_VERSION, "--readers-since", OLD_VERSION, source=source,
              env={"SOURCE_DATE_EPOCH": "1767225600", "CC": os.path.join(ROOT, "tests/system/quick-cc")})
    finally:
        run("git", "-C", ROOT, "worktree", "remove", "--force", source, check=False)


def one_file(args, work):
    """A copy in a directory of its own, which the machines may read."""
    if args.program is None:
        args.program = run(os.path.join(ROOT, "packaging/one-file"), "--quick", os.path.join(work, "built"), timeout=1800).splitlines()[-1]
    return shutil.copy(args.program, os.path.join(tempfile.mkdtemp(prefix="", dir=work), "rqd"))


def run_without_packages(args, wanted, tally, work):
    import backup_setup, copied_install, disaster, guide
    for name, part in (("guide", guide), ("copy", copied_install), ("backups", backup_setup)):
        if name in wanted:
            tree = tree_with(args, (*disaster.PACKAGES, "python3"), OTHER_SYSTEMS.get(args.system, ""))
            part.test(tree, tempfile.mkdtemp(prefix="", dir=work), one_file(args, work), tally)


def run_all(args, tally, work):
    new, old, both = os.path.join(args.build, "tested"), os.path.join(work, "old"), os.path.join(work, "both")
    wanted = args.only.split(",") if args.only else ["lint", "node", "proxy", "systems", "packages", "cluster"]
    run_without_packages(args, wanted, tally, work)
    if set(wanted) <= WITHOUT_PACKAGES:
        return
    if not args.built:
        shutil.rmtree(new, ignore_errors=True)
        # Of a version that the one before can't read, for the test of a downgrade.
        build(new, args.build, "--readers-since", args.version)
    if args.build_only:
        return
    if "lint" in wanted:
        lint(new, tally)
    if "packages" in wanted or "cluster" in wanted:
        build_old(args, old, work)
    os.makedirs(both)
    for folder in (old, new):
        for name in files_in(folder) if os.path.isdir(folder) else ():
            shutil.copy(os.path.join(folder, name), both)
    probe = os.path.join(work, "probe")
    run("gcc", "-O1", "-D_GNU_SOURCE", "-Wall", "-Werror", "-o", probe, os.path.join(HERE, "probe.c"))
    import disaster, late_disk, one_node, package_cycles, proxy_unit, secure_install, switch_to_package, systems, three_nodes
    for name, part in (("disaster", disaster), ("secure", secure_install)):
        if name in wanted:
            part.test(prepare_tree(args, new, more=disaster.PACKAGES), tempfile.mkdtemp(prefix="", dir=work), one(new, ".deb"), tally)
    if "switch" in wanted:
        switch_to_package.test(prepare_tree(args, new, more=disaster.PACKAGES), tempfile.mkdtemp(prefix="", dir=work), one(new, ".deb"),
                               one_file(args, work), tally)
    if "systems" in wanted:
        for name, suite in OTHER_SYSTEMS.items():
            systems.test(name, bake(prepare_tree(args, new, suite), one(new, ".deb"), os.path.join(work, suite), tally), work, tally)
            shutil.rmtree(os.path.join(work, suite))
    if not {"node", "proxy", "packages", "cluster"} & set(wanted):
        return
    for suite in [OTHER_SYSTEMS[args.system]] if args.system else ["", *OTHER_SYSTEMS.values()] if args.long else [""]:
        tree, place = prepare_tree(args, both, suite), tempfile.mkdtemp(prefix="", dir=work)
        if "node" in wanted:
            baked = bake(tree, one(new, ".deb"), os.path.join(place, "baked"), tally)
            late_disk.test(baked, place, tally)
            one_node.test(baked, place, probe, tally, args.step)
            shutil.rmtree(baked)
        if "proxy" in wanted:
            proxy_unit.test(tree, place, new, tally)
        if "packages" in wanted:
            package_cycles.test(tree, place, both, tally)
        if "cluster" in wanted:
            three_nodes.test(bake(tree, one(old, ".deb"), os.path.join(place, "baked-old"), tally), place, both, tally)
        shutil.rmtree(place, ignore_errors=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default=os.path.join(ROOT, "build-package"), help="build folder of the packages")
    parser.add_argument("--trees", default=os.path.join(ROOT, "build-trees"), help="where Debian trees are kept between runs")
    parser.add_argument("--old", help="commit to build as the version before")
    parser.add_argument("--only", help="of lint,node,proxy,systems,packages,cluster,disaster,secure,switch,guide,copy,backups; the last three need no packages")
    parser.add_argument("--program", help="the one file (default: build it with packaging/one-file --quick)")
    parser.add_argument("--long", action="store_true", help="also run node, packages and cluster on the other systems")
    parser.add_argument("--system", choices=OTHER_SYSTEMS, help="run node, packages, cluster, guide, copy and backups on this system instead of the host's")
    parser.add_argument("--built", action="store_true", help="test the packages that --build-only has made")
    parser.add_argument("--build-only", action="store_true", help="build the packages, and test nothing")
    parser.add_argument("--step", help="of node: only steps with one of these in their name")
    args = parser.parse_args()
    exit_on_sigterm()
    tally = Tally()
    reason = forbidden()
    if reason:
        print("SKIPPED: units and packages were NOT tested: %s" % reason)
        return tally.finish(skipped=1)
    with open(os.path.join(ROOT, "CMakeLists.txt")) as f:
        args.version = next(line.split()[1] for line in f if line.startswith("set(RQ_VERSION "))
    work = tempfile.mkdtemp(prefix="rq-units-")
    try:
        run_all(args, tally, work)
    except (Failure, subprocess.TimeoutExpired) as e:
        tally.check(False, str(e))
    finally:
        shutil.rmtree(work, ignore_errors=True)
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())
