"""The retry loop of a call: which failures lead to another node, and which end the call."""

from __future__ import annotations

import math
import ssl
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import NoReturn

from ._cancel import Canceled, sleep
from ._compact import COMPACT_TIMEOUT, MAX_HEADER, MAX_IDLE, compact, count_fitting, fold, with_tokens
from ._detour import can_serve
from ._errors import Error, Invalid, Unavailable
from ._escape import path_of
from ._http import NETWORK_ERRORS, NotSent, WaitCheck
from ._idempotency import ID_REUSED, RetryState
from ._nodes import Impatient, Node, Nodes
from ._policy import RESPONSIVE, Failure, Goal, Wait
from ._request import Reply, Request, read_reply
from ._router import Router
from ._session import MAX_DISPLACED, Session
from ._token import CLUSTER_PREFIX_LEN, TOKEN_HEADER

READ_PATIENCE = 0.5  # seconds that a read waits for its first node; doubles after each slow node
LONG_POLL_PATIENCE = 2.0  # the same for a long poll, which a node holds for about a second
FINAL_STATUSES = (409, 412, ID_REUSED)  # the result of a write; other statuses concern only one attempt
QUORUM_SEARCH_TIME = 1.0  # seconds that a read spends on other nodes after a response from one without a quorum
NOT_CONFIRMED = "no quorum has confirmed the read; check that no proxy drops the parameter quorum"


