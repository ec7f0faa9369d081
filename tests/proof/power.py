"""Power cuts below real processes: each node has ext4 on a loop device, whose disk forgets what wasn't flushed (forgetful_disk.c).

A cut loses the page cache, a part of the disk's own cache, and the boot id. Everything is mounted in the mount namespace of
cluster_net.enter(), in images that are made here. Needs root.
"""

import contextlib
import ctypes
import os
import random
import shutil
import signal
import subprocess
import tempfile
import time
import uuid

from cluster_net import mounts_missing
from cluster_nodes import processes, signal_all, wait_for
from durability.disks import Disks
from rqnode import NodeError

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "forgetful_disk.c")
IMAGE_BYTES = 2 << 30       # of which only what is written takes room
KEPT_PERCENT = (0, 20, 50, 80, 95)
FLUSHES_MAX = 15            # as in forgetful_disk.c
WRITE_AND_WAIT = 1 | 2 | 4  # flags of sync_file_range(), which flushes nothing
ANOTHER_BOOT = 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"'


def _run(*words):
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    if done.returncode:
        raise NodeError("%s: %s" % (" ".join(words), done.stderr.strip()))
    return done.stdout


def sync_folder(path):
    folder = os.open(path, os.O_RDONLY)
    try:
        os.fsync(folder)
    finally:
        os.close(folder)


def _can_open(device):
    """A container may show a device that it doesn't permit."""
    try:
        os.close(os.open(device, os.O_RDWR))
    except OSError:
        return False
    return True


def missing():
    """Why there can be no such disks here; None if there can."""
    lacking = [name for name in ("/dev/fuse", "/dev/loop-control") if not _can_open(name)]
    lacking += [name for name in ("cc", "pkg-config", "mkfs.ext4") if not shutil.which(name)]
    if not lacking and subprocess.run(["pkg-config", "--exists", "fuse3"], check=False).returncode:
        lacking.append("libfuse3-dev")
    return "needs " + ", ".join(lacking) if lacking else mounts_missing()


class ForgetfulDisks(Disks):
    def __init__(self, count, parent):
        super().__init__(0, parent)
        # Nodes have mount namespaces of their own. A disk that is unmounted here must go there, too.
        _run("mount", "--bind", "--make-shared", self.folder, self.folder)
        self.program = os.path.join(self.folder, "forgetful_disk")
        _run("cc", "-O2", "-o", self.program, SOURCE, *_run("pkg-config", "--cflags", "--libs", "fuse3").split())
        self.servers = {}
        self.cuts = []      # (sectors at risk in the disk's cache, those that were lost)
        for i in range(count):
            place = tempfile.mkdtemp(prefix="n%d-" % (i + 1), dir=self.folder)
            self.places.append(place)
            with open(place + ".image", "wb") as image, open(place + ".disk", "wb"):
                image.truncate(IMAGE_BYTES)
            _run("mkfs.ext4", "-q", "-b", "4096", "-m", "0", "-N", "8192", "-J", "size=16", "-e", "remount-ro", place + ".image")
            self._switch_on(i)

    def prefix(self, i):
        """Words before a node's command."""
        return ["unshare", "--mount", "--propagation", "slave", "sh", "-c", ANOTHER_BOOT, self.places[i] + ".boot"]

    def _switch_on(self, i):
        place = self.places[i]
        with open(place + ".boot", "w") as f:
            f.write("%s\n" % uuid.uuid4())
        # It ends with this program, however that ends: the loop device is given back then.
        self.servers[i] = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", self.program, place + ".image", place + ".disk"],
                                           stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True)
        wait_for("the disk of n%d" % (i + 1), 30, lambda: os.path.getsize(place + ".disk"), 0.002)
        # Without noauto_da_alloc, ext4 makes up for a sync that is missing before a rename.
        _run("mount", "-t", "ext4", "-o", "loop,noauto_da_alloc", place + ".disk", place)

    def _switch_off(self, i, draw=""):
        server = self.servers.pop(i)
        server.send_signal(signal.SIGUSR2)
        for path in (self.places[i], self.places[i] + ".disk"):     # a process that was killed lets go of its files a moment later
            wait_for("unmounting " + path, 60, lambda: _run("umount", path) == "")
        return server.communicate(draw, 60)[0]

    @contextlib.contextmanager
    def power_cut(self, nodes, rng):
        """nodes: {number: node}. The caller sends them SIGKILL inside of this. Behind it their disks are back."""
        procs = [p for node in nodes.values() for p in processes(node, "all")]
        # The next sync is mostly the log's. To strike amid the syncs of a checkpoint, half of the cuts let some flushes pass.
        flushes = rng.choice((0, rng.randint(1, FLUSHES_MAX)))
        if not flushes and rng.random() < 0.8:
            # The kernel may write any page at any time. Then it is in the disk's cache, and may or may not survive.
            signal_all(procs, signal.SIGSTOP)
            for i in nodes:
                self._write_back(i, rng)
        for i in nodes:
            self.servers[i].send_signal(signal.SIGRTMIN + flushes)
        signal_all(procs, signal.SIGCONT)
        time.sleep(rng.uniform(0, 0.05) + 0.02 * flushes)    # a sync of each node begins, and doesn't end
        draws = {i: "%d %d" % (rng.getrandbits(31), rng.choice(KEPT_PERCENT)) for i in nodes}
        try:
            yield
        finally:
            for i in nodes:
                self.servers[i].send_signal(signal.SIGUSR2)
        for node in nodes.values():
            node.kill_tree()
        for i in nodes:
            self.cuts.append(tuple(map(int, self._switch_off(i, draws[i]).split())))
            self._switch_on(i)

    def _write_back(self, i, rng):
        sync_file_range = ctypes.CDLL(None).sync_file_range
        chance = random.Random(rng.random())    # the number of files doesn't change what the seed gives next
        for folder, _, names in os.walk(self.places[i]):
            for path in (os.path.join(folder, name) for name in names):
                if os.path.isfile(path) and chance.random() < 0.8:
                    with contextlib.suppress(FileNotFoundError), open(path, "rb") as f:
                        sync_file_range(f.fileno(), ctypes.c_int64(0), ctypes.c_int64(0), WRITE_AND_WAIT)

    def fill(self, i):
        """Without writing gigabytes."""
        with open(os.path.join(self.places[i], "filler"), "wb") as f, contextlib.suppress(OSError):
            os.posix_fallocate(f.fileno(), 0, IMAGE_BYTES)

    def free(self, i):
        """No power cut may bring the filler back."""
        super().free(i)
        sync_folder(self.places[i])

    def summary(self):
        return "%d power cuts of a node; in %d of them the disk kept some of the sectors in its cache and lost others; %d sectors lost of %d" % (
            len(self.cuts), sum(0 < lost < at_risk for at_risk, lost in self.cuts), sum(lost for _, lost in self.cuts), sum(n for n, _ in self.cuts))

    def remove(self):
        for i in list(self.servers):
            self._switch_off(i)
        _run("umount", self.folder)
        shutil.rmtree(self.folder, ignore_errors=True)
