"""The retry loop of a call: which failures lead to another node, and which end the call."""

from __future__ import annotations

import ssl
import time
from typing import NoReturn

from ._compact import (
    COMPACT_TIMEOUT, MAX_HEADER, MAX_IDLE, TOKEN_HEADER, exceeds, fit, fold, merger, with_tokens,
)
from ._entry import path_of
from ._errors import Error, Unavailable
from ._http import BROKEN, NotSent, Waiting, until
from ._nodes import LOOK_TIME, Node, Nodes
from ._once import Once
from ._request import Answer, Request, read_answer
from ._session import Session
from ._token import BRAND

FIRST_PAUSE, LAST_PAUSE = 0.05, 1.0  # bounds of the backoff, in seconds, after a round in which all nodes failed
READ_PATIENCE = 0.5  # seconds that a read waits for its first node; doubles after each slow node
FIRST_ANSWERS = (409, 412, 422)  # these statuses are the result of a write; others concern only one attempt


class Call:
    """One request, with its retries and failover."""

    def __init__(self, nodes: Nodes, session: Session, request: Request, timeout: float) -> None:
        self._nodes, self._session, self._request = nodes, session, request
        self._deadline = time.monotonic() + timeout
        self._patience = READ_PATIENCE
        self._node: Node | None = None  # of the latest attempt
        self._once = Once(nodes, request)
        self._failure: Error = Unavailable("no node has answered in time", request.key)

    def run(self) -> Answer:
        self._session.enter()
        try:
            return self._ask_all()
        finally:
            if self._session.leave():
                self._compact()

    def _compact(self) -> None:
        """Ask a node to merge the tokens left by concurrent calls. On failure the session is unchanged."""
        tokens = self._session.texts(self._nodes.brand)
        timeout = min(COMPACT_TIMEOUT, self._deadline - time.monotonic())
        if self._node and exceeds(tokens, MAX_IDLE) and timeout > 0:
            scope = self._request.key or self._request.scope
            merged = fold(tokens, MAX_IDLE, merger(self._nodes, self._node, scope, timeout))
            if isinstance(merged, list):
                self._session.replace(tokens, *merged)

    def _ask_all(self) -> Answer:
        pause = FIRST_PAUSE
        while True:
            distrusted = True
            for node in self._nodes.order(self._request.key):
                if self._left() <= 0:
                    self._give_up()
                answer = self._ask_in_session(node)
                if self._once.drops_id(answer):
                    answer = self._ask_in_session(node)
                if self._is_final(node, answer):
                    return answer
                distrusted &= isinstance(answer.cause, ssl.SSLCertVerificationError)
            if distrusted or self._once.is_hopeless():  # retrying cannot help
                self._give_up()
            time.sleep(min(pause, self._left()))
            pause = min(2 * pause, LAST_PAUSE)

    def _is_final(self, node: Node, answer: Answer) -> bool:
        """Return whether reply is the result of the call. Raise if the call must not be retried."""
        once = self._once
        if not answer.code or answer.code == "not-found" and "doesExist" in answer.fields:
            return True
        error = answer.error(self._request.key, node.base)
        if answer.code == "took-effect" or answer.status in FIRST_ANSWERS:
            raise error
        if not once.doubt:  # once a write may have been applied, its error stays unknown
            self._failure = error
        if answer.code not in ("unavailable", "unknown"):
            self._give_up()
        node.failed(silent=not answer.fields)
        once.failed(answer)
        if answer.code == "unknown" and once.alone:  # a retry could not yet be deduplicated
            self._settle()
        return False

    def _give_up(self) -> NoReturn:
        self._settle()  # so that the write cannot overwrite a later one
        raise self._failure

    def _settle(self) -> None:
        time.sleep(max(min(self._once.settled, self._deadline) - time.monotonic(), 0))

    def _ask_in_session(self, node: Node) -> Answer:
        """Send the request with the session's tokens, omitting any that the cluster rejects."""
        nodes, session, request = self._nodes, self._session, self._request
        answer = self._ask(node, request, session.texts(nodes.brand))
        if answer.code != "drop-metadata":
            return answer
        # The request was not applied. Find the valid tokens by sending a read with each one alone.
        brand, nodes.brand = nodes.brand, ""
        read = Request("GET", path_of(request.key) if request.writes else request.path)
        pending, tried, good, bad = session.tokens(), set(), [], []
        while pending:
            if (token := pending.pop()) in tried:
                continue
            tried.add(token)
            if self._ask(node, read, [token.text]).code in ("drop-metadata", "denied"):
                bad.append(token)
                pending += token.displaced
            else:
                good.append(token.text)
        session.reject([t for t in bad if t.text[:BRAND] == brand])  # keep other clusters' tokens
        answer = self._ask(node, request, good)
        if answer.code == "drop-metadata":  # one of the reads failed to detect a bad token
            answer.code = "unavailable"
        return answer

    def _ask(self, node: Node, request: Request, seen: list[str]) -> Answer:
        """Send a request with any number of tokens, and add the response's token to the session."""
        if not request.writes:  # merging with the read itself needs no other shard or permission
            folded = fold(seen, MAX_HEADER, lambda batch: self._send(node, request, batch))
            if isinstance(folded, Answer):
                return folded
            answer = self._send(node, request, folded)
        elif fit(seen, MAX_HEADER) < len(seen):
            answer = self._send(node, with_tokens(request, seen), [])
        else:
            answer = self._send(node, request, seen)
        if token := answer.fields.get("causal-metadata"):
            self._session.replace(seen, token)
            self._nodes.brand = token[:BRAND]
        return answer

    def _send(self, node: Node, request: Request, seen: list[str]) -> Answer:
        self._node, path, sent = node, request.path, False
        headers = {**request.headers, TOKEN_HEADER: ",".join(seen)} if seen else request.headers
        try:
            if request.writes:
                if node.silent or node.window is None:
                    self._nodes.meet(node, min(LOOK_TIME, self._left()))
                if objection := self._once.objection(node):
                    return Answer("unavailable", objection)
                path, id_header = self._once.attempt(node)
                headers = {**headers, **id_header}
            if (left := self._left()) <= 0:
                raise TimeoutError("timed out")
            sent = True
            with self._nodes.transport.send(
                node.base, request.method, path, headers, request.body, left,
                self._waiting(node, request),
            ) as response:
                node.heard(response)
                answer = read_answer(response, request.writes)
        except BROKEN as error:
            if isinstance(error, NotSent) or not (sent and request.writes):
                cause = error.__cause__ or error
                return Answer("unavailable", f"it does not answer: {error}", cause=cause)
            return Answer("unknown", f"the write may have been made: {error!r}", cause=error)
        if shard := answer.fields.get("shard-id"):
            self._nodes.owned(request.key, shard)
        return answer

    def _waiting(self, node: Node, request: Request) -> Waiting:
        """Return the wait policy: a write waits while its node is healthy, but a read soon fails over."""
        in_time, attend = until(time.monotonic() + self._left()), self._nodes.attend(node)

        def waiting(silent: float) -> None:
            in_time(silent)
            if request.writes:
                attend(silent)
            elif silent > self._patience:
                self._patience *= 2
                raise TimeoutError("timed out")

        return waiting

    def _left(self) -> float:
        return max(min(self._deadline, self._once.end) - time.monotonic(), 0)
