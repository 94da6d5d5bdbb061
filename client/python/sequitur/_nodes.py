"""Node discovery, health checks, and the order in which nodes are tried."""

from __future__ import annotations

import json
import math
import random
import threading
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from email.utils import parsedate_to_datetime
from http.client import HTTPResponse
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from ._cancel import sleep
from ._errors import Invalid
from ._fork import ProcessLocal
from ._http import CONNECT_TIMEOUT, NETWORK_ERRORS, NotSent, Transport, WaitCheck, until
from ._identity import CLUSTER_HEADER, FOREIGN_RESPONSE, OTHER_CLUSTER, Identity, Report, is_foreign_token
from ._regions import Regions
from ._streams import Streams
from ._token import TOKEN_HEADER
from ._upload import UploadTimer

if TYPE_CHECKING:
    from ._detour import Detour

NODES_PATH = "/sequitur/nodes"
DISCOVERY_INTERVAL = 30.0  # seconds between discoveries, while there are calls
DISCOVERY_RETRY_INTERVAL = 1.0  # seconds between discoveries after a failure
DISCOVERY_TIMEOUT = 2.0  # for the status request to one node
FAILURE_PENALTY = 2.0  # how long other nodes are preferred after a failure
QUORUM_CHECK_INTERVAL = 3.0  # seconds between discoveries while a node has no quorum
LAG_CHECK_INTERVAL = 5.0  # seconds between discoveries while a node lags
REDISCOVERY_WAIT = 0.25  # how long a node that was unreachable long ago has to show that it is back
HEALTH_CHECK_TIME = 1.0  # the silence before a health check, and the timeout of the check
MAX_LEADER_DETOUR = 0.01  # how much slower than twice the nearest node a leader may be, and still be preferred
MAX_CALLS = 256  # in flight; thousands of connections would make a busy node fail its health checks
MAX_CACHED_KEYS = 10_000  # the number of keys whose shard is cached


@dataclass(eq=False)
class Node:
    base: str  # scheme and host of its URLs
    configured: bool = False
    address: str = ""  # by which the other members know it
    shard: str = ""
    other_region: bool = False  # the client has a region, and the node is not known to be in it
    other_zone: bool = False  # the same for the zone
    latency: float = math.inf  # measured in the last discovery
    avoid_until: float = -math.inf  # other nodes are preferred until then
    unresponsive: bool = False  # its last response did not arrive
    unreachable: bool = False  # it is unresponsive, and not merely slow
    lagging: bool = False  # its last response said that it has long lacked writes of other replicas
    lagged_at: float = -math.inf  # when it last said so
    direct: bool = False  # base is the node's own address, and not that of a proxy
    no_quorum_at: dict[str, float] = field(default_factory=dict)  # when it last had none, by shard or ""
    detour: Detour | None = None  # set while it has no quorum of a shard that spans regions
    last_check: float = -math.inf  # the start of its latest health check
    last_failed_check: float = -math.inf  # the start of the latest one that failed
    window: float | None = None  # how long it keeps idempotency keys; 0: not reported; None: not yet requested
    old_release: bool = False  # it runs a release before 0.4.0
    clock_offset: float | None = None  # a lower bound on its time minus time.monotonic(); Date has whole seconds
    rank: float = field(default_factory=random.random)  # spreads clients over equally good nodes

    def record_contact(self, response: HTTPResponse, sent_at: float = math.inf) -> None:
        with suppress(TypeError, ValueError):
            date = parsedate_to_datetime(response.getheader("Date", ""))
            self.clock_offset = date.timestamp() - time.monotonic()
        self.unresponsive = self.unreachable = False
        if response.getheader("Sequitur-Lagging"):
            self.lagging, self.lagged_at = True, time.monotonic()
        elif sent_at > self.lagged_at:  # the response to an earlier request may be outdated
            self.lagging = False

    def record_failure(self, silent: bool, slow: bool = False) -> None:
        self.avoid_until, self.unresponsive = time.monotonic() + FAILURE_PENALTY, silent
        self.unreachable = silent and (self.unreachable or not slow)

    def record_no_quorum(self, shard: str) -> None:
        self.no_quorum_at = {**self.no_quorum_at, shard: time.monotonic()}  # other threads may be iterating

    def lacks_quorum(self, shard: str, within: float = math.inf) -> bool:
        """Report whether the node was last known to have no quorum of a shard or, if shard is empty, of some shard."""
        return any(shard in ("", of) and time.monotonic() - at < within for of, at in self.no_quorum_at.items())


