"""Programs that Debian doesn't have, from conda-forge by micromamba, in .venv/NAME."""

import fcntl
import os
import shutil
import subprocess

VENV = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../.venv")


def find_program(name, package, setting, folder=None):
    """The program's path, or why there is none. The environment's variable `setting` names another one. folder: of a version that
    this system's doesn't do for."""
    with open(__file__, "rb") as lock:     # two suites may want the same program at once
        fcntl.flock(lock, fcntl.LOCK_EX)
        return _find_or_install(name, package, setting, folder)


def _find_or_install(name, package, setting, folder):
    own = os.path.abspath(os.path.join(VENV, folder or name))
    found = os.environ.get(setting) or (None if folder else shutil.which(name)) or shutil.which(name, path=os.path.join(own, "bin"))
    if not found and not shutil.which("micromamba"):
        return None, "no %s, and no micromamba, which would install it (or set %s)" % (name, setting)
    if not found:
        made = subprocess.run(["micromamba", "create", "-y", "-q", "-p", own, "-c", "conda-forge", *package.split()], capture_output=True, text=True, check=False)
        found = shutil.which(name, path=os.path.join(own, "bin"))
        if not found:
            return None, "micromamba can't install %s: %s" % (name, (made.stderr.strip().splitlines() or ["no reason was said"])[-1])
    return os.path.abspath(found), None
