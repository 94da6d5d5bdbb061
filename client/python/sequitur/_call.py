"""A request on its way to an answer: which failure leads to another node, and which ends it."""

from __future__ import annotations

import json
import ssl
import time
from dataclasses import dataclass, field
from datetime import datetime, timezone
from http.client import HTTPResponse
from typing import Any

from ._entry import Entry, entry_of
from ._errors import BY_CODE, Error, Invalid, NotMet, OutcomeUnknown, Unavailable
from ._http import BROKEN, NotSent, Waiting, until
from ._nodes import LOOK_TIME, Node, Nodes
from ._session import BRAND, Session

TOKEN_HEADER = "X-Causal-Metadata"
FIRST_PAUSE, LAST_PAUSE = 0.05, 1.0  # seconds between rounds in which nobody could answer
READ_PATIENCE = 0.5  # with the first node of a read; it doubles with each one that is too slow
LATE_AFTER = 2.0  # a write that is so long on its way must not be made
SETTLE_TIME = 1.0  # a write that a node has forwarded is made within this time, or never


@dataclass
class Request:
    method: str
    path: str  # with its query
    key: str = ""
    body: bytes | None = None
    headers: dict[str, str] = field(default_factory=dict)
    repeatable: bool = False

    @property
    def writes(self) -> bool:
        return self.method != "GET"


@dataclass
class Answer:
    """What a node said. Without an answer, or with that of a proxy, fields is empty."""

    code: str  # "" for a success
    reason: str = ""
    fields: dict[str, Any] = field(default_factory=dict)
    tag: str | None = None
    cause: BaseException | None = None

    def entry(self, key: str) -> Entry | None:
        return entry_of(key, self.fields, self.tag) if self.fields.get("doesExist") else None

    def error(self, key: str, node: Node) -> Error:
        error = BY_CODE.get(self.code, Invalid)(self.reason, key, node.base)
        error.__cause__ = self.cause
        if isinstance(error, NotMet):
            error.current = self.entry(key)
        return error


def read_answer(response: HTTPResponse, writes: bool) -> Answer:
    try:
        fields = json.loads(response.read())
    except ValueError:
        fields = None
    status = response.status
    if isinstance(fields, dict) and "message" in fields:
        code = fields.get("code")
        if status < 300 and "causal-metadata" in fields:
            return Answer("", "", fields, response.getheader("ETag"))
        if status >= 400 and isinstance(code, str) and "error" in fields:
            return Answer(code, fields["error"], fields, response.getheader("ETag"))
    reason = f"the answer, with status {status}, is none of a store"
    if status in (401, 403):
        return Answer("denied", reason)
    if status in (408, 429):
        return Answer("unavailable", reason)
    if 300 <= status < 500:
        return Answer("invalid", reason)
    return Answer("unknown" if writes else "unavailable", reason)


class Call:
    def __init__(self, nodes: Nodes, session: Session, request: Request, timeout: float) -> None:
        self._nodes, self._session, self._request = nodes, session, request
        self._deadline = time.monotonic() + timeout
        self._patience = READ_PATIENCE
        self._sent = 0.0  # when the last request was
        self._failure: Error = Unavailable("no node has answered in time", request.key)

    def run(self) -> Answer:
        pause = FIRST_PAUSE
        while True:
            distrusted = True
            for node in self._nodes.order(self._request.key):
                if self._left() <= 0:
                    raise self._failure
                answer = self._ask_in_session(node)
                if self._is_final(node, answer):
                    return answer
                distrusted &= isinstance(answer.cause, ssl.SSLCertVerificationError)
            if distrusted:  # waiting does not help
                raise self._failure
            self._sleep(pause)
            pause = min(2 * pause, LAST_PAUSE)

    def _is_final(self, node: Node, answer: Answer) -> bool:
        """Tell whether an answer is the result. Raise if no other node may be asked."""
        request = self._request
        if not answer.code or answer.code == "not-found" and "doesExist" in answer.fields:
            return True
        # A write that may have been made stays one, whatever its repetition is told.
        if answer.code == "took-effect" or not isinstance(self._failure, OutcomeUnknown):
            self._failure = answer.error(request.key, node)
        if answer.code not in ("unavailable", "unknown"):
            raise self._failure
        node.failed(silent=not answer.fields)
        if answer.code == "unknown":
            # Wait until the write is made or never will be, so it cannot undo a later one.
            on_its_way = 0 if answer.fields else self._sent + 1 + LATE_AFTER - time.monotonic()
            self._sleep(max(on_its_way, 0) + SETTLE_TIME)
            if not request.repeatable:
                raise self._failure
        return False

    def _ask_in_session(self, node: Node) -> Answer:
        """Ask with the tokens of the session, without those that the store cannot read."""
        nodes, session, request = self._nodes, self._session, self._request
        answer = self._ask(node, request, session.tokens(nodes.brand))
        if answer.code != "drop-metadata":
            return answer
        # Nothing was done. A read with each token alone shows which of them still count.
        brand, nodes.brand, seen = nodes.brand, "", session.tokens()
        read = Request("GET", request.path)
        bad = [t for t in seen if self._ask(node, read, [t]).code in ("drop-metadata", "denied")]
        session.replace([t for t in bad if t[:BRAND] == brand], "")  # other stores need theirs
        answer = self._ask(node, request, [t for t in seen if t not in bad])
        if answer.code == "drop-metadata":  # one of the reads has failed
            answer.code = "unavailable"
        return answer

    def _ask(self, node: Node, request: Request, seen: list[str]) -> Answer:
        path, sent = request.path, False
        headers = {**request.headers, TOKEN_HEADER: ",".join(seen)} if seen else request.headers
        try:
            if request.writes and (node.silent or not node.met):
                self._nodes.greet(node, "/healthz", min(LOOK_TIME, self._left()))
            if request.writes and node.clock is not None:
                late = time.monotonic() + node.clock + 1 + LATE_AFTER
                text = f"{datetime.fromtimestamp(late, timezone.utc):%Y-%m-%dT%H:%M:%S.%fZ}"
                path += f"{'&' if '?' in path else '?'}until={text}"
            if (left := self._left()) <= 0:
                raise TimeoutError("timed out")
            self._sent, sent = time.monotonic(), True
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
        if token := answer.fields.get("causal-metadata"):
            self._session.replace(seen, token)
            self._nodes.brand = token[:BRAND]
        if shard := answer.fields.get("shard-id"):
            self._nodes.owned(request.key, shard)
        return answer

    def _waiting(self, node: Node, request: Request) -> Waiting:
        """A write waits as long as its node lives. A read soon tries another node."""
        in_time, attend = until(self._deadline), self._nodes.attend(node)

        def waiting(silent: float) -> None:
            in_time(silent)
            if request.writes:
                attend(silent)
            elif silent > self._patience:
                self._patience *= 2
                raise TimeoutError("timed out")

        return waiting

    def _left(self) -> float:
        return max(self._deadline - time.monotonic(), 0)

    def _sleep(self, seconds: float) -> None:
        time.sleep(min(seconds, self._left()))