class Call:
    """One request, with its retries and failover. on_fallback receives the key of a write that fell back."""

    def __init__(
        self, nodes: Nodes, session: Session, request: Request, timeout: float,
        on_fallback: Callable[[str], object] | None = None,
    ) -> None:
        self._nodes, self._session, self._request, self._on_fallback = nodes, session, request, on_fallback
        self._seen = session.texts()  # what the call depends on
        self._deadline = time.monotonic() + timeout
        self._route = Router(nodes, request.key, bool(request.other_keys))
        self._slow_attempts = 0  # how many it has abandoned at nodes that may be healthy
        self._strong_read = not request.writes and request.consistency in ("strong", "current")
        self._node: Node | None = None  # of the latest attempt
        self._has_turn = False  # it counts toward MAX_CALLS
        self._retry = RetryState(nodes, request, timeout)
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
        self._start_round()
        if only_source := self._session.only_source:
            if not (self._request.writes or self._strong_read):
                self._route.first = next((n for n in self._nodes.policy.endpoints if n.base == only_source), None)
        self._take_detour()
        while not (result := self._try_round()):
            self._end_turn()  # retries for an unavailable shard must not hold up calls for the others
            self._pause()
            self._start_round()
        return result

    def _pause(self) -> None:
        """Wait until the retry budget allows a round. Leases are exempt, so that other calls cannot end them."""
        while self._remaining():
            sleep(min(self._route.backoff(), self._remaining()))
            if self._session.skips_queue or self._route.take_retry():
                return

    def _start_round(self) -> None:
        self._retry.plan.falling_back = False  # a quorum may have returned
        self._route.goal = self._goal()
        try:
            self._route.start_round()
        except Invalid:
            if self._retry.maybe_applied:  # Invalid would claim that the write was not applied
                self._give_up()
            raise

    def _try_round(self) -> tuple[Node, Reply] | None:
        """Try each node. Once none is left that could have a quorum, fall back if the call may, and start over."""
        route, retry = self._route, self._retry
        untrusted = True
        while node := route.next():
            if self._remaining() <= 0 or retry.cluster_was_replaced:
                self._give_up()
            reply = self._attempt(node)
            while self._should_repeat(node, reply):
                reply = self._attempt(node)
            if reply.needs == "quorum" and not retry.maybe_applied and self._take_detour(node):
                continue
            if retry.plan.simplify(retry.last, reply, retry.maybe_applied):
                reply = self._attempt(node)
            if reply.succeeded and reply.no_quorum:
                return node, self._read_at_quorum(node, reply)
            if self._is_final(node, reply):
                return node, reply
            untrusted &= isinstance(reply.cause, ssl.SSLCertVerificationError)
            route.may_fall_back = self._can_fall_back()
            if route.may_fall_back and route.no_quorum_reachable(self._remaining()):
                self._fall_back()
        retry.end_round()
        if untrusted or retry.should_give_up():  # retrying cannot help
            self._give_up()
        return None

    def _fall_back(self) -> None:
        self._wait_settled()
        self._strong_read = False
        self._retry.plan.falling_back = self._request.writes
        self._route.goal = "any"
        self._route.fall_back()

    def _attempt(self, node: Node) -> Reply:
        """Send the request to one node, and tell the policy the outcome, even if the call is canceled."""
        began = time.monotonic()
        try:
            reply = self._try_node(node)
        except Canceled:
            if not self._request.long_poll:
                self._route.record_failure(node, "unanswered", began)
            raise
        self._slow_attempts += isinstance(reply.cause, Impatient)
        if reply.needs == "quorum" and node.indirect:
            self._nodes.transport.close(node.base)  # other connections may lead to the same node
        if failure := self._failure_of(reply):
            self._route.record_failure(node, failure, began)
        elif not (self._request.long_poll or reply.needs):
            self._route.record_served(began)
        return reply

    def _failure_of(self, reply: Reply) -> Failure | None:
        if reply.needs == "quorum" or reply.no_quorum and self._request.consistency != "available":
            return "no-quorum"
        if reply.code not in ("unavailable", "unknown"):
            return None
        if reply.fields:
            return "rejected"
        if not self._remaining():
            return None if self._request.long_poll else "unanswered"  # the end of a wait is not the node's fault
        return "unanswered" if isinstance(reply.cause, Impatient) else "unreachable"

    def _should_repeat(self, node: Node, reply: Reply) -> bool:
        """Report whether a write that stays in its region was refused, but may find a quorum at the same address."""
        request, retry = self._request, self._retry
        if reply.needs != "quorum" or not request.writes or request.consistency == "available":
            return False
        may_fall_back = retry.plan.may_be_plain and not retry.maybe_applied
        return may_fall_back and self._nodes.is_multi_region(request.keys) and not self._route.has_ruled_out(node)

    def _may_take_detour(self) -> bool:
        """Report whether the call stays with the nearest node only to avoid the latency of other regions."""
        request = self._request
        if request.consistency != "default" or not request.key or request.other_keys or request.long_poll:
            return False
        plain = request.replicas in ("1", "local") or request.merges and request.id is False
        return self._retry.plan.may_be_plain and not plain and self._nodes.is_multi_region(request.keys)

    def _take_detour(self, refused_by: Node | None = None) -> bool:
        """Prefer another replica if the nearest has no quorum and the other can serve the call, and report that."""
        route = self._route
        if route.first or self._session.only_source or not self._may_take_detour():
            return False
        start = refused_by or route.peek()
        target = route.detour(start, self._remaining() if refused_by else 0) if start else None
        if not (start and target):
            return False
        tokens = [t for t in self._seen if t.startswith(self._nodes.cluster_prefix)]
        if not can_serve(self._nodes, target, self._request.key, tokens, self._remaining() / 2):
            self._session.record_only_source(start.base)
            return False
        route.first = target
        route.new_round(time.monotonic())
        return True

    def _goal(self) -> Goal:
        request, plan = self._request, self._retry.plan
        if request.writes:
            return "leader" if plan.prefers_command or not plan.may_be_plain or self._retry.maybe_applied else "any"
        if self._strong_read:
            return "leader"
        nearest = request.consistency == "available" or self._nodes.is_multi_region(request.keys)
        return "any" if nearest and not request.long_poll else "quorum"

    def _can_fall_back(self) -> bool:
        if self._request.writes:
            return not self._retry.plan.falling_back and self._retry.plan.can_fall_back(self._retry.maybe_applied)
        return self._strong_read and self._request.consistency == "current"

    def _read_at_quorum(self, first: Node, last_resort: Reply) -> Reply:
        """Briefly look for a better response to a read than that of a node without a quorum."""
        searches = self._request.consistency == "default" and not self._nodes.is_multi_region(self._request.keys)
        if searches and first.base != self._session.only_source:
            self._deadline = min(self._deadline, time.monotonic() + QUORUM_SEARCH_TIME)
            self._route.goal = "fresher"
            while self._remaining() and (node := self._route.next()):
                # A node without a quorum refuses a strong read and closes the connection, so a balancer chooses again.
                self._strong_read = self._route.refusals(node) > 0
                reply = self._attempt(node)
                if reply.succeeded and not reply.no_quorum:
                    return reply
        if self._slow_attempts or not self._remaining():  # other nodes probably wait for a write that only first has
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
        retry.record_failure(reply)
        if reply.code == "unknown" and retry.last.single_replica:  # a retry could not yet be deduplicated
            self._wait_settled()
        return False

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
                if node.health != RESPONSIVE or node.window is None:
                    patience = request.attempt_timeout * 2 ** self._slow_attempts
                    self._nodes.await_status(node, self._remaining(), patience)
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
                reply = read_reply(response, request.writes)
            if reply.code == "drop-metadata":
                self._nodes.confirm_cluster(node, self._remaining())
        except NETWORK_ERRORS as error:
            if sent and request.writes and not isinstance(error, NotSent):
                reply = Reply("unknown", f"the write may have been applied: {error}", cause=error)
            else:
                self._retry.record_not_sent()
                return Reply("unavailable", f"no response from the node: {error}", cause=error.__cause__ or error)
        if request.writes:
            self._retry.record_reply(reply)
            if self._retry.leave_shared_stream(reply):
                return self._send(node, request, seen)
        if (shard := reply.fields.get("shard-id")) and request.key and not request.other_keys:
            self._nodes.record_shard(request.key, shard)
        if self._strong_read and reply.succeeded and not reply.fields.get("committed"):
            return Reply("unavailable", NOT_CONFIRMED)
        return reply

    def _wait_check(self, node: Node, request: Request) -> WaitCheck:
        policy = self._nodes.policy
        factor = 2 ** self._slow_attempts
        wait = Wait(node, time.monotonic())
        if request.writes:
            wait.keyed = self._retry.last.window > 0
            wait.plain = self._retry.last.single_replica
            wait.urgent = request.attempt_timeout < math.inf
            wait.patience = factor * request.attempt_timeout
            # A command leaves a slow node only once, since it may be slow at any node.
            if wait.keyed and not (wait.plain or request.replicas or self._slow_attempts):
                wait.patience = min(wait.patience, policy.command_patience)
        elif request.long_poll:
            wait.patience = factor * LONG_POLL_PATIENCE
        elif self._strong_read:
            wait.patience = factor * policy.command_patience
        else:
            wait.patience = factor * max(READ_PATIENCE, policy.usual_time)
        return self._nodes.supervise(wait, self._remaining(), self._retry.upload)

    def _remaining(self) -> float:
        return max(min(self._deadline, self._retry.deadline) - time.monotonic(), 0)
