# SPDX-License-Identifier: Apache-2.0
"""What happens to a pair of pods until its deletion. `play` gets the pair, whose variant is set, and random numbers."""
import collections

from . import handlers, lives, obstacles, processes

Story = collections.namedtuple("Story", "name weight play variants")
STORIES = [
    Story("process", 16, processes.observe, ["alone", "alone", "exec", "hooks", "probe", "init", "sidecar", "debug"]),
    Story("resize", 1, processes.resize, list(processes.RESIZES)),
    Story("probe", 7, handlers.http_probe, handlers.HTTP_SERVERS),
    Story("hook", 6, handlers.http_hook, handlers.HTTP_SERVERS),
    Story("grpc", 1, handlers.grpc_probe, handlers.GRPC_SERVERS),
    Story("action", 2, handlers.other_action, handlers.ACTION_USES),
    Story("end", 2, lives.end, list(lives.ENDS)),
    Story("life", 3, lives.live, list(lives.LIVES)),
    Story("obstacle", 3, obstacles.meet, list(obstacles.OBSTACLES)),
]
