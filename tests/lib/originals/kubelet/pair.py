# SPDX-License-Identifier: Apache-2.0
"""The same pod on both nodes. A story acts on both, and says when they have to agree."""
import contextlib
import shutil
import time

import accepted
import view
from nodes import AGENT, KUBELET
from twin import Twin, twins

ARRIVAL_S = 150  # For both to reach a stage.
AGREEMENT_S = 45  # From then on. Status and events arrive in steps.


class Stuck(Exception):
    """A pod has not reached a stage, so the rest of its story is void."""


class Pair:
    def __init__(self, name, runtime, slowness):
        self.name, self.runtime, self.slowness = name, runtime, slowness
        self.twins = self.kubelet, self.agent = Twin(KUBELET, name), Twin(AGENT, name)
        self.variant = ""  # What the story has chosen.
        self.schemes = None  # That of the requests, and that of the servers.
        self.spec = {}
        self.servers = contextlib.ExitStack()
        self.unexplained = {}  # By the name of the fact.
        self.reasons = set()  # Of the accepted differences.
        self.fact_count = 0

    def create(self, spec):
        self.spec = spec | {"nodeName": "@NODE@", "runtimeClassName": self.runtime}
        metadata = {"name": self.name, "labels": {"a": "1", "b.test/c": ""}, "annotations": {"note": 'two\n"lines" é\t\\'}}
        self.each(Twin.create, "pods", {"metadata": metadata, "spec": self.spec})

    def each(self, action, *arguments):
        for twin in self.twins:
            action(twin, *arguments)

    def compare(self, stage, look):
        """Returns the number of facts, and the new differences, each with its reason or None."""
        theirs, ours = look(self.kubelet), look(self.agent)
        names = (theirs.keys() | ours.keys()) - self.unexplained.keys()
        found = [accepted.Difference(self, stage, name, theirs.get(name), ours.get(name), theirs, ours)
                 for name in names if theirs.get(name) != ours.get(name)]
        return len(names), [(difference, accepted.explain(difference)) for difference in found]

    def record(self, fact_count, differences):
        self.fact_count += fact_count
        for difference, reason in differences:
            if reason:
                self.reasons.add(reason)
            else:
                self.unexplained[difference.fact] = difference

    def ticks(self, seconds):
        for _ in range(2 * seconds):
            yield
            time.sleep(self.slowness ** 0.5 / 2)

    def agree(self, stage, has_arrived):
        """The stage has to last until the story's next action."""
        for _ in self.ticks(ARRIVAL_S):
            if all(map(has_arrived, self.twins)):
                break
        for _ in self.ticks(AGREEMENT_S):
            late = [twin.node for twin in self.twins if not has_arrived(twin)]
            fact_count, differences = self.compare(stage, view.from_outside)
            if not late and all(reason for _, reason in differences):
                break
        self.record(fact_count, differences)
        if late:
            raise Stuck(f"not {stage} {' and '.join(late)}")

    def finish(self):
        self.each(Twin.delete)
        self.agree("deleted", lambda twin: twin.is_gone)
        self.record(*self.compare("inside", view.from_inside))

    def close(self):
        self.servers.close()
        for twin in self.twins:
            del twins[twin.node, self.name]
            if twin.is_gone:
                shutil.rmtree(twin.shared)
            else:
                twin.delete()
