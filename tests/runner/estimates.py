# SPDX-License-Identifier: Apache-2.0
"""How long a test will take and how many cores it will keep busy, by its last complete run."""
from tests.runner.catalog import SANITIZED
from tests.runner.job import Job, Pool
from tests.runner.results import Table

# Scripts compute in bursts. Also, a share that was measured on a busy machine is too low, and
# without a margin each run would start more scripts together than the one before.
MARGIN = 1.2
SANITIZED_COST = 2
UNKNOWN_LONG_S = 300


def estimate(job: Job, table: Table, cores: int) -> None:
    """Without a row the job keeps the figures that the catalog gave it."""
    if job.name.startswith("long/"):
        job.expected_s = max(job.expected_s, UNKNOWN_LONG_S)
    for name, cost in [(job.name, 1), (job.name.removeprefix(SANITIZED), SANITIZED_COST)]:
        row = table.get(name)
        if row and row.is_complete:
            cpu_seconds = cost * row.cpu_seconds
            # A script waits for the further work, too.
            job.expected_s = max(row.seconds + cpu_seconds - row.cpu_seconds, 1)
            if job.pool is Pool.WAITING:
                job.cores = min(MARGIN * cpu_seconds / job.expected_s, cores)
            return
