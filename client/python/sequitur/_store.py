"""Store, the public API of the client."""

from __future__ import annotations

import copy
import itertools
import math
import re
import ssl
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Literal

from ._call import Call
from ._change import Change, Result, as_list, fields_of, positive, results_of, seconds, tag_for, transaction
from ._consistency import Consistency, checked
from ._entry import Entry, Page, page_of
from ._errors import Invalid, Unavailable
from ._escape import path_of
from ._http import Transport
from ._json import encode, stored
from ._lease import Lease
from ._lease_queue import LeaseWaiter
from ._listing import byte_order, children_of, list_pages, names_of, read_request
from ._nodes import Nodes, parse_node_url
from ._release import release_streams
from ._request import Reply, Request
from ._session import Session
from ._transact import Decide, transact, update
from ._watch import Watch
from ._watch_scope import WatchScope
from ._watch_stall import OnStall

MAX_CHANGES = 128  # in a transaction

Replicas = Literal["local", "majority", "all"]


class Store:
    """A thread-safe client with one session.

    nodes lists one or more members of the cluster, as host:port or as URLs. The others are discovered
    from them, unless discover is false. secret is the client's secret for a secured cluster. tls sets
    the trusted CAs; if it is given, host:port implies https. timeout limits each call, including its
    retries, in seconds.

    zone and region are the client's location, named as in the nodes' settings. The client prefers the
    nodes in its region, among those the replicas of a key, and among those the ones in its zone.

    consistency applies to every call that does not pass its own:

      "strong"     Every write is a command, which a quorum commits, and every read is linearizable. Without a
                   quorum, calls fail. "default" is another name for it.
      "available"  Calls are causal, and need only the nearest replica. A causal write can be lost with that
                   replica's disk, and of two concurrent writes of a key, one wins. A write is still a command if
                   it has a condition, a bound, its own id or quorum=True, or if its key is guarded.

    A command carries a generated idempotency key, and is retried until its outcome is known. Pass a
    string as id to set your own key, so that a later call with the same id receives the original
    response. A causal write has no key, and neither has a command with id=False. If the response to
    such a write is lost, the call raises OutcomeUnknown.

    A client may be used in a forked process. Its leases stay with the parent, and its watches start over.
    """

    def __init__(
        self, nodes: str | Iterable[str], *, secret: str = "", tls: ssl.SSLContext | None = None,
        timeout: float = 30.0, discover: bool = True, zone: str = "", region: str = "",
        consistency: Consistency = "strong",
    ) -> None:
        given = [nodes] if isinstance(nodes, str) else nodes
        bases = [parse_node_url(text, "https" if tls else "http") for text in given]
        if not bases:
            raise Invalid("nodes must list at least one node")
        transport = Transport(_header("secret", secret.strip()), tls)
        self._nodes = Nodes(bases, transport, discover, zone, region)
        self._session = Session()
        self._timeout = positive("timeout", timeout)
        self._strong = checked(consistency) != "available"
        self._reads_for_command = False  # its reads are part of a call that needs a quorum with every setting
        self._attempt_timeout = math.inf

    def close(self) -> None:
        """Release the idempotency records of finished writes, in up to 1 s, and close the idle connections.

        All sessions of this client share both.
        """
        release_streams(self._nodes)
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

    def get(self, key: str, default: Any = None, *, consistency: Consistency | None = None) -> Any:
        """Return the value of a key, or default if the key does not exist."""
        entry = self._with(consistency).get_entry(key)
        return entry.value if entry else default

    def get_entry(self, key: str, *, consistency: Consistency | None = None) -> Entry | None:
        """Return the value of a key with its ETag, revision and expiry time, or None if the key does not exist."""
        return self._with(consistency)._call(Request("GET", path_of(key), key)).entry(key)

    def read(self, keys: Iterable[str], *, consistency: Consistency | None = None) -> dict[str, Entry]:
        """Read up to 10,000 keys from one consistent snapshot. Missing keys are omitted."""
        store, wanted = self._with(consistency), list(dict.fromkeys(as_list("keys", keys) or []))
        entries = page_of(store._call(read_request(wanted)).fields).entries if wanted else []
        return {entry.key: entry for entry in entries}

    def put(
        self, key: str, value: Any, *, ttl: float | None = None, keep_ttl: bool = False, if_absent: bool = False,
        if_match: str | None = None, replicas: Replicas | None = None, id: str | bool = True,
        quorum: bool = False, consistency: Consistency | None = None, if_revision: str | None = None,
    ) -> str:
        """Write a value and return its ETag, which is empty if a proxy drops the header.

        The key expires after ttl seconds, rounded up. With keep_ttl, which needs a quorum, a key that has an
        expiry time keeps it. if_absent requires that the key does not exist, and if_match that its value has
        the given ETag; otherwise NotMet is raised. replicas sets how many replicas must have the write on
        disk before the call returns.

        The value is anything that JSON can encode, or bytes or Bytes. if_revision requires that the key has the
        given revision. Use write to get the new revision, or the previous value.
        """
        store = self._with(consistency)
        if keep_ttl or if_revision is not None:  # unlike a PUT, a transaction rejects fields that a node lacks
            change = Change(
                key, value, ttl, if_absent=if_absent, if_match=if_match, keep_ttl=keep_ttl, if_revision=if_revision)
            return store.write([change], replicas=replicas, id=id, quorum=quorum)[0].tag
        fields = {"value": stored(key, value)}
        if ttl is not None:
            fields["ttl"] = seconds(ttl)
        request = _write("PUT", key, if_absent, if_match, replicas, id, quorum)
        request.body = encode(key, fields)
        return store._call(request).tag

    def delete(
        self, key: str, *, if_match: str | None = None, replicas: Replicas | None = None,
        id: str | bool = True, quorum: bool = False, consistency: Consistency | None = None,
        if_revision: str | None = None,
    ) -> bool:
        """Delete a key and return whether it existed. The options are the same as for put."""
        if if_revision is not None:
            change = Change(key, delete=True, if_match=if_match, if_revision=if_revision)
            return self._with(consistency).write([change], replicas=replicas, id=id, quorum=quorum)[0].existed
        return not self._with(consistency)._call(_write("DELETE", key, False, if_match, replicas, id, quorum)).code

    def take(
        self, key: str, default: Any = None, *, if_match: str | None = None, if_revision: str | None = None,
        replicas: Replicas | None = None, id: str | bool = True, consistency: Consistency | None = None,
    ) -> Any:
        """Delete a key and return its value, or default if it did not exist. This needs a quorum.

        Only one of several concurrent calls gets the value. If it has more than 4 KiB of JSON, Invalid is raised,
        and the key remains. The options are the same as for put.
        """
        change = Change(key, delete=True, previous=True, if_match=if_match, if_revision=if_revision)
        result = self._with(consistency).write([change], replicas=replicas, id=id)[0]
        return result.previous if result.existed else default

    def delete_prefix(self, prefix: str, *, consistency: Consistency | None = None) -> int:
        """Delete the keys that start with prefix, which must not be empty, and return their number.

        This is not atomic: an error can leave some of the keys, and a key that is written meanwhile may remain.
        """
        if not prefix:
            raise Invalid("the prefix must not be empty")
        store, count = self._with(consistency), 0
        keys = store.keys(prefix)
        while batch := [Change(key, delete=True) for key in itertools.islice(keys, MAX_CHANGES)]:
            count += sum(result.existed for result in store.write(batch))
        return count

    def touch(
        self, key: str, ttl: float, *, if_match: str | None = None, replicas: Replicas | None = None,
        id: str | bool = True, consistency: Consistency | None = None, if_revision: str | None = None,
    ) -> bool:
        """Make a key expire ttl seconds from now, and return whether it existed. This needs a quorum.

        The key keeps its value, and a missing key stays missing. The options are the same as for put.
        """
        change = Change(key, touch=True, ttl=ttl, if_match=if_match, if_revision=if_revision)
        return self._with(consistency).write([change], replicas=replicas, id=id)[0].existed

    def write(
        self, changes: Iterable[Change], *, replicas: Replicas | None = None, id: str | bool = True,
        quorum: bool = False, consistency: Consistency | None = None,
    ) -> list[Result]:
        """Apply the changes as one atomic transaction, and return their results.

        If a condition fails, nothing is written, and the key of the NotMet error identifies the change.
        """
        return results_of(self._with(consistency)._call(transaction(changes, replicas, _id(id), quorum)))

    def transact(self, keys: Iterable[str], decide: Decide, *, consistency: Consistency | None = None) -> list[Result]:
        """Read keys from one snapshot, and write the changes that decide returns if none of the keys has changed.

        decide receives the entries that exist, and is called again after a conflict. If it raises an
        exception, nothing is written; with "available", it may have seen stale entries. A failed bound,
        or a failed condition on another key, raises NotMet.
        """
        return transact(self._for_command(consistency), as_list("keys", keys) or [], decide, self._timeout)

    def add(
        self, key: str, amount: int, *, min: int | None = None, max: int | None = None, ttl: float | None = None,
        refresh: bool = False, replicas: Replicas | None = None, id: str | bool = True, quorum: bool = False,
        consistency: Consistency | None = None,
    ) -> int:
        """Add to a counter and return the new value. Raise NotMet if it would be below min or above max.

        The counter expires ttl seconds after the first change with a ttl, or after the last one with
        refresh. Every change of a counter that expires needs a quorum.
        """
        change = Change(key, add=amount, min=min, max=max, ttl=ttl, refresh=refresh)
        return int(self._with(consistency).write([change], replicas=replicas, id=id, quorum=quorum)[0].value)

    def insert(
        self, key: str, element: Any, *, ttl: float | None = None, refresh: bool = False,
        replicas: Replicas | None = None, id: str | bool = True, quorum: bool = False,
        consistency: Consistency | None = None,
    ) -> None:
        """Add an element to a set. Elements are compared by JSON value. ttl and refresh work as for add."""
        change = Change(key, insert=[element], ttl=ttl, refresh=refresh)
        self._with(consistency).write([change], replicas=replicas, id=id, quorum=quorum)

    def remove(
        self, key: str, element: Any, *, ttl: float | None = None, refresh: bool = False,
        replicas: Replicas | None = None, id: str | bool = True, quorum: bool = False,
        consistency: Consistency | None = None,
    ) -> bool:
        """Remove an element from a set, and return whether it was there."""
        change = Change(key, remove=[element], ttl=ttl, refresh=refresh)
        return bool(self._with(consistency).write([change], replicas=replicas, id=id, quorum=quorum)[0].removed)

    def try_acquire(
        self, key: str, holder: Any, *, ttl: float, changes: Iterable[Change] = (),
        consistency: Consistency | None = None,
    ) -> Lease:
        """Acquire a lease, which a thread renews until it ends. Raise NotMet if it is already held.

        changes are applied in the same transaction, so the lease is acquired only if their conditions hold.
        Once they are committed, the lease is returned even if it has already ended. If the call fails but may
        have acquired the lease, a thread releases it.
        """
        return Lease(self._with(consistency), key, holder, seconds(ttl), changes)

    def acquire(
        self, key: str, holder: Any, *, ttl: float, wait: float = math.inf, changes: Iterable[Change] = (),
        consistency: Consistency | None = None,
    ) -> Lease:
        """Like try_acquire, but wait for up to wait seconds while the lease is held or the cluster is unavailable.

        Waiters get the lease in order of arrival.
        """
        store, ttl, changes = self._with(consistency), seconds(ttl), list(changes)
        encode(key, [holder, *map(fields_of, changes)])  # report bad arguments before the wait
        waiter = LeaseWaiter(self._nodes, key, self._timeout, wait)
        # An attempt with an unknown outcome may be repeated if it has acquired only the lease, which is released.
        return waiter.acquire(lambda: store.try_acquire(key, holder, ttl=ttl, changes=changes), repeatable=not changes)

    def update(
        self, key: str, change: Callable[[Any], Any], *, default: Any = None, ttl: float | None = None,
        keep_ttl: bool = False, consistency: Consistency | None = None,
    ) -> Any:
        """Atomically replace a value with the result of change, and return the new value.

        change receives the current value, or default if the key does not exist. It may return DELETE.
        It is called again if another client writes the key first. Its exceptions are treated as in
        transact. ttl and keep_ttl work as for put, but without ttl an unchanged value keeps its expiry time.
        """
        return update(self._for_command(consistency), key, change, default, ttl, keep_ttl, self._timeout)

    def keys(
        self, prefix: str = "", *, after: str | None = None, end: str | None = None, limit: int | None = None,
        reverse: bool = False, consistency: Consistency | None = None, delimiter: str | None = None,
    ) -> Iterator[str]:
        """Yield up to limit keys that start with prefix, follow after and precede end, in byte order or its reverse.

        To continue a listing, pass its last key as after or, in reverse, as end.
        Each page is read at a different time. A strong page includes everything committed before it began.
        With a delimiter, child prefixes replace the keys below them, as in directory.
        """
        for keys in self._with(consistency)._key_pages(prefix, after, end, limit, reverse, delimiter):
            yield from keys

    def directory(
        self, prefix: str = "", *, delimiter: str = "/", after: str | None = None, end: str | None = None,
        limit: int | None = None, reverse: bool = False, consistency: Consistency | None = None,
    ) -> Iterator[Entry | str]:
        """Like entries, but list the prefix like a directory.

        Keys that contain the delimiter after the prefix are replaced by their child prefix, a str that ends with the
        delimiter, and counts as one item.
        """
        for children in self._with(consistency)._directory_pages(prefix, after, end, limit, reverse, delimiter):
            yield from children

    def entries(
        self, prefix: str = "", *, after: str | None = None, end: str | None = None, limit: int | None = None,
        reverse: bool = False, consistency: Consistency | None = None,
    ) -> Iterator[Entry]:
        """Like keys, but yield entries, which include the values."""
        pages = self.pages(prefix, after=after, end=end, limit=limit, reverse=reverse, consistency=consistency)
        return (entry for page in pages for entry in page.entries)

    def pages(
        self, prefix: str = "", *, after: str | None = None, end: str | None = None, limit: int | None = None,
        reverse: bool = False, consistency: Consistency | None = None,
    ) -> Iterator[Page]:
        """Like entries, but yield whole pages. Each is causally consistent."""
        call = self._with(consistency)._call
        return map(page_of, list_pages(call, prefix, values=True, after=after, end=end, limit=limit, reverse=reverse))

    def snapshot(self, prefix: str = "", *, consistency: Consistency | None = None) -> list[Entry]:
        """Return the entries whose key starts with prefix, in byte order, from one consistent snapshot."""
        store = self._with(consistency)
        first = next(list_pages(store._call, prefix, values=True))
        if not first.get("next"):
            return page_of(first).entries
        with store._watch(WatchScope(prefix), self._timeout) as watch:  # its first step is a snapshot of any size
            for step in watch:
                entries = [entry for entry in step.changes.values() if entry]
                return sorted(entries, key=byte_order)
        raise Unavailable("no node returned a consistent snapshot in time")

    def watch(
        self, prefix: str = "", *, keys: Iterable[str] | None = None, position: str | None = None,
        on_stall: OnStall | None = None,
    ) -> Watch:
        """Watch a prefix, or up to 10,000 keys: yield all entries first, then each change.

        Each step is added to the session. A watch of keys needs only their shards.

        position resumes an earlier watch of the same prefix or keys: the steps have only the later changes. If it is
        too old, damaged or from another watch, the first step has all entries instead.

        on_stall is called with the reason once the watch has not been up to date with a quorum for 5 s, and with None
        when it has recovered. It runs in the iterating thread, and the watch continues.
        """
        return self._watch(WatchScope(prefix, as_list("keys", keys)), math.inf, position or "", on_stall)

    def _watch(self, scope: WatchScope, timeout: float, position: str = "", on_stall: OnStall | None = None) -> Watch:
        return Watch(self._nodes, self._session, scope, timeout, self._strong, position, on_stall)

    def _key_pages(
        self, prefix: str, after: str | None, end: str | None, limit: int | None, reverse: bool, delimiter: str | None,
    ) -> Iterator[list[str]]:
        pages = list_pages(
            self._call, prefix, values=False, after=after, end=end, limit=limit, reverse=reverse, delimiter=delimiter)
        return (names_of(page, reverse) for page in pages)

    def _directory_pages(
        self, prefix: str, after: str | None, end: str | None, limit: int | None, reverse: bool, delimiter: str,
    ) -> Iterator[list[Entry | str]]:
        pages = list_pages(
            self._call, prefix, values=True, after=after, end=end, limit=limit, reverse=reverse, delimiter=delimiter)
        return (children_of(page, reverse) for page in pages)

    def _with(self, consistency: Consistency | None) -> Store:
        """Return a client with the same session and the given setting."""
        if consistency is None:
            return self
        other = copy.copy(self)
        other._strong = checked(consistency) != "available"
        return other

    def _for_command(self, consistency: Consistency | None) -> Store:
        other = copy.copy(self._with(consistency))
        other._reads_for_command = True
        return other

    def _prepare(self, request: Request) -> Call:
        request.strong = self._strong
        request.needs_quorum |= self._reads_for_command and not request.writes
        request.attempt_timeout = self._attempt_timeout
        return Call(self._nodes, self._session, request, self._timeout)

    def _call(self, request: Request) -> Reply:
        return self._prepare(request).run()


def _write(
    method: str, key: str, if_absent: bool, if_match: str | None, replicas: Replicas | None,
    id: str | bool, quorum: bool,
) -> Request:
    headers = {} if if_match is None else {"If-Match": _header("tag", tag_for(key, if_match))}
    if if_absent:
        headers["If-None-Match"] = "*"
    needs_quorum = bool(headers or quorum) or isinstance(id, str)
    return Request(method, path_of(key), key, None, headers, replicas, _id(id), needs_quorum)


def _id(id: str | bool) -> str | bool:
    if not isinstance(id, bool) and not (isinstance(id, str) and _header("id", id).strip()):
        raise Invalid(f"the id must be a non-empty string, or False for none, got {id!r}")
    return id


def _header(name: str, text: str) -> str:
    if not re.fullmatch(r"[ -~]*", text):
        raise Invalid(f"the {name} must contain only printable ASCII characters")
    return text
