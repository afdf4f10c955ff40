# SPDX-License-Identifier: Apache-2.0
"""The parts of bench-rival. Each measurement takes a cluster of tests/lib/rival, and returns figures by the keys of report.py."""
