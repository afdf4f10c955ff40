# SPDX-License-Identifier: Apache-2.0
"""team.py KUBECONFIG SECONDS: stores odd objects in the namespace of a kubeconfig, beside another test.

It judges nothing and outlasts masters that are away. It fails only if it could store no object. Give the namespace a quota of pods."""
import collections
import contextlib
import itertools
import json
import os
import random
import signal
import sys
import time

from cases import MODES, Case, Generator
from cluster import Finding
from member import Member
from objects import force_deletion

KEPT_S = 75  # Health checks ignore an object in its first minute.
CASE_S = 3  # At least, which bounds the number of stored cases.
CALLS_EVERY = 10


class TimeIsUp(Exception):
    pass


def on_alarm(*_):
    raise TimeIsUp


class TeamCase(Case):
    MODES_OF_ALL = ()

    def create_namespace(self):
        self.namespace = self.cluster.namespace

    def delete(self):
        self.delete_copies()
        for o in self.objects:
            force_deletion(self.cluster, o.path)


class Team(Generator):
    def __init__(self, member):
        super().__init__(member)
        self.seed = int(os.environ.get("SEED", 1))
        groups = {name: [text for text in texts if self.may_create(json.loads(text))] for name, texts in self.groups.items()}
        self.groups = {name: texts for name, texts in groups.items() if texts}

    def may_create(self, content):
        kind = self.schemas.kinds.get((content["apiVersion"], content["kind"]))
        if kind is None or not kind.namespaced or "as" in content:
            return False
        return self.cluster.may(verb="create", namespace=self.cluster.namespace, group=content["apiVersion"].rpartition("/")[0], resource=kind.plural)

    def run_case(self, number, kept):
        chance = random.Random(f"{self.seed} {number}")
        case = TeamCase(self, number, chance.choice(list(self.groups)), chance.choice((*MODES, "many", "many")), 0)
        kept.append((time.monotonic(), case))
        case.store()
        case.use()
        if number % CALLS_EVERY == CALLS_EVERY // 2 and case.objects:
            self.calls.call_all(self.cluster, case.objects, chance)


def main():
    sys.setrecursionlimit(10000)
    member, team, kept, stored = Member(sys.argv[1]), None, collections.deque(), 0
    signal.signal(signal.SIGALRM, on_alarm)
    signal.signal(signal.SIGTERM, on_alarm)
    signal.alarm(int(sys.argv[2]))
    with contextlib.suppress(TimeIsUp):
        for number in itertools.count():
            began = time.monotonic()
            try:
                team = team or Team(member)
                while kept and began > kept[0][0] + KEPT_S:
                    kept[0][1].delete()
                    stored += len(kept.popleft()[1].objects)
                team.run_case(number, kept)
            except Finding as finding:
                print(f"# case {number}: {finding}")
            time.sleep(max(began + CASE_S - time.monotonic(), 0))
    signal.alarm(0)
    member.connection.close()
    stored += sum(len(case.objects) for _, case in kept)
    with contextlib.suppress(Finding):
        for _, case in kept:
            case.delete()
    print(f"# {stored} objects; responses: {dict(sorted(member.statuses.items()))}; gRPC: {dict(member.codes)}")
    return stored == 0


if __name__ == "__main__":
    sys.exit(main())
