"""Optimistic read-modify-write transactions."""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Protocol

from ._call import MIN_BACKOFF
from ._cancel import sleep
from ._change import NO_TAG, UNSET, Change, Result
from ._entry import Entry
from ._errors import Invalid, NotMet

Decide = Callable[[dict[str, Entry]], Iterable[Change]]


class TransactStore(Protocol):
    """The part of Store that a transaction uses."""

    def get_entry(self, key: str) -> Entry | None:
        ...

    def read(self, keys: Iterable[str]) -> dict[str, Entry]:
        ...

    def write(self, changes: Iterable[Change]) -> list[Result]:
        ...


def transact(store: TransactStore, keys: list[str], decide: Decide) -> list[Result]:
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
        sleep(random.uniform(0, pause))  # jitter keeps two callers from conflicting forever
        pause = min(2 * pause, MIN_BACKOFF)


def _tag_of(store: TransactStore, entry: Entry) -> str:
    """Return the tag of an entry. Release 0.4.0 sends it only for a read of a single key."""
    if entry.tag:
        return entry.tag
    current = store.get_entry(entry.key)
    return current.tag if current and repr(current.value) == repr(entry.value) else NO_TAG


def _if_unchanged(change: Change, tag: str | None) -> Change:
    if change.if_value is not UNSET or change.if_match not in (None, tag) or change.if_absent and tag:
        raise Invalid("transact sets the condition of each key that it reads; test the entry instead", change.key)
    return replace(change, if_match=tag, if_absent=tag is None)
