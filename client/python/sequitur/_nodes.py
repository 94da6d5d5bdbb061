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
from ._http import NETWORK_ERRORS, Transport, until
from ._upload import UploadTimer

DISCOVERY_INTERVAL = 30.0  # seconds between discoveries, while there are calls
DISCOVERY_RETRY_INTERVAL = 1.0  # seconds between discoveries after a failure
DISCOVERY_TIMEOUT = 2.0  # for the status request to one node
FAILURE_PENALTY = 2.0  # how long other nodes are preferred after a failure
HEALTH_CHECK_TIME = 1.0  # the silence before a health check, and the timeout of the check
MAX_CALLS = 256  # in flight; thousands of connections would make a busy node fail its health checks
MAX_CACHED_KEYS = 10_000  # the number of keys whose shard is cached


@dataclass(eq=False)
class Node:
    base: str  # scheme and host of its URLs
    configured: bool = False
    shard: str = ""
    other_region: bool = False  # the client has a region, and the node is not known to be in it
    other_zone: bool = False  # the same for the zone
    latency: float = math.inf  # measured in the last discovery
    avoid_until: float = -math.inf  # other nodes are preferred until then
    unresponsive: bool = False  # its last response did not arrive
    last_check: float = -math.inf  # the start of its latest health check
    last_failed_check: float = -math.inf  # the start of the latest one that failed
    window: float | None = None  # how long it keeps idempotency keys; 0: not reported; None: not yet requested
    old_release: bool = False  # it runs a release before 0.4.0
    clock_offset: float | None = None  # a lower bound on its time minus time.monotonic(); Date has whole seconds
    rank: float = field(default_factory=random.random)  # spreads clients over equally good nodes

    def record_contact(self, response: HTTPResponse) -> None:
        with suppress(TypeError, ValueError):
            date = parsedate_to_datetime(response.getheader("Date", ""))
            self.clock_offset = date.timestamp() - time.monotonic()
        self.unresponsive = False

    def record_failure(self, silent: bool) -> None:
        self.avoid_until, self.unresponsive = time.monotonic() + FAILURE_PENALTY, silent


def parse_node_url(text: str, scheme: str) -> str:
    with suppress(ValueError):
        url = urlsplit(text if "://" in text else f"{scheme}://{text}")
        extra = url.path.strip("/") or url.query or "@" in url.netloc or " " in url.netloc
        if url.scheme in ("http", "https") and url.hostname and url.port != 0 and not extra:
            return f"{url.scheme}://{url.netloc}"
    raise Invalid(f"a node address must be host:port or http(s)://host:port, got {text!r}")


