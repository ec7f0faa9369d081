"""The files of a release that need no machine of their own: checksums, SBOM, manual, chart, wheel, jar and image."""

import hashlib
import json
import re
import zipfile

from artifacts import ROOT, RPM_ARCHITECTURES, Skip, commands_after, keyring, serving
from cluster_nodes import query
from conda_programs import find_program
from machines import run

DJANGO = """
import sys, django
from django.conf import settings
from django.core.management import call_command
settings.configure(DATABASES={"default": {"ENGINE": "rq_django", "NAME": sys.argv[1]}}, INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth"])
django.setup()
call_command("migrate", verbosity=0)
from django.contrib.auth.models import Group
Group.objects.create(name="keepers")
"""
JDBC = """
import java.sql.*;
class Keepers {
    public static void main(String[] arguments) throws SQLException {
        try (Connection connection = DriverManager.getConnection(arguments[0]); Statement statement = connection.createStatement()) {
            statement.executeUpdate("CREATE TABLE keepers(name TEXT)");
            statement.executeUpdate("INSERT INTO keepers VALUES('Ada')");
            System.out.println(connection.getMetaData().getDriverVersion());
        }
    }
}
"""
JAVA_11 = 55    # the major version of a class file
JAR_LICENSES = {"jackson-core-LICENSE", "jackson-core-NOTICE", "FastDoubleParser-LICENSE", "FastDoubleParser-ThirdParty-LICENSE", "Schubfach-LICENSE"}


def checksums(r, work, tally):
    v = r.version
    expected = {"README", "copyright", r.source.name, r.image.name, r.wheel.name, r.jar.name, "rq-%s.tgz" % v, "rq-%s.cdx.json" % v, "rq-%s-manual.tar.gz" % v}
    for architecture in r.architectures:
        file = r.directory / ("rqd-%s-linux-%s" % (v, architecture))
        expected |= {file.name, "rq-%s-linux-%s.tar.gz" % (v, architecture)}
        tally.check(file.read_bytes() == (r.unpack(architecture, work) / "rqd").read_bytes(), "the tarball doesn't contain " + file.name)
        needs = run("rpm", "-qp", "--requires", str(r.directory / f"rq-server-{v}-1.{RPM_ARCHITECTURES[architecture]}.rpm"))
        tally.check("libz.so.1" in needs and "libm.so.6" in needs, f"the {architecture} packages don't use the system's zlib and libm: {needs}")
        for package in ("rq-server", "rq-proxy"):
            expected |= {"%s_%s-1_%s.deb" % (package, v, architecture), "%s-dbgsym_%s-1_%s.ddeb" % (package, v, architecture),
                         "%s-%s-1.%s.rpm" % (package, v, RPM_ARCHITECTURES[architecture])}
    sums = {name: digest for digest, name in map(str.split, (r.directory / "SHA256SUMS").read_text().splitlines())}
    tally.check(sums.keys() == expected, "missing or unexpected: %s" % (sums.keys() ^ expected))
    for name, digest in sums.items():
        tally.check(hashlib.sha256((r.directory / name).read_bytes()).hexdigest() == digest, "the checksum of " + name)
    with keyring(work / "gpg") as env:
        text = run("sh", "-c", commands_after("## Verify the release", r.directory / "README").replace("/srv/rq", str(r.directory)), env=env)
        tally.check("Good signature" in text and "Total number processed: 1" in text, "one key signed SHA256SUMS: " + text)
    private = [path.name for path in (r.directory, *r.directory.rglob("*")) if not path.stat().st_mode & 0o004]
    tally.check(not private, "a web server cannot read %s" % private)
    sbom = json.loads((r.directory / ("rq-%s.cdx.json" % v)).read_text())
    components = sbom["components"]
    tools = {(c["properties"][0]["value"], c["name"]) for c in sbom["metadata"]["tools"]["components"] if re.fullmatch(r"[\d.]+", c["version"])}
    compilers = {("jdbc", "jdk"), ("amd64", "gcc"), ("arm64", "gcc"), ("arm64", "clang")}
    tally.check(tools == {c for c in compilers if c[0] in ("jdbc", *r.architectures)}, f"the SBOM's compilers: {tools}")
    files = {c["name"]: c["hashes"][0]["content"] for c in components if c["type"] == "file"}
    tally.check(files == {name: digest for name, digest in sums.items() if not name.endswith(".cdx.json")}, "the SBOM's files: %s" % files)
    for architecture in r.architectures:
        names = {c["name"] for c in components if c["type"] == "library" and (c["purl"].endswith("arch=" + architecture) or "pkg:generic" in c["purl"])}
        tally.check(names >= {"sqlite", "musl", "llhttp", "pcre2", "libzstd-dev", "libssl3", "ca-certificates"}, "the SBOM for %s: %s" % (architecture, sorted(names)))
        own = {c["name"] for c in components if c["bom-ref"].endswith("#in-the-one-file")}
        tally.check(own == {"curl", "libgcc", "libssl-dev", "zlib1g-dev", "libcrypt-dev"}, "the SBOM of the one file: %s" % sorted(own))
    embedded = [(c["name"], c["licenses"][0]["expression"].split()[0]) for c in components if c["bom-ref"].endswith("#in-the-jdbc-driver")]
    tally.check(embedded == [("jackson-core", "Apache-2.0")], "the SBOM of the JDBC driver: %s" % embedded)


