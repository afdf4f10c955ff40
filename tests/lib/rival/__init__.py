# SPDX-License-Identifier: Apache-2.0
"""Whole clusters of k0s or Tripod, on machines made of namespaces in a network without a way out."""
from .k0s import K0s
from .machine import Machine
from .site import REGISTRY, Site, confine_self
from .tripod import Tripod
from .waiting import wait_for

__all__ = ["REGISTRY", "K0s", "Machine", "Site", "Tripod", "confine_self", "wait_for"]
