"""Starts a cluster of its own, has clients work on it while nodes are killed, paused, cut off, damaged and without power, and checks the whole
history. docs/internals/proof.md says what is checked.

The faults and their lengths follow from the seed; how requests interleave doesn't. Faults of the network and of disks need root, and
are left out, with a word, where they can't be made.
"""

import argparse
import contextlib
import os
import random
import shlex
import shutil
import subprocess
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(1, os.path.join(HERE, "../system"))
from replication import bad_writes
import cluster_net
import concurrency
import edn
import load
import power
import published
import recovery
import replica
import rolling
from cluster_nodes import Cluster, Refused
from durability.disks import Disks
from nemesis import Clocks
from proxied import MortalProxy
from report import write_report
from rqnode import HttpFailure, Node, NodeError, exit_on_sigterm
from security import Security
from trial import Trial

BUILD = os.path.normpath(os.path.join(HERE, "../../build"))
OPERATIONS = (*load.OPTIONAL, "members", "backups", "long-writes")
SCRUB_INTERVAL = "2s"       # pages are verified between any two faults
STEP_BUDGET = "20000000"    # an endless write ends within the time of a fault


def arguments():
    parser = argparse.ArgumentParser(prog="tests/prove", description=__doc__)
    parser.add_argument("--rqd", default=os.path.join(BUILD, "bin/rqd"))
    parser.add_argument("--rqlited", metavar="PATH", help="try rqlite instead, with the workloads that it has")
    parser.add_argument("--nodes", type=int, choices=(1, 3, 4, 5), default=3)
    parser.add_argument("--witness", action="store_true", help="the last of three nodes is a witness")
    parser.add_argument("--replica", nargs="?", choices=replica.UPLINKS, const="thin",
                        help="add a read replica with clients of its own, whose uplink fails at times. thin (the default): 600 ms, 1 Mbit/s; far: 200 ms, 20 Mbit/s")
    parser.add_argument("--seconds", type=float, default=3600, help="of faults (default: an hour)")
    parser.add_argument("--faults", type=int, help="so many faults, however long they take")
    parser.add_argument("--hold", type=float, default=8, help="seconds that a fault lasts at most")
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    parser.add_argument("--clients", type=int, help="default: 3 a node")
    parser.add_argument("--proxy", type=int, default=0, metavar="N", help="N more clients, which go through rq-proxy. With --tls, its links are cut, too")
    parser.add_argument("--databases", type=int, default=0, metavar="N", help="N named databases with clients of their own; others are created, forked and dropped")
    parser.add_argument("--operations", nargs="?", type=lambda text: text.split(","), const=OPERATIONS, default=(), metavar="A,B",
                        help="add these to the trial (without a list, all): " + ", ".join(OPERATIONS))
    parser.add_argument("--recovery", action="store_true", help="with a continuous backup; in the end, the majority is lost twice, and one node is recovered")
    parser.add_argument("--upgrade", action="store_true", help="the nodes start as version %s, and are upgraded one by one" % rolling.VERSION)
    parser.add_argument("--rate", type=float, default=300, help="operations a second of all clients together")
    parser.add_argument("--workload", dest="workloads", action="append", choices=load.WORKLOADS, help="only these (default: all, except those of --operations)")
    parser.add_argument("--only", action="append", default=[], help="only faults with this in their names")
    parser.add_argument("--without", action="append", default=[], help="no faults with this in their names")
    parser.add_argument("--no-network", action="store_true", help="without namespaces, and so without faults of the network or of power")
    parser.add_argument("--no-power", action="store_true", help="without power cuts; one node has a small disk, which fills up")
    parser.add_argument("--tls", action="store_true", help="on all connections; between the nodes with client certificates")
    parser.add_argument("--access", action="store_true", help="with access control: clients use tokens, and other tokens are created and revoked")
    parser.add_argument("--elle", metavar="JAR", default=published.default_elle(),
                        help="Elle judges the transactions, too (default: $RQ_TEST_ELLE)")
    parser.add_argument("--porcupine", action="store_true", help="porcupine judges the registers, too; Go fetches and builds it")
    parser.add_argument("--try-porcupine", action=argparse.BooleanOptionalAction, default=False, help="like --porcupine, but skip it if Go is not installed")
    parser.add_argument("--out", help="folder for report and histories (default: a new one in build/proof)")
    parser.add_argument("--verbose", action="store_true", help="tell each fault")
    parser.add_argument("--dir", help="parent of the data directories (default: temporary)")
    parser.add_argument("--flag", action="append", default=[], help="passed to the servers, for example --flag=-raft-snap=100")
    args = parser.parse_args()
    args.clients = (args.clients or 3 * args.nodes) + args.proxy
    possible = load.OF_RQLITE if args.rqlited else tuple(load.WORKLOADS)
    chosen = args.workloads or [name for name in possible if name not in load.OPTIONAL]
    args.workloads = [*chosen, *(name for name in load.OPTIONAL if name in args.operations and name not in chosen)]
    args.server = args.rqlited or args.rqd
    args.porcupine |= args.try_porcupine and shutil.which("go") is not None
    if set(args.workloads) - set(possible):
        parser.error("rqlite has only these workloads: " + ", ".join(possible))
    if set(args.operations) - set(OPERATIONS):
        parser.error("--operations: choose from " + ", ".join(OPERATIONS))
    if args.rqlited and (args.operations or args.upgrade or args.proxy or args.databases or args.access):
        parser.error("--operations, --upgrade, --proxy, --databases and --access are for rq")
    if args.nodes < 3 and (args.upgrade or "members" in args.operations):
        parser.error("--upgrade and the operation `members` need three or more nodes")
    if args.recovery and (args.nodes < 3 or args.rqlited or args.witness or args.replica):
        parser.error("--recovery needs three or more nodes of rq, and excludes --witness and --replica")
    if args.witness and (args.nodes != 3 or args.rqlited):
        parser.error("--witness is for three nodes of rq")
    if args.replica and (args.rqlited or args.upgrade or not set(args.workloads) & set(replica.WORKLOADS)):
        parser.error("--replica needs one of the workloads %s, and excludes --rqlited and --upgrade" % ", ".join(replica.WORKLOADS))
    has_long_writes = "long-writes" in args.operations
    if has_long_writes and not bad_writes.has_compiler():
        parser.error("the operation `long-writes` needs a C compiler")
    most_clients = 98 - concurrency.CLIENTS - args.nodes * has_long_writes - (args.nodes + replica.CLIENTS) * bool(args.replica)
    if not 0 < args.clients <= most_clients:
        parser.error("--clients: 1 to %d" % most_clients)
    if not os.access(args.server, os.X_OK):
        parser.error("there is no program " + args.server)
    if args.elle and not (os.path.isfile(args.elle) and shutil.which("java")):
        parser.error("Elle (--elle or RQ_TEST_ELLE) needs java and the file " + args.elle)
    return args


