"""The attempts of one write: which of them have its id, and for how long it is repeated."""

from __future__ import annotations

import math
import secrets
import time
from datetime import datetime, timezone
from urllib.parse import urlencode

from ._nodes import Node, Nodes
from ._request import Answer, Request

LATE_AFTER = 2.0  # a write that is so many seconds on its way must not be made
SETTLE_TIME = 1.0  # a write that a node has forwarded is made within this time, or never
ALONE_WINDOW = 60.0  # the store keeps the id of a write with w=1 no longer
GONE_AFTER = 10.0  # a quorum that is missed for so long is gone
IDLESS_TIME = 5.0  # writes go without ids after a member of an earlier release has refused one


class Once:
    def __init__(self, nodes: Nodes, request: Request) -> None:
        self.doubt = False  # an attempt may have been made
        self.end = math.inf  # of the repetitions
        self.settled = -math.inf  # by then each attempt is made, or never will be
        self.alone = False  # the last attempt had the id and w=1
        self._nodes, self._request = nodes, request
        self._id = secrets.token_urlsafe(16) if request.id is True else request.id or ""
        self._window = 0.0  # for which the id of the last attempt is kept; 0: it had none
        self._sent = 0.0  # when the last attempt was
        self._hoped = math.inf  # when a quorum last seemed to be there, once there is doubt

    @property
    def _bound(self) -> bool:
        """The write may be known by its id. The caller may have sent an own id before."""
        return self.doubt or isinstance(self._request.id, str)

    def objection(self, node: Node) -> str:
        """Say why a node must not get the write; "" if it may."""
        if node.earlier and (self._bound or self._request.method == "POST"):
            return "it runs a release before 0.4.0, which knows no such write; update it"
        if self._bound and not (self._id and node.window):
            return "it tells of no window for repetitions"
        return ""

    def attempt(self, node: Node) -> tuple[str, dict[str, str]]:
        """Return the path and the further headers of the next attempt."""
        request, self._sent = self._request, time.monotonic()
        simple = request.method != "POST" and not self._bound
        idless = not self._id or simple and self._sent < self._nodes.idless
        self._window = 0 if idless else node.window or 0
        self.alone = simple and self._window > 0 and not (request.needs_quorum or request.replicas)
        query = {"w": "1"} if self.alone else {"w": request.replicas} if request.replicas else {}
        if node.clock is not None:
            late = datetime.fromtimestamp(self._sent + node.clock + 1 + LATE_AFTER, timezone.utc)
            query["until"] = f"{late:%Y-%m-%dT%H:%M:%S.%fZ}"
        headers = {"Idempotency-Key": self._id} if self._window else {}
        return f"{request.path}?{urlencode(query)}", headers

    def drops_id(self, answer: Answer) -> bool:
        """Tell whether the write was refused for its id alone, and goes on without it."""
        needs = answer.fields.get("needs") if self._window and not self._bound else None
        if needs == "release" and self._request.method != "POST":
            self._nodes.idless = time.monotonic() + IDLESS_TIME
            return True
        if needs == "quorum" and not self._request.needs_quorum:
            self._id = ""
            return True
        return False

    def failed(self, answer: Answer) -> None:
        """Note an attempt that ended as unavailable or unknown."""
        now = time.monotonic()
        if answer.code == "unknown":
            arrived = answer.fields and not self.alone
            self.settled = max(now, 0 if arrived else self._sent + 1 + LATE_AFTER) + SETTLE_TIME
            # The other half of the window is left for a repetition that waits in the store.
            window = min(self._window, ALONE_WINDOW) if self.alone else self._window
            self.end = min(self.end, self._sent + window / 2)
            self.doubt, self._hoped = True, min(self._hoped, now)
        elif self.doubt and answer.fields and answer.fields.get("needs") != "quorum":
            self._hoped = now

    def is_hopeless(self) -> bool:
        """Tell whether all nodes have long been silent, or without a quorum."""
        return time.monotonic() - self._hoped > GONE_AFTER
