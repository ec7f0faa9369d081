#!/usr/bin/env python3
"""Builds the JDBC driver and its JUnit classes (tests/clients/jdbc), and runs a class against real nodes.

As a program it only builds. That step needs the network, as does the first test on Java 11.
"""

import fcntl
import glob
import hashlib
import os
import re
import shutil
import subprocess
import sys
import threading
from typing import NamedTuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import guide_form
from client_libraries.clients import run

PROJECT = os.path.join(cases.ROOT, "packaging/jdbc")
TESTS = os.path.join(cases.ROOT, "tests/clients/jdbc")
BUILD = os.path.join(cases.ROOT, "build-jdbc")
JUNIT = "org.junit.platform:junit-platform-console-standalone:"
SQLITE_JDBC = "org.xerial:sqlite-jdbc:3.54.1.0"
# These JVMs run for seconds, so optimizing costs more than it saves.
JVM_OPTIONS = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
RUN_SECONDS = 900


class Target(NamedTuple):
    """A Java release, with the libraries and test classes that run on it."""
    release: int
    libraries: tuple[str, ...]
    classes: tuple[str, ...]


CURRENT_JAVA = Target(25, (JUNIT + "6.1.3", SQLITE_JDBC), ("*",))
# The oldest Java that the driver supports. JUnit 6 needs Java 17.
OLDEST_JAVA = Target(11, (JUNIT + "1.14.5", SQLITE_JDBC), ("BasicsTest", "Database", "ItemsFixture", "LossesTest", "Relay", "TimeoutsTest"))


def files(pattern):
    return sorted(filter(os.path.isfile, glob.glob(pattern, recursive=True)))


def build_if_changed(name, inputs, build):
    """Suites run in parallel, so one builds while the others wait."""
    digest = hashlib.sha256()
    for path in [__file__, *inputs]:
        with open(path, "rb") as f:
            digest.update(os.path.basename(path).encode() + f.read())
    os.makedirs(BUILD, exist_ok=True)
    with open(os.path.join(BUILD, name + ".stamp"), "a+", encoding="ascii") as stamp:
        fcntl.flock(stamp, fcntl.LOCK_EX)
        stamp.seek(0)
        if stamp.read() != digest.hexdigest():
            stamp.truncate(0)
            build()
            stamp.write(digest.hexdigest())


def maven(*arguments):
    run(["env", "MAVEN_OPTS=" + " ".join([*JVM_OPTIONS, os.environ.get("MAVEN_OPTS", "")]), "mvn", "--quiet", "--batch-mode", *arguments], PROJECT)


def jar():
    """The path of the driver's jar."""
    build_if_changed("jar", files(PROJECT + "/**"), lambda: maven("package"))
    return max(files(BUILD + "/rq-jdbc-*.jar"), key=os.path.getmtime)


def class_path(target=CURRENT_JAVA):
    """The driver, the target's libraries and the compiled tests."""
    libraries = [os.path.join(BUILD, "libraries", "-".join(name.split(":")[1:]) + ".jar") for name in target.libraries]
    classes = os.path.join(BUILD, "junit-classes-%d" % target.release)
    sources = [path for name in target.classes for path in files("%s/%s.java" % (TESTS, name))]
    path = os.pathsep.join([jar(), *libraries, classes])

    def compile_tests():
        for name, library in zip(target.libraries, libraries, strict=True):
            if not os.path.exists(library):
                maven("org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy", "-Dartifact=" + name,
                      "-DoutputDirectory=" + os.path.dirname(library))
        shutil.rmtree(classes, ignore_errors=True)
        run(["javac", *("-J" + option for option in JVM_OPTIONS), "--release", str(target.release), "-proc:none", "-cp", path, "-d", classes, *sources], BUILD)
    build_if_changed("tests-%d" % target.release, sources, compile_tests)
    return path


def junit(c, class_name, node, *properties, url=None, actions=None, launcher="java", target=CURRENT_JAVA):
    """Runs a class, or with Class#method one test, as the owner of the node's database. properties: "name=value", for the JVM.

    A test calls Database.request(NAME) to have one of the actions done. Its indented lines of output are shown.
    """
    settings = {"rq.url": "jdbc:rq:%s/" % (url or guide_form.url(node)), "rq.user": guide_form.environment(node)["DATABASE_USER"],
                "rq.token": guide_form.token(node), "rq.root": cases.ROOT,
                "rq.seed": getattr(c.args, "seed", 1), "rq.rounds": getattr(c.args, "rounds", 1)}
    command = [launcher, "-ea", *JVM_OPTIONS, *("-D%s=%s" % item for item in settings.items()), *("-D" + text for text in properties),
               "-cp", class_path(target), "org.junit.platform.console.ConsoleLauncher", "execute", "--disable-banner", "--disable-ansi-colors",
               "--details=summary", "--fail-if-no-tests", "--include-engine=junit-jupiter",
               "--select-method" if "#" in class_name else "--select-class", "rq.jdbc.test." + class_name]
    output = []
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") as java:
        watchdog = threading.Timer(RUN_SECONDS, java.kill)
        watchdog.start()
        try:
            for line in java.stdout:
                if line.startswith("request: "):
                    actions[line.removeprefix("request: ").strip()]()
                    print(file=java.stdin, flush=True)
                elif not re.match(r"\s+(org\.junit|java\.base)[./]|\[ +\d+ containers", line):
                    output.append(line)
            java.wait()
        finally:
            watchdog.cancel()
            java.kill()
    text = "".join(output)
    counts = {word: int(count) for count, word in re.findall(r"(\d+) tests (found|successful)", text)}
    if c.check(java.returncode == 0 and counts["successful"] == counts["found"], "exit code %d\n%s" % (java.returncode, text[-20000:])):
        print("%s  %s: %d tests" % ("".join(line for line in output if line.startswith("  ")), class_name, counts["found"]), flush=True)


if __name__ == "__main__":
    class_path()
