"""The tarballs for amd64 and arm64 in one cluster."""

import shutil

import readme_example
from artifacts import ROOT, status_of
from cluster_nodes import PATIENT, Cluster, ask, execute, query
from machines import run
from sql.machines import WRITES, compare, lines_of

# rq's own functions. The text has bytes above 127, because char is unsigned on arm64.
OWN_WRITES = [
    "CREATE TABLE chance AS SELECT id, random(), randomblob(9), uuid4_str(), uuid7(), datetime('now', 'subsec') FROM number WHERE id < 500",
    r"CREATE TABLE matched AS SELECT id, t REGEXP '^\d{2}\.\d*[05]e-', char(id) REGEXP '\p{Lu}', char(id, 233) REGEXP '(?i)[à-ÿ]É' FROM number WHERE id < 3000",
    "CREATE TABLE points AS SELECT id, json_array(x, sin(x), x / 7, -id, 1e-7 * x, cos(x), 3, x * x, 0.1) AS v FROM number WHERE id < 1000",
    *(f"CREATE TABLE {kind}s AS SELECT p, vector_extract(p), vector_distance_cos(p, q), vector_distance_l2(p, q) "
      f"FROM (SELECT {kind}(a.v) AS p, {kind}(b.v) AS q FROM points a JOIN points b ON b.id = a.id + 1)"
      for kind in ("vector64", "vector32", "vector16", "vectorb16", "vector8")),
]


def arm64_cluster(r, work, tally):
    """Two amd64 nodes and an emulated arm64 node compute the same content. Scripts start the emulator, so binfmt_misc isn't needed."""
    r.require("arm64")
    sysroot = r.args.trees + "/arm64-sysroot"
    run(str(ROOT / "packaging/arm64-sysroot"), sysroot, timeout=1200)
    emulator, emulated = ["qemu-aarch64-static", "-L", sysroot], work / "emulated"
    emulated.mkdir()
    for program in r.unpack("arm64", work).iterdir():
        (emulated / program.name).write_text('#!/bin/sh\nexec %s %s "$@"\n' % (" ".join(emulator), program))
        (emulated / program.name).chmod(0o755)
    # The one file would execute itself without the emulator. The package's launcher takes the scripts next to it.
    run("dpkg-deb", "-x", str(r.directory / ("rq-server_%s-1_arm64.deb" % r.version)), str(work / "deb-launcher"))
    shutil.copy(work / "deb-launcher/usr/sbin/rqd", emulated)
    cluster = Cluster(str(r.unpack("amd64", work) / "rqd"), 3, str(work), [*PATIENT, "-write-time-limit", "30m"])
    cluster[2].command[:1] = [*emulator, str(emulated / "rqd")]
    try:
        cluster.start()
        cluster.wait_ready(300)
        readme_example.check(tally, "the arm64 tarball", address=cluster[2].address())
        for write in WRITES + OWN_WRITES:
            execute(cluster[2], write, params="timeout=30m", timeout=1800)
        contents = []
        for node in cluster:
            query(node, "SELECT 1", "linearizable", "timeout=30m", 1800)
            contents.append(lines_of(ask(node, "GET", "/db/backup?noleader", timeout=600).body))
        compare(tally.check, contents[0], contents[2], "amd64 and arm64")
        status = status_of(cluster[2])
        tally.check(status["runtime"]["GOARCH"] == "arm64", "the third node: %s" % status["runtime"])
        tally.check(len({member["profile"] for member in status["store"]["nodes"]}) == 1, "the profiles differ: %s" % status["store"]["nodes"])
        text = run(str(emulated / "rqctl"), "consistency", env={"RQLITE_HOST": "http://" + cluster[2].address()}, timeout=1800)
        tally.check("All nodes have the same content" in text, "rqctl consistency: " + text)
    except BaseException:
        cluster.dump_logs()
        raise
    finally:
        cluster.remove()
