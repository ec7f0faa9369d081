#!/usr/bin/env python3
"""The published client libraries of rqlite, each with a scenario of its own (tests/clients), against one
node and against three of which one is down. A language whose tools aren't installed is skipped, and
said so. Packages come from their registries, and are kept in --work for the next time."""

import filecmp
import functools
import os
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import guide_form
import named_form
import rqproxy
from cluster_nodes import led
from conda_programs import find_program
from rqnode import NodeError

HERE = os.path.dirname(os.path.abspath(__file__))
SOURCES = os.path.join(HERE, "../../clients")
BUILD_SECONDS = 900
RUN_SECONDS = 300


class Skip(Exception):
    """Why a language can't be tried here."""


def tool(name):
    path = shutil.which(name)
    if path is None:
        raise Skip("%s isn't installed" % name)
    return path


def version(command):
    """The first version number in what a tool says of itself."""
    out = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False).stdout
    found = re.search(r"(\d+)\.(\d+)", out)
    return (int(found[1]), int(found[2])) if found else (0, 0)


def at_least(command, wanted):
    tool(command[0])
    have = version(command)
    if have < wanted:
        raise Skip("%s is %d.%d, %d.%d is wanted" % (command[0], *have, *wanted))


def needs_node():
    at_least(["node", "--version"], (26, 0))
    tool("npm")


def needs_go():
    at_least(["go", "version"], (1, 27))


def needs_rust():
    at_least(["cargo", "--version"], (1, 100))
    tool("rustc")


def why_skipped(needs):
    """Calls one of the needs_*() functions. Returns the reason for a skip, or None."""
    try:
        needs()
    except Skip as e:
        return str(e)
    return None


@functools.cache
def older_python(release):
    """The interpreter of a release such as "3.14": from the PATH if it has pip and venv, otherwise from conda-forge. Raises Skip without one."""
    name, setting = "python" + release, "RQ_TEST_PYTHON_" + release.replace(".", "_")
    if setting not in os.environ and shutil.which(name):
        probe = subprocess.run([name, "-c", "import ensurepip, pip, sys; print(sys.executable)"], capture_output=True, text=True, timeout=60, check=False)
        if probe.returncode == 0:
            return probe.stdout.strip()
    path, why = find_program(name, "python=%s pip" % release, setting, name)
    if path is None:
        raise Skip(why)
    return path


def virtual_environment(folder, base=sys.executable):
    """Returns the interpreter of folder/venv. Replaces an environment that another interpreter created."""
    interpreter = os.path.join(folder, "venv/bin/python")
    if os.path.realpath(interpreter) != os.path.realpath(base):
        run([base, "-m", "venv", "--clear", "venv"], folder)
    return interpreter


def run(command, folder):
    done = subprocess.run(command, cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=BUILD_SECONDS, check=False)
    if done.returncode != 0:
        raise NodeError("%s: exit code %d\n%s" % (" ".join(command), done.returncode, done.stdout[-3000:]))


# Each makes a folder with a copy of its sources ready, and returns the command.

def go(folder):
    needs_go()
    run(["go", "build", "-o", "scenario", "."], folder)
    return [os.path.join(folder, "scenario")]


def python(folder):
    interpreter = virtual_environment(folder)
    run([interpreter, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "-r", "requirements.txt"], folder)
    return [interpreter, os.path.join(folder, "scenario.py")]


def javascript(folder):
    needs_node()
    lock, installed = os.path.join(folder, "package-lock.json"), os.path.join(folder, "installed.json")
    if not (os.path.exists(installed) and filecmp.cmp(lock, installed, shallow=False)):
        run(["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts"], folder)
        shutil.copy(lock, installed)
    return ["node", os.path.join(folder, "scenario.js")]


def rust(folder):
    needs_rust()
    run(["cargo", "build", "--quiet"], folder)
    return [os.path.join(folder, "target/debug/clients-rust")]


LANGUAGES = (go, python, javascript, rust)