def manual(r, work, tally):
    """The site and each package have every page, and no link leads to a file that it lacks."""
    pages = {name.removeprefix("docs/") for name in run("git", "-C", str(ROOT), "ls-tree", "-r", "--name-only", r.commit, "docs").split()}
    site = {name.partition("/")[2] for name in run("tar", "-tf", str(r.directory / ("rq-%s-manual.tar.gz" % r.version))).split()}
    missing = {"search.js", *(re.sub(r"\.md$", ".html", page.replace("README", "index")) for page in pages)} - site
    tally.check(not missing, "the site lacks %s" % sorted(missing)[:10])
    for architecture in r.architectures:
        deb, rpm = work / ("deb-" + architecture), work / ("rpm-" + architecture)
        run("dpkg-deb", "-x", str(r.directory / ("rq-server_%s-1_%s.deb" % (r.version, architecture))), str(deb))
        run("sh", "-c", 'mkdir "$1" && rpm2archive - <"$0" | tar -xz -C "$1"',
            str(r.directory / ("rq-server-%s-1.%s.rpm" % (r.version, RPM_ARCHITECTURES[architecture]))), str(rpm))
        for top in (deb / "usr/share/doc/rq-server", rpm / "usr/share/doc/rq-server", r.unpack(architecture, work).parent / "docs"):
            missing = [page for page in pages if not (top / page).is_file()]
            tally.check(pages and not missing, "%s lacks %s" % (top, missing[:10]))
            broken = [(page.name, link) for page in top.rglob("*.md") for link in re.findall(r"\]\(([\w./-]+)[)#]", page.read_text())
                      if not (page.parent / link).exists()]
            tally.check(not broken, "broken links in %s: %s" % (top, broken[:10]))


def chart(r, work, tally):
    helm, why_not = find_program("helm", "kubernetes-helm=4.2.0", "RQ_TEST_HELM")
    if helm is None:
        raise Skip(why_not)
    archive = str(r.directory / ("rq-%s.tgz" % r.version))
    run(helm, "lint", "--strict", archive)
    tally.check("rq:" + r.version in run(helm, "template", "rq", archive), "the chart doesn't use this version's image")


def wheel(r, work, tally):
    run("python3", "-m", "venv", str(work / "venv"))
    run("sh", "-c", ". %s/venv/bin/activate\n%s" % (work, commands_after("## Django backend").replace("/srv/rq", str(r.directory))))
    with serving(r.unpack("amd64", work) / "rqd", work, tally) as node:
        run(str(work / "venv/bin/python"), "-I", "-c", DJANGO, "http://%s/" % node.address())
        tally.check(query(node, "SELECT name FROM auth_group") == [("keepers",)], "Django's row is missing")


def jar(r, work, tally):
    with zipfile.ZipFile(r.jar) as archive:
        files = {name: archive.read(name) for name in archive.namelist() if not name.endswith("/")}
    versions = {name: int.from_bytes(data[6:8], "big") for name, data in files.items() if name.endswith(".class")}
    foreign = [name for name in versions if not name.startswith("rq/jdbc/")]
    tally.check(not foreign, "classes that can conflict with an application's: %s" % foreign[:10])
    tally.check(versions["rq/jdbc/RqDriver.class"] == max(versions.values()) == JAVA_11, "class file versions: %s" % set(versions.values()))
    licenses = {name.removeprefix("META-INF/") for name in files if name.endswith(("LICENSE", "NOTICE"))}
    tally.check(licenses == JAR_LICENSES, "missing or unexpected licenses: %s" % (licenses ^ JAR_LICENSES))

    run("sh", "-c", "cd %s\n%s" % (work, commands_after("## JDBC driver").replace("/srv/rq", str(r.directory))), env={"MAVEN_OPTS": "-Dmaven.repo.local=%s/maven" % work})
    installed = work / "maven/rq/rq-jdbc" / r.version / r.jar.name
    (work / "Keepers.java").write_text(JDBC)
    with serving(r.unpack("amd64", work) / "rqd", work, tally) as node:
        text = run("java", "-cp", str(installed), str(work / "Keepers.java"), "jdbc:rq:http://%s/" % node.address())
        tally.check(text.strip() == r.version, "the driver's version: " + text)
        tally.check(query(node, "SELECT name FROM keepers") == [("Ada",)], "the driver's row is missing")


def image(r, work, tally):
    for architecture in r.architectures:
        layout, files = "%s:%s" % (work / architecture, r.version), work / ("bundle-" + architecture) / "rootfs"
        run("skopeo", "--override-arch", architecture, "copy", "oci-archive:%s" % r.image, "oci:" + layout)
        run("umoci", "unpack", "--image", layout, str(files.parent))
        for name in ("rq", "libc6", "libssl3"):
            tally.check((files / "usr/share/doc" / name / "copyright").is_file(), "the %s image lacks the license of %s" % (architecture, name))
    text = run(str(ROOT / "tests/system/operating/container.py"), "--image", str(r.image), timeout=1800)
    if "SKIP" in text or text.startswith("0 passed"):
        raise Skip(text.strip())
    tally.check(" 0 failed" in text, text)
