"""Releasing the idempotency records of a client that closes."""

from __future__ import annotations

import json
import time
from contextlib import suppress

from ._deadlines import DEADLINE_HEADER
from ._http import NETWORK_ERRORS, until
from ._nodes import Nodes
from ._router import Router

RELEASE_PATH = "/sequitur/release"
RELEASE_TIMEOUT = 1.0
MAX_RELEASES = 1024  # in one request


def release_streams(nodes: Nodes) -> None:
    """Release the records of the idle streams. If that fails, they expire at the ends of their streams."""
    now = nodes.clock.now()
    streams = [s for s in nodes.streams.remove_all() if s.deadline and s.end > max(now, s.deadline)]
    give_up = time.monotonic() + RELEASE_TIMEOUT
    for start in range(0, len(streams), MAX_RELEASES):
        batch = streams[start:start + MAX_RELEASES]
        headers = {DEADLINE_HEADER: str(max(s.deadline for s in batch))}
        release = {"streams": [{"key": s.last_key, "slot": s.slot, "checksum": str(s.checksum)} for s in batch]}
        _send(nodes, headers, json.dumps(release).encode(), give_up)


def _send(nodes: Nodes, headers: dict[str, str], body: bytes, give_up: float) -> None:
    """Try each node once, until one has accepted the release."""
    route = Router(nodes)
    while (node := route.next()) and (left := give_up - time.monotonic()) > 0:
        with suppress(*NETWORK_ERRORS):
            with nodes.send(node, "POST", RELEASE_PATH, headers, body, left, until(give_up)) as response:
                response.read()
            if response.status < 500:
                return
