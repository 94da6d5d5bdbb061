"""Store, the public API of the client."""

from __future__ import annotations

import copy
import math
import re
import ssl
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final, Literal

from ._call import Call
from ._change import (
    NO_TAG, Change, Result, fields_of, as_list, needs_quorum, positive, result_of, seconds, tag_for,
)
from ._entry import PREFER_TAGS, Entry, Page, key_of, page_of
from ._errors import Invalid, NotMet, Unavailable
from ._escape import escape, path_of
from ._http import Transport
from ._json import encode
from ._lease import Lease
from ._lease_queue import LeaseWaiter
from ._nodes import Nodes, parse_node_url
from ._request import Reply, Request
from ._session import Session
from ._transact import Decide, transact
from ._watch import Watch

LIST_PATH = "/key-value-store-keys"

DELETE: Final = object()
"""Return this from the function passed to Store.update to delete the key."""

Replicas = Literal["local", "majority", "all"]


class Store:
    """A thread-safe client with one session.

    nodes lists one or more members of the cluster, as host:port or as URLs. The others are discovered
    from them, unless discover is false. secret is the client's secret for a secured cluster. tls sets
    the trusted CAs; if it is given, host:port implies https. timeout limits each call, including its
    retries, in seconds.

    zone and region are the client's location, named as in the nodes' settings. The client prefers the
    nodes in its region, among those the replicas of a key, and among those the ones in its zone.

    Each write carries a random idempotency key, and is retried until its outcome is known. Pass a
    string as id to set your own key, so that a later call with the same id receives the original
    response. With id=False, a write that may have been applied is never retried.

    A write with quorum=True must be committed by a quorum, even if it could otherwise proceed without
    one. If there is none until the timeout, it raises Unavailable, and nothing is written. Nodes of
    release 0.4.0 reject such a write as Invalid.
    """

    def __init__(
        self, nodes: str | Iterable[str], *, secret: str = "", tls: ssl.SSLContext | None = None,
        timeout: float = 30.0, discover: bool = True, zone: str = "", region: str = "",
    ) -> None:
        given = [nodes] if isinstance(nodes, str) else nodes
        bases = [parse_node_url(text, "https" if tls else "http") for text in given]
        if not bases:
            raise Invalid("nodes must list at least one node")
        transport = Transport(_header("secret", secret.strip()), tls)
        self._nodes = Nodes(bases, transport, discover, zone, region)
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
        """Return a client that shares this one's connections but has a new session, starting from seen."""
        other = copy.copy(self)
        other._session = Session()
        other.merge(seen)
        return other

    @property
    def seen(self) -> str:
        """The state of the session, as an opaque string. Save it or send it to other programs."""
        return ",".join(self._session.texts())

    def merge(self, seen: str) -> None:
        """Add the state of another session, so that this one observes everything the other has seen."""
        self._session.merge(seen)

    def get(self, key: str, default: Any = None) -> Any:
        """Return the value of a key, or default if the key does not exist."""
        entry = self.get_entry(key)
        return entry.value if entry else default

    def get_entry(self, key: str) -> Entry | None:
        """Return the value of a key with its ETag and expiry time, or None if the key does not exist."""
        return self._call(Request("GET", path_of(key), key)).entry(key)

    def read(self, keys: Iterable[str]) -> dict[str, Entry]:
        """Read several keys from one consistent snapshot. Missing keys are omitted."""
        wanted = dict.fromkeys(as_list("keys", keys) or [])
        if "" in wanted:
            raise Invalid("the keys must not include an empty key")
        query = "&".join("key=" + escape(key) for key in wanted)
        pages = self._pages(query, next(iter(wanted))) if wanted else ()
        return {entry.key: entry for page in pages for entry in page_of(page).entries}

    def put(
        self, key: str, value: Any, *, ttl: float | None = None, if_absent: bool = False,
        if_match: str | None = None, replicas: Replicas | None = None, id: str | bool = True,
        quorum: bool = False,
    ) -> str:
        """Write a value and return its ETag, which is empty if a proxy drops the header.

        The key expires after ttl seconds, rounded up. if_absent requires that the key does not exist,
        and if_match that its value has the given ETag; otherwise NotMet is raised. replicas sets how
        many replicas must have the write on disk before the call returns.
        """
        fields = {"value": value}
        if ttl is not None:
            fields["ttl"] = seconds(ttl)
        request = _write("PUT", key, if_absent, if_match, replicas, id, quorum)
        request.body = encode(key, fields)
        return self._call(request).tag

    def delete(
        self, key: str, *, if_match: str | None = None, replicas: Replicas | None = None,
        id: str | bool = True, quorum: bool = False,
    ) -> bool:
        """Delete a key and return whether it existed. The options are the same as for put."""
        return not self._call(_write("DELETE", key, False, if_match, replicas, id, quorum)).code

    def write(
        self, changes: Iterable[Change], *, replicas: Replicas | None = None, id: str | bool = True,
        quorum: bool = False,
    ) -> list[Result]:
        """Apply the changes as one atomic transaction, and return their results.

        If a condition fails, nothing is written, and the key of the NotMet error identifies the change.
        """
        changes = list(changes)
        if not changes:
            raise Invalid("a write must have at least one change")
        key, fields = changes[0].key, [fields_of(change) for change in changes]
        body = encode(key, {"changes": fields})
        request = Request("POST", LIST_PATH, key, body, {}, replicas, _id(id), needs_quorum(fields), quorum)
        response = self._call(request).fields
        return [result_of(result, response.get("committed")) for result in response["results"]]

    def transact(self, keys: Iterable[str], decide: Decide) -> list[Result]:
        """Read keys from one snapshot, and write the changes that decide returns if none of the keys has changed.

        decide receives the entries that exist, and is called again after a conflict. If it raises an
        exception, nothing is written. A failed bound, or a failed condition on another key, raises NotMet.
        """
        return transact(self, as_list("keys", keys) or [], decide)

    def add(
        self, key: str, amount: int, *, min: int | None = None, max: int | None = None, ttl: float | None = None,
        refresh: bool = False, replicas: Replicas | None = None, id: str | bool = True, quorum: bool = False,
    ) -> int:
        """Add to a counter and return the new value. Raise NotMet if it would be below min or above max.

        The counter expires ttl seconds after the first change with a ttl, or after the last one with
        refresh. Every change of a counter that expires needs a quorum.
        """
        change = Change(key, add=amount, min=min, max=max, ttl=ttl, refresh=refresh)
        return int(self.write([change], replicas=replicas, id=id, quorum=quorum)[0].value)

    def insert(
        self, key: str, element: Any, *, ttl: float | None = None, refresh: bool = False,
        replicas: Replicas | None = None, id: str | bool = True, quorum: bool = False,
    ) -> None:
        """Add an element to a set. Elements are compared by JSON value. ttl and refresh work as for add."""
        self.write([Change(key, insert=[element], ttl=ttl, refresh=refresh)], replicas=replicas, id=id, quorum=quorum)

    def remove(
        self, key: str, element: Any, *, ttl: float | None = None, refresh: bool = False,
        replicas: Replicas | None = None, id: str | bool = True, quorum: bool = False,
    ) -> bool | None:
        """Remove an element from a set, and return whether it was there, or None if the node runs release 0.4.0."""
        change = Change(key, remove=[element], ttl=ttl, refresh=refresh)
        removed = self.write([change], replicas=replicas, id=id, quorum=quorum)[0].removed
        return None if removed is None else removed > 0

    def try_acquire(self, key: str, holder: Any, *, ttl: float, changes: Iterable[Change] = ()) -> Lease:
        """Acquire a lease, which a thread renews until it ends. Raise NotMet if it is already held.

        changes are applied in the same transaction, so the lease is acquired only if their conditions hold.
        Once they are committed, the lease is returned even if it has already ended.
        """
        return Lease(self, key, holder, seconds(ttl), changes)

    def acquire(
        self, key: str, holder: Any, *, ttl: float, wait: float = math.inf, changes: Iterable[Change] = (),
    ) -> Lease:
        """Like try_acquire, but wait for up to wait seconds while the lease is held or the cluster is unavailable.

        Waiters get the lease in order of arrival.
        """
        ttl, changes = seconds(ttl), list(changes)
        encode(key, [holder, *map(fields_of, changes)])  # report bad arguments before the wait
        waiter = LeaseWaiter(self._nodes, key, self._timeout, wait)
        # If an attempt with an unknown outcome has acquired only the lease, it simply expires.
        return waiter.acquire(lambda: self.try_acquire(key, holder, ttl=ttl, changes=changes), repeatable=not changes)

    def update(
        self, key: str, change: Callable[[Any], Any], *, default: Any = None,
        ttl: float | None = None,
    ) -> Any:
        """Atomically replace a value with the result of change, and return the new value.

        change receives the current value, or default if the key does not exist. It may return DELETE.
        It is called again if another client writes the key first. Without ttl the new value does not
        expire, except that an unchanged value keeps its expiry time.
        """
        entry = self.get_entry(key)
        while True:
            if entry and not entry.tag:
                raise Invalid("the response has no ETag header; check that no proxy drops it", key)
            old = encode(key, entry.value) if entry and entry.expires and ttl is None else None
            value = change(entry.value if entry else copy.deepcopy(default))
            # A condition that never holds writes nothing, and the response contains the committed value.
            keep = not entry if value is DELETE else encode(key, value) == old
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
        """Yield the keys that start with prefix, in byte order. Each page is read at a different time."""
        for keys in self._key_pages(prefix):
            yield from keys

    def entries(self, prefix: str = "") -> Iterator[Entry]:
        """Like keys, but yield entries, which include the values."""
        return (entry for page in self.pages(prefix) for entry in page.entries)

    def pages(self, prefix: str = "") -> Iterator[Page]:
        """Like entries, but yield whole pages. Each is causally consistent unless it is torn."""
        return map(page_of, self._pages(f"prefix={escape(prefix)}&values=true", prefix))

    def snapshot(self, prefix: str = "") -> list[Entry]:
        """Return the entries whose key starts with prefix, in byte order, from one consistent snapshot."""
        first = next(self._pages(f"prefix={escape(prefix)}&values=true", prefix))
        if not (first.get("next") or first.get("torn")):
            return page_of(first).entries
        with self._watch(prefix, self._timeout) as watch:  # its first step is a snapshot of any size
            for step in watch:
                entries = [entry for entry in step.changes.values() if entry]
                return sorted(entries, key=lambda entry: entry.key.encode(errors="surrogateescape"))
        raise Unavailable("no node returned a consistent snapshot in time")

    def watch(self, prefix: str = "") -> Watch:
        """Watch a prefix: yield all of its keys first, then each change. Each step is added to the session."""
        return self._watch(prefix, math.inf)

    def _watch(self, prefix: str, timeout: float) -> Watch:
        return Watch(self._nodes, self._session, f"{LIST_PATH}?prefix={escape(prefix)}&pulse=1", prefix, timeout)

    def _key_pages(self, prefix: str) -> Iterator[Iterator[str]]:
        return (map(key_of, page["keys"]) for page in self._pages(f"prefix={escape(prefix)}", prefix))

    def _pages(self, query: str, scope: str) -> Iterator[dict[str, Any]]:
        path = f"{LIST_PATH}?{query}"
        while path:
            page = self._call(Request("GET", path, headers=PREFER_TAGS, scope=scope)).fields
            yield page
            path = page.get("next", "")

    def _call(self, request: Request) -> Reply:
        return Call(self._nodes, self._session, request, self._timeout).run()


def _write(
    method: str, key: str, if_absent: bool, if_match: str | None, replicas: Replicas | None,
    id: str | bool, quorum: bool,
) -> Request:
    headers = {} if if_match is None else {"If-Match": _header("tag", tag_for(key, if_match))}
    if if_absent:
        headers["If-None-Match"] = "*"
    return Request(method, path_of(key), key, None, headers, replicas, _id(id), bool(headers), quorum)


def _id(id: str | bool) -> str | bool:
    if not isinstance(id, bool) and not (isinstance(id, str) and _header("id", id).strip()):
        raise Invalid(f"the id must be a non-empty string, or False for none, got {id!r}")
    return id


def _header(name: str, text: str) -> str:
    if not re.fullmatch(r"[ -~]*", text):
        raise Invalid(f"the {name} must contain only printable ASCII characters")
    return text
