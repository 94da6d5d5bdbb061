"""The form of a write's attempts: a command or a plain write, with or without an idempotency key."""

from __future__ import annotations

from dataclasses import dataclass

from ._nodes import Node, Nodes
from ._request import Reply, Request
from ._streams import GENERATED_PREFIX, GENERATED_WINDOW

SINGLE_REPLICA_WINDOW = 60.0  # the longest that the idempotency key of a write with w=1 is kept


@dataclass(frozen=True)
class Attempt:
    query: dict[str, str]
    window: float = 0  # how long the cluster keeps its idempotency key; 0 if it has none
    single_replica: bool = False  # it has an idempotency key, but needs no quorum
    fallback: bool = False  # it is plain only because a command is impossible
    probe: bool = False  # it has a condition that never holds, and only shows whether there is a quorum


class WritePlan:
    """Chooses the form of each attempt of one write."""

    def __init__(self, nodes: Nodes, request: Request) -> None:
        self._nodes, self._request = nodes, request
        self.requires_quorum = request.quorum or request.consistency == "strong"
        self.may_be_plain = not (self.requires_quorum or request.needs_quorum or isinstance(request.id, str))
        self._available = self.may_be_plain and request.consistency == "available"
        # An idempotency key makes a write a command, except for a put or delete that waits for no distant replica.
        self._plain_keeps_id = request.method != "POST" and request.replicas in (None, "1", "local")
        self.has_id = request.id is not False and not (self._available and request.method == "POST")
        self.falling_back = False  # no quorum is reachable, so attempts are plain
        self.probing = False  # an attempt without an idempotency key may have been applied

    @property
    def prefers_command(self) -> bool:
        """Whether the write could be plain, but is a command while any reachable node has a quorum."""
        request = self._request
        if not self.may_be_plain or self._available or request.replicas in ("1", "local"):
            return False
        return not (request.merges and not self.has_id or self._nodes.is_multi_region(request.keys))

    def can_fall_back(self, maybe_applied: bool) -> bool:
        """Report whether a plain attempt may follow. After an unknown outcome, it keeps any idempotency key."""
        return self.prefers_command and (not maybe_applied or self.probing or self.has_id and self._plain_keeps_id)

    def record_unknown(self, attempt: Attempt, reply: Reply) -> None:
        """Record an attempt with an unknown outcome.

        A put or delete without an idempotency key cannot be retried as a command. But if its node has just lost the
        quorum, it must still succeed as a plain write, so probes find out whether any node has one.
        """
        self.falling_back = False  # a quorum may be back, and only a command can find the earlier attempt
        unkeyed_command = self.prefers_command and "quorum" in attempt.query and not attempt.window
        self.probing = attempt.probe or unkeyed_command and bool(reply.fields) and self._request.method != "POST"

    def choose(self, node: Node, id: str, maybe_applied: bool) -> Attempt:
        request, prefers_command = self._request, self.prefers_command
        query = {"w": request.replicas} if request.replicas else {}
        window = (node.window or 0) if id else 0
        if id.startswith(GENERATED_PREFIX):
            window = min(window, GENERATED_WINDOW)
        if self.probing:
            return Attempt(query, fallback=True) if self.falling_back else Attempt(query, probe=True)
        if self.falling_back or self.may_be_plain and not (prefers_command or maybe_applied):
            if window and self._plain_keeps_id:
                return Attempt({"w": "1", **query}, min(window, SINGLE_REPLICA_WINDOW), True, self.falling_back)
            if self.falling_back:
                return Attempt(query, fallback=True)
            if self._available and request.method == "POST" and not request.merges:
                return Attempt({"w": "1", **query})  # otherwise a transaction uses a quorum if there is one
        # With w=local, a generated idempotency key does not imply a quorum.
        if self.requires_quorum or (request.replicas == "local" if window else prefers_command):
            query["quorum"] = "true"
        return Attempt(query, window)

    def simplify(self, attempt: Attempt, reply: Reply, maybe_applied: bool) -> bool:
        """Report whether a node rejected only what the client added to the write, and should get it again without."""
        if reply.needs != "quorum" or not self.may_be_plain:
            return False
        if maybe_applied or self.prefers_command or self.falling_back:
            return False
        self.falling_back = attempt.window > 0 and not attempt.single_replica or "quorum" in attempt.query
        return self.falling_back
