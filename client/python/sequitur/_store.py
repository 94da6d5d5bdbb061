"""A method for each request."""

from __future__ import annotations

import copy
import json
import math
import posixpath
import re
import ssl
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final, Literal
from urllib.parse import quote

from ._call import Answer, Call, Request
from ._entry import Entry, entry_of, key_of
from ._errors import Invalid, NotMet
from ._http import Transport
from ._nodes import Nodes, base_of
from ._session import Session
from ._watch import Watch

KEY_PATH, LIST_PATH = "/key-value-store", "/key-value-store-keys"
NO_TAG = '"none"'  # matches no value

DELETE: Final = object()
"""Has the key deleted, if the function of an update returns it."""

Replicas = Literal["majority", "all"]


class Store:
    """A client with one session.

    nodes are some members, as host:port or as URLs. The others are learned from them, unless
    discover is false. secret is that of this client, if the store is closed. tls says whom to trust;
    with it, host:port means https. A call goes on for timeout seconds while nobody can answer it.
    """

    def __init__(
        self, nodes: str | Iterable[str], *, secret: str = "", tls: ssl.SSLContext | None = None,
        timeout: float = 30.0, discover: bool = True,
    ) -> None:
        given = [nodes] if isinstance(nodes, str) else nodes
        bases = [base_of(text, "https" if tls else "http") for text in given]
        if not bases:
            raise Invalid("no node is given")
        transport = Transport(_header("secret", secret.strip()), tls)
        self._nodes = Nodes(bases, transport, discover)
        self._session = Session()
        self._timeout = _positive("timeout", timeout)

    def close(self) -> None:
        """Close the idle connections, which all sessions of this client share."""
        self._nodes.transport.close()

    def __enter__(self) -> Store:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def session(self, seen: str = "") -> Store:
        """Return this client with a new session, which has seen what seen stands for."""
        other = copy.copy(self)
        other._session = Session()
        other.merge(seen)
        return other

    @property
    def seen(self) -> str:
        """Stands for all that the session has seen. Keep it, or send it to other programs."""
        return ",".join(self._session.tokens())

    def merge(self, seen: str) -> None:
        """Let this session see what another one has seen."""
        self._session.replace([], seen)

    def get(self, key: str, default: Any = None) -> Any:
        """Return the value of a key, or default if it has none."""
        entry = self.get_entry(key)
        return entry.value if entry else default

    def get_entry(self, key: str) -> Entry | None:
        """Return the value of a key with its tag and its expiry."""
        return self._call(Request("GET", _path(key), key)).entry(key)

    def put(
        self, key: str, value: Any, *, ttl: float | None = None, if_absent: bool = False,
        if_match: str | None = None, replicas: Replicas | None = None, repeatable: bool = False,
    ) -> str | None:
        """Write a value, and return its tag, unless a proxy drops that.

        The key expires after ttl seconds, rounded up. if_absent and if_match, the tag of an entry,
        raise NotMet unless they hold. The answer waits for the disks of replicas. A repeatable
        write goes to another node if its outcome is unknown: use that for keys with one writer.
        """
        fields = {"value": value}
        if ttl is not None:
            fields["ttl"] = math.ceil(_positive("ttl", ttl))
        request = _write("PUT", key, if_match, replicas, repeatable)
        request.body = _encode(key, fields)
        if if_absent:
            request.headers["If-None-Match"] = "*"
        return self._call(request).tag

    def delete(
        self, key: str, *, if_match: str | None = None, replicas: Replicas | None = None,
        repeatable: bool = False,
    ) -> bool:
        """Delete a key, and tell whether it existed. The options are those of put."""
        return not self._call(_write("DELETE", key, if_match, replicas, repeatable)).code

    def update(
        self, key: str, change: Callable[[Any], Any], *, default: Any = None,
        ttl: float | None = None,
    ) -> Any:
        """Replace a value atomically by what change makes of it, and return that.

        change gets default for a key without a value, and may return DELETE. It is called again if
        another client was faster. Without ttl, only an unchanged value keeps its expiry.
        """
        entry = self.get_entry(key)
        while True:
            if entry and not entry.tag:
                raise Invalid("the answer has no ETag; a proxy may have dropped it", key)
            old = _encode(key, entry.value) if entry and entry.expires and ttl is None else None
            value = change(entry.value if entry else copy.deepcopy(default))
            # A condition that never holds writes nothing, and its answer has the value that lasts.
            keep = not entry if value is DELETE else _encode(key, value) == old
            tag = entry.tag if entry else None
            try:
                if keep:
                    self.delete(key, if_match=NO_TAG)
                elif value is DELETE:
                    self.delete(key, if_match=tag)
                else:
                    self.put(key, value, ttl=ttl, if_absent=not entry, if_match=tag)
                return value
            except NotMet as error:
                entry = error.current
                if keep and tag == (entry.tag if entry else None):
                    return value

    def keys(self, prefix: str = "") -> Iterator[str]:
        """Yield the keys of a prefix in byte order. Each page is read at its own moment."""
        for page in self._pages(f"{LIST_PATH}?prefix={_quote(prefix)}"):
            yield from map(key_of, page["keys"])

    def entries(self, prefix: str = "") -> Iterator[Entry]:
        """Yield the keys of a prefix with their values."""
        for page in self._pages(f"{LIST_PATH}?prefix={_quote(prefix)}&values=true"):
            yield from (entry_of(key_of(entry["key"]), entry) for entry in page["entries"])

    def watch(self, prefix: str = "") -> Watch:
        """Follow a prefix: first all of its keys, then each change. The session sees the steps."""
        return Watch(self._nodes, self._session, f"{LIST_PATH}?prefix={_quote(prefix)}&pulse=1")

    def _pages(self, path: str) -> Iterator[dict[str, Any]]:
        while path:
            page = self._call(Request("GET", path)).fields
            yield page
            path = page.get("next", "")

    def _call(self, request: Request) -> Answer:
        return Call(self._nodes, self._session, request, self._timeout).run()


def _write(
    method: str, key: str, if_match: str | None, replicas: Replicas | None, repeatable: bool
) -> Request:
    path = _path(key) + (f"?w={_quote(replicas)}" if replicas else "")
    headers = {} if if_match is None else {"If-Match": _header("tag", if_match)}
    return Request(method, path, key, None, headers, repeatable)


def _path(key: str) -> str:
    """Slashes stay, since Apache refuses %2F, unless a proxy would tidy them up."""
    if not key:
        raise Invalid("the key is empty")
    tidy = posixpath.normpath(f"{KEY_PATH}/{key}") == f"{KEY_PATH}/{key}"
    slash = "%2F" if key in (".", "..") else "/"
    return KEY_PATH + slash + _quote(key, "/" if tidy else "")


def _quote(text: str, safe: str = "") -> str:
    try:
        return quote(text, safe, errors="surrogateescape")
    except UnicodeEncodeError:
        raise Invalid("it has half of a surrogate pair", text) from None


def _encode(key: str, value: Any) -> bytes:
    try:
        text = json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
    except (TypeError, ValueError) as error:
        raise Invalid(f"its value is no JSON: {error}", key) from error
    return text.encode(errors="backslashreplace")  # a lone surrogate becomes an escape of JSON


def _header(name: str, text: str) -> str:
    if not re.fullmatch(r"[ -~]*", text):
        raise Invalid(f"the {name} is not one line of ASCII")
    return text


def _positive(name: str, seconds: float) -> float:
    if not 0 < seconds < math.inf:
        raise Invalid(f"{name} is {seconds}; a positive number of seconds is expected")
    return seconds
