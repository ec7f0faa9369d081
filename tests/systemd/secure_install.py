"""Three commands on machines with the package and a real sshd, what can go wrong with them, and the guide's later steps."""

import base64
import json
import re

from disaster import LOCAL, THREE_NODES, install, network, types, wait, wait_for_cluster
from handbook import block, count, put

USERS = "docs/access.md"
INIT = put(block(*THREE_NODES, "rqctl init").splitlines()[0], (" --backup /srv/backups", ""))
COMMANDS = INIT + "\nrqctl install\n" + block(USERS, "One database per application", "--owner").splitlines(keepends=True)[0]
WIKI = "http://localhost:4000/databases/wiki/"
TRACE = "strace -f --seccomp-bpf -qq -v -s 100000 -e trace=execve -A -o /tmp/executed"


def refuses(operator, tally, command, *texts):
    said = operator.sh(f"cd; {command}; echo exit $?")
    tally.check(said.endswith("exit 1") and all(text in said for text in texts), f"{command}: {said}")


def fingerprint(nodes):
    return [n.sh("find /etc/rq -type f | sort | xargs sha256sum; ls /var/lib/rq; systemctl show -P MainPID rq-store") for n in nodes]


def a_failed_check_changes_nothing(operator, nodes, package, tally):
    operator.sh("cd; " + INIT)
    nodes[1].sh("rqsql 'CREATE TABLE precious(x)'")
    before = fingerprint(nodes[:2])
    refuses(operator, tally, "rqctl install", "n2 (10.0.0.2): its node has data", "n3 (10.0.0.3): ssh failed", "No machine was changed")
    nodes[2].boot()
    refuses(operator, tally, "rqctl install --replace", "n3 (10.0.0.3): it has no rq", "--program", "install the package rq-server", "No machine was changed")
    nodes[1].sh("rqsql 'DROP TABLE precious'; rqctl database create named")
    refuses(operator, tally, "rqctl install n2", "has data")
    tally.check(fingerprint(nodes[:2]) == before, "a refused installation has changed a machine")
    nodes[1].sh("rqctl --yes database drop named; rqctl --yes database purge named; systemctl stop rq.target rq-gateway.socket rq-gateway")
    refuses(operator, tally, "rqctl install n2", "may have data")
    nodes[1].sh("systemctl start rq.target")
    wait(nodes[1], LOCAL + "/readyz")
    nodes[2].kill()
    install(nodes[2], package)
    operator.sh("cd; rm -r cluster")


def three_commands(operator, nodes, tally):
    """Records the arguments and the environment of every process, here and on n1. Returns the token and the output."""
    nodes[0].sh(f"""sed -i '1s|^|command="{TRACE} sh -c \\\\"$SSH_ORIGINAL_COMMAND\\\\"" |' ~root/.ssh/authorized_keys""")
    said = types(operator, COMMANDS.replace("rqctl", TRACE + " rqctl"))
    nodes[0].sh("cd ~root/.ssh; cp id_ed25519.pub authorized_keys")
    tally.check(count(COMMANDS) == 3 and "https://10.0.0.1:4001/databases/wiki/" in said and "Access control is enabled" in said, said)
    said, token = said.rsplit(None, 1)
    operator.write_file("/tmp/token", token)
    operator.sh("chmod 600 /tmp/token")
    wait_for_cluster(operator)
    for node in nodes:
        tally.check(node.sh("rqctl whoami").startswith("admin") and node.wait("rqctl status"), f"root is no administrator on {node.name}")
        tally.check("401" in node.sh("runuser -u nobody -- rqsql 'SELECT 1'", check=False), f"others need no login on {node.name}")
        doctor = node.sh("rqctl doctor -- --quick", check=False)
        tally.check("3 of 3 members respond" in doctor and "requires a certificate from peers" in doctor and
                    not re.search("UNKNOWN|not trusted", doctor), f"the doctor on {node.name}: {doctor}")
    return token, said


def an_application_connects(operator, nodes, tally):
    operator.sh("dpkg -i /packages/rq-proxy_*.deb")
    types(operator, block("docs/proxy.md", "Installation", "rq-proxy@app"))
    wait(operator, "curl -fsS localhost:4000/proxy/readyz")
    nodes[0].sh("systemctl stop rq.target rq-gateway rq-consensus rq-store")
    operator.sh(f"cd; rqsql --token-file /tmp/token {WIKI} 'CREATE TABLE t(x)' 'INSERT INTO t VALUES(42)'")
    refuses(operator, tally, f"rqsql {WIKI} 'SELECT 1'", "401")
    refuses(operator, tally, "rqsql --token-file /tmp/token 'SELECT 1'", "lacks")
    operator.sh("cd; rqctl install")  # starts n1


