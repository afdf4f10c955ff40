# SPDX-License-Identifier: Apache-2.0
"""Stories about objects that select the pods of a workload: disruption budgets, and Services with their endpoints."""
from story import LABELS, SELECTOR, Story


class ObserverStory(Story):
    def __init__(self, pair, random):
        self.kind = random.choice(["Deployment", "StatefulSet", "ReplicaSet"])
        super().__init__(pair, random)

    def fixed_spec(self):
        if self.kind == "StatefulSet":
            return super().fixed_spec() | {"serviceName": "web", "podManagementPolicy": "Parallel"}
        return super().fixed_spec()

    def settings(self):
        return {"replicas": self.random.randint(1, 5)}

    def actions(self):
        actions = super().actions() | {self.change_setting: 2}
        if self.kind == "Deployment":
            actions[self.change_template] = 1
        if self.kind != "StatefulSet":  # It would retry a taken name after delays of its own.
            actions[self.pods.change_label] = 1
        return actions


class BudgetStory(ObserverStory):
    def budget(self):
        limits = {"minAvailable": None, "maxUnavailable": None}
        limits[self.pick(*limits)] = self.pick(0, 1, 2, 3, "0%", "30%", "50%", "100%")
        any_app = {"matchLabels": None, "matchExpressions": [{"key": "app", "operator": "Exists"}]}
        everything = {"matchLabels": None, "matchExpressions": None}
        return limits | {"selector": self.pick(SELECTOR, SELECTOR, any_app, everything, None),
                         "unhealthyPodEvictionPolicy": self.pick(None, "IfHealthyBudget", "AlwaysAllow")}

    def begin(self):
        super().begin()
        self.pair.create("PodDisruptionBudget", "web", spec=self.budget())

    def actions(self):
        return super().actions() | {self.pods.evict: 6, self.change_budget: 4}

    def change_budget(self):
        self.pair.patch("PodDisruptionBudget web", {"spec": self.budget()})
        return True


class ServiceStory(ObserverStory):
    def service(self):
        ports = [{"name": "named", "port": 80, "targetPort": "http"}, {"name": "numbered", "port": 81, "targetPort": 9000, "appProtocol": "http"},
                 {"name": "missing", "port": 82, "targetPort": "other"}, {"name": "udp", "port": 80, "targetPort": "http", "protocol": "UDP"}]
        return {"ports": self.random.sample(ports, self.random.randint(1, 3)), "publishNotReadyAddresses": self.pick(False, False, True),
                "selector": self.pick(LABELS, LABELS, LABELS, {"app": "other"}),
                "trafficDistribution": self.pick(None, "PreferClose", "PreferSameZone", "PreferSameNode")}

    def begin(self):
        super().begin()
        self.pair.create("Service", "web", spec=self.service() | {"clusterIP": self.pick(None, "None")})

    def actions(self):
        return super().actions() | {self.change_service: 5, self.label_service: 1, self.delete_slice: 1, self.pods.change_readiness: 4}

    def change_service(self):
        self.pair.patch("Service web", {"spec": dict(self.random.sample(list(self.service().items()), 2))})
        return True

    def label_service(self):
        self.pair.patch("Service web", {"metadata": {"labels": {"team": self.pick("a", "b", None)}}})
        return True

    def delete_slice(self):
        slices = self.pair.items("EndpointSlice")
        if slices:
            self.pair.delete(self.pick(*slices))
        return bool(slices)
