"""A cluster in which some machines have the package and others the one file, and machines that switch between the two."""

from copied_install import HOME, INIT, UPGRADE, pids, the_proxy_runs
from disaster import install, network, wait
from secure_install import refuses

INSTALL = "rqctl install --program /tmp/rqd"


def files_of(machine, listing):
    """The units, their scripts and the users, by path, with mode and content."""
    paths = machine.sh(f"for f in $({listing}); do [ ! -f $f ] || echo $f; done").split()
    return {path: machine.sh(f"stat -c %a {path}; cat {path}") for path in paths}


def as_packaged(text):
    for program in ("rqctl", "rq-proxy"):
        text = text.replace(f"{HOME}/bin/{program}", "/usr/bin/" + program)
    return text.replace(HOME + "/bin", "/usr/sbin").replace("/usr/local/lib/", "/usr/lib/")


def the_units_are_the_same(packaged, copied, tally):
    ours = files_of(copied, f"find /usr/local/lib /etc/needrestart -type f | grep -vxE '{HOME}/(bin/rqd|setup|installed)'")
    ours = {as_packaged(path): as_packaged(text) for path, text in ours.items()}
    theirs = files_of(packaged, "dpkg -L rq-server rq-proxy | grep -E '^/(usr/lib|etc/needrestart)/'")
    different = [path for path in {*ours, *theirs} if ours.get(path) != theirs.get(path)]
    tally.check(len(theirs) > 30 and not different, f"of the packages' {len(theirs)} files, these differ from the copied ones: {different}")
    users = "getent passwd | grep ^rq | cut -d: -f1,5-; getent group rq | cut -d: -f4; stat -c '%n %a %U %G' /run/rq /var/lib/rq/[cgrs]* /etc/rq*"
    tally.check(sorted(packaged.sh(users).splitlines()) == sorted(copied.sh(users).splitlines()), f"{packaged.sh(users)}\nbut\n{copied.sh(users)}")


def runs(node, unit):
    return node.sh(f"readlink /proc/$(systemctl show -P MainPID {unit})/exe", check=False)


def is_packaged(node, tally, what):
    left = node.sh("find /usr/local -name '*rq*'; find /etc/systemd/system -xtype l")
    tally.check(left == "" and runs(node, "rq-store") == "/usr/sbin/rq-store" and node.sh("systemctl is-enabled rq.target") == "enabled" and
                node.wait("rqsql '.consistency none' 'SELECT x FROM t' | grep -q 42"), f"{what}: it runs {runs(node, 'rq-store')}, and has {left}")


def test(tree, work, package, program, tally):
    with network(tree, work, package) as (operator, nodes):
        for machine in (operator, nodes[0]):
            install(machine, package)
        for node in nodes[1:]:
            node.boot()
        with open(program, "rb") as source, open(operator.root + "/tmp/rqd", "wb") as target:
            target.write(source.read())
        nodes[0].sh("dpkg -i /packages/rq-proxy_*.deb")
        said = operator.sh(f"cd; {INIT} && {INSTALL} && rqsql 'CREATE TABLE t AS SELECT 42 x'", timeout=300)
        tally.check("10.0.0.1 keeps its rq, which is from a package" in said and said.count("Copying") == 2, said)
        the_units_are_the_same(nodes[0], nodes[1], tally)
        before = pids(nodes)
        refuses(operator, tally, UPGRADE + " --program /tmp/rqd", "n1 (10.0.0.1): its rq is from a package", "No machine was changed")
        refuses(operator, tally, UPGRADE + " n2", "not the one file", "--program")
        tally.check(pids(nodes) == before and not nodes[0].ok("test -e " + HOME), "a refused upgrade has changed a machine")

        the_proxy_runs(operator, nodes[1], tally)
        nodes[1].sh("dpkg -i /packages/rq-server_*.deb; systemctl restart rq-proxy@app")
        tally.check(runs(nodes[1], "rq-proxy@app") == HOME + "/bin/rqd", "the package rq-server has removed a proxy that is in use")
        nodes[1].sh("dpkg -i /packages/rq-proxy_*.deb")
        tally.check(runs(nodes[1], "rq-proxy@app") == "/usr/bin/rq-proxy" and nodes[1].ok("systemctl is-enabled rq-proxy@app.socket"), "the proxy's package")
        is_packaged(nodes[1], tally, "after the deb")
        wait(operator, "rqctl status")
        nodes[2].sh("rpm -i --nodeps /packages/rq-server-*.rpm")
        is_packaged(nodes[2], tally, "after the rpm")

        nodes[0].sh("dpkg -r rq-server")
        said = operator.sh("cd; " + INSTALL, timeout=300)
        nodes[0].sh("dpkg -P rq-server")
        tally.check("Installing" not in said and runs(nodes[0], "rq-store") == HOME + "/bin/rqd" and nodes[0].wait("rqctl status") and
                    nodes[0].sh("systemctl is-enabled rq.target; command -v rq-proxy").split() == ["enabled", "/usr/bin/rq-proxy"], f"after the package's removal: {said}")