def set_up(args, stack, skipped):
    """The trial, with its cluster, which hasn't started yet. stack takes down what is made here."""
    def can(what, why_not):
        if why_not:
            skipped.append("%s: %s" % (what, why_not))
            print("SKIP " + skipped[-1], flush=True)
        return not why_not
    can("Elle", "optional; name its jar with --elle or RQ_TEST_ELLE" if "transactions" in args.workloads and not args.elle else None)
    can("porcupine", "needs Go" if args.try_porcupine and not args.porcupine else None)
    folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="rqprove-", dir=args.dir))
    network = disks = clocks = None
    has_own_host = args.proxy and args.tls      # Without TLS, the proxy listens only on loopback.
    if can("faults of network, disks and power", None if cluster_net.inside() else "--no-network" if args.no_network else cluster_net.missing()):
        network = (cluster_net.PoorNetwork if can("poor links", cluster_net.poor_links_missing()) else cluster_net.Network)(
            args.nodes + bool(args.replica) + bool(has_own_host))
        forgetful = not args.no_power and can("power cuts", power.missing())
        disks = power.ForgetfulDisks(args.nodes, args.dir) if forgetful else Disks(1, args.dir)
        stack.callback(disks.remove)
    security = Security(folder, [network.host(i) for i in range(network.size)] if network else [], args.tls, args.access)
    flags = list(security.node_flags)
    if not args.rqlited and not args.upgrade and not any("scrub-interval" in flag for flag in args.flag):
        flags += ["-scrub-interval", SCRUB_INTERVAL]
    archive = recovery.Archive(folder) if args.recovery else None
    flags += archive.flags if archive else []
    compiles = not args.rqlited and can("moving clocks, and writes that end stores", None if bad_writes.has_compiler() else "needs a C compiler")
    if compiles:
        flags += [*bad_writes.fragile(folder), "-write-step-budget", STEP_BUDGET]
    cluster = Cluster(args.server, args.nodes, args.dir, [*args.flag, *flags], network, disks.data() if disks else None)
    stack.callback(cluster.kill)
    if args.witness:
        cluster[-1].command[-1:-1] = ["-witness"]
    if compiles:
        clocks = Clocks(cluster.nodes, folder, not args.tls)
    elif args.rqlited:
        can("moving clocks", "a program in Go doesn't ask the C library for the time")
    for i, node in enumerate(cluster) if isinstance(disks, power.ForgetfulDisks) else ():
        node.command[:0] = disks.prefix(i)
    proxy = None
    if args.proxy:
        proxy = MortalProxy(args.rqd, map(security.url, cluster[:args.nodes - args.witness]), args.dir, security.proxy_flags, network if has_own_host else None)
        stack.callback(proxy.kill_tree)
    site = None
    if args.replica and can("a distant replica", None if isinstance(network, cluster_net.PoorNetwork) else "needs poor links"):
        joins = ["-raft-non-voter", "-join", ",".join(node.raft_address() for node in cluster)]
        site = replica.Replica(Node(args.server, args.dir, [*args.flag, *flags, *joins], "r1", network.host(args.nodes), network.ports(), network.prefix(args.nodes)),
                               network, args.nodes, replica.UPLINKS[args.replica], args.seed)
        stack.callback(site.node.kill_tree)
    for server in filter(None, (*cluster, proxy, site and site.node)):
        security.apply(server)
    upgrade = None
    if args.upgrade:
        old = rolling.old_programs()
        if can("a rolling upgrade", None if old else "this clone lacks the commit of version " + rolling.VERSION):
            upgrade = rolling.Upgrade(cluster, os.path.join(old, "rqd"))
    return Trial(args, cluster, disks, clocks, proxy, upgrade, site, archive)


