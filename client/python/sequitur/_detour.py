"""Leaving a node without a quorum in a shard that spans regions.

A call takes a detour only to a node that is known to have a quorum, and that has the writes of its session. A region
that is cut off together with its clients therefore waits for no other region, and a session whose writes only an
isolated node has stays there.
"""

from __future__ import annotations

import queue
import threading
import time
from collections.abc import Callable
from contextlib import suppress

from ._cancel import sleep
from ._escape import path_of
from ._http import NETWORK_ERRORS, until
from ._nodes import HEALTH_CHECK_TIME, Node, Nodes
from ._request import read_reply
from ._token import TOKEN_HEADER

CHECK_INTERVAL = 1.0  # seconds between checks, while there are calls
FIRST_CHECK_WAIT = 0.5  # how long a refused command waits for the first check
READ_TIMEOUT = 1.0  # for the read that shows whether a node can serve a session


class Detour:
    """The alternative to a node that has reported that it has no quorum. Creating one starts the search."""

    def __init__(self, nodes: Nodes, start: Node) -> None:
        self._nodes, self._start = nodes, start
        self._to: Node | None = None  # a replica of the same shard that has a quorum
        self._since = self._checked_at = time.monotonic()
        self._check = _in_background(self._find)

    def await_first_check(self, timeout: float) -> None:
        end = min(self._since + FIRST_CHECK_WAIT, time.monotonic() + timeout)
        while self._check.is_alive() and time.monotonic() < end:
            sleep(0.005)

    def target(self) -> Node | None:
        """Return the node with a quorum, if one is known. If that is out of date, check it in the background."""
        with self._nodes.threads.get().lock:
            if time.monotonic() - self._checked_at >= CHECK_INTERVAL and not self._check.is_alive():
                self._check = _in_background(self._recheck)
        return self._to

    def _recheck(self) -> None:
        if self._nodes.warns_of_no_quorum(self._start):
            self._find()
        else:
            self._start.detour = None

    def _find(self) -> None:
        """Choose the first replica that reports a quorum, which is likely the nearest."""
        nodes, start = self._nodes, self._start
        others = [n for n in nodes.ranked("", False) if n is not start and not n.unreachable and n.shard == start.shard]
        results: queue.SimpleQueue[Node | None] = queue.SimpleQueue()

        def ask(node: Node) -> None:
            results.put(node if nodes.is_ready(node, HEALTH_CHECK_TIME) else None)

        for node in others:
            _in_background(ask, node)
        found = None
        with suppress(queue.Empty):
            found = next(filter(None, (results.get(timeout=2 * HEALTH_CHECK_TIME) for _ in others)), None)
        self._to, self._checked_at = found, time.monotonic()


def can_serve(nodes: Nodes, node: Node, key: str, tokens: list[str], timeout: float) -> bool:
    """Report whether a node has a quorum for a key, and the writes that the tokens depend on."""
    headers, timeout = {TOKEN_HEADER: ",".join(tokens)} if tokens else {}, min(timeout, READ_TIMEOUT)
    in_time = until(time.monotonic() + timeout)
    try:
        with nodes.send(node, "GET", path_of(key), headers, None, timeout, in_time) as response:
            reply = read_reply(response, False)
    except NETWORK_ERRORS:
        return False
    return reply.succeeded and not reply.no_quorum


def _in_background(work: Callable[..., None], *args: object) -> threading.Thread:
    thread = threading.Thread(target=work, args=args, name="sequitur", daemon=True)
    with suppress(RuntimeError):  # the interpreter is shutting down and cannot start threads
        thread.start()
    return thread
