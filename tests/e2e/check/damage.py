# SPDX-License-Identifier: Apache-2.0
"""Damages the files of a master.

  text FILE TEXT      one bit in each occurrence of the text
  from FILE TEXT      zeros from its first occurrence on
  blocks FILE TEXT    zeros in each block that has the text
  random DIR SEED     a place of any file of the store; prints what was done
"""
import random
import re
import sys
from pathlib import Path

BLOCK = 4096


def write(path, offset, content):
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(content[:path.stat().st_size - offset])


def damage_randomly(directory, rng):
    logs = sorted(directory.glob("wal-*"))
    paths = [directory / name for name in ("state.db", "state.db", "state.db-wal", "meta")] + logs[:1] + logs[-1:]
    path = rng.choice([path for path in paths if path.exists() and path.stat().st_size > 0])
    content = path.read_bytes()
    used = max(len(content.rstrip(b"\0")), 1)
    at = rng.randrange(rng.choice([0, 0, max(used - BLOCK, 0)]), used)
    other = rng.randrange(used) // BLOCK * BLOCK
    kind = rng.choice(["bit", "bit", "bit", "zeros", "zeros", "misdirected", "removed"])
    print(f"{kind} in {path} at {at} of {used}")
    if kind == "bit":
        write(path, at, bytes([content[at] ^ 1 << rng.randrange(8)]))
    elif kind == "removed":
        path.unlink()
    else:
        write(path, at // BLOCK * BLOCK, bytes(BLOCK) if kind == "zeros" else content[other:other + BLOCK])


def main(kind, path, argument):
    if kind == "random":
        damage_randomly(path, random.Random(argument))
        return
    places = [match.start() for match in re.finditer(re.escape(argument.encode()), path.read_bytes())]
    if not places:
        sys.exit(f"{path} lacks {argument}")
    for at in places:
        if kind == "blocks":
            write(path, at // BLOCK * BLOCK, bytes(BLOCK))
        else:
            write(path, at, bytes([ord(argument[0]) ^ 1]) if kind == "text" else bytes(1 << 20))


main(sys.argv[1], Path(sys.argv[2]), sys.argv[3])
