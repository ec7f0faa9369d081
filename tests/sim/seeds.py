#!/usr/bin/env python3
"""Runs the simulator for a while, with a process and seeds of its own for each processor."""

import argparse
import os
import subprocess
import sys


def run(sim: str, firsts: list[int], mode: str, seconds: int) -> int:
    """Returns how many of the processes failed."""
    running = [subprocess.Popen([sim, "--seeds", "%d-%d" % (first, first + 999999), "--mode", mode, "--seconds", str(seconds)],
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") for first in firsts]
    failed = 0
    for process in running:
        output = process.communicate()[0]
        print("\n".join(output.splitlines()[-40:]), flush=True)
        failed += process.returncode != 0
        if process.returncode != 0:
            print("FAIL the simulator, exit code %d: %s" % (process.returncode, output.strip().splitlines()[-1] if output.strip() else "it said nothing"))
    return failed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--sim", default="build-sim/bin/rq-sim")
    parser.add_argument("--seconds", type=int, default=60)
    parser.add_argument("--seed", type=int, default=100000, help="the first one")
    args = parser.parse_args()
    firsts = [args.seed + core * 1000000 for core in range(len(os.sched_getaffinity(0)))]
    gateway_seconds = max(1, args.seconds // 4)
    failed = run(args.sim, firsts, "all", max(1, args.seconds - gateway_seconds)) + run(args.sim, firsts, "gateway", gateway_seconds)
    print("%d passed, %d failed" % (2 * len(firsts) - failed, failed))
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
