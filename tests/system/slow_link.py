"""A TCP relay on loopback that behaves like a site's long, thin or broken uplink. Needs no root.

    with SlowLink(round_trip_ms=600, bytes_per_s=125_000) as link:
        replica = link.replica(case, "r1", voters)      # its Raft traffic crosses the link, whichever side dials
        link.cut()
        link.heal()

A link has a loopback address of its own, and relays each routed port to the same port of 127.0.0.1. A program that runs under
`link.prefix` makes all of its connections to 127.0.0.1 through the link. The test's own requests never cross it.
"""

import asyncio
import contextlib
import functools
import itertools
import os
import socket
import subprocess
import sys
import tempfile
import threading
import time
import types

from rqnode import HOST, free_port

PACKET_BYTES = 4096             # a thin link serves its connections in turn, so many bytes each
BUFFER_BYTES = 65536
_numbers = itertools.count()


@functools.cache
def _library():
    """Returns the directory, which lives as long as this process, and the path of slow_link.c's library in it."""
    directory = tempfile.TemporaryDirectory(prefix="rqlink-")
    os.chmod(directory.name, 0o755)
    path = os.path.join(directory.name, "slow_link.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", path, os.path.splitext(os.path.abspath(__file__))[0] + ".c", "-ldl"], check=True)
    return directory, path


class SlowLink:
    """round_trip_ms and bytes_per_s (0: unlimited; shared by all connections and both directions) may be changed at any time.
    `carried` counts the bytes of both directions, without TCP and IP headers. `segments` counts the reads that brought them.
    `dialed` has the monotonic time of each connection attempt. These attributes may also be set at any time:

    connection_bytes    a function that returns after how many bytes the next connection ends
    stall_at            the link stalls once, when `carried` reaches this number
    on_request          a function that is given all bytes from the side that dialed
    """

    def __init__(self, round_trip_ms=0, bytes_per_s=0):
        self.round_trip_ms, self.bytes_per_s = round_trip_ms, bytes_per_s
        self.host = "127.77.0.%d" % (next(_numbers) % 250 + 1)
        self.carried = self.segments = 0
        self.dialed = []
        self.connection_bytes = self.stall_at = self.on_request = None
        self._source = HOST
        self._busy_until = 0.0
        self._refuses = False
        self._flows = asyncio.Event()
        self._flows.set()
        self._servers, self._writers = {}, set()
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    @property
    def prefix(self):
        """Words to put before a command. The program then reaches only the routed ports of 127.0.0.1."""
        return ["env", "LD_PRELOAD=" + _library()[1], "SLOW_LINK_HOST=" + self.host, "ASAN_OPTIONS=verify_asan_link_order=0"]

    @property
    def is_stalled(self):
        return not self._flows.is_set()

    def route(self, port):
        """Relays this port. Returns the address that leads to it across the link."""
        if port not in self._servers:
            self._servers[port] = self._call(self._listen(port))
        return "%s:%d" % (self.host, port)

    def replica(self, case, name, members, *flags, start=True, voter=False):
        """A read replica (or a far voter) of a cases.Case, which joins `members`. Route the Raft ports of later members yourself."""
        ports = free_port(), free_port()
        for member in members:
            self.route(member.raft_port)
        return case.node(name, "-raft-adv-addr", self.route(ports[1]), "-join", ",".join(m.raft_address() for m in members),
                         *([] if voter else ["-raft-non-voter"]), *flags, start=start, ports=ports, prefix=self.prefix)

    def cut(self):
        """Resets all connections, and each new one."""
        self._call(self._set(refuses=True, flows=True))

    def stall(self):
        """Carries nothing and tells nobody, as when packets vanish. The connections continue after heal()."""
        self._call(self._set(refuses=False, flows=False))

    def heal(self, new_address=False):
        """new_address: later connections come from another IP address, as after a NAT gateway has restarted."""
        if new_address:
            self._source = "127.78.0.%d" % (next(_numbers) % 250 + 1)
        self._call(self._set(refuses=False, flows=True))

    def close(self):
        self._call(self._end())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    def _call(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop).result()

    async def _set(self, refuses, flows):
        self._refuses = refuses
        if refuses:
            for writer in self._writers:
                writer.transport.abort()
        if flows:
            self._flows.set()
        else:
            self._flows.clear()

    async def _end(self):
        for server in self._servers.values():
            server.close()
        await self._set(refuses=True, flows=True)
        while tasks := asyncio.all_tasks() - {asyncio.current_task()}:
            await asyncio.wait(tasks)

    async def _listen(self, port):
        server = await asyncio.start_server(functools.partial(self._serve, port), self.host, port, limit=2 * PACKET_BYTES)
        server.sockets[0].setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, BUFFER_BYTES)
        return server

    async def _serve(self, port, reader, writer):
        ends = {writer}
        self.dialed.append(time.monotonic())
        with contextlib.suppress(OSError):
            await self._flows.wait()
            far_reader, far_writer = await asyncio.open_connection(HOST, port, limit=2 * PACKET_BYTES, local_addr=(self._source, 0))
            ends.add(far_writer)
            if not self._refuses:
                self._writers |= ends
                budget = types.SimpleNamespace(bytes=self.connection_bytes() if self.connection_bytes else sys.maxsize)
                await asyncio.gather(self._carry(reader, far_writer, budget, True), self._carry(far_reader, writer, budget, False))
        self._writers -= ends
        for end in ends:
            end.transport.abort()

    async def _carry(self, reader, writer, budget, is_request):
        on_the_way = asyncio.Queue()
        delivery = asyncio.create_task(self._deliver(on_the_way, writer))
        with contextlib.suppress(OSError):
            while (data := await reader.read(PACKET_BYTES if self.bytes_per_s else BUFFER_BYTES)) and not writer.is_closing():
                await self._flows.wait()
                if self.bytes_per_s:
                    self._busy_until = max(self._busy_until, time.monotonic() - 0.05) + len(data) / self.bytes_per_s
                    await asyncio.sleep(self._busy_until - time.monotonic())
                data = data[:budget.bytes]
                budget.bytes -= len(data)
                self.carried += len(data)
                self.segments += 1
                on_the_way.put_nowait((time.monotonic() + self.round_trip_ms / 2000, data))
                if is_request and self.on_request:
                    self.on_request(data)
                if self.stall_at is not None and self.carried >= self.stall_at:
                    self.stall_at = None
                    while not on_the_way.empty() and not delivery.done():   # what has been counted arrives
                        await asyncio.sleep(0.001)
                    await asyncio.sleep(0.001)
                    self._flows.clear()
                if budget.bytes == 0:
                    break
        on_the_way.put_nowait(None)
        await delivery

    async def _deliver(self, on_the_way, writer):
        with contextlib.suppress(OSError):
            while (packet := await on_the_way.get()) is not None and not writer.is_closing():
                await asyncio.sleep(packet[0] - time.monotonic())
                await self._flows.wait()
                writer.write(packet[1])
                await writer.drain()
            await self._flows.wait()
        writer.close()
        with contextlib.suppress(OSError):
            await writer.wait_closed()
