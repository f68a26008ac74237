"""A wide-area network on loopback, without root, namespaces or netem.

One process runs a TCP proxy in front of each node's peer port. Peers speak
plaintext, so the first frame of a connection names the caller and its region.
The proxy delays bytes between regions by half the round trip in each direction,
counts all bytes, and can cut a region off. Client traffic bypasses it.

Bandwidth limits, packet loss, TCP's handshake and slow start are not modelled.
A connection to a dead node is accepted and closed instead of being refused.
"""

import asyncio
import collections
import json
import struct
import subprocess
import sys
from typing import Any, NamedTuple, Optional, cast

HOST = "127.0.0.1"
# In transit on one connection: enough for 800 MB/s at a round trip of 80 ms.
QUEUE_BYTES_MAX = 32 << 20
# Positions in the pointer section of Hello (net/wire/peer.capnp).
NAME_POINTER = 3
REGION_POINTER = 6
WORD = 8

# Bytes delivered, by the names of the sender and the receiver.
Traffic = collections.Counter[tuple[str, str]]


class Peer(NamedTuple):
    name: str
    region: str


def caller_of(frame: bytes) -> Optional[Peer]:
    """The sender of a Hello, or None while the frame is incomplete."""
    if len(frame) < WORD:
        return None
    further_segments, words = struct.unpack_from("<II", frame)
    if further_segments:
        raise ValueError("expected a plaintext Hello in one segment")
    if len(frame) < WORD * (1 + words):
        return None

    def follow(pointer: int) -> tuple[int, int]:
        offset, size = struct.unpack_from("<iI", frame, pointer)
        return pointer + WORD * (1 + (offset >> 2)), size

    def pointer_section(pointer: int) -> int:
        start, size = follow(pointer)
        return start + WORD * (size & 0xffff)

    def text(index: int) -> str:
        hello = pointer_section(pointer_section(WORD))
        start, size = follow(hello + WORD * index)
        return frame[start:start + (size >> 3)].rstrip(b"\0").decode()

    return Peer(text(NAME_POINTER), text(REGION_POINTER))


class End(asyncio.Protocol):
    """The proxy's socket to one node, with that node's bytes in transit."""

    transport: asyncio.Transport

    def __init__(self, proxy: "Proxy", peer: Peer) -> None:
        self.proxy = proxy
        self.peer = peer
        self.other: Optional[End] = None
        # Chunks with their send times. An empty chunk ends the stream.
        self.queue: collections.deque[tuple[float, bytes]] = collections.deque()
        self.queue_bytes = 0
        self.timer: Optional[asyncio.TimerHandle] = None
        self.writable = True

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self.queue.append((self.proxy.loop.time(), data))
        self.queue_bytes += len(data)
        if self.queue_bytes > QUEUE_BYTES_MAX:
            self.transport.pause_reading()
        self.deliver()

    def connection_lost(self, error: Optional[Exception]) -> None:
        self.queue.append((self.proxy.loop.time(), b""))
        self.deliver()

    def pause_writing(self) -> None:
        self.writable = False

    def resume_writing(self) -> None:
        self.writable = True
        if self.other:
            self.proxy.loop.call_soon(self.other.deliver)

    def on_timer(self) -> None:
        self.timer = None
        self.deliver()

    def deliver(self) -> None:
        """Forwards the chunks that are due, and schedules the next one."""
        proxy, other = self.proxy, self.other
        if self.timer or not other:
            return
        if proxy.separates(self.peer, other.peer):
            self.transport.pause_reading()
            proxy.stalled.add(self)
            return
        delay = 0 if self.peer.region == other.peer.region else proxy.delay
        while self.queue and other.writable:
            sent, data = self.queue[0]
            if sent + delay > proxy.loop.time():
                self.timer = proxy.loop.call_at(sent + delay, self.on_timer)
                break
            self.queue.popleft()
            self.queue_bytes -= len(data)
            if not data:
                other.transport.close()
            elif not other.transport.is_closing():
                other.transport.write(data)
                proxy.delivered[self.peer.name, other.peer.name] += len(data)
        if self.queue_bytes <= QUEUE_BYTES_MAX:
            self.transport.resume_reading()


