"""The attempts of a write: which are commands, which carry its idempotency key, and when retries stop."""

from __future__ import annotations

import math
import time
from datetime import datetime, timezone
from urllib.parse import urlencode

from ._nodes import Node, Nodes
from ._request import Reply, Request
from ._streams import GENERATED_PREFIX

MAX_WRITE_DELAY = 2.0  # a write that is in transit for more seconds must not be applied
SETTLE_TIME = 1.0  # a write that a node has forwarded is applied within this time, or never
SINGLE_REPLICA_WINDOW = 60.0  # the longest that the idempotency key of a write with w=1 is kept
GENERATED_WINDOW = 300.0  # the longest that a generated idempotency key is kept
QUORUM_LOSS_TIMEOUT = 10.0  # retries stop after the quorum has been missing for this long
MIXED_VERSION_PERIOD = 5.0  # how long writes omit idempotency keys after an old member was reported


class RetryState:
    def __init__(self, nodes: Nodes, request: Request) -> None:
        self.maybe_applied = False  # an earlier attempt may have been applied
        self.deadline = math.inf  # retries stop at this time
        self.settled_at = -math.inf  # after this time, no earlier attempt can still be applied
        self.single_replica = False  # the last attempt had an idempotency key, but needed no quorum
        self.falling_back = False  # no reachable node has a quorum, so attempts are plain
        self.upload = 0.0  # the time allowed for the last attempt's body, in addition to MAX_WRITE_DELAY
        self._nodes, self._request, self._size = nodes, request, len(request.body or b"")
        self._quorum = request.quorum or request.consistency == "strong"
        # Only its generated idempotency key, if anything, would make the write a command.
        self._may_be_plain = not (self._quorum or request.needs_quorum or isinstance(request.id, str))
        self._plain_post = request.consistency == "available" and request.method == "POST" and self._may_be_plain
        self._stream_key = nodes.streams.take() if request.id is True and not self._plain_post else None
        self._id = request.id if isinstance(request.id, str) else str(self._stream_key or "")
        self._asked_quorum = False  # the last attempt had quorum=true in place of an idempotency key
        self._quorum_rejected = False  # such an attempt was invalid, as it is for release 0.4.0
        self._fell_back = False  # the last attempt was plain for lack of a quorum
        self._window = 0.0  # how long the last attempt's idempotency key is kept; 0 if it had none
        self._sent = 0.0  # when the last attempt was sent
        self._in_flight = False  # the last attempt has no result yet
        self._quorum_seen_at = math.inf  # when a quorum last seemed available, once maybe_applied is set

    @property
    def id_in_doubt(self) -> str:
        """The idempotency key of an attempt that may have been applied, or "" if there is none."""
        return self._id if self.maybe_applied or self._in_flight else ""

    @property
    def prefers_command(self) -> bool:
        """Whether the write could be plain, but is sent as a command while any reachable node has a quorum."""
        request = self._request
        if request.consistency == "available" or not self._may_be_plain or request.replicas in ("1", "local"):
            return False
        return not (request.merges and request.id is False or self._nodes.is_multi_region(request.keys))

    @property
    def prefers_quorum(self) -> bool:
        """Whether nodes with a quorum should be tried first."""
        return self.prefers_command or self.maybe_applied or not self._may_be_plain

    @property
    def can_fall_back(self) -> bool:
        """Whether a plain write may follow. After an unknown outcome, it must carry the same idempotency key."""
        keeps_id = self._request.method != "POST" and self._id and not self._request.replicas
        return self.prefers_command and bool(keeps_id or not self.maybe_applied)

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
        if node.old_release and (self._id_required or self._request.method == "POST" or self._quorum):
            return "the node runs a release before 0.4.0, which does not support this write; upgrade the node"
        if self._id_required and not (self._id and node.window):
            return "the node reports no idempotency window; check that /sequitur/nodes is reachable"
        return ""

    def attempt(self, node: Node, timeout: float) -> tuple[str, dict[str, str]]:
        """Return the path and the extra headers of the next attempt."""
        request, self._sent, self._in_flight = self._request, time.monotonic(), True
        plain = self._may_be_plain and (self.falling_back or not self.maybe_applied)
        simple = request.method != "POST" and not (self._id_required or self._quorum)
        mixed = simple and self._sent < self._nodes.mixed_until
        command = self.prefers_command and not (self.falling_back or mixed or node.old_release)
        alone = plain and not command and request.method != "POST" and request.replicas in (None, "1", "local")
        omit_id = not self._id or mixed or self.falling_back and not alone
        self._window = 0 if omit_id else node.window or 0
        if self._id.startswith(GENERATED_PREFIX):
            self._window = min(self._window, GENERATED_WINDOW)
        self.upload = self._nodes.uploads.allowance(self._size, timeout - 1 - MAX_WRITE_DELAY - SETTLE_TIME)
        self.single_replica = alone and self._window > 0
        self._asked_quorum = command and not (self._window or self._quorum_rejected)
        self._fell_back |= self.falling_back or mixed and self.prefers_command
        w = request.replicas or "1"
        query = {"w": w} if self.single_replica or request.replicas or self._plain_post and not request.merges else {}
        # With w=local, a generated idempotency key does not imply a quorum.
        if self._quorum or self._asked_quorum or w == "local" and self._window and not self.single_replica:
            query["quorum"] = "true"
        if node.clock_offset is not None:
            late = datetime.fromtimestamp(self._latest_arrival + node.clock_offset, timezone.utc)
            query["until"] = f"{late:%Y-%m-%dT%H:%M:%S.%fZ}"
        headers = {"Idempotency-Key": self._id} if self._window else {}
        return f"{request.path}?{urlencode(query)}", headers

    def resend_with_less(self, reply: Reply) -> bool:
        """Report whether the write was rejected for something that the client added, and can be resent without it."""
        if self._asked_quorum and reply.code == "invalid" and "quorum" in reply.reason.lower():
            self._quorum_rejected = self._fell_back = True
            return True
        if self._id_required or self._quorum or not (self._window or self._asked_quorum):
            return False
        if reply.needs == "release" and self._request.method != "POST":
            self._nodes.mixed_until = time.monotonic() + MIXED_VERSION_PERIOD
            return True
        if reply.needs == "release" and self._asked_quorum:
            self._quorum_rejected = self._fell_back = True
            return True
        if reply.needs == "quorum" and self._may_be_plain and not (self.prefers_command or self._asked_quorum):
            self._id, self._fell_back = "", True
            return True
        return False

    def record_reply(self, reply: Reply) -> None:
        self._in_flight = reply.code == "unknown"
        self._nodes.uploads.record(self._size, time.monotonic() - self._sent, succeeded=not reply.code)

    def record_not_sent(self) -> None:
        self._in_flight = False

    def was_fallback(self, reply: Reply) -> bool:
        """Report whether the final reply is that of a plain write that the default setting would have committed."""
        plain = self.single_replica or not (self._window or self._asked_quorum)
        chosen = self._request.consistency == "available"
        return self._fell_back and plain and not (chosen or reply.fields.get("committed"))

    def complete(self, keep_stream: bool) -> None:
        """Record that the call has a definite result, so that the cluster may forget its idempotency key."""
        self.maybe_applied = self._in_flight = False
        if self._stream_key and keep_stream:
            self._nodes.streams.complete(self._stream_key)

    def record_failure(self, reply: Reply) -> None:
        """Record an attempt that ended as unavailable or unknown."""
        now = time.monotonic()
        if reply.code == "unknown":
            arrived = reply.fields and not self.single_replica
            self.settled_at = max(now, 0 if arrived else self._latest_arrival) + SETTLE_TIME
            # The other half of the window allows for a retry that waits in the cluster.
            window = min(self._window, SINGLE_REPLICA_WINDOW) if self.single_replica else self._window
            self.deadline = min(self.deadline, self._sent + window / 2)
            self.falling_back = False  # a quorum may be back, and only a command can find the earlier attempt
            self.maybe_applied, self._quorum_seen_at = True, min(self._quorum_seen_at, now)
        elif self.maybe_applied and reply.fields and reply.needs != "quorum":
            self._quorum_seen_at = now

    def should_give_up(self) -> bool:
        """Return whether all nodes have been unresponsive or without a quorum for too long."""
        return time.monotonic() - self._quorum_seen_at > QUORUM_LOSS_TIMEOUT
