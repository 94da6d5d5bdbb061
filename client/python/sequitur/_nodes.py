"""The nodes that a client knows, and which of them it asks first."""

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

LOOK_EVERY = 30.0  # seconds between two looks at the members, as long as there are calls
LOOK_AGAIN = 1.0  # likewise, after a failure
LOOK_TIME = 2.0  # for one node
REST_TIME = 2.0  # after a failure, others are asked first
ATTEND_TIME = 1.0  # of silence before a node is asked whether it lives, and for its answer
MOST_OWNERS = 10_000  # keys whose shards are remembered


@dataclass(eq=False)
class Node:
    base: str  # of its URLs
    given: bool = False
    shard: str = ""
    delay: float = math.inf  # of its answer to the last look
    rest: float = -math.inf  # others are asked first until then
    silent: bool = False  # its last answer has not come
    window: float | None = None  # for which it keeps ids; 0: it tells none; None: it was not asked
    earlier: bool = False  # it runs a release before 0.4.0
    clock: float | None = None  # its time less time.monotonic(), at least: Date tells the second
    rank: float = field(default_factory=random.random)  # spreads clients over equal nodes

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
        self.brand = ""  # how the tokens of the store begin, once it has given one
        self.idless = -math.inf  # until then a member is too old for ids
        self._all = [Node(base, given=True) for base in bases]
        self._discover = discover
        self._owners: dict[str, str] = {}
        self._lock = threading.Lock()
        self._looked = -math.inf
        self._looker: threading.Thread | None = None
        self._trouble = ""

    def order(self, key: str = "") -> list[Node]:
        """Return the nodes, the best one first: it answers, has the key, and is near."""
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
        """Ask a node about itself. Any status shows that it lives, and tells its time."""
        waiting = until(time.monotonic() + timeout)
        with self.transport.send(node.base, "GET", path, {}, None, timeout, waiting) as response:
            node.heard(response)
            return response.read()

    def meet(self, node: Node, timeout: float) -> dict[str, Any]:
        """Ask a node about its store. A refusal, or what is no node, tells nothing."""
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
        """Wait for a node as long as it lives. It may hold a request for what a session has seen."""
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
        """Learn the members that answer under their own address, and how near they are."""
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
        # While nobody names members, any node may be the one that returns.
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
        with suppress(RuntimeError):  # the interpreter ends, and starts no thread any more
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
        return found
