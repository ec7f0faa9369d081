"""Checkers that others have published, on the histories of edn.py. Each returns a list of problems, as ours do."""

import os
import subprocess

from rqnode import NodeError

HERE = os.path.dirname(os.path.abspath(__file__))
PORCUPINE = os.path.normpath(os.path.join(HERE, "../../build/porcupine"))
SHORT_HISTORY_BYTES = 4 << 20


def default_elle():
    """The jar that the user has named, or None."""
    return os.environ.get("RQ_TEST_ELLE") or None


def build_porcupine():
    """Go fetches it in the version of porcupine/go.mod, and checks it against porcupine/go.sum."""
    try:
        done = subprocess.run(["go", "build", "-buildvcs=false", "-o", PORCUPINE, "."], cwd=os.path.join(HERE, "porcupine"), capture_output=True, text=True, check=False)
    except OSError:
        raise NodeError("--porcupine needs Go, and there is no program go") from None
    if done.returncode:
        raise NodeError("Go can't build porcupine: " + done.stderr.strip())


def _judge(command, history, refutes):
    """refutes: a word of its output. A checker that fails without it has given up, or is broken."""
    if os.path.getsize(history) == 0:
        return None
    done = subprocess.run([*command, history], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    with open(history.removesuffix(".edn") + ".verdict", "w", encoding="utf-8") as f:
        f.write(done.stdout)
    return ["%s: %s" % ("refuted" if refutes in done.stdout.split() else "undecided", " ".join(done.stdout.split())[:600])] if done.returncode else []


def porcupine(folder):
    """None: there is nothing to judge."""
    return _judge([PORCUPINE], os.path.join(folder, "registers.edn"), "Illegal")


def elle(folder, jar):
    """None: there is nothing to judge. The jar's default is strict serializability."""
    history = os.path.join(folder, "transactions.edn")
    # A short run is over before the better compiler has paid for itself.
    options = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"] if os.path.getsize(history) < SHORT_HISTORY_BYTES else []
    return _judge(["java", *options, "-jar", jar, "--model", "list-append"], history, "false")
