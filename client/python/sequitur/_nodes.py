"""The known nodes: their discovery, and the probes that the policy asks for."""

from __future__ import annotations

import json
import math
import random
import threading
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from email.utils import parsedate_to_datetime
from http.client import HTTPResponse
from typing import Any
from urllib.parse import urlsplit

from ._cancel import sleep
from ._deadlines import TIME_HEADER, ClusterClock
from ._errors import Invalid
from ._fork import ProcessLocal
from ._http import CONNECT_TIMEOUT, NETWORK_ERRORS, NotSent, Transport, WaitCheck, until
from ._identity import CLUSTER_HEADER, FOREIGN_RESPONSE, OTHER_CLUSTER, Identity, Report, is_foreign_token
from ._policy import PROBE_TIME, RESPONSIVE, Endpoint, Policy, ProbeResult, Wait
from ._streams import Streams
from ._token import TOKEN_HEADER
from ._upload import UploadTimer

NODES_PATH = "/sequitur/nodes"
READY_PATH = "/readyz"
GATEWAY_ERRORS = (502, 504)  # from a proxy that got no response from the node
CONFIG_RETRY_INTERVAL = 1.0  # seconds between discoveries while the configured nodes are unusable
DISCOVERY_TIMEOUT = 2.0  # for the status request to one node
DISCOVERY_STALE = 5.0  # a node that was unreachable this long ago may be back
REDISCOVERY_WAIT = 0.25  # how long a watch waits for the discovery that finds out
SLOW_CONNECT_TIMEOUT = 8.0  # replaces CONNECT_TIMEOUT while no node is responsive
MAX_CALLS = 256  # in flight; thousands of connections would make a busy node fail its probes
MAX_CACHED_KEYS = 10_000  # the number of keys whose shard is cached


class Impatient(TimeoutError):
    """The client has stopped waiting for a node, which may be healthy."""


class Node(Endpoint):
    def __init__(self, base: str, configured: bool = False) -> None:
        super().__init__(random.random())
        self.base = base  # scheme and host of its URLs
        self.configured = configured
        self.lagged_at = -math.inf  # when it last said that it lags
        self.window: float | None = None  # how long it keeps idempotency keys; 0: not reported; None: not yet requested
        self.clock_offset: float | None = None  # at most its time minus time.monotonic(); Date has whole seconds


