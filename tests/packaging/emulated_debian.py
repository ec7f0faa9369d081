"""Debian 12 for arm64 under QEMU, with Debian's kernel and systemd. The machine has no network device."""

import contextlib
import hashlib
import pathlib
import socket
import subprocess
import tempfile

from artifacts import HOUR, ROOT
from machines import Failure, run

COMMAND_SECONDS = 1200
FASTER_KERNEL = "mitigations=off cryptomgr.notests norandmaps init_on_alloc=0 audit=0 lsm=yama"  # seccomp is unaffected

# The packages are extracted and recorded as installed, because their maintainer scripts take minutes under emulation.
# MAKE_BASE and systemd's first boot do the little configuration that is needed.
RECORD_PACKAGES = r"""
mkdir -p "$1/var/lib/dpkg/info" && cd "$1/var/lib/dpkg" || exit 1
for deb in ../../cache/apt/archives/*.deb; do
  dpkg-deb -f "$deb" && printf 'Status: install ok installed\n\n' && touch "info/$(dpkg-deb -f "$deb" Package).list" || exit 1
done >status
"""

MAKE_BASE = r"""
. "$0/packaging/build-deps.sh"
cd "$1"
debian_sources | mmdebstrap --quiet --variant=extract --architectures=arm64 \
  --aptopt='Acquire::Check-Valid-Until "false"' --aptopt='Acquire::Check-Date "false"' \
  --include='?essential' --include="apt,mawk,mount,usr-is-merged,systemd-sysv,dbus,busybox-static,linux-image-cloud-arm64,$2" \
  --setup-hook='for d in bin sbin lib; do mkdir -p "$1/usr/$d" && ln -s "usr/$d" "$1/$d"; done' --extract-hook="$3" bookworm tree -

mv tree/boot/vmlinuz-* base/kernel
mkdir -p initrd/{dev,sysroot}
cp tree/bin/busybox initrd
(cd tree && find lib/modules -name 'virtio*.ko' -exec cp --parents -t ../initrd {} +)
cat >initrd/init <<END
#!/busybox sh
set -e
/busybox depmod
/busybox modprobe -a virtio_mmio virtio_blk virtio_console
/busybox mount -t devtmpfs dev /dev
/busybox mount -t ext4 /dev/vda /sysroot
/busybox mount -t ext4 /dev/vdb /sysroot/srv
exec /busybox switch_root /sysroot /sbin/init
END
chmod +x initrd/init
(cd initrd && find . | cpio --quiet -o -H newc) >base/initrd

cd tree
rm -rf etc/apt/sources.list{,.d/*} var/cache/apt/archives/*.deb lib/modules usr/share/{doc,locale,man}/*
for file in passwd group; do cp "usr/share/base-passwd/$file.master" "etc/$file"; done
cp usr/share/libc-bin/nsswitch.conf etc
rm -r var/run && ln -s /run var/run
mkdir srv
ln -s mawk usr/bin/awk
echo rq-test >etc/hostname
echo '127.0.0.1 localhost rq-test' >etc/hosts
: >etc/machine-id
cat >usr/sbin/test-shell <<'END'
#!/bin/bash
# Commands, their output and their exit codes each end with a NUL.
exec <>"$(echo /dev/vport*)" >&0
while IFS= read -rd '' command; do
  (set -eo pipefail; eval "$command") </dev/null 2>&1
  printf '\0%d\0' $?
done
END
chmod +x usr/sbin/test-shell
mkdir -p etc/systemd/system/multi-user.target.wants
printf '[Service]\nExecStart=/usr/sbin/test-shell\n' >etc/systemd/system/test-shell.service
ln -s ../test-shell.service etc/systemd/system/multi-user.target.wants
# Each process costs about a second, and generators run on every daemon-reload.
rm lib/systemd/system-generators/*
for unit in {getty,timers}.target systemd-udevd-{control,kernel}.socket {dev-hugepages,sys-kernel-debug,sys-kernel-tracing}.mount modprobe@.service \
  systemd-{udevd,udev-trigger,logind,modules-load,remount-fs,random-seed,journal-flush,journal-catalog-update,update-utmp,update-done}.service; do
  ln -s /dev/null "etc/systemd/system/$unit"
done
mke2fs -q -t ext4 -d . ../base/disk 4G
"""


def base_system(trees, packages):
    """The directory with the kernel, the initrd and the root disk. It is kept in trees between runs."""
    include = ",".join(packages)
    base = pathlib.Path(trees).resolve() / ("arm64-" + hashlib.sha256((MAKE_BASE + RECORD_PACKAGES + include).encode()).hexdigest()[:12])
    if not base.exists():
        base.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=base.parent) as work:
            partial = pathlib.Path(work, "base")
            partial.mkdir()
            run("bash", "-eo", "pipefail", "-c", MAKE_BASE, str(ROOT), work, include, RECORD_PACKAGES, timeout=HOUR)
            partial.rename(base)
    return base


class Shell:
    """Runs bash commands as root in the machine, with errexit and pipefail, and returns their output."""

    def __init__(self, port):
        self.port = port
        port.settimeout(COMMAND_SECONDS)

    def __call__(self, command, check=True):
        response = b""
        try:
            self.port.sendall(command.encode() + b"\0")
            while response.count(b"\0") < 2:
                chunk = self.port.recv(65536)
                if not chunk:
                    raise ConnectionError("the machine has stopped")
                response += chunk
        except OSError as e:
            self.port.close()  # a late response would be mistaken for the next command's
            raise Failure("%s: %s\n%s" % (command, e, response[-3000:].decode(errors="replace"))) from e
        output, code, _ = response.decode(errors="replace").split("\0")
        if check and code != "0":
            raise Failure("%s: exit code %s\n%s" % (command, code, output[-3000:]))
        return output


@contextlib.contextmanager
def booted(base, files, work):
    """The Shell of a machine that has a copy of the directory files as /srv. All writes to its disks are discarded."""
    disk, log = work / "srv.disk", work / "console.log"
    run("mke2fs", "-q", "-t", "ext4", "-d", str(files), str(disk), "4G")
    ours, theirs = socket.socketpair()
    command = ["qemu-system-aarch64", "-nodefaults", "-nic", "none", "-display", "none", "-serial", "stdio", "-no-reboot", "-snapshot",
               "-machine", "virt", "-cpu", "cortex-a72", "-m", "1G", "-kernel", base / "kernel", "-initrd", base / "initrd",
               "-append", "console=ttyAMA0 quiet panic=-1 systemd.default_timeout_start_sec=600 " + FASTER_KERNEL,
               "-chardev", "socket,id=shell,fd=%d" % theirs.fileno(), "-device", "virtio-serial-device", "-device", "virtserialport,chardev=shell"]
    for name, path in (("vdb", disk), ("vda", base / "disk")):  # the kernel finds them in reverse order
        command += ["-drive", "if=none,format=raw,id=%s,file=%s" % (name, path), "-device", "virtio-blk-device,drive=" + name]
    with theirs, log.open("w") as console:
        qemu = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=console, stderr=console, pass_fds=[theirs.fileno()])
    sh = Shell(ours)
    try:
        sh("systemctl is-system-running --wait || { systemctl --failed; false; }")
        yield sh
    except Failure:
        print(log.read_text(errors="replace")[-3000:])
        with contextlib.suppress(Failure):
            print(sh("journalctl -n 60"))
        raise
    finally:
        qemu.kill()
        qemu.wait()
        ours.close()
