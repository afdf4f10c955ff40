# SPDX-License-Identifier: Apache-2.0
"""For tests/e2e/long/install/moving-in."""
