"""Damages one page in a database's files, whether or not its node runs. https://sqlite.org/fileformat2.html has the formats."""

import contextlib
import os
import struct

FILE, WAL = "db.sqlite", "db.sqlite-rqwal"
PAGE_BYTES, SECTOR_BYTES = 4096, 512
WAL_HEADER_BYTES, FRAME_HEADER_BYTES = 32, 24
SALTS = slice(16, 24)       # of the WAL's header
B_TREES = {2: "index", 10: "index", 5: "table", 13: "table"}    # by a page's first byte
PLACES = {"table": 6, "index": 3, "page 1": 2, "free": 2, "overflow": 1, "WAL": 4}
FLIP, ZEROS, STALE, MISPLACED = HARMS = ("a flipped bit", "zeros", "an older version", "another page")
SAMPLED = 256               # pages of a file


def _read(path, offset, size):
    """Empty if the file is gone."""
    with contextlib.suppress(FileNotFoundError), open(path, "rb") as f:
        return os.pread(f.fileno(), size, offset)
    return b""


def _inode(path):
    with contextlib.suppress(FileNotFoundError):
        return os.stat(path).st_ino
    return None


def _page(f, number):
    return os.pread(f.fileno(), PAGE_BYTES, (number - 1) * PAGE_BYTES)


def sample(directory, rng):
    """{page number: content}. It has the first pages, which are the roots, and the beginning of the free list."""
    with contextlib.suppress(FileNotFoundError), open(os.path.join(directory, FILE), "rb") as f:
        numbers = range(1, os.fstat(f.fileno()).st_size // PAGE_BYTES + 1)
        chosen = {*numbers[:SAMPLED // 4], *rng.sample(numbers, min(SAMPLED, len(numbers))), *_free_pages(lambda number: _page(f, number))}
        return {number: page for number in sorted(chosen) if len(page := _page(f, number)) == PAGE_BYTES}
    return {}


def _free_pages(read):
    """The first trunk of the free list, and some of its leaves."""
    trunk = int.from_bytes(read(1)[32:36], "big")
    page = read(trunk) if trunk else b""
    if len(page) < PAGE_BYTES:
        return []
    count = min(int.from_bytes(page[4:8], "big"), SAMPLED // 16)
    return [trunk, *filter(None, struct.unpack_from(">%dI" % count, page, 8))]


class Target:
    """A version of a page. older: an earlier version that differs, or None."""

    def __init__(self, place, name, offset, number, content, older):
        self.place, self.name, self.offset, self.number, self.content = place, name, offset, number, content
        self.older = older if older != content else None


def _in_file(pages, earlier):
    free = _free_pages(lambda number: pages.get(number, b""))
    return [Target("page 1" if number == 1 else "free" if number in free else B_TREES.get(page[0], "overflow"), FILE,
                   (number - 1) * PAGE_BYTES, number, page, earlier.get(number)) for number, page in pages.items()]


def _in_wal(directory):
    """The last frame of each page, among the first 8 MiB."""
    wal, frames = _read(os.path.join(directory, WAL), 0, 8 << 20), {}
    for at in range(WAL_HEADER_BYTES + FRAME_HEADER_BYTES, len(wal) - PAGE_BYTES + 1, FRAME_HEADER_BYTES + PAGE_BYTES):
        number, _, salts = struct.unpack_from(">II8s", wal, at - FRAME_HEADER_BYTES)
        if salts != wal[SALTS]:
            break
        frames[number] = Target("WAL", WAL, at, number, wal[at:at + PAGE_BYTES], frames[number].content if number in frames else None)
    return list(frames.values())


def _harmed(target, harm, others, rng):
    page = bytearray(target.content)
    if harm == FLIP:        # A page has its header at the beginning, and fills from the end.
        page[rng.choice((rng.randrange(PAGE_BYTES), rng.randrange(PAGE_BYTES - 200, PAGE_BYTES), rng.randrange(20, 120)))] ^= 1 << rng.randrange(8)
    elif harm == ZEROS:
        size = rng.choice((SECTOR_BYTES, PAGE_BYTES))
        at = rng.randrange(0, PAGE_BYTES, size)
        page[at:at + size] = bytes(size)
    else:
        page[:] = target.older if harm == STALE else rng.choice(others).content
    return bytes(page)


class DamagedPage:
    def __init__(self, directory, target, harm, content):
        self.path = os.path.join(directory, target.name)
        self.place, self.offset, self.harm, self.content = target.place, target.offset, harm, content
        self.text = "page %d (%s): %s" % (target.number, target.place, harm)
        self.identity = self._identity()

    def _identity(self):
        """Changes when the file is replaced, or the WAL restarts."""
        return _inode(self.path), self.place == "WAL" and _read(self.path, 0, WAL_HEADER_BYTES)[SALTS]

    def write(self):
        """Durably, but without syncing the rest of the file, which would hide a missing sync of the node."""
        fd = os.open(self.path, os.O_WRONLY | os.O_DSYNC)
        try:
            os.pwrite(fd, self.content, self.offset)
        finally:
            os.close(fd)

    def is_there(self):
        return self._identity() == self.identity and _read(self.path, self.offset, PAGE_BYTES) == self.content

    def may_become_right(self):
        """The node may write these very bytes: it wipes free pages, and a page can return to an earlier state."""
        return self.harm in (ZEROS, STALE)


def damage(directory, earlier, rng, spared=()):
    """earlier: a result of sample(). spared: paths and offsets. Returns a DamagedPage, or None if the files are missing or the draw has changed nothing."""
    targets, harm = _in_file(sample(directory, rng), earlier) + _in_wal(directory), rng.choice(HARMS)
    fitting = [target for target in targets if (harm != STALE or target.older) and (os.path.join(directory, target.name), target.offset) not in spared]
    places = {place: weight for place, weight in PLACES.items() if any(target.place == place for target in fitting)}
    if not places:
        return None
    place = rng.choices(list(places), list(places.values()))[0]
    target = rng.choice([target for target in fitting if target.place == place])
    page = DamagedPage(directory, target, harm, _harmed(target, harm, targets, rng))
    with contextlib.suppress(FileNotFoundError):
        if page.content != target.content:
            page.write()
            return page
    return None
