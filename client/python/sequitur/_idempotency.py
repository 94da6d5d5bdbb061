"""The attempts of a write: their parameters, whether it may have been applied, and when retries stop."""

from __future__ import annotations

import math
import time
from datetime import datetime, timezone
from urllib.parse import urlencode

from ._deadlines import ATTEMPT_LIFETIME, DEADLINE_HEADER, record_lifetime
from ._identity import CLUSTER_HEADER
from ._nodes import Node, Nodes
from ._request import Reply, Request
from ._slot import slot_of
from ._streams import GENERATED_PREFIX, GENERATED_WINDOW, Stream

ID_REUSED = 422
MAX_WRITE_DELAY = 2.0  # a write that is in transit for more seconds must not be applied
SETTLE_TIME = 1.0  # a write that a node has forwarded is applied within this time, or never
QUORUM_LOSS_TIMEOUT = 10.0  # retries stop after the quorum has been missing for this long


class RetryState:
    def __init__(self, nodes: Nodes, request: Request, timeout: float) -> None:
        self.window = 0.0  # how long the cluster keeps the last attempt's idempotency key; 0 if it had none
        self.maybe_applied = False  # an earlier attempt may have been applied
        self._deadline = math.inf  # by the monotonic clock
        self._wall_deadline = math.inf  # the same by the wall clock, which also runs while the machine is suspended
        self.settled_at = -math.inf  # after this time, no earlier attempt can still be applied
        self.upload = 0.0  # the time allowed for the last attempt's body, in addition to MAX_WRITE_DELAY
        self._nodes, self._request, self._size = nodes, request, len(request.body or b"")
        self._stream: Stream | None = None  # an attempt takes it, since only then is the time of the cluster known
        self._keep = record_lifetime(timeout + request.cleanup_time)
        self._attempt_lifetime = ATTEMPT_LIFETIME
        self._id = request.id if isinstance(request.id, str) else ""
        self._cluster = ""  # of the last attempt; it is fixed once maybe_applied is set
        self._sent = 0.0  # when the last attempt was sent
        self._wall_sent = 0.0
        self._in_flight = False  # the last attempt has no result yet
        self._no_quorum_since = math.inf  # since when every round of retries has found no quorum
        self._missed_quorum = False  # the current round has found none

    @property
    def deadline(self) -> float:
        """The monotonic time at which retries stop."""
        return min(self._deadline, time.monotonic() + self._wall_deadline - time.time())

    @property
    def id_in_doubt(self) -> str:
        """The idempotency key of an attempt that may have been applied, or "" if there is none."""
        return self._id if self.maybe_applied or self._in_flight else ""

    @property
    def cluster_was_replaced(self) -> bool:
        """Whether the client has left the cluster that may have applied the write. No other knows the outcome."""
        return self.maybe_applied and self._cluster not in ("", self._nodes.identity.cluster)

    @property
    def _latest_arrival(self) -> float:
        """The deadline of the last attempt. The node's clock is known only to a second."""
        return self._sent + 1 + MAX_WRITE_DELAY + self.upload

    def skip_reason(self, node: Node) -> str:
        """Return why the write must not be sent to node, or "" if it may be."""
        id_required = self.maybe_applied or isinstance(self._request.id, str)  # the cluster may already know it
        if id_required and not (self._id and node.window):
            return "the node reports no idempotency window; check that /sequitur/nodes is reachable"
        return ""

    def attempt(self, node: Node, timeout: float) -> tuple[str, dict[str, str]]:
        """Return the path and the extra headers of the next attempt."""
        if self._request.id is True and self._request.uses_quorum and not self._stream:
            self._take_stream()
        self.window = (node.window or 0) if self._id else 0
        if self._id.startswith(GENERATED_PREFIX):
            self.window = min(self.window, GENERATED_WINDOW)
        self._sent, self._in_flight = time.monotonic(), True
        self._wall_sent = time.time()
        self.upload = self._nodes.uploads.allowance(self._size, timeout - 1 - MAX_WRITE_DELAY - SETTLE_TIME)
        query = self._query()
        if node.clock_offset is not None:
            late = datetime.fromtimestamp(self._latest_arrival + node.clock_offset, timezone.utc)
            query["until"] = f"{late:%Y-%m-%dT%H:%M:%S.%fZ}"
        headers = {"Idempotency-Key": self._id} if self.window else {}
        if self.window and self._stream and self._stream.end:
            deadline = self._nodes.clock.next_deadline(self._stream, self._attempt_lifetime + self.upload)
            headers[DEADLINE_HEADER] = str(deadline)
        if not (self.maybe_applied and self._cluster):
            self._cluster = self._nodes.identity.cluster
        if self._cluster:
            headers[CLUSTER_HEADER] = self._cluster
        return f"{self._request.path}?{urlencode(query)}", headers

    def _query(self) -> dict[str, str]:
        query = {"w": self._request.replicas} if self._request.replicas else {}
        if self._request.uses_quorum:
            return {**query, "quorum": "true"}
        return {**query, "quorum": "false"} if query else {"w": "1"}  # any other w would make a POST a command

    def _take_stream(self) -> None:
        now = self._nodes.clock.now()
        counters = self._request.counters if now else ()  # on a stream with an end, the smallest has the record
        slot = slot_of(min(key.encode(errors="surrogateescape") for key in counters or self._request.keys))
        self._stream = self._nodes.streams.take(slot, now, self._keep)
        self._id = self._stream.next_key()

    def _handle_late_attempt(self, reply: Reply) -> None:
        """Turn reply into a rejection. Unlike the node, the call knows if an earlier attempt may have been applied."""
        self._nodes.clock.update(reply.late_at)
        reply.code = "unavailable"
        reply.reason = "the write reached its shard after its deadline"
        self._attempt_lifetime += ATTEMPT_LIFETIME
        if not self.maybe_applied:
            self._stream = None  # it may have ended
        elif self._stream and self._nodes.clock.now() >= self._stream.end:
            self._deadline = time.monotonic()

    def record_reply(self, reply: Reply) -> None:
        if reply.late_at and self._stream:
            self._handle_late_attempt(reply)
        self._in_flight = reply.code == "unknown"
        self._nodes.uploads.record(self._size, time.monotonic() - self._sent, succeeded=not reply.code)

    def is_overtaken(self, reply: Reply) -> bool:
        """Report whether reply rejects the write because a copy of this process is ahead on its stream."""
        return reply.status == ID_REUSED and self._stream is not None

    def leave_shared_stream(self, reply: Reply) -> bool:
        """Move an overtaken write to a new stream, unless it may have been applied. Report whether to resend it."""
        if not (self._stream and self._stream.may_be_shared and self.is_overtaken(reply)):
            return False
        self._nodes.streams.remove_all()  # the copy has those too
        if self.maybe_applied:
            return False
        self._stream = None
        return True

    def record_not_sent(self) -> None:
        self._in_flight = False

    def complete(self, keep_stream: bool) -> None:
        """Record that the call has a definite result, so that the cluster may forget its idempotency key."""
        self.maybe_applied = self._in_flight = False
        if self._stream and keep_stream:
            self._nodes.streams.complete(self._stream)

    def record_failure(self, reply: Reply) -> None:
        """Record an attempt that ended as unavailable or unknown."""
        now = time.monotonic()
        if reply.code == "unknown":
            self.settled_at = max(self.settled_at, max(now, 0 if reply.fields else self._latest_arrival) + SETTLE_TIME)
            # Without a key, this rules out any retry. The rest of the window allows for one that waits in the cluster.
            self._deadline = min(self._deadline, self._sent + self.window / 2)
            self._wall_deadline = min(self._wall_deadline, self._wall_sent + self.window / 2)
            self.maybe_applied = True
        elif self.maybe_applied and reply.needs == "quorum":
            self._missed_quorum = True
            self._no_quorum_since = min(self._no_quorum_since, now)
        elif reply.fields:
            self._no_quorum_since = math.inf

    def end_round(self) -> None:
        """Record the end of a round. Only refusals show that the quorum is missing; silence does not."""
        if not self._missed_quorum:
            self._no_quorum_since = math.inf
        self._missed_quorum = False

    def should_give_up(self) -> bool:
        """Return whether the nodes have reported a missing quorum for too long."""
        return time.monotonic() - self._no_quorum_since > QUORUM_LOSS_TIMEOUT