def has_the_row(node):
    return node.wait("rqsql --database wiki '.consistency none' 'SELECT x FROM t' | grep -q 42")


def it_can_be_repeated(operator, nodes, tally):
    before = fingerprint(nodes)
    operator.sh("cd; rqctl install --replace; " + INIT + " --dir other")
    refuses(operator, tally, "rqctl install --dir other", "original rqctl init", "No machine was changed")
    refuses(operator, tally, "rqctl install --dir other --replace", "needs confirmation", "No machine was changed")
    tally.check(fingerprint(nodes) == before and all(map(has_the_row, nodes)), "a repetition has changed a node")


def a_renewed_node_stays_installed(operator, nodes, tally):
    said = types(operator, block("docs/security.md", "Certificates from rqctl init", "renew"))
    tally.check(said.count("serves new certificates") == 3, f"the renewal: {said}")
    operator.sh("cd; scp -r cluster 10.0.0.1:/tmp/")
    tally.check("n1 serves" in nodes[0].sh("rqctl certificates renew --dir /tmp/cluster n1 && rm -r /tmp/cluster"), "a renewal on the node")
    before = fingerprint(nodes)
    said = operator.sh("cd; rqctl install --replace --yes")
    tally.check(fingerprint(nodes) == before, f"after a renewal: {said}")


def a_replaced_cluster_comes_back(operator, nodes, tally):
    operator.sh("cd; rqctl install --dir other --replace --yes", timeout=300)
    for node in nodes:
        types(node, block("docs/members.md", "Data from before an installation", "mktemp"))
        node.sh("rm -r /etc/rq/credentials.before-*")
    said = operator.sh("cd; rqctl install", timeout=300)
    tally.check("Installing" not in said and all(map(has_the_row, nodes)), f"after the swap: {said}")


def the_wrong_directory_reaches_no_node(operator, tally):
    for command in ("rqctl backup --all x.tar", "rqctl status", "rqsql 'CREATE TABLE t(x)'"):
        refuses(operator, tally, "cd cluster; " + command, "RQSQL_PROFILE=", "/cluster/admin.profile")
    tally.check(operator.sh("cd /; rqsql -H localhost .tables; RQSQL_PROFILE= rqsql .tables") == "", "the operator's own node has changed")


def the_first_node_is_removed(operator, nodes, tally):
    said = operator.sh("cd; cp -p cluster/admin.profile cluster/old.profile; rqctl node remove n1 --yes; rqctl install", timeout=300)
    tally.check("systemctl disable" in said and "Starting n1" not in said and
                "10.0.0.1" not in operator.sh("cd; cat cluster/admin.profile cluster/rq-proxy/app.conf"), f"n1 is still listed: {said}")
    wait(nodes[0], "rqsql 'SELECT 1' 2>&1 | grep -q 'leader not found'")
    said = operator.sh("cd; export RQSQL_PROFILE=cluster/old.profile; rqsql --database wiki 'SELECT x FROM t' && rqctl token list && rqctl backup --all x.tar")
    tally.check("42" in said, f"with an outdated profile: {said}")
    operator.sh("systemctl stop rq.target")


def a_lost_machine_returns_through_sudo(operator, nodes, package, tally):
    nodes[1].kill()
    install(nodes[1], package)
    nodes[1].sh("useradd -m -p '*' deploy && cp -r ~root/.ssh ~deploy && chown -R deploy ~deploy")
    command = "rqctl install n2 --ssh 'ssh -l deploy'"
    refuses(operator, tally, command, "sudo")
    nodes[1].sh("echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy")
    operator.sh("cd; " + command, timeout=300)
    tally.check(has_the_row(nodes[1]), "the reinstalled n2 lacks the data")


