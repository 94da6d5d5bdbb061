"""Requests and decoded responses."""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from http.client import HTTPResponse
from typing import Any

from ._deadlines import TIME_HEADER
from ._entry import Entry, entry_of, key_of
from ._errors import BY_CODE, Error, Invalid, NotMet
from ._json import decode


@dataclass
class Request:
    method: str
    path: str  # for a read, includes the query
    key: str = ""  # the first key, if there are several
    body: bytes | None = None
    headers: dict[str, str] = field(default_factory=dict)
    replicas: str | None = None
    id: str | bool = False  # the idempotency key; True: a random one
    needs_quorum: bool = False  # the caller's method needs one with every setting
    scope: str = ""  # if key is empty: a key or prefix that the request needs permission for
    long_poll: bool = False  # it waits for a lease, and writes nothing
    reads: bool = False  # it is a read, although it is a POST
    other_keys: tuple[str, ...] = ()  # the keys of a transaction after the first
    counters: tuple[str, ...] = ()  # the keys that a transaction adds to
    cleanup_time: float = 0  # for how long after its call it may be repeated to learn its outcome
    strong: bool = False  # the setting is not "available"
    attempt_timeout: float = math.inf  # replaces a command's usual patience, and doubles each time

    @property
    def keys(self) -> tuple[str, ...]:
        return (self.key, *self.other_keys)

    @property
    def writes(self) -> bool:
        return self.method != "GET" and not (self.long_poll or self.reads)

    @property
    def uses_quorum(self) -> bool:
        """Whether it is a command or a linearizable read. Otherwise it is causal."""
        return self.strong or self.writes and self.needs_quorum

    @property
    def quorum_advice(self) -> str:
        """The end of the error message if it has found no quorum."""
        if self.needs_quorum:
            return ""
        if self.strong:
            return '; for a causal call, which needs no quorum, use consistency="available"'
        return "; the key takes only commands, which need a quorum" if self.writes else ""


@dataclass
class Reply:
    """The decoded response of a node. fields is empty if there was no response, or only one from a proxy."""

    code: str  # "" on success
    reason: str = ""
    fields: dict[str, Any] = field(default_factory=dict)
    tag: str = ""
    status: int = 0
    cause: BaseException | None = None
    late_at: str = ""  # the cluster's time, if the write came after its deadline

    @property
    def needs(self) -> str:
        """What the node lacks to serve the request, such as "quorum", or ""."""
        return str(self.fields.get("needs", ""))

    @property
    def succeeded(self) -> bool:
        """Whether the request was served, even if its key does not exist."""
        return not self.code or self.code == "not-found" and "doesExist" in self.fields

    def entry(self, key: str) -> Entry | None:
        return entry_of(key, self.fields, self.tag) if self.fields.get("doesExist") else None

    def error(self, key: str, node: str) -> Error:
        key = key_of(self.fields.get("key", key))
        error = BY_CODE.get(self.code, Invalid)(str(self.reason), key, node)
        error.__cause__ = self.cause
        if isinstance(error, NotMet):
            error.current = self.entry(key)
        return error


def read_reply(response: HTTPResponse, writes: bool) -> Reply:
    try:
        fields = decode(response.read())
    except ValueError:
        fields = None
    status, tag = response.status, response.getheader("ETag", "")
    if isinstance(fields, dict) and status == 200 and "ticket" in fields:
        return Reply("", "", fields, tag, status)
    if isinstance(fields, dict) and "message" in fields:
        if fields.get("torn"):  # only a node of 0.7.0 returns such a page unasked
            return Reply("unavailable", "the page is torn: a replica lags, or its keys change too fast", {"torn": True})
        code = fields.get("code")
        if revision := response.getheader("Sequitur-Revision"):
            fields["revision"] = revision
        if status < 300 and "causal-metadata" in fields:
            return Reply("", "", fields, tag, status)
        if status >= 400 and isinstance(code, str) and "error" in fields:
            late_at = response.getheader(TIME_HEADER, "") if code == "unknown" else ""
            return Reply(code, fields["error"], fields, tag, status, late_at=late_at)
    reason = f"the response with HTTP status {status} is not from a Sequitur node; check the address and any proxy"
    if status in (401, 403):
        return Reply("denied", reason, status=status)
    if status in (408, 429):
        return Reply("unavailable", reason)
    if 300 <= status < 500:
        return Reply("invalid", reason, status=status)
    return Reply("unknown" if writes else "unavailable", reason)
