"""The retry loop of a call: which failures lead to another node, and which end the call."""

from __future__ import annotations

import math
import ssl
import threading
import time
from contextlib import suppress
from dataclasses import replace
from typing import NoReturn

from ._cancel import Canceled, sleep
from ._compact import COMPACT_TIMEOUT, MAX_HEADER, MAX_IDLE, compact, count_fitting, fold, with_tokens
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
NOT_CONFIRMED = "no quorum has confirmed the read; check that no proxy drops the parameter quorum"


class Call:
    """One request, with its retries and failover."""

    def __init__(self, nodes: Nodes, session: Session, request: Request, timeout: float) -> None:
        self._nodes, self._session, self._request = nodes, session, request
        self._seen = session.texts()  # what the call depends on
        self._deadline = time.monotonic() + timeout
        self._route = Router(nodes, request.key)
        self._route.goal = _goal_of(request)
        self._slow_attempts = 0  # how many it has abandoned at nodes that may be healthy
        self._strong_read = request.uses_quorum and not request.writes
        self._node: Node | None = None  # of the latest attempt
        self._has_turn = False  # it counts toward MAX_CALLS
        self._retry = RetryState(nodes, request, timeout)
        self._failure = Reply("unavailable", "no node responded in time")  # best explains the lack of a result
        self._failed_at = ""  # its node
        self._refused = False  # a node has reported that it has no quorum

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
        try:
            self._route.start_round()
        except Invalid:
            if self._retry.maybe_applied:  # Invalid would claim that the write was not applied
                self._give_up()
            raise

    def _try_round(self) -> tuple[Node, Reply] | None:
        """Try each node once."""
        retry, untrusted = self._retry, True
        while node := self._route.next():
            if self._remaining() <= 0 or retry.cluster_was_replaced:
                self._give_up()
            reply = self._attempt(node)
            if self._is_final(node, reply):
                return node, reply
            untrusted &= isinstance(reply.cause, ssl.SSLCertVerificationError)
        retry.end_round()
        if untrusted or retry.should_give_up():  # retrying cannot help
            self._give_up()
        return None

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
        self._refused |= reply.needs == "quorum"
        if reply.needs == "quorum" and node.indirect:
            self._nodes.transport.close(node.base)  # other connections may lead to the same node
        if failure := self._failure_of(reply):
            self._route.record_failure(node, failure, began)
        elif not (self._request.long_poll or reply.needs):
            self._route.record_served(began)
        return reply

    def _failure_of(self, reply: Reply) -> Failure | None:
        if reply.needs == "quorum":
            return "no-quorum"
        if reply.code not in ("unavailable", "unknown"):
            return None
        if reply.fields:
            return "rejected"
        if not self._remaining():
            return None if self._request.long_poll else "unanswered"  # the end of a wait is not the node's fault
        return "unanswered" if isinstance(reply.cause, Impatient) else "unreachable"

    def _is_final(self, node: Node, reply: Reply) -> bool:
        """Return whether reply is the result of the call. Raise if there is none, and the call must not be retried."""
        retry = self._retry
        if retry.maybe_applied and retry.is_overtaken(reply):  # the record of the earlier attempt may be gone
            self._give_up()
        if reply.succeeded or reply.code == "took-effect" or reply.fields and reply.status in FINAL_STATUSES:
            return True
        # Once a write may have been applied, its error stays unknown. A silent node explains less than a missing
        # quorum, and the call's own timeout explains nothing.
        silent = reply.code == "unavailable" and reply.cause
        explained = self._failure.needs or self._failed_at and not self._remaining()
        if not (retry.maybe_applied or silent and explained):
            self._failure, self._failed_at = reply, node.base
        if reply.code not in ("unavailable", "unknown"):
            self._give_up()
        retry.record_failure(reply)
        return False

    def _give_up(self) -> NoReturn:
        if self._request.attempt_timeout == math.inf:  # otherwise the caller has no time to wait
            # Wait until the write cannot overwrite a later one.
            sleep(max(min(self._retry.settled_at, self._deadline) - time.monotonic(), 0))
        failure = self._failure
        if self._refused and failure.code in ("unavailable", "unknown"):
            failure = replace(failure, reason=f"{failure.reason}{self._request.quorum_advice}")
        raise failure.error(self._request.key, self._failed_at)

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
        if token := reply.fields.get("causal-metadata"):
            self._nodes.cluster_prefix = token[:CLUSTER_PREFIX_LEN]
            self._session.replace(seen, token)
        return reply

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
            wait.keyed = self._retry.window > 0
            wait.urgent = request.attempt_timeout < math.inf
            wait.patience = factor * request.attempt_timeout
            # A command leaves a slow node only once, since it may be slow at any node.
            if wait.keyed and not (request.replicas or self._slow_attempts):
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


def _goal_of(request: Request) -> Goal:
    if request.uses_quorum:
        return "leader"
    return "quorum" if request.long_poll else "any"