class CallerEnd(End):
    """An accepted socket. Its Hello starts the connection to the callee."""

    def __init__(self, proxy: "Proxy", callee: Peer, port: int) -> None:
        super().__init__(proxy, Peer("", ""))
        self.callee = callee
        self.port = port
        self.dialling: Optional[asyncio.Task[None]] = None

    def data_received(self, data: bytes) -> None:
        super().data_received(data)
        if self.dialling:
            return
        if caller := caller_of(b"".join(chunk for _, chunk in self.queue)):
            self.peer = caller
            self.dialling = asyncio.create_task(self.dial())

    async def dial(self) -> None:
        while self.proxy.separates(self.peer, self.callee):
            await self.proxy.healed.wait()
        if self.transport.is_closing():
            return  # The caller gave up, so the callee never hears of it.
        callee = End(self.proxy, self.callee)
        callee.other = self
        try:
            await self.proxy.loop.create_connection(lambda: callee, HOST,
                                                    self.port)
        except OSError:
            self.transport.close()
            return
        self.other = callee
        self.deliver()


class Proxy:
    """The state of the proxy process. Its coroutines are Wan's commands."""

    def __init__(self, round_trip_ms: float) -> None:
        self.loop = asyncio.get_running_loop()
        self.delay = round_trip_ms / 2000
        self.delivered: Traffic = collections.Counter()
        self.cut_off: set[str] = set()
        self.stalled: set[End] = set()
        self.healed = asyncio.Event()

    def separates(self, one: Peer, other: Peer) -> bool:
        return one.region != other.region and (
            one.region in self.cut_off or other.region in self.cut_off)

    async def add(self, name: str, region: str, advertised_port: int,
                  listen_port: int) -> None:
        await self.loop.create_server(
            lambda: CallerEnd(self, Peer(name, region), listen_port),
            HOST, advertised_port)

    async def cut(self, region: str) -> None:
        self.cut_off.add(region)
        self.healed.clear()

    async def heal(self) -> None:
        self.cut_off.clear()
        self.healed.set()
        while self.stalled:
            self.stalled.pop().deliver()

    async def traffic(self) -> list[tuple[tuple[str, str], int]]:
        return list(self.delivered.items())


async def serve(round_trip_ms: float) -> None:
    """Ends with its standard input, and therefore with its parent."""
    proxy = Proxy(round_trip_ms)
    while line := await asyncio.to_thread(sys.stdin.readline):
        command, *arguments = json.loads(line)
        print(json.dumps(await getattr(proxy, command)(*arguments)), flush=True)


class Wan:
    """Starts and controls the proxy process. Use it from one thread."""

    def __init__(self, round_trip_ms: float) -> None:
        self.process = subprocess.Popen(
            [sys.executable, __file__, str(round_trip_ms)], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()

    def add(self, peer: Peer, *, advertised_port: int,
            listen_port: int) -> None:
        self._call("add", *peer, advertised_port, listen_port)

    def cut(self, region: str) -> None:
        """Bytes and new connections to and from `region` stall silently."""
        self._call("cut", region)

    def heal(self) -> None:
        self._call("heal")

    def traffic(self) -> Traffic:
        """Totals since the start; subtract two of them for an interval."""
        return collections.Counter({
            (sender, receiver): count
            for (sender, receiver), count in self._call("traffic")})

    def _call(self, *command: object) -> Any:
        assert self.process.stdin and self.process.stdout
        print(json.dumps(command), file=self.process.stdin, flush=True)
        if not (reply := self.process.stdout.readline()):
            raise RuntimeError(f"the WAN proxy ended during {command}")
        return json.loads(reply)


if __name__ == "__main__":
    asyncio.run(serve(float(sys.argv[1])))
