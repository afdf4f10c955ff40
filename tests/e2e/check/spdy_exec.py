#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""spdy_exec.py LAB PATH STREAM...: requests an exec over SPDY, opens exactly these streams, and prints what comes on stdout."""
import struct
import sys
import zlib

from script import Api

SYN_STREAM = 0x80030001
LENGTH_MASK = 0xFFFFFF


def open_stream(compressor, number, name):
    header = struct.pack(">I", 1) + b"".join(struct.pack(">I", len(text)) + text for text in (b"streamtype", name.encode()))
    payload = struct.pack(">I6x", number) + compressor.compress(header) + compressor.flush(zlib.Z_SYNC_FLUSH)
    return struct.pack(">II", SYN_STREAM, len(payload)) + payload


def main(lab, path, *names):
    connection = Api(lab).begin("POST", path, Connection="Upgrade", Upgrade="SPDY/3.1", X_Stream_Protocol_Version="v4.channel.k8s.io")
    answer = connection.sock.makefile("rb")
    while answer.readline().strip():
        pass
    numbers = {name: 2 * index + 1 for index, name in enumerate(names)}
    compressor = zlib.compressobj()
    connection.sock.sendall(b"".join(open_stream(compressor, number, name) for name, number in numbers.items()))
    while head := answer.read(8):
        stream, flags_and_length = struct.unpack(">II", head)
        data = answer.read(flags_and_length & LENGTH_MASK)
        if stream == numbers["stdout"]:
            sys.stdout.buffer.write(data)
            if flags_and_length > LENGTH_MASK:
                return


if __name__ == "__main__":
    main(*sys.argv[1:])
