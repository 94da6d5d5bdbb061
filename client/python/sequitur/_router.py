"""The lock, the clock and the waiting that connect a call to the policy."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager

from ._nodes import Node, Nodes
from ._policy import PROBE_TIME, Failure, Policy, Route


class Router(Route):
    def __init__(self, nodes: Nodes, key: str = "") -> None:
        super().__init__()
        self._nodes, self._key = nodes, key

    @contextmanager
    def _policy(self) -> Iterator[Policy[Node]]:
        self.shard = self._nodes.shard_of(self._key)  # any response may have revealed it
        with self._nodes.threads.get().lock:
            yield self._nodes.policy

    def start_round(self) -> None:
        """Start a round, and any discovery and probes that are due. Raise Invalid if the configuration is unusable."""
        self._nodes.check_config()
        self.new_round()
        with self._policy() as policy:
            due = policy.due_probes(time.monotonic())
        self._nodes.start_probes(due)

    def peek(self) -> Node | None:
        """Return the node for the next attempt, or None at the end of the round."""
        with self._policy() as policy:
            return policy.next(time.monotonic(), self)

    def next(self) -> Node | None:
        """Like peek, and count the node as tried."""
        if node := self.peek():
            self.tried.append(node)
        return node

    def record_failure(self, node: Node, failure: Failure, began: float) -> None:
        with self._policy() as policy:
            now = time.monotonic()
            policy.failed(now, self, node, failure, now - began)
            due = policy.due_probes(now)
        if failure == "unanswered" and node.indirect and now - began >= PROBE_TIME / 2:
            self._nodes.transport.close(node.base)  # other connections may lead to the same hung node
        self._nodes.start_probes(due)

    def record_served(self, began: float) -> None:
        with self._policy() as policy:
            policy.served(time.monotonic() - began)

    def take_retry(self) -> bool:
        with self._policy() as policy:
            return policy.take_retry(time.monotonic())