# What rqlite's shell is told, and what must be in what it says.
SHELL = (("CREATE TABLE shell_items (id INTEGER PRIMARY KEY, name TEXT)", ""),
         ("INSERT INTO shell_items(name) VALUES('fiona')", "1 row affected"),
         ("SELECT * FROM shell_items", "fiona"), ("SELECT * FROM nope", "no such table"),
         (".schema", "CREATE TABLE shell_items"), (".tables", "shell_items"), (".indexes", ""), (".ready", "ready"),
         (".status", "build"), (".nodes", "api_addr"), (".expvar", "cmdline"), (".consistency strong", ""),
         ("SELECT count(*) FROM shell_items", "1"))


def prepare(args):
    """{name: a future of its command}. The languages are prepared at the same time, since most of that is waiting for registries."""
    def make_ready(language):
        folder = os.path.join(args.work, language.__name__)
        shutil.copytree(os.path.join(SOURCES, language.__name__), folder, dirs_exist_ok=True)
        return language(folder)
    with ThreadPoolExecutor() as pool:
        return {language.__name__: pool.submit(make_ready, language) for language in LANGUAGES if args.language in (None, language.__name__)}


def check_scenario(tally, where, name, command, addresses, node):
    """node: has the token."""
    done = subprocess.run([*command, ",".join(addresses)], env=guide_form.environment(node), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=RUN_SECONDS, check=False)
    found = re.search(r"^(\d+) passed, (\d+) failed$", done.stdout, re.M)
    good = done.returncode == 0 and found is not None and int(found[1]) > 0 and found[2] == "0"
    tally.check(good, "%s, %s: exit code %d\n%s" % (name, where, done.returncode, done.stdout[-3000:]))
    print("%s, %s: %s" % (name, where, found[0] if found else "no summary"), flush=True)


def check_all(c, addresses, node):
    for name, command in c.args.ready.items():
        check_scenario(c.tally, c.name, name, command.result(), addresses, node)


def proxy_of(c, nodes):
    """These clients take no path, so the proxy chooses the database."""
    return rqproxy.started(c, nodes, "-probe-timeout", "10s", *(["-database", named_form.NAME] if named_form.is_on else []))


def one_node(c):
    """gorqlite connects to the addresses in /nodes. Its scenario fails if they lead away from the proxy."""
    node = c.node("n1")
    node.wait_ready()
    if not guide_form.is_on():
        check_all(c, [node.address()], node)
    check_all(c, [proxy_of(c, [node]).address()], node)


def three_nodes_of_which_one_is_down(c):
    cluster = c.started(3)
    dead = cluster.leader()
    dead.kill_tree()
    alive = [n for n in cluster if n is not dead]
    leader = led(alive)
    cluster.wait_ready(nodes=alive)
    follower = next(n for n in alive if n is not leader)
    nodes = [follower, dead, leader]
    check_all(c, [n.address() for n in ([proxy_of(c, nodes)] * len(nodes) if guide_form.is_on() else nodes)], follower)


@guide_form.plain
def rqlites_shell(c):
    node = c.node("n1")
    node.wait_ready()
    host, port = node.address().rsplit(":", 1)
    text = "\n".join(line for line, _ in SHELL) + "\n.quit\n"
    done = subprocess.run([c.args.shell, "-H", host, "-p", port], input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=RUN_SECONDS, check=False)
    c.check(done.returncode == 0, "exit code %d: %s" % (done.returncode, done.stdout[-1000:]))
    for line, wanted in SHELL:
        c.check(wanted in done.stdout, "%s: no %r in %s" % (line, wanted, done.stdout[-3000:]))


def main():
    parser = cases.arguments(__doc__)
    parser.add_argument("--work", type=os.path.abspath, default=os.path.join(cases.ROOT, "build/clients"), help="where packages and programs are kept")
    parser.add_argument("--language", choices=[language.__name__ for language in LANGUAGES])
    parser.add_argument("--shell", help="path of rqlite's shell, to try that too")
    args = parser.parse_args()
    args.ready = prepare(args)
    for name, command in list(args.ready.items()):
        if isinstance(command.exception(), Skip):
            print("SKIP %s: %s" % (name, args.ready.pop(name).exception()), flush=True)

    def skip(test):
        if test is rqlites_shell:
            return None if args.shell else "no --shell"
        return None if args.ready else "no language is installed"
    return cases.main([*guide_form.also_plain(one_node, three_nodes_of_which_one_is_down), rqlites_shell], cases.Case, args, skip)


if __name__ == "__main__":
    sys.exit(main())
