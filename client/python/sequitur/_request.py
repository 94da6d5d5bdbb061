"""Requests and decoded responses."""

from __future__ import annotations

from dataclasses import dataclass, field
from http.client import HTTPResponse
from typing import Any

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
    needs_quorum: bool = False  # even without an idempotency key
    quorum: bool = False  # send quorum=true
    scope: str = ""  # if key is empty: a key or prefix that the request needs permission for
    long_poll: bool = False  # it waits for a lease, and writes nothing

    @property
    def writes(self) -> bool:
        return self.method != "GET" and not self.long_poll


@dataclass
class Reply:
    """The decoded response of a node. fields is empty if there was no response, or only one from a proxy."""

    code: str  # "" on success
    reason: str = ""
    fields: dict[str, Any] = field(default_factory=dict)
    tag: str = ""
    status: int = 0
    cause: BaseException | None = None

    def entry(self, key: str) -> Entry | None:
        return entry_of(key, self.fields, self.tag) if self.fields.get("doesExist") else None

    def error(self, key: str, node: str) -> Error:
        key = key_of(self.fields.get("key", key))
        error = BY_CODE.get(self.code, Invalid)(self.reason, key, node)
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
        code = fields.get("code")
        if status < 300 and "causal-metadata" in fields:
            return Reply("", "", fields, tag, status)
        if status >= 400 and isinstance(code, str) and "error" in fields:
            return Reply(code, fields["error"], fields, tag, status)
    reason = f"the response with HTTP status {status} is not from a Sequitur node; check the address and any proxy"
    if status in (401, 403):
        return Reply("denied", reason)
    if status in (408, 429):
        return Reply("unavailable", reason)
    if 300 <= status < 500:
        return Reply("invalid", reason)
    return Reply("unknown" if writes else "unavailable", reason)
