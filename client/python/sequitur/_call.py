"""The retry loop of a call: which failures lead to another node, and which end the call."""

from __future__ import annotations

import math
import ssl
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import NoReturn

from ._cancel import Canceled, sleep
from ._compact import COMPACT_TIMEOUT, MAX_HEADER, MAX_IDLE, compact, count_fitting, fold, with_tokens
from ._detour import Detour, can_serve
from ._errors import Error, Invalid, Unavailable
from ._escape import path_of
from ._http import NETWORK_ERRORS, NotSent, WaitCheck, until
from ._idempotency import ID_REUSED, RetryState
from ._nodes import DISCOVERY_TIMEOUT, Node, Nodes
from ._quorum import QuorumSearch, checked_strong
from ._request import Reply, Request, read_reply
from ._session import MAX_DISPLACED, Session
from ._token import CLUSTER_PREFIX_LEN, TOKEN_HEADER

MIN_BACKOFF, MAX_BACKOFF = 0.05, 1.0  # bounds of the backoff, in seconds, after a round in which all nodes failed
FIRST_READ_TIMEOUT = 0.5  # seconds that a read waits for its first node; doubles after each slow node
LONG_POLL_TIMEOUT = 2.0  # the same for a long poll, which a node holds for about a second
FINAL_STATUSES = (409, 412, ID_REUSED)  # the result of a write; other statuses concern only one attempt
QUORUM_SEARCH_TIME = 1.0  # seconds that a read spends on other nodes after a response from one without a quorum
NO_ROUTE_STATUSES = (403, 404, 405)  # how release 0.5.0, or a proxy in front of it, rejects an unknown path
MAX_URL = 32 << 10  # bytes; a node needs the rest of its limit for the headers


class Impatient(TimeoutError):
    """The client has stopped waiting for a node, which may be healthy."""


