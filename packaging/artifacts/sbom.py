#!/usr/bin/env python3
"""Prints a CycloneDX 1.5 SBOM of a release: its files, its compilers, and the third-party code in its programs, its JDBC driver and its image.

Shared libraries that the packages take from the user's system are not part of the release, and are not listed. The one file has its
own copies of some: their property rq:use is "in-the-one-file". It also contains all that is "compiled-in" or "linked-statically".
"""

import argparse
import datetime
import hashlib
import json
import pathlib
import re
import sys
import urllib.parse
import uuid
from xml.etree import ElementTree

Json = dict[str, object]

PINNED_LICENSES = {"sqlite": "blessing", "musl": "MIT", "llhttp": "MIT", "pcre2": "BSD-3-Clause", "curl": "curl"}
# jackson-core has its own copies of FastDoubleParser and Schubfach. The first includes code from fast_double_parser, fast_float and bigint.
JAR_LICENSES = {"jackson-core": "Apache-2.0 AND MIT AND BSL-1.0 AND BSD-2-Clause"}
ONE_FILE_PINS = {"curl"}
# The Debian package of each archive that packaging/Portable.cmake or OneFile.cmake links in.
ARCHIVE_PACKAGES = {
    "libevent_core.a": "libevent-dev", "libprotobuf-c.a": "libprotobuf-c-dev", "libjansson.a": "libjansson-dev", "libzstd.a": "libzstd-dev",
    "libsodium.a": "libsodium-dev", "libtinfo.a": "libncurses-dev", "libbsd.a": "libbsd-dev", "libmd.a": "libmd-dev", "libedit.a": "libedit-dev",
    "libstdc++.a": "libstdc++-12-dev", "libzmq.a": "libzmq3-dev",
    "libssl.a": "libssl-dev", "libcrypto.a": "libssl-dev", "libz.a": "zlib1g-dev", "libcrypt.a": "libcrypt-dev",
}


def component(name: str, version: str, purl: str, use: str) -> Json:
    return {"type": "library", "bom-ref": f"{purl}#{use}", "name": name, "version": version, "purl": purl, "properties": [{"name": "rq:use", "value": use}]}


def debian_component(name: str, version: str, architecture: str, use: str) -> Json:
    return component(name, version, f"pkg:deb/debian/{urllib.parse.quote(name)}@{urllib.parse.quote(version)}?arch={architecture}", use)


def read_packages(path: pathlib.Path) -> dict[str, str]:
    """Each line has a name and a version."""
    return {name: version for name, version in map(str.split, path.read_text().splitlines())}


def pinned(source: pathlib.Path) -> list[Json]:
    pins = re.findall(r"^set\((\w+)_version (\S+)\)", (source / "packaging/SourcePins.cmake").read_text(), re.M)
    found = {name: component(name, version, f"pkg:generic/{name}@{version}", "in-the-one-file" if name in ONE_FILE_PINS else "compiled-in")
             | {"licenses": [{"license": {"id": PINNED_LICENSES[name]}}]}
             for name, version in pins}
    patches = sorted(patch.name for patch in (source / "packaging/sqlite").glob("*.patch"))
    found["sqlite"]["pedigree"] = {"notes": "Modified by the patches in packaging/sqlite: " + ", ".join(patches)}
    return list(found.values())


def in_the_jar(source: pathlib.Path) -> list[Json]:
    """The JDBC driver contains its dependencies, which have none of their own."""
    found = []
    for dependency in ElementTree.parse(source / "packaging/jdbc/pom.xml").iterfind("{*}dependencies/{*}dependency"):
        group, name, version = (dependency.findtext("{*}" + tag, "") for tag in ("groupId", "artifactId", "version"))
        if name not in JAR_LICENSES:
            sys.exit(f"sbom.py: the license of {name} is unknown. Update JAR_LICENSES.")
        found.append(component(name, version, f"pkg:maven/{group}/{name}@{version}", "in-the-jdbc-driver")
                     | {"group": group, "licenses": [{"expression": JAR_LICENSES[name]}]})
    return found


def archive_packages(cache: pathlib.Path, installed: dict[str, str]) -> set[str]:
    archives = re.findall(r"^RQ_ARCHIVE_\w+:FILEPATH=.*/(.+)$", cache.read_text(), re.M)
    for archive in archives:
        if ARCHIVE_PACKAGES.get(archive) not in installed:
            sys.exit(f"sbom.py: cannot find the {cache.parent.name} package of {archive}. Update ARCHIVE_PACKAGES.")
    return {ARCHIVE_PACKAGES[archive] for archive in archives}


def linked(architecture: str, inputs: pathlib.Path) -> list[Json]:
    installed = read_packages(inputs / "build-packages")
    uses = (dict.fromkeys(archive_packages(inputs / "one-file-CMakeCache.txt", installed), "in-the-one-file")
            | dict.fromkeys(archive_packages(inputs / "CMakeCache.txt", installed), "linked-statically"))
    gcc = read_packages(inputs / "compilers")["gcc"]    # Clang links GCC's runtime library, too
    return [*(debian_component(name, installed[name], architecture, use) for name, use in sorted(uses.items())),
            component("libgcc", gcc, f"pkg:generic/libgcc@{gcc}?arch={architecture}", "in-the-one-file")]


def tool(name: str, version: str, target: str) -> Json:
    return {"type": "application", "name": name, "version": version, "properties": [{"name": "rq:target", "value": target}]}


def artifact(path: pathlib.Path) -> Json:
    with open(path, "rb") as f:
        return {"type": "file", "bom-ref": path.name, "name": path.name, "hashes": [{"alg": "SHA-256", "content": hashlib.file_digest(f, "sha256").hexdigest()}]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--version", required=True)
    parser.add_argument("--jdk", required=True, help="the version of the JDK that compiled the JDBC driver")
    parser.add_argument("--source", type=pathlib.Path, required=True, help="the unpacked source archive")
    parser.add_argument("--inputs", type=pathlib.Path, required=True, help="has a directory for each architecture, with CMakeCache.txt, one-file-CMakeCache.txt, compilers, build-packages and image-packages")
    parser.add_argument("files", type=pathlib.Path, nargs="+")
    args = parser.parse_args()
    commit, epoch = (args.source / "COMMIT").read_text().split()
    components = pinned(args.source) + in_the_jar(args.source)
    tools = [tool("jdk", args.jdk, "jdbc")]
    for inputs in sorted(args.inputs.iterdir()):
        tools += [tool(name, version, inputs.name) for name, version in read_packages(inputs / "compilers").items()]
        components += linked(inputs.name, inputs)
        components += [debian_component(name, version, inputs.name, "in-the-image") for name, version in sorted(read_packages(inputs / "image-packages").items())]
    components += map(artifact, sorted(args.files))
    print(json.dumps({
        "bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1,
        "serialNumber": uuid.uuid5(uuid.NAMESPACE_OID, json.dumps(components)).urn,
        "metadata": {
            "timestamp": datetime.datetime.fromtimestamp(int(epoch), datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ"),
            "tools": {"components": tools},
            "component": {"type": "application", "bom-ref": "rq", "name": "rq", "version": args.version, "properties": [{"name": "rq:commit", "value": commit}]},
        },
        "components": components,
    }, indent=1))


if __name__ == "__main__":
    main()
