# SPDX-License-Identifier: Apache-2.0
"""A story: nodes and a workload, then random actions with a comparison after each, and at last a deletion."""
from cluster import STORY_LABEL
from pods import Pods

LABELS = {"app": "web"}
SELECTOR = {"matchLabels": LABELS}
ZONE = "topology.kubernetes.io/zone"


class Story:
    kind = None  # Of the workload, whose name is "web".
    node_count = 3

    def __init__(self, pair, random):
        self.pair, self.random = pair, random
        self.pods = Pods(pair, random)
        self.key = f"{self.kind} web"

    def fixed_spec(self):
        """The part of the workload's spec that no action changes."""
        return {"selector": SELECTOR}

    def settings(self):
        """The other fields of that spec, with random values."""
        raise NotImplementedError

    def actions(self):
        """Functions with their weights. One that is impossible now returns False."""
        pods = self.pods
        return {pods.start_all: 8, pods.start: 4, pods.finish_termination: 8, pods.change_readiness: 2, pods.fail: 1, pods.succeed: 0.5,
                pods.refuse: 1, pods.delete: 1, self.change_setting: 4}

    def pick(self, *choices):
        return self.random.choice(choices)

    def spec(self):
        return self.pair.items(self.kind)[self.key]["spec"]

    def template(self, version):
        container = {"name": "main", "image": f"v{version}", "ports": [{"name": "http", "containerPort": 8080 + version % 2}]}
        return {"metadata": {"labels": LABELS}, "spec": {"schedulerName": "story", "containers": [container]}}

    def change_spec(self, **fields):
        if all(self.spec().get(name) == value for name, value in fields.items()):
            return False
        self.pair.patch(self.key, {"spec": fields})
        return True

    def change_setting(self):
        name, value = self.pick(*self.settings().items())
        return self.change_spec(**{name: value})

    def change_template(self):
        return self.change_spec(template=self.template(self.pick(1, 2, 3, 4)))

    def scale(self):
        return self.change_spec(replicas=self.random.randrange(7))

    def orphan_and_adopt(self):
        spec = self.spec()
        self.pair.delete(self.key, propagationPolicy="Orphan")
        self.pair.settle()
        self.pair.create(self.kind, "web", spec=spec)
        return True

    def begin(self):
        for number in range(self.node_count):
            labels = {STORY_LABEL: self.pair.namespace, ZONE: f"zone-{number % 2}"}
            self.pair.create("Node", f"{self.pair.namespace}-node-{number}", {"labels": labels}, status={"conditions": [{"type": "Ready", "status": "True"}]})
        self.pair.settle()
        self.pair.create(self.kind, "web", spec={"template": self.template(1)} | self.fixed_spec() | self.settings())

    def act(self):
        """Takes one action. Returns False if none is possible."""
        actions = self.actions()
        while actions:
            [action] = self.random.choices(list(actions), list(actions.values()))
            if action():
                return True
            del actions[action]
        return False

    def play(self, steps):
        self.begin()
        self.pair.settle()
        for _ in range(steps):
            if self.act():
                self.pair.settle()
        self.pair.delete(self.key, propagationPolicy=self.pick("Background", "Foreground", "Orphan"))
        self.pair.settle()
