"""Idempotent retries: which attempts of a write carry its idempotency key, and when retries stop."""

from __future__ import annotations

import math
import secrets
import time
from datetime import datetime, timezone
from urllib.parse import urlencode

from ._nodes import Node, Nodes
from ._request import Answer, Request

LATE_AFTER = 2.0  # a write that is in transit for more seconds must not be applied
SETTLE_TIME = 1.0  # a write that a node has forwarded is applied within this time, or never
ALONE_WINDOW = 60.0  # the longest that the idempotency key of a write with w=1 is kept
GONE_AFTER = 10.0  # retries stop after the quorum has been missing for this long
IDLESS_TIME = 5.0  # how long writes omit idempotency keys after an old member was reported


class Once:
    def __init__(self, nodes: Nodes, request: Request) -> None:
        self.doubt = False  # an earlier attempt may have been applied
        self.end = math.inf  # retries stop at this time
        self.settled = -math.inf  # after this time, no earlier attempt can still be applied
        self.alone = False  # the last attempt had an idempotency key and w=1
        self._nodes, self._request = nodes, request
        self._id = secrets.token_urlsafe(16) if request.id is True else request.id or ""
        self._window = 0.0  # how long the last attempt's idempotency key is kept; 0 if it had none
        self._sent = 0.0  # when the last attempt was sent
        self._hoped = math.inf  # when a quorum last seemed available, once maybe_applied is set

    @property
    def _bound(self) -> bool:
        """Whether the cluster may already know the idempotency key, from an attempt or from the caller."""
        return self.doubt or isinstance(self._request.id, str)

    def objection(self, node: Node) -> str:
        """Return why the write must not be sent to node, or "" if it may be."""
        if node.earlier and (self._bound or self._request.method == "POST"):
            return "it runs a release before 0.4.0, which knows no such write; update it"
        if self._bound and not (self._id and node.window):
            return "it tells of no window for repetitions"
        return ""

    def attempt(self, node: Node) -> tuple[str, dict[str, str]]:
        """Return the path and the extra headers of the next attempt."""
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
        """Return whether the write was rejected only for its idempotency key, and can be resent without
        it.
        """
        needs = answer.fields.get("needs") if self._window and not self._bound else None
        if needs == "release" and self._request.method != "POST":
            self._nodes.idless = time.monotonic() + IDLESS_TIME
            return True
        if needs == "quorum" and not self._request.needs_quorum:
            self._id = ""
            return True
        return False

    def failed(self, answer: Answer) -> None:
        """Record an attempt that ended as unavailable or unknown."""
        now = time.monotonic()
        if answer.code == "unknown":
            arrived = answer.fields and not self.alone
            self.settled = max(now, 0 if arrived else self._sent + 1 + LATE_AFTER) + SETTLE_TIME
            # The other half of the window allows for a retry that waits in the cluster.
            window = min(self._window, ALONE_WINDOW) if self.alone else self._window
            self.end = min(self.end, self._sent + window / 2)
            self.doubt, self._hoped = True, min(self._hoped, now)
        elif self.doubt and answer.fields and answer.fields.get("needs") != "quorum":
            self._hoped = now

    def is_hopeless(self) -> bool:
        """Return whether all nodes have been unresponsive or without a quorum for too long."""
        return time.monotonic() - self._hoped > GONE_AFTER