class Threads:
    """What the threads of one process share."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.queue = threading.Semaphore(MAX_CALLS)
        self.discovery: threading.Thread | None = None

    @property
    def discovering(self) -> bool:
        return bool(self.discovery and self.discovery.is_alive())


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
        self.streams = Streams()
        self.threads = ProcessLocal(Threads)
        self.cluster_prefix = ""  # the common prefix of the cluster's tokens, once known
        self.mixed_until = -math.inf  # until then, some member is assumed not to support idempotency keys
        self._all = [Node(base, configured=True, other_region=bool(region), other_zone=bool(zone)) for base in bases]
        self._discover, self._zone, self._region = discover, zone, region
        self._owners: dict[str, str] = {}
        self._leaders: dict[str, str] = {}  # by shard, the address of its leader
        self._regions = Regions()
        self._last_discovery = -math.inf
        self._config_error = ""
        self.identity = Identity([node.base for node in self._all])

    def order(self, key: str = "", prefer_quorum: bool = False, prefer_leader: bool = False) -> list[Node]:
        """Return the nodes for a call to try, after checking the configuration and starting a discovery if due."""
        self.discover_if_due()
        if reason := self._config_error:
            raise Invalid(reason)
        return self.ranked(key, prefer_quorum, prefer_leader)

    def ranked(self, key: str, prefer_quorum: bool, prefer_leader: bool = False) -> list[Node]:
        """Sort the nodes: responsive, with a quorum, no lag, same region, a replica, same zone, the leader, fast."""
        nodes, now, owner = self._all, time.monotonic(), self._owners.get(key)
        near = 2 * min(node.latency for node in nodes)
        leader = self._leader_of(owner) if prefer_leader else None
        return sorted(nodes, key=lambda n: (
            n.unresponsive, prefer_quorum and n.lacks_quorum(owner or ""), n.avoid_until > now, n.lagging,
            n.other_region, n.shard != owner, n.other_zone, n.address != leader or n.latency > near + MAX_LEADER_DETOUR,
            n.latency > near + 0.001, n.rank,
        ))

    def _leader_of(self, shard: str | None) -> str | None:
        """Return the address of a shard's presumed leader. An unknown shard has one only if there is no other shard."""
        shards = {shard} if shard else {node.shard for node in self._all if node.shard}
        return self._leaders.get(shards.pop()) if len(shards) == 1 else None

    def record_leader(self, node: Node, response: HTTPResponse) -> None:
        """Record the leader that a node names for its shard. The address only ever selects among the known nodes."""
        if leader := response.getheader("Sequitur-Leader"):
            self._leaders[node.shard] = leader

    def shard_of(self, keys: Iterable[str]) -> str:
        """Return the shard of keys, or "" if it is unknown or there are several."""
        shards = {self._owners.get(key, "") for key in keys}
        return shards.pop() if len(shards) == 1 else ""

    def is_multi_region(self, keys: Iterable[str]) -> bool:
        """Report whether one of keys is known to have replicas in several regions."""
        return any(self._regions.spans_several(self._owners.get(key, "")) for key in keys)

    def has_detours(self) -> bool:
        return any(node.detour for node in self._all)

    def may_be_balancer(self, node: Node) -> bool:
        return self._all == [node] and not node.direct

    def record_shard(self, key: str, shard: str) -> None:
        if len(self._owners) >= MAX_CACHED_KEYS:
            self._owners.clear()
        self._owners[key] = shard

    @contextmanager
    def send(
        self, node: Node, method: str, path: str, headers: dict[str, str], body: bytes | None,
        timeout: float, wait_check: WaitCheck, connect_timeout: float = CONNECT_TIMEOUT,
    ) -> Iterator[HTTPResponse]:
        """Like Transport.send, but a node of another cluster fails like one that is down."""
        if path != NODES_PATH and self.identity.is_foreign(node.base):
            raise NotSent(OTHER_CLUSTER)
        if cluster := headers.get(CLUSTER_HEADER, self.identity.cluster):
            headers = {**headers, CLUSTER_HEADER: cluster}

        def check(silent: float) -> None:
            if cluster not in ("", self.identity.cluster):  # the new cluster would pass the health checks
                raise OSError("the cluster was replaced")
            wait_check(silent)

        with self.transport.send(node.base, method, path, headers, body, timeout, check, connect_timeout) as response:
            if response.getheader(CLUSTER_HEADER) == "other":
                raise NotSent(OTHER_CLUSTER)
            if is_foreign_token(response.getheader(TOKEN_HEADER, ""), cluster):
                raise OSError(FOREIGN_RESPONSE)
            yield response

    def confirm_cluster(self, node: Node, timeout: float) -> None:
        """Raise NotSent unless a node shows that it belongs to the client's cluster, if that is known.

        A node that ignores CLUSTER_HEADER may have rejected a token because the node is foreign, and not the token.
        """
        try:
            confirmed = not self.identity.cluster or self.fetch_status(node, timeout).get("cluster")
        except NETWORK_ERRORS as error:
            raise NotSent(str(error)) from error
        if not confirmed:
            raise NotSent("it does not report its cluster")

    def _fetch(self, node: Node, path: str, timeout: float) -> dict[str, Any]:
        """GET a JSON object from a node, or {} if the response is none. Any response shows that the node is alive."""
        begin = time.monotonic()
        with self.send(node, "GET", path, {}, None, timeout, until(begin + timeout)) as response:
            node.record_contact(response, begin)
            text = response.read()
        with suppress(ValueError):
            if isinstance(fields := json.loads(text), dict):
                return fields
        return {}

    def fetch_status(self, node: Node, timeout: float) -> dict[str, Any]:
        """Fetch a node's cluster status. A rejection, or a response from something else, has no status fields."""
        status = self._fetch(node, NODES_PATH, timeout)
        listed = [member["address"] for member in status.get("nodes", [])] if status.get("cluster") else []
        report = Report(status.get("cluster", ""), status.get("address", ""), listed, status.get("restored", False))
        with self.threads.get().lock:
            self.identity.record(node.base, report)
        if self.identity.is_foreign(node.base):
            raise NotSent(OTHER_CLUSTER)
        if status.get("cluster"):
            self._regions.record(status)
        if "address" in status or node.window is None:
            node.direct = node.base.partition("://")[2] == status.get("address")
            node.old_release = "cluster" in status and not status.get("repeat-window-seconds")
            node.window = status.get("repeat-window-seconds", 0)
        return status

    def is_ready(self, node: Node, timeout: float) -> bool:
        """Report whether a node is ready, and has a quorum of its own shard."""
        fields = self._fetch_readiness(node, min(HEALTH_CHECK_TIME, timeout))
        return bool(fields) and not fields.keys() & {"error", "warning"}

    def warns_of_no_quorum(self, node: Node) -> bool:
        return "warning" in self._fetch_readiness(node, HEALTH_CHECK_TIME)

    def _fetch_readiness(self, node: Node, timeout: float) -> dict[str, Any]:
        try:
            return self._fetch(node, "/readyz", timeout)
        except NETWORK_ERRORS:
            return {}

    def _check_quorum(self, node: Node) -> None:
        """Update whether a node has a quorum. Calls are poor probes: an isolated node holds them for their tokens."""
        if self.warns_of_no_quorum(node) and not self.may_be_balancer(node):
            node.record_no_quorum(node.shard)
        else:
            node.no_quorum_at = {shard: at for shard, at in node.no_quorum_at.items() if at > self._last_discovery}

    def monitor_health(self, node: Node, silent: float) -> None:
        """Raise OSError if a node has failed a health check while a request has waited for silent seconds.

        A healthy node may delay a request until it has the session's causal dependencies. All waiting requests share
        the checks, so that they do not burden a slow node with more connections.
        """
        if silent <= HEALTH_CHECK_TIME:
            return
        now = time.monotonic()
        if node.last_failed_check <= now - silent:
            with self.threads.get().lock:
                if now <= node.last_check + HEALTH_CHECK_TIME:
                    return
                node.last_check = now
            with suppress(*NETWORK_ERRORS):  # NotSent must not escape, because the waiting request was sent
                self._fetch(node, "/healthz", HEALTH_CHECK_TIME)
                return
            node.last_failed_check = now
        raise TimeoutError("the node stopped responding")

    def discover_if_due(self) -> None:
        threads = self.threads.get()
        with threads.lock:
            interval = min(map(self._discovery_interval, self._all))
            if time.monotonic() - self._last_discovery > interval and not threads.discovering:
                threads.discovery = threading.Thread(target=self._run_discovery, name="sequitur", daemon=True)
                threads.discovery.start()

    def _discovery_interval(self, node: Node) -> float:
        if self._config_error or node.avoid_until > self._last_discovery:
            return DISCOVERY_RETRY_INTERVAL
        if node.no_quorum_at:
            return QUORUM_CHECK_INTERVAL
        return LAG_CHECK_INTERVAL if node.lagging else DISCOVERY_INTERVAL

    def await_discovery(self, timeout: float) -> None:
        """Wait for the first discovery, and briefly for a later one if the previous one is long past."""
        self.discover_if_due()
        begin, threads = time.monotonic(), self.threads.get()
        if self._last_discovery > -math.inf:
            recent = begin - self._last_discovery < QUORUM_CHECK_INTERVAL + DISCOVERY_TIMEOUT
            timeout = 0 if recent else min(timeout, REDISCOVERY_WAIT)
        while threads.discovering and time.monotonic() < begin + timeout:
            sleep(0.01)

    def _run_discovery(self) -> None:
        """Discover the members that are reachable at their own address, and measure their latency."""
        known = self._all
        with self.threads.get().lock:
            self.identity.begin_discovery()
        found = self._fetch_statuses(known)
        with self.threads.get().lock:
            outcome = self.identity.end_discovery()
        if outcome == "conflict":
            self._config_error = "the nodes belong to different clusters; list only the nodes of one cluster"
            self._last_discovery = time.monotonic()
            return
        self._config_error = ""
        if outcome == "moved":  # the statuses of the new cluster were discarded as foreign
            found = self._fetch_statuses(known)
        members = {
            member["address"]: (node.base.partition(":")[0], member)
            for node, status in found.items()
            for member in status["nodes"]
        }
        reached = {status["address"] for status in found.values()}
        bases = {f"{scheme}://{at}" for at, (scheme, _) in members.items() if at not in reached}
        others = [Node(base) for base in bases - {node.base for node in known} if self._discover]
        found.update(self._fetch_statuses(others))
        for node, status in found.items():
            member = members.get(status["address"], ("", {}))[1]
            node.address, node.shard = member.get("address", ""), member.get("shard-id", "")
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
                node.latency, node.unresponsive, node.unreachable = math.inf, True, True
                return
            node.latency = time.monotonic() - begin
            if status.get("cluster"):
                found[node] = status
            if node.no_quorum_at or node.avoid_until > self._last_discovery:
                self._check_quorum(node)

        threads = [threading.Thread(target=visit, args=[node], daemon=True) for node in nodes]
        with suppress(RuntimeError):  # the interpreter is shutting down and cannot start threads
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
        return found
