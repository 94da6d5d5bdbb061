"""Finding out whether any reachable node has a quorum."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Iterator

from ._nodes import QUORUM_CHECK_INTERVAL, Node, Nodes
from ._request import Reply, Request

BALANCER_TRIES = 3  # how often a client's only address is asked, if several nodes may be behind it


def checked_strong(reply: Reply) -> Reply:
    """Return the reply to a strong read, or a rejection if the node's release ignores or rejects the option."""
    ignored = reply.succeeded and not reply.fields.get("committed")
    if ignored or reply.code == "invalid" and reply.reason.startswith('"quorum"'):
        reason = "a strong read needs release 0.6.0 on every node; complete the upgrade"
        return Reply("unavailable", reason, {"needs": "release"})
    return reply


class QuorumSearch:
    """The nodes that have reported, in one round of a call, that they cannot use a quorum for its request."""

    def __init__(self, nodes: Nodes, request: Request) -> None:
        self._nodes, self._request = nodes, request
        self._refusals: Counter[Node] = Counter()
        self._rejected: set[Node] = set()  # they are unavailable for another reason

    def record(self, node: Node, reply: Reply) -> None:
        if reply.no_quorum or reply.needs == "quorum" or reply.needs == "release" and not self._request.writes:
            self._refusals[node] += 1
            if self.should_repeat(node):
                self._nodes.transport.close(node.base)  # a new connection may lead to another node
            elif reply.needs != "release":
                node.record_no_quorum(self._nodes.shard_of(self._request.keys))
        elif reply.code == "unavailable" and reply.fields:
            self._rejected.add(node)

    def should_repeat(self, node: Node) -> bool:
        """Report whether node has refused, but may be a load balancer with other nodes to choose from."""
        searches = self._request.consistency != "available"
        return searches and 0 < self._refusals[node] < BALANCER_TRIES and self._nodes.may_be_balancer(node)

    def has_refused(self, node: Node) -> bool:
        return node in self._refusals

    def alternatives(self, first: Node) -> Iterator[Node]:
        """Yield the nodes that are worth a read after first, which has responded without a quorum."""
        shard = self._nodes.shard_of(self._request.keys)
        for node in self._candidates():
            if node.unresponsive or node.avoid_until > time.monotonic():
                continue
            if node.lacks_quorum(shard, within=QUORUM_CHECK_INTERVAL):
                continue
            if self.should_repeat(node):
                yield from [node] * (BALANCER_TRIES - 1)
            elif node is not first:
                yield node

    def _candidates(self) -> list[Node]:
        """Return the reachable replicas of the request's shard or, if none is known, all reachable nodes."""
        shard = self._nodes.shard_of(self._request.keys)
        reachable = [node for node in self._nodes.ranked(self._request.key, True) if not node.unreachable]
        return [node for node in reachable if shard and node.shard == shard] or reachable

    def is_exhausted(self, timeout: float) -> bool:
        """Report whether no reachable node has a quorum. This may wait for a discovery, for up to timeout seconds."""
        if not self._refusals or not self._all_answered():
            return False
        self._nodes.await_discovery(timeout)
        # A busy node is worth waiting for, but not one that is starting or has been deleted.
        return self._all_answered() and not any(
            self._nodes.is_ready(node, timeout) for node in self._candidates() if not self.has_refused(node)
        )

    def _all_answered(self) -> bool:
        return all(self.has_refused(node) or node in self._rejected for node in self._candidates())