def no_secret_is_exposed(operator, nodes, token, said, tally):
    users = json.loads(operator.sh("cd; cat cluster/users.json"))
    files = [operator.sh(f"cd; cat cluster/{name}") for name in ("admin.password", "rq-proxy/proxy.password", "n1/node-key.pem", "n1/http-key.pem")]
    secrets = [token, *(u["password"] for u in users if "password" in u), *(max(text.splitlines(), key=len) for text in files),
               *(base64.b64encode(text.encode()).decode()[:-4] for text in files)]
    places = {"the output": said, **{"processes of " + m.name: m.sh("cat /tmp/executed") for m in (operator, nodes[0])},
              **{"the journal of " + m.name: m.sh("journalctl -a -o export") for m in (operator, *nodes)}}
    tally.check('"ssh"' in places["processes of n4"] and '"base64"' in places["processes of n1"] and "COMMAND=" in places["the journal of n2"],
                "the processes and sudo were not recorded")
    for place, text in places.items():
        tally.check(not any(secret in text for secret in secrets), f"a secret is in {place}")
    for node in nodes:
        found = node.sh(f"grep -rlsF -D skip {files[0]} /etc /run /tmp /home ~root /var/tmp /var/log /var/lib/rq; find /etc /run -name '*ca-key.pem'", check=False)
        tally.check(found == "/etc/rq/credentials/admin/admin.password", f"secrets on {node.name}: {found}")


def the_password_changes_and_a_node_moves(operator, nodes, tally):
    operator.sh("cd; cp -p cluster/admin.password old")
    types(operator, block(USERS, "Change the administrator's password", "hash-password"))
    wait_for_cluster(operator)
    tally.check(all(node.wait("rqctl whoami") for node in nodes), "the nodes' profiles lack the new password")
    refuses(operator, tally, "rqctl -u admin --password-file old nodes", "401")
    nodes[2].kill()
    types(operator, block("docs/members.md", "Replace a failed machine", "node add"))
    said = operator.sh("cd; rqsql -H 10.0.0.4 --database wiki --token-file /tmp/token 'SELECT x FROM t'")
    tally.check("42" in said and has_the_row(operator), f"the new n3 says: {said}")


def users_are_added_to_a_plain_cluster(operator, tally):
    types(operator, "rm -r cluster; " + put(INIT, (" --secure", "")) + "; rqctl install --replace")
    anonymous = "RQSQL_PROFILE= rqsql -c cluster/clients-ca.pem -H 10.0.0.3 "
    operator.sh(f"cd; {anonymous} 'CREATE TABLE t AS SELECT 43 x'")
    commands = "".join(block(USERS, "Add users to an open cluster", word) for word in ("--dir new", "join-as", "access enable"))
    said = types(operator, commands + "rqsql 'SELECT x FROM t'")
    tally.check("Access control is enabled" in said and " 43 " in said, f"adding users: {said}")
    refuses(operator, tally, anonymous + "'SELECT 1'", "401")


def host_names_and_a_witness(operator, nodes, tally):
    for machine in (operator, *nodes):
        machine.sh("for i in 1 2 3; do echo 10.0.0.$i db$i; done >>/etc/hosts; sed -i 's/^/db*,/' ~root/.ssh/known_hosts")
    operator.sh("cd; rm -r cluster; rqctl init --secure a=db1 b=db2:5001 w=db3; echo 'witness = true' >>cluster/w/rq.conf")
    refuses(operator, tally, "rqctl install a --replace --yes --wait 1s", "a is installed, but not ready")
    said = types(operator, "rqctl install --replace; rqctl database create wiki --owner wiki; rqctl nodes")
    tally.check("Starting a" in said and re.search(r"\bw\W+witness", said), f"with a witness: {said}")
    tally.check(nodes[2].sh("grep -rl admin /etc/rq/credentials", check=False) == "", "the witness has the administrator")


def test(tree, work, package, tally):
    with network(tree, work, package) as (operator, nodes):
        for machine in (operator, *nodes[:2]):
            install(machine, package)
        a_failed_check_changes_nothing(operator, nodes, package, tally)
        token, said = three_commands(operator, nodes, tally)
        an_application_connects(operator, nodes, tally)
        it_can_be_repeated(operator, nodes, tally)
        a_replaced_cluster_comes_back(operator, nodes, tally)
        the_wrong_directory_reaches_no_node(operator, tally)
        a_lost_machine_returns_through_sudo(operator, nodes, package, tally)
        no_secret_is_exposed(operator, nodes, token, said, tally)
        a_renewed_node_stays_installed(operator, nodes, tally)
        the_password_changes_and_a_node_moves(operator, nodes, tally)
        the_first_node_is_removed(operator, nodes, tally)
        install(nodes[2], package)
        users_are_added_to_a_plain_cluster(operator, tally)
        host_names_and_a_witness(operator, nodes, tally)
