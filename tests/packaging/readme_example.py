"""Runs the README's first example, as it is printed there, and compares the responses with its comments."""

import pathlib
import re
import subprocess

README = pathlib.Path(__file__).resolve().parents[2] / "README.md"
ADDRESS = "localhost:4001"


def steps():
    """Pairs of a command and its output."""
    block = re.search(r"```sh\n(.*?)```", README.read_text(), re.S)[1]
    found = re.findall(r"^(curl .*)\n# (.*)$", block, re.M)
    assert found and 2 * len(found) == len(block.splitlines()), "the README's example has another form: " + block
    return found


def local_shell(command):
    return subprocess.run(["sh", "-c", command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120, check=False).stdout


def without_index(response):
    """The log index depends on the node's earlier elections and membership changes."""
    return re.sub(r'"index":\d+', '"index":N', response.strip())


def check(tally, what, shell=local_shell, address=ADDRESS):
    """shell runs a command line and returns its output. address can include the path of a named database."""
    for command, expected in steps():
        response = shell(command.replace("curl ", "curl -sS ", 1).replace(ADDRESS, address))
        tally.check(without_index(response) == without_index(expected), "%s: %s: %s" % (what, command, response))
