"""What this machine lets a run use: processors and network namespaces."""

import math
import os
import pathlib
import subprocess
import sys

CONTAINED = [sys.executable, str(pathlib.Path(__file__).resolve().with_name("contained.py"))]


def words(path: pathlib.Path) -> list[str]:
    try:
        return path.read_text(encoding="utf-8").split()
    except OSError:
        return []


def cpu_quotas(root: pathlib.Path) -> list[float]:
    """The limits, in cores, of this process's control group and its ancestors. With cgroup v1, that of its container."""
    top = root / "sys/fs/cgroup"
    own = pathlib.PurePath(next((line[4:] for line in words(root / "proc/self/cgroup") if line.startswith("0::/")), ""))
    limits = [words(top / group / "cpu.max") for group in (own, *own.parents)]
    limits.append(words(top / "cpu/cpu.cfs_quota_us") + words(top / "cpu/cpu.cfs_period_us"))
    return [int(limit[0]) / int(limit[1]) for limit in limits if len(limit) == 2 and limit[0].isdigit()]


def cores(root: pathlib.Path = pathlib.Path("/")) -> int:
    return math.ceil(min([len(os.sched_getaffinity(0)), *cpu_quotas(root)]))


def has_network_namespaces() -> bool:
    """Being root is not enough: most containers forbid them."""
    return subprocess.run([*CONTAINED, "--network", os.devnull, "true"], capture_output=True, check=False).returncode == 0
