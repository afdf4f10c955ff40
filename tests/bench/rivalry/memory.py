# SPDX-License-Identifier: Apache-2.0
"""The PSS that processes would have with a kernel of their own.

The kernel's figure divides the pages of a library among all machines and the host, so the pages are counted here.
"""
import array
import collections
import contextlib
import mmap
import os
import re
from pathlib import Path

# An entry of /proc/PID/pagemap.
ENTRY_BYTES = 8
PRESENT = 1 << 63
OF_FILE = 1 << 61
FRAME = (1 << 55) - 1

PAGE_MIB = mmap.PAGESIZE / 2**20
MAPPING = re.compile(r"^([0-9a-f]+)-([0-9a-f]+) .*?^Rss: +(\d+)", re.MULTILINE | re.DOTALL)


def resident_pages(pid):
    pages = set()
    with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(f"/proc/{pid}/pagemap", "rb") as pagemap:
        for *bounds, resident in MAPPING.findall(Path(f"/proc/{pid}/smaps").read_text()):
            if int(resident) == 0:
                continue
            first, end = (int(address, 16) // mmap.PAGESIZE for address in bounds)
            entries = array.array("Q", os.pread(pagemap.fileno(), (end - first) * ENTRY_BYTES, first * ENTRY_BYTES))
            pages.update(entry & (FRAME | OF_FILE) for entry in entries if entry & PRESENT)
    if 0 in pages:
        raise PermissionError("the kernel hides the numbers of page frames")
    return pages


def share_out(pids):
    """Yields each process with its share in MiB."""
    pages_of = {pid: resident_pages(pid) for pid in pids}
    users = collections.Counter(page for pages in pages_of.values() for page in pages)
    for pid, pages in pages_of.items():
        yield pid, {"memory": sum(PAGE_MIB / users[page] for page in pages),
                    "anonymous": sum(PAGE_MIB / users[page] for page in pages if not page & OF_FILE)}