def conclude(args, trial, skipped):
    """Histories, the published checkers, the report."""
    os.makedirs(args.out or os.path.join(BUILD, "proof"), exist_ok=True)
    out = args.out or tempfile.mkdtemp(prefix="%d-" % args.seed, dir=os.path.join(BUILD, "proof"))
    rows = trial.tenants[0].rows or {"reg": [], "txn": []}
    edn.write_histories(out, trial.tenants[0].history(), trial.nemesis.faults, trial.begin, {row[1]: row[2] for row in rows["reg"]}, load.final_transactions(rows))
    verdicts = {("porcupine", "registers"): published.porcupine(out) if args.porcupine else None,
                ("Elle", "transactions"): published.elle(out, args.elle) if args.elle else None}
    for (checker, _), problems in verdicts.items():
        if problems is not None and trial.tally.check(not problems, "%s: %s" % (checker, "".join(problems))):
            print("  %s finds nothing" % checker)
    version = subprocess.run([args.server, "-version"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout
    command = shlex.join(["tests/prove", *sys.argv[1:], *(["--seed", str(args.seed)] if "--seed" not in sys.argv else [])])
    write_report(os.path.join(out, "report.html"), trial, " ".join(version.split()[:2]), command, verdicts, skipped)
    print("seed %d; the report and the histories: %s" % (args.seed, os.path.join(out, "report.html")))
    for node in filter(None, (*trial.cluster, trial.proxy, trial.replica and trial.replica.node)):
        shutil.copy(node.log_path, os.path.join(out, node.node_id + ".log"))


def main():
    args = arguments()
    if args.porcupine and not cluster_net.inside():
        published.build_porcupine()
    if args.upgrade and not cluster_net.inside():
        rolling.old_programs()      # Building them may need the network.
    if not args.no_network and not cluster_net.inside() and cluster_net.missing() is None:
        cluster_net.enter()
    exit_on_sigterm()
    print("seed %d" % args.seed, flush=True)
    skipped = []
    with contextlib.ExitStack() as stack:
        trial = set_up(args, stack, skipped)
        try:
            trial.run()
        except (NodeError, HttpFailure, Refused) as e:
            trial.check(False, "stopped: %s" % e)
            trial.end = time.monotonic()
        finally:
            for clients in filter(None, (trial.load, *trial.operators())):
                clients.quit.set()
        trial.check_operations()
        trial.cluster.kill()
        if trial.load:
            trial.check_logs()
        for i, node in enumerate(trial.cluster) if trial.tally.failed and trial.disks else ():
            if i in trial.disks.data():     # the disk goes with this program
                subprocess.run(["cp", "-a", "--sparse=always", node.data_dir, node.work_dir], check=False)
    if trial.load and trial.history():
        trial.summary()
        conclude(args, trial, skipped)
    if trial.proxy:
        trial.proxy.remove()
    if trial.replica:
        trial.replica.node.remove()
    if trial.tally.failed:
        trial.cluster.dump_logs()
        print("seed %d, data kept in %s" % (args.seed, " ".join(node.work_dir for node in trial.cluster)))
    else:
        trial.cluster.remove()
    return trial.tally.finish(len(skipped))


if __name__ == "__main__":
    try:
        sys.exit(main())
    except NodeError as failure:
        sys.exit("tests/prove: %s" % failure)
