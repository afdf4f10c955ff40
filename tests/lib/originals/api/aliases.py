# SPDX-License-Identifier: Apache-2.0
"""What each server chooses itself: UIDs, revisions, times, addresses and ports. Stories see the same aliases for both."""
import json
import re

import trees

UID = re.compile(r"-[0-9a-f]{4}-4[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}")  # Without its first part, it is found much faster.
UID_ALIAS = "00000000-0000-0000-0000-000000000000"
RECENT_TIME = re.compile(r'"2(?!020)\d{3}-\d\d-\d\dT[\d:.]+Z')  # The times of stories are in 2020.
TIME_ALIAS = '"2020-12-01T00:00:00'
REVISION = re.compile(r'"resourceVersion": ?"\d{2,}"')
REVISION_ALIAS = "99999999"
ALLOCATED = re.compile(r'"10\.0\.0\.\d+"|(?<=odePort":)3[0-2]\d{3}\b')
STATIC = ('"10.0.0.9"', "30009")  # Servers allocate low addresses and ports last, so examples can ask for them.


def compact(content):
    return json.dumps(content, separators=(",", ":"))


def time_alias(match):
    return TIME_ALIAS + (".000000Z" if "." in match[0] else "Z")


class Aliases:
    """For one server and one story."""

    def __init__(self):
        self.uid, self.revision = UID_ALIAS, "1"
        self.allocated = {}  # The aliases of what the stored object has. They stay, so that a new allocation is noticed.

    def name_allocations(self, text):
        names = {}
        for value in ALLOCATED.findall(text) if '"Service' in text else ():
            if value not in names and value not in STATIC:
                form = '"10.0.99.%d"' if value.startswith('"') else "39%03d"
                taken = {*names.values(), *self.allocated.values()}
                names[value] = self.allocated.get(value) or next(form % n for n in range(100, 255) if form % n not in taken)
        return names

    def remember(self, text):
        """Takes the values of the stored object."""
        content = json.loads(text)
        self.uid = trees.get(content, "metadata", "uid") or UID_ALIAS
        self.revision = trees.get(content, "metadata", "resourceVersion") or "1"
        self.allocated = self.name_allocations(text)

    def hide(self, text):
        if names := self.name_allocations(text):
            text = ALLOCATED.sub(lambda match: names.get(match[0], match[0]), text)
        for uid in {text[match.start() - 8:match.end()] for match in UID.finditer(text)}:
            text = text.replace(uid, UID_ALIAS)
        text = REVISION.sub(f'"resourceVersion":"{REVISION_ALIAS}"', text)
        return RECENT_TIME.sub(time_alias, text)

    def reveal(self, text):
        for value, alias in self.allocated.items():
            text = text.replace(alias, value)
        return text.replace(UID_ALIAS, self.uid).replace(f'"{REVISION_ALIAS}"', f'"{self.revision}"')