class Call:
    """One request, with its retries and failover. on_fallback receives the key of a write that fell back."""

    def __init__(
        self, nodes: Nodes, session: Session, request: Request, timeout: float,
        on_fallback: Callable[[str], object] | None = None,
    ) -> None:
        self._nodes, self._session, self._request, self._on_fallback = nodes, session, request, on_fallback
        self._seen = session.texts()  # what the call depends on
        self._deadline = time.monotonic() + timeout
        # The time after which a silent node is abandoned, although it may be healthy.
        self._patience = LONG_POLL_TIMEOUT if request.long_poll else FIRST_READ_TIMEOUT
        if request.writes:
            self._patience = request.attempt_timeout
        self._strong_read = not request.writes and request.consistency in ("strong", "current")
        self._node: Node | None = None  # of the latest attempt
        self._detour: Node | None = None  # if set, it comes first in each round
        self._has_turn = False  # it counts toward MAX_CALLS
        self._retry = RetryState(nodes, request)
        self._failure: Error = Unavailable("no node responded in time", request.key)
        self._failure_needs = ""

    @property
    def id_in_doubt(self) -> str:
        """After run has raised: the idempotency key of a write that may have been applied, or ""."""
        return self._retry.id_in_doubt

    def run(self) -> Reply:
        self._session.enter(self)
        try:
            self._await_turn()
            node, reply = self._try_all_nodes()
            self._retry.complete(keep_stream=reply.status != ID_REUSED)
        except Error:
            if not self._retry.maybe_applied:
                self._retry.complete(keep_stream=True)
            raise
        finally:
            self._end_turn()
            if self._session.leave(self):
                self._compact()
            if self._retry.degraded and self._on_fallback and self._request.consistency != "available":
                self._on_fallback(self._request.key)
        if not reply.succeeded:
            raise reply.error(self._request.key, node.base)
        return reply

    def _compact(self) -> None:
        """Merge the tokens left by concurrent calls."""
        if self._node:
            timeout = min(COMPACT_TIMEOUT, self._deadline - time.monotonic())
            with suppress(Canceled):  # the result of the call must not be lost: it may be a lease
                compact(
                    self._nodes, self._node, self._session, self._request.key or self._request.scope, MAX_IDLE, timeout,
                )

    def _await_turn(self) -> None:
        """Wait until the client has room for another call in flight."""
        if not self._session.skips_queue:
            queue = self._nodes.threads.get().queue
            self._has_turn = queue.acquire(timeout=min(self._remaining(), threading.TIMEOUT_MAX))
            if not self._has_turn:
                raise Unavailable("the call timed out before it started", self._request.key)

    def _end_turn(self) -> None:
        if self._has_turn:
            self._has_turn = False
            self._nodes.threads.get().queue.release()

    def _try_all_nodes(self) -> tuple[Node, Reply]:
        """Return the reply that is the definite result of the call, with its node."""
        backoff = MIN_BACKOFF
        if self._nodes.has_detours():
            self._take_detour(self._order_nodes(False)[0])
        while True:
            untrusted, search = True, QuorumSearch(self._nodes, self._request)
            for node in self._round(search):
                if self._remaining() <= 0 or self._retry.cluster_was_replaced:
                    self._give_up()
                reply = self._try_node(node)
                if other := self._seek_detour(node, reply):
                    node, reply = other, self._try_node(other)
                if self._retry.plan.simplify(self._retry.last, reply, self._retry.maybe_applied):
                    reply = self._try_node(node)
                search.record(node, reply)
                if reply.succeeded and reply.no_quorum:
                    return node, self._read_at_quorum(search, node, reply)
                if self._is_final(node, reply):
                    return node, reply
                untrusted &= isinstance(reply.cause, ssl.SSLCertVerificationError)
            if untrusted or self._retry.should_give_up():  # retrying cannot help
                self._give_up()
            self._end_turn()  # retries for an unavailable shard must not hold up calls for the others
            sleep(min(backoff, self._remaining()))
            backoff = min(2 * backoff, MAX_BACKOFF)

    def _round(self, search: QuorumSearch) -> Iterator[Node]:
        """Yield each node. Once none is left that could have a quorum, fall back if the call may, and start over."""
        plan = self._retry.plan
        plan.falling_back = False
        for node in self._order_nodes(self._prefers_quorum(), self._prefers_leader()):
            yield node
            while search.should_repeat(node) and self._can_fall_back():
                yield node
            if self._can_fall_back() and search.is_exhausted(self._remaining()):
                self._wait_settled()
                self._strong_read, plan.falling_back = False, self._request.writes
                for node in sorted(self._order_nodes(False), key=lambda node: not search.has_refused(node)):
                    yield node
                    if self._request.writes and not plan.falling_back:
                        break
                return

    def _may_take_detour(self) -> bool:
        """Report whether the call stays with the nearest node only to avoid the latency of other regions."""
        request = self._request
        if request.consistency != "default" or not request.key or request.other_keys or request.long_poll:
            return False
        plain = request.replicas in ("1", "local") or request.merges and request.id is False
        return self._retry.plan.may_be_plain and not plain and self._nodes.is_multi_region(request.keys)

    def _take_detour(self, start: Node) -> Node | None:
        """Prefer the alternative to a node if there is one that can serve the call, and return it."""
        detour = start.detour
        target = detour.target() if detour else None
        if not target or self._detour or self._session.only_source or not self._may_take_detour():
            return None
        tokens = [t for t in self._seen if t.startswith(self._nodes.cluster_prefix)]
        if can_serve(self._nodes, target, self._request.key, tokens, self._remaining() / 2):
            self._detour = target
        else:
            self._session.record_only_source(start.base)
        return self._detour

    def _seek_detour(self, node: Node, reply: Reply) -> Node | None:
        """Look for an alternative if a reply shows that node has no quorum. Return it if a command must go there."""
        if not (reply.no_quorum or reply.needs == "quorum") or not self._may_take_detour():
            return None
        detour = node.detour = node.detour or Detour(self._nodes, node)
        if reply.code != "unavailable" or self._retry.maybe_applied:
            return None
        detour.await_first_check(self._remaining())
        return self._take_detour(node)

    def _prefers_leader(self) -> bool:
        """Report whether the next attempt is a command or a linearizable read."""
        if self._request.writes:
            plan = self._retry.plan
            return plan.prefers_command or not plan.may_be_plain or self._retry.maybe_applied
        return self._strong_read

    def _prefers_quorum(self) -> bool:
        request = self._request
        if self._prefers_leader() or request.long_poll:
            return True
        return not (request.writes or request.consistency == "available" or self._nodes.is_multi_region(request.keys))

    def _can_fall_back(self) -> bool:
        if self._request.writes:
            return self._retry.plan.can_fall_back(self._retry.maybe_applied)
        return self._strong_read and self._request.consistency == "current"

    def _order_nodes(self, prefer_quorum: bool, prefer_leader: bool = False) -> list[Node]:
        try:
            nodes = self._nodes.order(self._request.key, prefer_quorum, prefer_leader)
        except Invalid:
            if self._retry.maybe_applied:  # Invalid would claim that the write was not applied
                self._give_up()
            raise
        if self._detour:
            return sorted(nodes, key=lambda node: node is not self._detour)
        only_source = "" if self._request.writes or self._strong_read else self._session.only_source
        return sorted(nodes, key=lambda node: node.unresponsive or node.base != only_source) if only_source else nodes

    def _read_at_quorum(self, search: QuorumSearch, first: Node, last_resort: Reply) -> Reply:
        """Briefly look for a better response to a read than that of a node without a quorum."""
        searches = self._request.consistency == "default" and not self._nodes.is_multi_region(self._request.keys)
        if searches and first.base != self._session.only_source:
            self._deadline = min(self._deadline, time.monotonic() + QUORUM_SEARCH_TIME)
            for node in search.alternatives(first):
                if not self._remaining():
                    break
                reply = self._try_node(node)
                search.record(node, reply)
                if not reply.succeeded:
                    self._record_failure(node, reply)
                elif not reply.no_quorum:
                    return reply
        if self._patience > FIRST_READ_TIMEOUT:  # other nodes were slow, probably for a write that only first has
            self._session.record_only_source(first.base)
        self._adopt_token(last_resort)
        return last_resort

    def _is_final(self, node: Node, reply: Reply) -> bool:
        """Return whether reply is the result of the call. Raise if there is none, and the call must not be retried."""
        retry = self._retry
        if retry.maybe_applied and retry.is_overtaken(reply):  # the record of the earlier attempt may be gone
            self._give_up()
        if reply.succeeded or reply.code == "took-effect" or reply.fields and reply.status in FINAL_STATUSES:
            if retry.last.probe:  # there is a quorum, which may have committed the write
                self._give_up()
            return True
        # Once a write may have been applied, its error stays unknown. A silent node explains less than a missing
        # quorum, and the call's own timeout explains nothing.
        silent = reply.code == "unavailable" and reply.cause
        explained = self._failure_needs or self._failure.node and not self._remaining()
        if not (retry.maybe_applied or silent and explained):
            self._failure, self._failure_needs = reply.error(self._request.key, node.base), reply.needs
        if reply.code not in ("unavailable", "unknown"):
            self._give_up()
        if self._remaining() or not self._request.long_poll:  # the end of a wait is not the node's fault
            self._record_failure(node, reply)
        retry.record_failure(reply)
        if reply.code == "unknown" and retry.last.single_replica:  # a retry could not yet be deduplicated
            self._wait_settled()
        return False

    def _record_failure(self, node: Node, reply: Reply) -> None:
        if reply.needs != "quorum":  # that concerns only one shard, and QuorumSearch records it
            slow = isinstance(reply.cause, Impatient) or not self._remaining()
            node.record_failure(silent=not reply.fields, slow=slow)

    def _give_up(self) -> NoReturn:
        if self._request.attempt_timeout == math.inf:  # otherwise the caller has no time to wait
            self._wait_settled()  # so that the write cannot overwrite a later one
        raise self._failure

    def _wait_settled(self) -> None:
        sleep(max(min(self._retry.settled_at, self._deadline) - time.monotonic(), 0))

    def _try_node(self, node: Node) -> Reply:
        """Send the request with the session's tokens, omitting any that the cluster rejects."""
        nodes, session, request = self._nodes, self._session, self._request
        reply = self._send_with_tokens(node, request, [t for t in self._seen if t.startswith(nodes.cluster_prefix)])
        if reply.code != "drop-metadata":
            return reply
        # The request was not applied. Find the valid tokens by sending a read with each one alone.
        cluster_prefix, nodes.cluster_prefix = nodes.cluster_prefix, ""
        read = Request("GET", path_of(request.key)) if request.writes else request
        pending, tried, good, bad = session.tokens(), set(), [], []
        displaced = session.displaced()
        while pending:
            if (token := pending.pop()).text in tried:
                continue
            tried.add(token.text)
            if self._send_with_tokens(node, read, [token.text]).code in ("drop-metadata", "denied"):
                bad.append(token)
                pending += displaced.get(token.cluster_prefix, [])
            else:
                good.append(token.text)
        bad = [t for t in bad if t.cluster_prefix in (cluster_prefix, nodes.cluster_prefix)]  # keep other clusters'
        session.reject(bad)
        self._seen = session.texts()
        if any(t.components and len(displaced.get(t.cluster_prefix, [])) == MAX_DISPLACED for t in bad):
            return Reply("invalid", "an imported token is corrupt, and the session may have lost valid ones")
        reply = self._send_with_tokens(node, request, good)
        if reply.code == "drop-metadata":  # one of the reads failed to detect a bad token
            reply.code = "unavailable"
        return reply

    def _send_with_tokens(self, node: Node, request: Request, seen: list[str]) -> Reply:
        """Send a request with any number of tokens, and add the response's token to the session."""
        if not request.writes:  # merging with the read itself needs no other shard or permission
            folded = fold(seen, MAX_HEADER, lambda batch: self._send(node, request, batch))
            if isinstance(folded, Reply):
                return folded
            reply = self._send(node, request, folded)
        elif count_fitting(seen, MAX_HEADER) < len(seen):
            reply = self._send(node, with_tokens(request, seen), [])
        else:
            reply = self._send(node, request, seen)
        reply.covered = seen
        if token := reply.fields.get("causal-metadata"):
            self._nodes.cluster_prefix = token[:CLUSTER_PREFIX_LEN]
        if not reply.no_quorum:  # its token may cover writes that no other node can get
            self._adopt_token(reply)
        return reply

    def _adopt_token(self, reply: Reply) -> None:
        if token := reply.fields.get("causal-metadata"):
            self._session.replace(reply.covered, token)

    def _send(self, node: Node, request: Request, seen: list[str]) -> Reply:
        self._node, path, sent = node, request.path, False
        headers = {**request.headers, TOKEN_HEADER: ",".join(seen)} if seen else request.headers
        try:
            if self._strong_read:
                path += "&quorum=true" if "?" in path else "?quorum=true"
            if request.writes:
                if node.unresponsive or node.window is None:
                    self._nodes.fetch_status(node, min(DISCOVERY_TIMEOUT, self._patience, self._remaining()))
                if skip_reason := self._retry.skip_reason(node):
                    return Reply("unavailable", skip_reason)
                path, id_header = self._retry.attempt(node, self._remaining())
                headers = {**headers, **id_header}
            if (left := self._remaining()) <= 0:
                raise TimeoutError("timed out")
            sent = True
            with self._nodes.send(
                node, request.method, path, headers, request.body, left,
                self._wait_check(node, request), request.attempt_timeout,
            ) as response:
                node.record_contact(response)
                self._nodes.record_leader(node, response)
                reply = read_reply(response, request.writes)
            if reply.code == "drop-metadata":
                self._nodes.confirm_cluster(node, min(DISCOVERY_TIMEOUT, self._remaining()))
        except NETWORK_ERRORS as error:
            if sent and request.writes and not isinstance(error, NotSent):
                reply = Reply("unknown", f"the write may have been applied: {error!r}", cause=error)
            else:
                self._retry.record_not_sent()
                return Reply("unavailable", f"no response from the node: {error}", cause=error.__cause__ or error)
        if request.writes:
            self._retry.record_reply(reply)
            if self._retry.leave_shared_stream(reply):
                return self._send(node, request, seen)
        if (shard := reply.fields.get("shard-id")) and request.key and not request.other_keys:
            self._nodes.record_shard(request.key, shard)
        if request.as_get and reply.status in NO_ROUTE_STATUSES:
            if reply.status != 403 or len(request.as_get.path) <= MAX_URL:  # otherwise the GET would hide a denial
                return self._send(node, request.as_get, seen)
        return checked_strong(reply) if self._strong_read else reply

    def _wait_check(self, node: Node, request: Request) -> WaitCheck:
        """Return the wait policy: a write waits while its node is healthy, but a read soon fails over."""
        in_time = until(time.monotonic() + self._remaining())

        def wait_check(silent: float) -> None:
            in_time(silent)
            if silent > self._patience:
                self._patience *= 2
                raise Impatient("timed out")
            if request.writes:
                self._nodes.monitor_health(node, silent - self._retry.upload)  # a check would queue behind the body

        return wait_check

    def _remaining(self) -> float:
        return max(min(self._deadline, self._retry.deadline) - time.monotonic(), 0)
