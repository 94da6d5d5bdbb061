"""Leases and their renewal."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterable
from contextlib import suppress
from typing import Any, Protocol

from ._change import Change, Result
from ._errors import Denied, Error, Invalid, NotMet, OutcomeUnknown, Unavailable
from ._session import Session

RENEW_AFTER = 1 / 3  # fraction of the ttl
SAFE_FRACTION = 0.95  # fraction of the ttl; the rest allows for clock differences


class LeaseStore(Protocol):
    """The part of Store that a lease uses."""

    _session: Session
    _timeout: float

    def session(self) -> LeaseStore:
        ...

    def write(self, changes: Iterable[Change]) -> list[Result]:
        ...


class Lease:
    """A lock with a time to live, renewed by a background thread. As a context manager, it releases on
    exit.
    """

    def __init__(self, store: LeaseStore, key: str, holder: Any, ttl: int, changes: Iterable[Change] = ()) -> None:
        self._store, self._ttl, changes = store, ttl, list(changes)
        self._released = False  # the cluster has confirmed that the lease is no longer held
        self._since = time.monotonic()  # the ttl cannot have started earlier
        self._value = store.write([Change(key, lease=holder, ttl=ttl), *changes])[0].value
        self.key = key
        self.number: int = self._value["number"]
        """The fencing token, which is greater than that of every earlier holder."""
        self.holding = Change(key, if_lease=self.number)
        """Add this change to a write to make it raise NotMet unless the lease is still held."""
        self.ended = threading.Event()
        """Set when the lease is released or lost, or may have expired."""
        self._renewer = store.session()  # renewals must not wait for the holder's causal dependencies
        self._renewer._session.skips_queue = True
        if self._remaining(SAFE_FRACTION - RENEW_AFTER) < 0:  # a slow response used up most of the ttl
            try:
                self._renew(ttl)
            except Error:
                if not changes:
                    raise
                self.ended.set()  # the changes are committed, and an error would make the caller repeat them
        threading.Thread(target=self._keep_alive, name="sequitur lease", daemon=True).start()

    def release(self, changes: Iterable[Change] = ()) -> None:
        """End the lease and delete its key, unless another client holds it now. Thread-safe.

        changes are applied in the same transaction. If the lease is no longer held, they are not, and
        NotMet is raised with the lease's key. If a change fails, the lease is released anyway.
        """
        self.ended.set()
        changes = list(changes)
        if self._released and not changes:
            return
        try:
            self._store.write([Change(self.key, delete=True, if_lease=self.number), *changes])
        except (NotMet, Invalid, Denied) as error:
            if changes:
                with suppress(Error):  # the key expires by itself
                    self.release()
            if changes or not isinstance(error, NotMet):
                raise
        self._released = True

    def __enter__(self) -> Lease:
        return self

    def __exit__(self, *_: object) -> None:
        with suppress(Unavailable, OutcomeUnknown):  # the key expires by itself
            self.release()

    def _keep_alive(self) -> None:
        while not self.ended.wait(self._remaining(RENEW_AFTER)):
            expiry = threading.Timer(self._remaining(SAFE_FRACTION), self.ended.set)  # a call may overrun its timeout
            expiry.daemon = True
            expiry.start()
            try:
                self._renew(self._remaining(SAFE_FRACTION))
            except (Unavailable, OutcomeUnknown):
                pass  # retry until the lease ends
            except Error:
                self.ended.set()
            expiry.cancel()
            if self._remaining(SAFE_FRACTION) <= 0:
                self.ended.set()

    def _renew(self, timeout: float) -> None:
        since, self._renewer._timeout = time.monotonic(), timeout
        self._renewer.write([Change(self.key, self._value, self._ttl, if_lease=self.number)])
        self._since = since

    def _remaining(self, share: float) -> float:
        return self._since + share * self._ttl - time.monotonic()
