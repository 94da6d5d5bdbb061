"""Node discovery, health checks, and the order in which nodes are tried."""

from __future__ import annotations

import json
import math
import random
import threading
import time
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from email.utils import parsedate_to_datetime
from http.client import HTTPResponse
from typing import Any
from urllib.parse import urlsplit

from ._errors import Invalid
from ._http import BROKEN, Transport, Waiting, until

LOOK_EVERY = 30.0  # seconds between discoveries, while there are calls
LOOK_AGAIN = 1.0  # seconds between discoveries after a failure
LOOK_TIME = 2.0  # for the status request to one node
REST_TIME = 2.0  # how long other nodes are preferred after a failure
ATTEND_TIME = 1.0  # the silence before a health check, and the timeout of the check
MOST_OWNERS = 10_000  # the number of keys whose shard is cached


@dataclass(eq=False)
class Node:
    base: str  # scheme and host of its URLs
    given: bool = False
    shard: str = ""
    delay: float = math.inf  # measured in the last discovery
    rest: float = -math.inf  # other nodes are preferred until then
    silent: bool = False  # its last response did not arrive
    window: float | None = None  # how long it keeps idempotency keys; 0: not reported; None: not yet requested
    earlier: bool = False  # it runs a release before 0.4.0
    clock: float | None = None  # a lower bound on its time minus time.monotonic(); Date has whole seconds
    rank: float = field(default_factory=random.random)  # spreads clients over equally good nodes

    def heard(self, response: HTTPResponse) -> None:
        with suppress(TypeError, ValueError):
            date = parsedate_to_datetime(response.getheader("Date", ""))
            self.clock = date.timestamp() - time.monotonic()
        self.silent = False

    def failed(self, silent: bool) -> None:
        self.rest, self.silent = time.monotonic() + REST_TIME, silent


def base_of(text: str, scheme: str) -> str:
    with suppress(ValueError):
        url = urlsplit(text if "://" in text else f"{scheme}://{text}")
        extra = url.path.strip("/") or url.query or "@" in url.netloc or " " in url.netloc
        if url.scheme in ("http", "https") and url.hostname and url.port != 0 and not extra:
            return f"{url.scheme}://{url.netloc}"
    raise Invalid(f"{text!r} is no node; host:port or http://host:port is expected")


class Nodes:
    def __init__(self, bases: Iterable[str], transport: Transport, discover: bool) -> None:
        self.transport = transport
        self.brand = ""  # the common prefix of the cluster's tokens, once known
        self.idless = -math.inf  # until then, some member is assumed not to support idempotency keys
        self._all = [Node(base, given=True) for base in bases]
        self._discover = discover
        self._owners: dict[str, str] = {}
        self._lock = threading.Lock()
        self._looked = -math.inf
        self._looker: threading.Thread | None = None
        self._trouble = ""

    def order(self, key: str = "") -> list[Node]:
        """Return the nodes in order of preference: responsive, a replica of the key, and near."""
        if self._trouble:
            raise Invalid(self._trouble)
        self.keep_looking()
        nodes, now, owner = self._all, time.monotonic(), self._owners.get(key)
        near = 2 * min(node.delay for node in nodes) + 0.001
        return sorted(
            nodes, key=lambda n: (n.silent, n.rest > now, n.shard != owner, n.delay > near, n.rank)
        )

    def owned(self, key: str, shard: str) -> None:
        if len(self._owners) >= MOST_OWNERS:
            self._owners.clear()
        self._owners[key] = shard

    def greet(self, node: Node, path: str, timeout: float) -> bytes:
        """GET a path from a node. A response with any status shows that it is alive, and reveals its
        clock.
        """
        waiting = until(time.monotonic() + timeout)
        with self.transport.send(node.base, "GET", path, {}, None, timeout, waiting) as response:
            node.heard(response)
            return response.read()

    def meet(self, node: Node, timeout: float) -> dict[str, Any]:
        """Fetch a node's cluster status. A rejection, or a response from something else, has no status
        fields.
        """
        status = None
        text = self.greet(node, "/sequitur/nodes", timeout)
        with suppress(ValueError):
            status = json.loads(text)
        status = status if isinstance(status, dict) else {}
        if "address" in status or node.window is None:
            node.earlier = "cluster" in status and not status.get("repeat-window-seconds")
            node.window = status.get("repeat-window-seconds", 0)
        return status

    def attend(self, node: Node) -> Waiting:
        """Return a WaitCheck that waits while the node passes health checks.

        A healthy node may delay a request until it has the session's causal dependencies.
        """
        asked = -math.inf

        def waiting(silent: float) -> None:
            nonlocal asked
            if silent > ATTEND_TIME and time.monotonic() > asked + ATTEND_TIME:
                asked = time.monotonic()
                self.greet(node, "/healthz", ATTEND_TIME)

        return waiting

    def keep_looking(self) -> None:
        with self._lock:
            failed = any(node.rest > self._looked for node in self._all)
            due = time.monotonic() - self._looked > (LOOK_AGAIN if failed else LOOK_EVERY)
            if due and not (self._looker and self._looker.is_alive()):
                self._looker = threading.Thread(target=self._look, name="sequitur", daemon=True)
                self._looker.start()

    def _look(self) -> None:
        """Discover the members that are reachable at their own address, and measure their latency."""
        known = self._all
        found = self._visit(known)
        clusters = {status["cluster"] for status in found.values()}
        if len(clusters) > 1:
            self._trouble = "the nodes belong to different stores; give the nodes of one"
            return
        members = {
            member["address"]: (node.base.partition(":")[0], member["shard-id"])
            for node, status in found.items()
            for member in status["nodes"]
        }
        reached = {status["address"] for status in found.values()}
        bases = {f"{scheme}://{at}" for at, (scheme, _) in members.items() if at not in reached}
        others = [Node(base) for base in bases - {node.base for node in known} if self._discover]
        found.update((n, s) for n, s in self._visit(others).items() if s["cluster"] in clusters)
        for node, status in found.items():
            node.shard = members.get(status["address"], ("", ""))[1]
        # If no node reported members, keep all nodes: any of them may be the first to come back.
        self._all = [node for node in known + others if node.given or node in found or not members]
        self._looked = time.monotonic()

    def _visit(self, nodes: list[Node]) -> dict[Node, dict[str, Any]]:
        found = {}

        def visit(node: Node) -> None:
            begin = time.monotonic()
            try:
                status = self.meet(node, LOOK_TIME)
            except BROKEN:
                node.delay, node.silent = math.inf, True
                return
            node.delay = time.monotonic() - begin
            if status.get("cluster"):
                found[node] = status

        threads = [threading.Thread(target=visit, args=[node], daemon=True) for node in nodes]
        with suppress(RuntimeError):  # the interpreter is shutting down and cannot start threads
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
        return found
