"""Builds Java programs with the dependencies, code and configuration that docs/java.md gives."""

import functools
import os
import re
import shlex
import shutil
from collections.abc import Callable, Sequence

import cases
from client_libraries.clients import Skip, at_least, run, tool
from client_libraries.languages import write
from jdbc import programs

PAGE = os.path.join(cases.ROOT, "docs/java.md")
SPRING_BOOT = "4.2.0"       # It also decides the versions of Hibernate, Flyway and the tests' libraries.
JAVA = ["java", *programs.JVM_OPTIONS]
MAVEN_OPTIONS = ["--quiet", "--batch-mode"]
PROJECT = """<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<parent><groupId>org.springframework.boot</groupId><artifactId>spring-boot-starter-parent</artifactId><version>%s</version></parent>
<groupId>example</groupId><artifactId>example</artifactId><version>1</version>
<dependencies>%s</dependencies>
</project>"""


def section(title: str) -> str:
    with open(PAGE, encoding="utf-8") as f:
        return f.read().split("\n## %s\n" % title)[1].split("\n## ")[0]


def code(title: str, language: str, number: int = 0) -> str:
    return re.findall(r"^```%s\n(.*?)^```$" % language, section(title), re.M | re.S)[number]


@functools.cache
def install_driver() -> None:
    run([*shlex.split(code("Get the driver", "sh")), *MAVEN_OPTIONS], os.path.dirname(programs.jar()))


def libraries(folder: str, title: str, more: Sequence[str] = ()) -> str:
    """Copies the driver, the dependencies that this section lists, and more ("group:artifact"). Returns their class path."""
    install_driver()
    names = [*re.findall(r"^- `([\w.]+:[\w-]+)`$", section(title), re.M), *more]
    dependencies = ["<dependency><groupId>%s</groupId><artifactId>%s</artifactId></dependency>" % tuple(name.split(":")) for name in names]
    return resolved(folder, "\n".join([code("Get the driver", "xml"), *dependencies]))


def resolved(folder: str, dependencies: str) -> str:
    write(folder, "pom.xml", PROJECT % (SPRING_BOOT, dependencies))
    target = os.path.join(folder, "libraries")
    shutil.rmtree(target, ignore_errors=True)
    run(["mvn", *MAVEN_OPTIONS, "dependency:copy-dependencies", "-DoutputDirectory=" + target], folder)
    return target + "/*"


def compiled(folder: str, class_path: str, examples: Sequence[str], files: Sequence[str] = ()) -> str:
    """Compiles the retry helper, these examples and these files. Returns the class path that runs them."""
    sources = {re.search(r"^public (?:final )?class (\w+)", text, re.M)[1] + ".java": text for text in (code("Retry transactions", "java"), *examples)}
    for name, text in sources.items():
        write(folder, name, text)
    classes = os.path.join(folder, "classes")
    shutil.rmtree(classes, ignore_errors=True)
    run(["javac", *("-J" + option for option in programs.JVM_OPTIONS), "-parameters", "-proc:none", "-cp", class_path, "-d", classes, *sources, *files], folder)
    return os.pathsep.join([classes, class_path, "."])


def missing(_test: object) -> str | None:
    try:
        at_least(["javac", "--version"], (25, 0))
        tool("mvn")
    except Skip as e:
        return str(e)
    return None


def main(doc: str, tests: list[Callable[[cases.Case], None]], work: str, skip: Callable[..., str | None] = missing) -> int:
    parser = cases.arguments(doc)
    parser.add_argument("--work", default=os.path.join(cases.ROOT, "build", work), help="where libraries and classes are kept")
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    args.work = os.path.abspath(args.work)
    os.environ["REDGATE_DISABLE_TELEMETRY"] = "true"    # Flyway's
    os.environ.setdefault("MAVEN_OPTS", " ".join(programs.JVM_OPTIONS))
    return cases.main(tests, cases.Case, args, skip)
