#!/usr/bin/env python3
"""A node encodes its configuration and its hello as 0.4.0 did.

  python3 tests/released/encodings_test.py --bin build/dev/bin

Gossip compares the hash of the configuration, so nodes of two releases agree
only if both write the same bytes. A node of 0.4.0 also uses a feature only
towards peers whose hello has it. Each node here runs without its peers, so that
nothing changes the configuration but its conversion. A hello that lacks what
0.4.0 has is refused.
"""

import json
import os
import socket
import struct
import subprocess
import sys
from pathlib import Path

from samples import FOLDER, HERE, Sample, harness

CONFIGURATIONS = ("stopped", "transfer", "votes", "founder",
                  "unfinished-0.3.0", "unfinished-0.1.1")
# A node adds what `enable-votes` and `upgrade finish` of 0.4.0 would have: the
# feature bits, and an empty section for each of the features that have one
# (docs/formats.md). upgrade_test.py checks that 0.4.0 then writes the same.
ALL_FEATURES = "4680fad0cbef3c00"
NO_VOTE = "00" * 9 + "00e0d403c0ee6d50000000"
NO_INDEXES, NO_RESTORES, NO_SCHEMAS = "0000", "00", "0000"
# By sample, in hexadecimal: its features, their replacement, the new sections.
CONVERSIONS = {
    "stopped": ("4680fac0cbef3c00", ALL_FEATURES, NO_VOTE),
    "transfer": ("4680fac0cbef3c00", ALL_FEATURES, NO_VOTE),
    "unfinished-0.3.0": ("4680fad0cb0f00", ALL_FEATURES,
                         NO_RESTORES + NO_SCHEMAS),
    "unfinished-0.1.1": ("0154", f"01{ALL_FEATURES}54",
                         NO_VOTE + NO_INDEXES + NO_RESTORES + NO_SCHEMAS)}
SCHEMA = HERE.parents[1] / "net/wire/peer.capnp"
# These differ between two starts.
OF_A_START = ("incarnation", "clientAddress", "peerAddress")


def read_varint(file):
    value = shift = 0
    while True:
        byte, = file.read(1)
        value |= (byte & 127) << shift
        shift += 7
        if byte < 128:
            return value


def stored_configuration(node):
    """docs/formats.md, "Files in a data directory"."""
    with open(Path(node.data, "CLUSTER"), "rb") as file:
        file.readline()
        for _ in ("size", "version", "incarnation"):
            read_varint(file)
        for _ in ("listen", "peer listen", "self"):
            file.read(read_varint(file))
        return file.read(read_varint(file))


def rewritten_configuration(options, archive, directory):
    """A node writes its configuration at every start."""
    absent = ("b", "c") if archive == "founder" else ()
    cluster = Sample(options, archive, directory, absent)
    first = cluster.nodes[0]
    before = Path(first.data, "CLUSTER").read_bytes()
    try:
        cluster.start(first)
    finally:
        cluster.kill_all()
    harness.require(Path(first.data, "CLUSTER").read_bytes() != before,
                    f"{archive}: the node has not written CLUSTER")
    return stored_configuration(first)


def is_converted(archive, then, now):
    features, replacement, sections = map(
        bytes.fromhex, CONVERSIONS.get(archive, ("", "", "")))
    kept = then.replace(features, replacement, 1)
    return any(now == kept[:at] + sections + kept[at:]
               for at in range(len(kept)))


def endpoint(address):
    host, port = address.split(":")
    return host, int(port)


def read_frame(connection):
    connection.settimeout(harness.limit(30))
    with connection.makefile("rb") as file:
        head = file.read(4)
        harness.require(head, "the node has closed the connection")
        count = struct.unpack("<I", head)[0] + 1
        table = file.read(4 * (count | 1))
        words = sum(struct.unpack_from(f"<{count}I", table))
        return head + table + file.read(8 * words)


def decode(frame):
    return json.loads(subprocess.run(
        ["capnp", "convert", "binary:json", SCHEMA, "PeerFrame"], input=frame,
        capture_output=True, check=True).stdout)


def without_newest_feature(frame):
    """The hello of an earlier release, which lacks bit 40 among others."""
    message = decode(frame)
    message["hello"]["features"] = str(
        int(message["hello"]["features"]) & ~(1 << 40))
    return subprocess.run(
        ["capnp", "convert", "json:binary", SCHEMA, "PeerFrame"], check=True,
        input=json.dumps(message).encode(), capture_output=True).stdout


def answer_to(node, frame):
    with socket.create_connection(endpoint(node.peer_address)) as connection:
        connection.sendall(frame)
        return decode(read_frame(connection))


def sent_hello(cluster, node, peer):
    """Starts `node`, and listens in the place of `peer`."""
    with socket.create_server(endpoint(peer.peer_address)) as listener:
        listener.settimeout(harness.limit(30))
        cluster.start(node)
        with listener.accept()[0] as connection:
            return read_frame(connection)


def hello_differences(then, now):
    for name, value in then.items():
        if name == "features":
            if lost := int(value) & ~int(now[name]):
                yield f"the hello lacks the feature bits {lost:#x}"
        # A field that was added later reads as zero.
        elif (name not in OF_A_START and value not in (0, "0")
              and now.get(name) != value):
            yield f"the hello had {name} {value}, and has {now.get(name)}"


def check_hello(options, directory):
    """n1 sends the recorded hello, and n2 accepts it."""
    recorded = (FOLDER / "encoded/hello.bin").read_bytes()
    then = decode(recorded)["hello"]
    cluster = Sample(options, "stopped", directory)
    n1, n2, _ = cluster.nodes
    try:
        now = decode(sent_hello(cluster, n1, n2))["hello"]
        yield from hello_differences(then, now)
        cluster.kill(n1)
        cluster.start(n2)
        # n2 dials the address in the hello. Both have the same length.
        moved = recorded.replace(then["peerAddress"].encode(),
                                 n1.peer_address.encode())
        refusal = answer_to(n2, without_newest_feature(moved))
        if "stop all nodes, then upgrade them" not in str(refusal):
            yield f"an earlier hello is answered with {refusal}"
        answer = answer_to(n2, moved)
        if "hello" not in answer:
            yield f"the hello of 0.4.0 is answered with {answer}"
    finally:
        cluster.kill_all()


def test(options, directory):
    for archive in CONFIGURATIONS:
        os.mkdir(f"{directory}/{archive}")
        then = (FOLDER / f"encoded/{archive}.bin").read_bytes()
        now = rewritten_configuration(options, archive,
                                      f"{directory}/{archive}")
        if not is_converted(archive, then, now):
            at = len(os.path.commonprefix([then, now]))
            yield (f"{archive}: from byte {at}, the configuration was "
                   f"{then[at:at + 40].hex()}, and is {now[at:at + 40].hex()}")
    os.mkdir(f"{directory}/hello")
    yield from check_hello(options, f"{directory}/hello")


if __name__ == "__main__":
    parser = harness.parser_of(__doc__)
    parser.add_argument("--cmake", default="cmake")
    sys.exit(harness.run("encodings", parser, test, "both are as they were"))
