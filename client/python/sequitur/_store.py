"""A method for each request."""

from __future__ import annotations

import copy
import json
import math
import re
import ssl
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final, Literal

from ._call import Call
from ._change import (
    Change, Result, fields_of, many, needs_quorum, positive, result_of, seconds, tag_for,
)
from ._entry import Entry, entry_of, escape, key_of, path_of
from ._errors import Invalid, NotMet
from ._http import Transport
from ._lease import Lease
from ._nodes import Nodes, base_of
from ._request import Answer, Request
from ._session import Session
from ._watch import Watch

LIST_PATH = "/key-value-store-keys"
NO_TAG = '"none"'  # matches no value
LEASE_PAUSE = 0.1  # seconds between two looks at another's lease

DELETE: Final = object()
"""Has the key deleted, if the function of an update returns it."""

Replicas = Literal["majority", "all"]


class Store:
    """A client with one session.

    nodes are some members, as host:port or as URLs. The others are learned from them, unless
    discover is false. secret is that of this client, if the store is closed. tls says whom to trust;
    with it, host:port means https. A call goes on for timeout seconds while nobody can answer it.

    Each write has a random id, and is repeated under it until its outcome is known. With an own id,
    a later call gets the first answer too. With id=False a write is never repeated.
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
        self._timeout = positive("timeout", timeout)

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
        return ",".join(self._session.texts())

    def merge(self, seen: str) -> None:
        """Let this session see what another one has seen."""
        self._session.merge(seen)

    def get(self, key: str, default: Any = None) -> Any:
        """Return the value of a key, or default if it has none."""
        entry = self.get_entry(key)
        return entry.value if entry else default

    def get_entry(self, key: str) -> Entry | None:
        """Return the value of a key with its tag and its expiry."""
        return self._call(Request("GET", path_of(key), key)).entry(key)

    def read(self, keys: Iterable[str]) -> dict[str, Entry]:
        """Return the entries of several keys as of one moment. Missing keys are left out."""
        wanted = dict.fromkeys(many("keys", keys) or [])
        if "" in wanted:
            raise Invalid("a key is empty")
        query = "&".join("key=" + escape(key) for key in wanted)
        return {entry.key: entry for entry in self._entries(query, next(iter(wanted)))} if wanted else {}

    def put(
        self, key: str, value: Any, *, ttl: float | None = None, if_absent: bool = False,
        if_match: str | None = None, replicas: Replicas | None = None, id: str | bool = True,
    ) -> str:
        """Write a value, and return its tag, which is empty if a proxy drops it.

        The key expires after ttl seconds, rounded up. if_absent and if_match, the tag of an entry,
        raise NotMet unless they hold. The answer waits for the disks of replicas.
        """
        fields = {"value": value}
        if ttl is not None:
            fields["ttl"] = seconds(ttl)
        request = _write("PUT", key, if_absent, if_match, replicas, id)
        request.body = _encode(key, fields)
        return self._call(request).tag

    def delete(
        self, key: str, *, if_match: str | None = None, replicas: Replicas | None = None,
        id: str | bool = True,
    ) -> bool:
        """Delete a key, and tell whether it existed. The options are those of put."""
        return not self._call(_write("DELETE", key, False, if_match, replicas, id)).code

    def write(
        self, changes: Iterable[Change], *, replicas: Replicas | None = None, id: str | bool = True
    ) -> list[Result]:
        """Make all changes or none, and return their results. NotMet names a key that failed."""
        changes = list(changes)
        if not changes:
            raise Invalid("no change is given")
        key, fields = changes[0].key, [fields_of(change) for change in changes]
        body = _encode(key, {"changes": fields})
        request = Request("POST", LIST_PATH, key, body, {}, replicas, _id(id), needs_quorum(fields))
        return [result_of(result) for result in self._call(request).fields["results"]]

    def add(
        self, key: str, amount: int, *, min: int | None = None, max: int | None = None,
        replicas: Replicas | None = None, id: str | bool = True,
    ) -> int:
        """Add to a counter, and return the sum. A sum beyond min or max raises NotMet."""
        change = Change(key, add=amount, min=min, max=max)
        return int(self.write([change], replicas=replicas, id=id)[0].value)

    def insert(
        self, key: str, element: Any, *, replicas: Replicas | None = None, id: str | bool = True
    ) -> None:
        """Put an element into a set. Elements are equal if their JSON text is."""
        self.write([Change(key, insert=[element])], replicas=replicas, id=id)

    def remove(
        self, key: str, element: Any, *, replicas: Replicas | None = None, id: str | bool = True
    ) -> None:
        """Take an element out of a set."""
        self.write([Change(key, remove=[element])], replicas=replicas, id=id)

    def try_acquire(self, key: str, holder: Any, *, ttl: float) -> Lease:
        """Take a lease, which a thread renews until it ends. Another's lease raises NotMet."""
        return Lease(self, key, holder, seconds(ttl))

    def acquire(self, key: str, holder: Any, *, ttl: float, wait: float = math.inf) -> Lease:
        """Take a lease once it is free. Raise NotMet if it is another's after so many seconds."""
        end = time.monotonic() + wait
        while True:
            try:
                return self.try_acquire(key, holder, ttl=ttl)
            except NotMet:
                while time.monotonic() < end and self.get_entry(key):  # a read costs no sync
                    time.sleep(LEASE_PAUSE)
                if time.monotonic() >= end:
                    raise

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
        for page in self._pages(f"{LIST_PATH}?prefix={escape(prefix)}", prefix):
            yield from map(key_of, page["keys"])

    def entries(self, prefix: str = "") -> Iterator[Entry]:
        """Yield the keys of a prefix with their values."""
        return self._entries(f"prefix={escape(prefix)}&values=true", prefix)

    def watch(self, prefix: str = "") -> Watch:
        """Follow a prefix: first all of its keys, then each change. The session sees the steps."""
        return Watch(self._nodes, self._session, f"{LIST_PATH}?prefix={escape(prefix)}&pulse=1", prefix)

    def _entries(self, query: str, scope: str) -> Iterator[Entry]:
        for page in self._pages(f"{LIST_PATH}?{query}", scope):
            yield from (entry_of(key_of(entry["key"]), entry) for entry in page["entries"])

    def _pages(self, path: str, scope: str) -> Iterator[dict[str, Any]]:
        while path:
            page = self._call(Request("GET", path, scope=scope)).fields
            yield page
            path = page.get("next", "")

    def _call(self, request: Request) -> Answer:
        return Call(self._nodes, self._session, request, self._timeout).run()


def _write(
    method: str, key: str, if_absent: bool, if_match: str | None, replicas: Replicas | None,
    id: str | bool,
) -> Request:
    headers = {} if if_match is None else {"If-Match": _header("tag", tag_for(key, if_match))}
    if if_absent:
        headers["If-None-Match"] = "*"
    return Request(method, path_of(key), key, None, headers, replicas, _id(id), bool(headers))


def _id(id: str | bool) -> str | bool:
    if not isinstance(id, bool) and not (isinstance(id, str) and _header("id", id).strip()):
        raise Invalid(f"the id is {id!r}; a text, or False for none, is expected")
    return id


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
