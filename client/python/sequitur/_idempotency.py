"""Idempotent retries: which attempts of a write carry its idempotency key, and when retries stop."""

from __future__ import annotations

import math
import secrets
import time
from datetime import datetime, timezone
from urllib.parse import urlencode

from ._nodes import Node, Nodes
from ._request import Reply, Request

MAX_WRITE_DELAY = 2.0  # a write that is in transit for more seconds must not be applied
SETTLE_TIME = 1.0  # a write that a node has forwarded is applied within this time, or never
SINGLE_REPLICA_WINDOW = 60.0  # the longest that the idempotency key of a write with w=1 is kept
GENERATED_PREFIX = "sequitur-auto-"  # marks a random idempotency key
GENERATED_WINDOW = 300.0  # the longest that a key with that prefix is kept
QUORUM_LOSS_TIMEOUT = 10.0  # retries stop after the quorum has been missing for this long
MIXED_VERSION_PERIOD = 5.0  # how long writes omit idempotency keys after an old member was reported


class RetryState:
    def __init__(self, nodes: Nodes, request: Request) -> None:
        self.maybe_applied = False  # an earlier attempt may have been applied
        self.deadline = math.inf  # retries stop at this time
        self.settled_at = -math.inf  # after this time, no earlier attempt can still be applied
        self.single_replica = False  # the last attempt had an idempotency key, but needed no quorum
        self.upload = 0.0  # the time allowed for the last attempt's body, in addition to MAX_WRITE_DELAY
        self._nodes, self._request, self._size = nodes, request, len(request.body or b"")
        self._id = GENERATED_PREFIX + secrets.token_urlsafe(16) if request.id is True else request.id or ""
        self._window = 0.0  # how long the last attempt's idempotency key is kept; 0 if it had none
        self._sent = 0.0  # when the last attempt was sent
        self._quorum_seen_at = math.inf  # when a quorum last seemed available, once maybe_applied is set

    @property
    def _id_required(self) -> bool:
        """Whether the cluster may already know the idempotency key, from an attempt or from the caller."""
        return self.maybe_applied or isinstance(self._request.id, str)

    @property
    def _latest_arrival(self) -> float:
        """The deadline of the last attempt. The node's clock is known only to a second."""
        return self._sent + 1 + MAX_WRITE_DELAY + self.upload

    def skip_reason(self, node: Node) -> str:
        """Return why the write must not be sent to node, or "" if it may be."""
        if node.old_release and (self._id_required or self._request.method == "POST" or self._request.quorum):
            return "the node runs a release before 0.4.0, which does not support this write; upgrade the node"
        if self._id_required and not (self._id and node.window):
            return "the node reports no idempotency window; check that /sequitur/nodes is reachable"
        return ""

    def attempt(self, node: Node, timeout: float) -> tuple[str, dict[str, str]]:
        """Return the path and the extra headers of the next attempt."""
        request, self._sent = self._request, time.monotonic()
        simple = request.method != "POST" and not (self._id_required or request.quorum)
        omit_id = not self._id or simple and self._sent < self._nodes.mixed_until
        self._window = 0 if omit_id else node.window or 0
        if self._id.startswith(GENERATED_PREFIX):
            self._window = min(self._window, GENERATED_WINDOW)
        self.upload = self._nodes.uploads.allowance(self._size, timeout - 1 - MAX_WRITE_DELAY - SETTLE_TIME)
        w = request.replicas or "1"
        self.single_replica = simple and self._window > 0 and not request.needs_quorum and w in ("1", "local")
        query = {"w": w} if self.single_replica or request.replicas else {}
        # With w=local, a generated idempotency key does not imply a quorum.
        if request.quorum or w == "local" and self._window and not self.single_replica:
            query["quorum"] = "true"
        if node.clock_offset is not None:
            late = datetime.fromtimestamp(self._latest_arrival + node.clock_offset, timezone.utc)
            query["until"] = f"{late:%Y-%m-%dT%H:%M:%S.%fZ}"
        headers = {"Idempotency-Key": self._id} if self._window else {}
        return f"{request.path}?{urlencode(query)}", headers

    def retry_without_id(self, reply: Reply) -> bool:
        """Return whether the write was rejected only for its idempotency key, and can be resent without
        it.
        """
        needs = reply.fields.get("needs") if self._window and not (self._id_required or self._request.quorum) else None
        if needs == "release" and self._request.method != "POST":
            self._nodes.mixed_until = time.monotonic() + MIXED_VERSION_PERIOD
            return True
        if needs == "quorum" and not self._request.needs_quorum:
            self._id = ""
            return True
        return False

    def record_upload(self, reply: Reply) -> None:
        self._nodes.uploads.record(self._size, time.monotonic() - self._sent, succeeded=not reply.code)

    def record_failure(self, reply: Reply) -> None:
        """Record an attempt that ended as unavailable or unknown."""
        now = time.monotonic()
        if reply.code == "unknown":
            arrived = reply.fields and not self.single_replica
            self.settled_at = max(now, 0 if arrived else self._latest_arrival) + SETTLE_TIME
            # The other half of the window allows for a retry that waits in the cluster.
            window = min(self._window, SINGLE_REPLICA_WINDOW) if self.single_replica else self._window
            self.deadline = min(self.deadline, self._sent + window / 2)
            self.maybe_applied, self._quorum_seen_at = True, min(self._quorum_seen_at, now)
        elif self.maybe_applied and reply.fields and reply.fields.get("needs") != "quorum":
            self._quorum_seen_at = now

    def should_give_up(self) -> bool:
        """Return whether all nodes have been unresponsive or without a quorum for too long."""
        return time.monotonic() - self._quorum_seen_at > QUORUM_LOSS_TIMEOUT
