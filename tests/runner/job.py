# SPDX-License-Identifier: Apache-2.0
"""What the runner queues: a command, with what it needs and what may run beside it."""
import enum
from dataclasses import dataclass, field
from pathlib import Path

LIMIT_S = 1200  # No script may ask for more, unless its subject is a long time.


class Kind(enum.Enum):
    STEP = enum.auto()  # Only its exit status counts.
    BUILD = enum.auto()  # A step that fails on a warning too.
    TEST = enum.auto()  # Prints PASS, FAIL and SKIP lines.


class Pool(enum.Enum):
    WAITING = enum.auto()  # Scripts, which mostly wait for their cluster.
    COMPUTING = enum.auto()  # Keeps a core busy.
    ALONE = enum.auto()  # Nothing runs beside it.


@dataclass
class Job:
    name: str
    command: list[str]
    kind: Kind = Kind.TEST
    pool: Pool = Pool.COMPUTING
    after: list[str] = field(default_factory=list)  # Names of jobs that must have succeeded.
    exclusive: frozenset[str] = frozenset()  # Resources that one job at a time may use.
    limit_s: float = LIMIT_S  # Ends a job that hangs; no statement about speed.
    expected_s: float = 30
    cores: float = 1  # That it keeps busy, on average.
    priority: int = 0  # Higher ones start first.
    directory: Path | None = None  # Working directory, made if necessary.
    environment: dict[str, str] = field(default_factory=dict)  # Added to that of the runner.
    niceness: int = 0
    may_be_empty: bool = False  # A test that prints no result has not failed.
    is_partial: bool = False  # Later jobs run although it has failed.


@dataclass
class Ending:
    """How the command of a job ended."""

    status: int  # 128 + N after signal N.
    timed_out: bool
    seconds: float
    cpu_seconds: float  # Of all processes that it started, daemons too.
