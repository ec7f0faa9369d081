#!/usr/bin/env python3
"""Runs a command, if wanted in a network of its own, and waits for all that it has started.

usage: contained.py [--network] REPORT COMMAND...

REPORT gets the processor time in seconds. What the command leaves behind is given two seconds and then killed.
If the caller dies, the command is interrupted.
"""

import ctypes
import fcntl
import os
import signal
import socket
import struct
import sys
import time

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER, CLONE_NEWNET = 1, 36, 0x40000000
SIOCSIFFLAGS, IFF_UP = 0x8914, 1
LEFT_SECONDS = 2.0


def enter_network() -> None:
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(CLONE_NEWNET) != 0:
        sys.exit("no network of its own: %s" % os.strerror(ctypes.get_errno()))
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
        fcntl.ioctl(s, SIOCSIFFLAGS, struct.pack("16sH14x", b"lo", IFF_UP))


def children() -> list[int]:
    with open("/proc/self/task/%d/children" % os.getpid(), encoding="ascii") as f:
        return [int(pid) for pid in f.read().split()]


def main() -> int:
    caller = os.getppid()
    words = sys.argv[1:]
    if words[0] == "--network":
        enter_network()
        words = words[1:]
    report, command = words[0], words[1:]
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    for number in (signal.SIGINT, signal.SIGQUIT):    # what a script begins in the background ignores them, and so would the suite
        signal.signal(number, signal.SIG_DFL)
    child = os.spawnvpe(os.P_NOWAIT, command[0], command, os.environ)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda got, _: os.kill(child, got))
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGINT, 0, 0, 0)
    if os.getppid() != caller:
        os.kill(child, signal.SIGINT)

    code, seconds, ended_at = None, 0.0, 0.0
    while True:
        try:
            pid, status, used = os.wait4(-1, 0 if code is None else os.WNOHANG)
        except ChildProcessError:
            break
        if pid == 0:
            if time.monotonic() - ended_at > LEFT_SECONDS:
                for left in children():
                    os.kill(left, signal.SIGKILL)
            time.sleep(0.02)
            continue
        seconds += used.ru_utime + used.ru_stime
        if pid == child:
            code, ended_at = os.waitstatus_to_exitcode(status), time.monotonic()
            signal.signal(signal.SIGINT, signal.SIG_IGN)
    with open(report, "w", encoding="ascii") as f:
        f.write("%.1f\n" % seconds)
    return 128 - code if code is not None and code < 0 else code or 0


if __name__ == "__main__":
    sys.exit(main())