class Threads:
    """What the threads of one process share."""

    def __init__(self, policy: Policy[Node]) -> None:
        for node in policy.endpoints:
            node.probing = False  # the probes of a parent process never end here
        self.lock = threading.Lock()  # it also guards the policy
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
        self.clock = ClusterClock()
        policy = Policy([Node(base, configured=True) for base in bases])
        self.policy = policy
        self.threads = ProcessLocal(lambda: Threads(policy))
        self.cluster_prefix = ""  # the common prefix of the cluster's tokens, once known
        self.multi_region = False  # the replicas of every shard span regions
        self._discover, self._zone, self._region = discover, zone, region
        self._owners: dict[str, str] = {}
        self._last_discovery = -math.inf
        self._config_error = ""
        self.identity = Identity([node.base for node in self.policy.endpoints])
        for node in policy.endpoints:
            node.indirect = len(policy.endpoints) == 1  # until its status shows otherwise
            self._describe(node, {})

    def _describe(self, node: Node, member: dict[str, str]) -> None:
        node.name = member.get("address", "")
        node.shard = member.get("shard-id", "")
        node.other_region = bool(self._region) and member.get("region") != self._region
        node.other_zone = node.other_region or bool(self._zone) and member.get("zone") != self._zone

    def check_config(self) -> None:
        """Start a discovery if one is due. Raise Invalid if the last one found the configured nodes unusable."""
        self.discover_if_due()
        if reason := self._config_error:
            raise Invalid(reason)

    def shard_of(self, key: str) -> str:
        return self._owners.get(key, "")

    def record_shard(self, key: str, shard: str) -> None:
        if len(self._owners) >= MAX_CACHED_KEYS:
            self._owners.clear()
        self._owners[key] = shard

    @contextmanager
    def send(
        self, node: Node, method: str, path: str, headers: dict[str, str], body: bytes | None,
        timeout: float, wait_check: WaitCheck, connect_timeout: float = math.inf,
    ) -> Iterator[HTTPResponse]:
        """Like Transport.send, but a node of another cluster fails like one that is down."""
        if path != NODES_PATH and self.identity.is_foreign(node.base):
            raise NotSent(OTHER_CLUSTER)
        if cluster := headers.get(CLUSTER_HEADER, self.identity.cluster):
            headers = {**headers, CLUSTER_HEADER: cluster}

        def check(silent: float) -> None:
            if cluster not in ("", self.identity.cluster):  # the new cluster would pass the probes
                raise OSError("the cluster was replaced")
            wait_check(silent)

        some_respond = any(other.health == RESPONSIVE for other in self.policy.endpoints)
        connect_timeout = min(connect_timeout, CONNECT_TIMEOUT) if some_respond else SLOW_CONNECT_TIMEOUT
        sent_at = time.monotonic()
        with self.transport.send(node.base, method, path, headers, body, timeout, check, connect_timeout) as response:
            if response.getheader(CLUSTER_HEADER) == "other":
                raise NotSent(OTHER_CLUSTER)
            if is_foreign_token(response.getheader(TOKEN_HEADER, ""), cluster):
                raise OSError(FOREIGN_RESPONSE)
            if path != READY_PATH or _is_readiness(response):
                self._record_contact(node, response, sent_at)
            yield response

    def _record_contact(self, node: Node, response: HTTPResponse, sent_at: float) -> None:
        with suppress(TypeError, ValueError):
            date = parsedate_to_datetime(response.getheader("Date", ""))
            node.clock_offset = date.timestamp() - time.monotonic()
        if response.getheader("Sequitur-Lagging"):
            node.lagged_at = time.monotonic()
        lagging = node.lagged_at >= sent_at  # the response to an earlier request may be outdated
        with self.threads.get().lock:
            self.policy.heard(node, lagging, response.getheader("Sequitur-Leader", ""))

    def confirm_cluster(self, node: Node, timeout: float) -> None:
        """Raise NotSent unless a node shows that it belongs to the client's cluster, if that is known.

        If a proxy drops CLUSTER_HEADER, a node may have rejected a token because the node is foreign, not the token.
        """
        try:
            confirmed = not self.identity.cluster or self.await_status(node, timeout).get("cluster")
        except NETWORK_ERRORS as error:
            raise NotSent(str(error)) from error
        if not confirmed:
            raise NotSent("it does not report its cluster")

    def await_status(self, node: Node, timeout: float, patience: float = math.inf) -> dict[str, Any]:
        """Fetch a node's status for as long as the policy waits for it."""
        wait = Wait(node, time.monotonic(), min(patience, self.policy.command_patience), urgent=patience < math.inf)
        return self._fetch_status(node, timeout, self.supervise(wait, timeout))

    def _fetch_status(self, node: Node, timeout: float, wait_check: WaitCheck) -> dict[str, Any]:
        """Fetch a node's cluster status. A rejection, or a response from something else, has no status fields."""
        with self.send(node, "GET", NODES_PATH, {}, None, timeout, wait_check) as response:
            text = response.read()
        if response.status in GATEWAY_ERRORS:
            raise NotSent(f"a proxy cannot reach it (HTTP status {response.status})")
        status: dict[str, Any] = {}
        with suppress(ValueError):
            if isinstance(fields := json.loads(text), dict):
                status = fields
        listed = [member["address"] for member in status.get("nodes", [])] if status.get("cluster") else []
        report = Report(status.get("cluster", ""), status.get("address", ""), listed, status.get("restored", False))
        with self.threads.get().lock:
            self.identity.record(node.base, report)
        if self.identity.is_foreign(node.base):
            raise NotSent(OTHER_CLUSTER)
        if report.address and "min-release" not in status:  # it would ignore some options of a write
            raise NotSent("its status has no min-release; upgrade it to release 0.7.0 or later")
        if status.get("cluster"):
            self.clock.update(response.getheader(TIME_HEADER, ""))
            if shards := {member.get("shard-id") for member in status.get("nodes", ())} - {"", None}:
                self.multi_region = shards.issubset(status.get("multi-region-shards") or ())
        if report.address:
            node.indirect = node.base.partition("://")[2] != report.address
        if "address" in status or node.window is None and response.status < 500:
            node.window = status.get("repeat-window-seconds", 0)
        return status

    def supervise(self, wait: Wait[Node], timeout: float, upload: float = 0) -> WaitCheck:
        """Return a check that ends a request after timeout, or once the policy abandons it."""
        in_time = until(wait.since + timeout)

        def wait_check(silent: float) -> None:
            in_time(silent)
            with self.threads.get().lock:
                now = time.monotonic()
                wait.since = now - silent + upload  # an earlier probe would queue behind the body
                failure, due = self.policy.review(now, wait)
            if failure == "unreachable":
                raise TimeoutError("the node stopped responding")
            if failure:
                raise Impatient("the node is much slower than usual")
            self.start_probes(due)

        return wait_check

    def start_probes(self, nodes: list[Node]) -> None:
        """Probe nodes in the background, so that the results outlive the call that wanted them."""
        def run(node: Node) -> None:
            result: ProbeResult = "missed"
            try:
                result = self._probe(node)
            finally:
                with self.threads.get().lock:
                    node.probed(time.monotonic(), result)

        for node in nodes:
            try:
                threading.Thread(target=run, args=[node], name="sequitur", daemon=True).start()
            except RuntimeError:  # the interpreter is shutting down and cannot start threads
                run(node)

    def _probe(self, node: Node) -> ProbeResult:
        in_time = until(time.monotonic() + PROBE_TIME)
        try:
            with self.send(node, "GET", READY_PATH, {}, None, PROBE_TIME, in_time) as response:
                text = response.read()
            if not _is_readiness(response):  # a proxy may pass only /healthz
                with self.send(node, "GET", "/healthz", {}, None, PROBE_TIME, in_time) as response:
                    text = response.read()
        except NETWORK_ERRORS as error:
            return "foreign" if error.args == (OTHER_CLUSTER,) else "missed"
        if response.status in GATEWAY_ERRORS:
            return "missed"
        if b'"warning"' in text:
            return "isolated"
        return "ready" if response.status == 200 else "unready"

    def discover_if_due(self) -> None:
        threads = self.threads.get()
        with threads.lock:
            interval = self.policy.discovery_interval(self._last_discovery)
            if self._config_error:
                interval = CONFIG_RETRY_INTERVAL
            if time.monotonic() - self._last_discovery > interval and not threads.discovering:
                threads.discovery = threading.Thread(target=self._run_discovery, name="sequitur", daemon=True)
                threads.discovery.start()

    def await_discovery(self, timeout: float) -> None:
        """Wait for the first discovery, and briefly for a later one if the previous one is long past."""
        self.discover_if_due()
        begin, threads = time.monotonic(), self.threads.get()
        if self._last_discovery > -math.inf:
            recent = begin - self._last_discovery < DISCOVERY_STALE
            timeout = 0 if recent else min(timeout, REDISCOVERY_WAIT)
        while threads.discovering and time.monotonic() < begin + timeout:
            sleep(0.01)

    def _run_discovery(self) -> None:
        """Discover the members that are reachable at their own address, and measure their latency."""
        known = self.policy.endpoints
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
            self._describe(node, members.get(status["address"], ("", {}))[1])
        # If no node reported members, keep all nodes: any of them may be the first to come back.
        self.policy.endpoints = [node for node in known + others if node.configured or node in found or not members]
        self._last_discovery = time.monotonic()

    def _fetch_statuses(self, nodes: list[Node]) -> dict[Node, dict[str, Any]]:
        found = {}

        def visit(node: Node) -> None:
            begin = time.monotonic()
            try:
                status = self._fetch_status(node, DISCOVERY_TIMEOUT, until(begin + DISCOVERY_TIMEOUT))
            except NETWORK_ERRORS:
                node.mark_down()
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


def _is_readiness(response: HTTPResponse) -> bool:
    """Report whether a response to READY_PATH looks like that of a node, and not of a proxy."""
    return response.status in (200, 503) and response.getheader("Content-Type", "").startswith("application/json")
