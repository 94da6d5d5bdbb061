"""The retry loop of a call: which failures lead to another node, and which end the call."""

from __future__ import annotations

import ssl
import threading
import time
from typing import NoReturn

from ._cancel import sleep
from ._compact import (
    COMPACT_TIMEOUT, MAX_HEADER, MAX_IDLE, TOKEN_HEADER, compact, count_fitting, fold, with_tokens,
)
from ._errors import Error, Invalid, Unavailable
from ._escape import path_of
from ._http import NETWORK_ERRORS, NotSent, WaitCheck, until
from ._idempotency import RetryState
from ._nodes import DISCOVERY_TIMEOUT, Node, Nodes
from ._request import Reply, Request, read_reply
from ._session import MAX_DISPLACED, Session
from ._token import CLUSTER_PREFIX_LEN

MIN_BACKOFF, MAX_BACKOFF = 0.05, 1.0  # bounds of the backoff, in seconds, after a round in which all nodes failed
FIRST_READ_TIMEOUT = 0.5  # seconds that a read waits for its first node; doubles after each slow node
LONG_POLL_TIMEOUT = 2.0  # the same for a long poll, which a node holds for about a second
FINAL_STATUSES = (409, 412, 422)  # these statuses are the result of a write; others concern only one attempt


class Call:
    """One request, with its retries and failover."""

    def __init__(self, nodes: Nodes, session: Session, request: Request, timeout: float) -> None:
        self._nodes, self._session, self._request = nodes, session, request
        self._seen = session.texts()  # what the call depends on
        self._deadline = time.monotonic() + timeout
        self._read_timeout = LONG_POLL_TIMEOUT if request.long_poll else FIRST_READ_TIMEOUT
        self._node: Node | None = None  # of the latest attempt
        self._has_turn = False  # it counts toward MAX_CALLS
        self._retry = RetryState(nodes, request)
        self._failure: Error = Unavailable("no node responded in time", request.key)

    def run(self) -> Reply:
        self._session.enter()
        try:
            self._await_turn()
            return self._try_all_nodes()
        finally:
            self._end_turn()
            if self._session.leave() and self._node:  # merge the tokens left by concurrent calls
                scope = self._request.key or self._request.scope
                timeout = min(COMPACT_TIMEOUT, self._deadline - time.monotonic())
                compact(self._nodes, self._node, self._session, scope, MAX_IDLE, timeout)

    def _await_turn(self) -> None:
        """Wait until the client has room for another call in flight."""
        if not self._session.skips_queue:
            self._has_turn = self._nodes.queue.acquire(timeout=min(self._remaining(), threading.TIMEOUT_MAX))
            if not self._has_turn:
                raise Unavailable("the call timed out before it started", self._request.key)

    def _end_turn(self) -> None:
        if self._has_turn:
            self._has_turn = False
            self._nodes.queue.release()

    def _try_all_nodes(self) -> Reply:
        backoff = MIN_BACKOFF
        while True:
            untrusted = True
            for node in self._order_nodes():
                if self._remaining() <= 0:
                    self._give_up()
                reply = self._try_node(node)
                if self._retry.retry_without_id(reply):
                    reply = self._try_node(node)
                if self._is_final(node, reply):
                    return reply
                untrusted &= isinstance(reply.cause, ssl.SSLCertVerificationError)
            if untrusted or self._retry.should_give_up():  # retrying cannot help
                self._give_up()
            self._end_turn()  # retries for an unavailable shard must not hold up calls for the others
            sleep(min(backoff, self._remaining()))
            backoff = min(2 * backoff, MAX_BACKOFF)

    def _order_nodes(self) -> list[Node]:
        try:
            return self._nodes.order(self._request.key)
        except Invalid:
            if self._retry.maybe_applied:  # Invalid would claim that the write was not applied
                self._give_up()
            raise

    def _is_final(self, node: Node, reply: Reply) -> bool:
        """Return whether reply is the result of the call. Raise if the call must not be retried."""
        retry = self._retry
        if not reply.code or reply.code == "not-found" and "doesExist" in reply.fields:
            return True
        error = reply.error(self._request.key, node.base)
        if reply.code == "took-effect" or reply.status in FINAL_STATUSES:
            raise error
        # Once a write may have been applied, its error stays unknown. The call's own timeout explains nothing.
        timed_out = reply.code == "unavailable" and reply.cause and not self._remaining()
        if not (retry.maybe_applied or timed_out and self._failure.node):
            self._failure = error
        if reply.code not in ("unavailable", "unknown"):
            self._give_up()
        if self._remaining() or not self._request.long_poll:  # the end of a wait is not the node's fault
            node.record_failure(silent=not reply.fields)
        retry.record_failure(reply)
        if reply.code == "unknown" and retry.single_replica:  # a retry could not yet be deduplicated
            self._wait_settled()
        return False

    def _give_up(self) -> NoReturn:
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
        read = Request("GET", path_of(request.key) if request.writes else request.path)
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
            self._session.replace(seen, token)
            self._nodes.cluster_prefix = token[:CLUSTER_PREFIX_LEN]
        return reply

    def _send(self, node: Node, request: Request, seen: list[str]) -> Reply:
        self._node, path, sent = node, request.path, False
        headers = {**request.headers, TOKEN_HEADER: ",".join(seen)} if seen else request.headers
        try:
            if request.writes:
                if node.unresponsive or node.window is None:
                    self._nodes.fetch_status(node, min(DISCOVERY_TIMEOUT, self._remaining()))
                if skip_reason := self._retry.skip_reason(node):
                    return Reply("unavailable", skip_reason)
                path, id_header = self._retry.attempt(node, self._remaining())
                headers = {**headers, **id_header}
            if (left := self._remaining()) <= 0:
                raise TimeoutError("timed out")
            sent = True
            with self._nodes.transport.send(
                node.base, request.method, path, headers, request.body, left,
                self._wait_check(node, request),
            ) as response:
                node.record_contact(response)
                reply = read_reply(response, request.writes)
        except NETWORK_ERRORS as error:
            if isinstance(error, NotSent) or not (sent and request.writes):
                cause = error.__cause__ or error
                return Reply("unavailable", f"no response from the node: {error}", cause=cause)
            reply = Reply("unknown", f"the write may have been applied: {error!r}", cause=error)
        if request.writes:
            self._retry.record_upload(reply)
        if shard := reply.fields.get("shard-id"):
            self._nodes.record_shard(request.key, shard)
        return reply

    def _wait_check(self, node: Node, request: Request) -> WaitCheck:
        """Return the wait policy: a write waits while its node is healthy, but a read soon fails over."""
        in_time = until(time.monotonic() + self._remaining())

        def wait_check(silent: float) -> None:
            in_time(silent)
            if request.writes:
                self._nodes.monitor_health(node, silent - self._retry.upload)  # a check would queue behind the body
            elif silent > self._read_timeout:
                self._read_timeout *= 2
                raise TimeoutError("timed out")

        return wait_check

    def _remaining(self) -> float:
        return max(min(self._deadline, self._retry.deadline) - time.monotonic(), 0)
