"""Optimistic read-modify-write transactions."""

from __future__ import annotations

import copy
import random
import time
from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from ._cancel import sleep
from ._change import NO_TAG, UNSET, Change, Result
from ._entry import Entry
from ._errors import Invalid, NotMet, Unavailable
from ._json import encode, stored
from ._policy import MIN_BACKOFF

if TYPE_CHECKING:
    from ._store import Store

DELETE: Final = object()
"""Return this from the function passed to Store.update to delete the key."""

Decide = Callable[[dict[str, Entry]], Iterable[Change]]


def update(
    store: Store, key: str, change: Callable[[Any], Any], default: Any, ttl: float | None, keep_ttl: bool,
    timeout: float,
) -> Any:
    """Implement Store.update."""
    deadline = time.monotonic() + timeout
    entry = store.get_entry(key)
    while True:
        if entry and not entry.tag:
            raise Invalid("the response has no ETag header; check that no proxy drops it", key)
        tag = entry.tag if entry else None
        old = encode(key, stored(key, entry.value)) if entry and entry.expires and ttl is None else None
        value = change(entry.value if entry else copy.deepcopy(default))
        # A condition that never holds writes nothing, and the response contains the committed value.
        keep = not entry if value is DELETE else encode(key, stored(key, value)) == old
        try:
            if keep:
                store.delete(key, if_match=NO_TAG)
            elif value is DELETE:
                store.delete(key, if_match=tag)
            else:
                store.put(key, value, ttl=ttl, keep_ttl=keep_ttl, if_absent=not entry, if_match=tag)
            return value
        except NotMet as error:
            entry = error.current
            if keep and tag == (entry.tag if entry else None):
                return value
            _check_retry(deadline, key)


def transact(store: Store, keys: list[str], decide: Decide, timeout: float) -> list[Result]:
    """Implement Store.transact."""
    deadline = time.monotonic() + timeout
    pause = 0.001
    while True:
        read = store.read(keys)
        tags = {key: _tag_of(store, read[key]) if key in read else None for key in keys}
        changes = list(decide(read))
        changed = {change.key for change in changes}
        checks = [Change(key) for key in tags if key not in changed]
        try:
            guarded = [_if_unchanged(c, tags[c.key]) if c.key in tags else c for c in changes + checks]
            return store.write(guarded)[:len(changes)]
        except NotMet as error:
            if error.key not in tags:
                raise
            # With a bound or a lease, the failure is a conflict only if the key has changed.
            if any(c.key == error.key and (c.min, c.max, c.if_lease) != (None, None, None) for c in changes):
                if tags[error.key] == (_tag_of(store, error.current) if error.current else None) != NO_TAG:
                    raise
            _check_retry(deadline, error.key)
        sleep(random.uniform(0, pause))  # jitter keeps two callers from conflicting forever
        pause = min(2 * pause, MIN_BACKOFF)


def _check_retry(deadline: float, key: str) -> None:
    """Raise Unavailable if it is too late to retry after a conflict on key."""
    if time.monotonic() >= deadline:
        raise Unavailable("other clients kept changing the key until the timeout; nothing was written", key) from None


def _tag_of(store: Store, entry: Entry) -> str:
    """Return the tag of an entry. If the response had none, as when a proxy drops Prefer, read the key alone."""
    if entry.tag:
        return entry.tag
    current = store.get_entry(entry.key)
    return current.tag if current and repr(current.value) == repr(entry.value) else NO_TAG


def _if_unchanged(change: Change, tag: str | None) -> Change:
    has_other_condition = change.if_value is not UNSET or change.if_revision is not None
    if has_other_condition or change.if_match not in (None, tag) or change.if_absent and tag:
        raise Invalid("transact sets the condition of each key that it reads; test the entry instead", change.key)
    return replace(change, if_match=tag, if_absent=tag is None)
