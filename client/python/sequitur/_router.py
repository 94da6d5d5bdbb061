"""The lock, the clock and the waiting that connect a call to the policy."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager

from ._cancel import sleep
from ._nodes import Node, Nodes
from ._policy import PROBE_TIME, Failure, Policy, Route

POLL_INTERVAL = 0.01  # seconds between looks at a probe in flight


class Router(Route):
    def __init__(self, nodes: Nodes, key: str = "", several_keys: bool = False) -> None:
        super().__init__(several_keys=several_keys)
        self._nodes, self._key = nodes, key

    @contextmanager
    def _policy(self) -> Iterator[Policy[Node]]:
        self.shard = self._nodes.shard_of(self._key)  # any response may have revealed it
        with self._nodes.threads.get().lock:
            yield self._nodes.policy

    def start_round(self) -> None:
        """Start a round, and any discovery and probes that are due. Raise Invalid if the configuration is unusable."""
        self._nodes.check_config()
        self.new_round(time.monotonic())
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

    def has_ruled_out(self, node: Node) -> bool:
        """Report whether node has refused the call often enough to show that it leads to no quorum."""
        with self._policy():
            return self.is_ruled_out(time.monotonic(), node)

    def no_quorum_reachable(self, timeout: float) -> bool:
        """Report whether every reachable replica has shown that it has no quorum. This may wait for up to timeout."""
        deadline = time.monotonic() + timeout
        if self._search() != "possible":
            self._nodes.await_discovery(timeout / 2)
        while (verdict := self._search()) == "pending" and time.monotonic() < deadline:
            sleep(POLL_INTERVAL)
        return verdict == "exhausted"

    def _search(self) -> str:
        with self._policy() as policy:
            return policy.search(time.monotonic(), self)

    def detour(self, start: Node, timeout: float) -> Node | None:
        """Return a replica with a quorum if start has none. This may wait for up to timeout."""
        deadline = time.monotonic() + timeout
        while True:
            with self._policy() as policy:
                target, pending = policy.detour(time.monotonic(), self, start)
            if not pending or time.monotonic() >= deadline:
                return target
            sleep(POLL_INTERVAL)