class Nodes:
    def __init__(self, bases: Iterable[str], transport: Transport, discover: bool, zone: str, region: str) -> None:
        self.transport = transport
        self.uploads = UploadTimer()
        self.queue = threading.Semaphore(MAX_CALLS)
        self.cluster_prefix = ""  # the common prefix of the cluster's tokens, once known
        self.mixed_until = -math.inf  # until then, some member is assumed not to support idempotency keys
        self._all = [Node(base, configured=True, other_region=bool(region), other_zone=bool(zone)) for base in bases]
        self._discover, self._zone, self._region = discover, zone, region
        self._owners: dict[str, str] = {}
        self._lock = threading.Lock()
        self._last_discovery = -math.inf
        self._discovery_thread: threading.Thread | None = None
        self._config_error = ""
        self._cluster = ""  # the cluster id that the configured nodes last reported

    def order(self, key: str = "") -> list[Node]:
        """Return the nodes in order of preference: responsive, same region, a replica of the key, same zone, fast."""
        if self._config_error:
            raise Invalid(self._config_error)
        self.discover_if_due()
        nodes, now, owner = self._all, time.monotonic(), self._owners.get(key)
        near = 2 * min(node.latency for node in nodes) + 0.001
        return sorted(nodes, key=lambda n: (
            n.unresponsive, n.avoid_until > now, n.other_region, n.shard != owner, n.other_zone, n.latency > near,
            n.rank,
        ))

    def record_shard(self, key: str, shard: str) -> None:
        if len(self._owners) >= MAX_CACHED_KEYS:
            self._owners.clear()
        self._owners[key] = shard

    def fetch_path(self, node: Node, path: str, timeout: float) -> bytes:
        """GET a path from a node. A response with any status shows that it is alive, and reveals its
        clock.
        """
        wait_check = until(time.monotonic() + timeout)
        with self.transport.send(node.base, "GET", path, {}, None, timeout, wait_check) as response:
            node.record_contact(response)
            return response.read()

    def fetch_status(self, node: Node, timeout: float) -> dict[str, Any]:
        """Fetch a node's cluster status. A rejection, or a response from something else, has no status
        fields.
        """
        status = None
        text = self.fetch_path(node, "/sequitur/nodes", timeout)
        with suppress(ValueError):
            status = json.loads(text)
        status = status if isinstance(status, dict) else {}
        if "address" in status or node.window is None:
            node.old_release = "cluster" in status and not status.get("repeat-window-seconds")
            node.window = status.get("repeat-window-seconds", 0)
        return status

    def monitor_health(self, node: Node, silent: float) -> None:
        """Raise OSError if a node has failed a health check while a request has waited for silent seconds.

        A healthy node may delay a request until it has the session's causal dependencies. All waiting requests share
        the checks, so that they do not burden a slow node with more connections.
        """
        if silent <= HEALTH_CHECK_TIME:
            return
        now = time.monotonic()
        if node.last_failed_check <= now - silent:
            with self._lock:
                if now <= node.last_check + HEALTH_CHECK_TIME:
                    return
                node.last_check = now
            with suppress(*NETWORK_ERRORS):  # NotSent must not escape, because the waiting request was sent
                self.fetch_path(node, "/healthz", HEALTH_CHECK_TIME)
                return
            node.last_failed_check = now
        raise TimeoutError("the node stopped responding")

    def discover_if_due(self) -> None:
        with self._lock:
            failed = any(node.avoid_until > self._last_discovery for node in self._all)
            due = time.monotonic() - self._last_discovery > (DISCOVERY_RETRY_INTERVAL if failed else DISCOVERY_INTERVAL)
            if due and not (self._discovery_thread and self._discovery_thread.is_alive()):
                self._discovery_thread = threading.Thread(target=self._run_discovery, name="sequitur", daemon=True)
                self._discovery_thread.start()

    def _run_discovery(self) -> None:
        """Discover the members that are reachable at their own address, and measure their latency."""
        known = self._all
        found = self._fetch_statuses(known)
        clusters = {s["cluster"] for n, s in found.items() if n.configured or s["cluster"] == self._cluster}
        if len(clusters) > 1:
            self._config_error = "the nodes belong to different clusters; list only the nodes of one cluster"
            return
        self._cluster = next(iter(clusters), self._cluster)
        # Another cluster may have taken over the address of a discovered node.
        known = [node for node in known if node not in found or found[node]["cluster"] == self._cluster]
        found = {node: status for node, status in found.items() if status["cluster"] == self._cluster}
        members = {
            member["address"]: (node.base.partition(":")[0], member)
            for node, status in found.items()
            for member in status["nodes"]
        }
        reached = {status["address"] for status in found.values()}
        bases = {f"{scheme}://{at}" for at, (scheme, _) in members.items() if at not in reached}
        others = [Node(base) for base in bases - {node.base for node in known} if self._discover]
        found.update((n, s) for n, s in self._fetch_statuses(others).items() if s["cluster"] == self._cluster)
        for node, status in found.items():
            member = members.get(status["address"], ("", {}))[1]
            node.shard = member.get("shard-id", "")
            node.other_region = bool(self._region) and member.get("region") != self._region
            node.other_zone = bool(self._zone) and (node.other_region or member.get("zone") != self._zone)
        # If no node reported members, keep all nodes: any of them may be the first to come back.
        self._all = [node for node in known + others if node.configured or node in found or not members]
        self._last_discovery = time.monotonic()

    def _fetch_statuses(self, nodes: list[Node]) -> dict[Node, dict[str, Any]]:
        found = {}

        def visit(node: Node) -> None:
            begin = time.monotonic()
            try:
                status = self.fetch_status(node, DISCOVERY_TIMEOUT)
            except NETWORK_ERRORS:
                node.latency, node.unresponsive = math.inf, True
                return
            node.latency = time.monotonic() - begin
            if status.get("cluster"):
                found[node] = status

        threads = [threading.Thread(target=visit, args=[node], daemon=True) for node in nodes]
        with suppress(RuntimeError):  # the interpreter is shutting down and cannot start threads
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
        return found
