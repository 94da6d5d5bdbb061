"""Leases and their renewal."""

from __future__ import annotations

import atexit
import threading
import time
import weakref
from collections.abc import Callable, Iterable
from contextlib import suppress
from contextvars import Context
from typing import TYPE_CHECKING, Any

from ._change import NO_TAG, Change, results_of, transaction
from ._errors import Denied, Error, Invalid, NotMet, OutcomeUnknown, Unavailable
from ._fork import after_fork, current_process

if TYPE_CHECKING:
    from ._store import Store

RENEW_AFTER = 1 / 3  # fraction of the ttl
SAFE_FRACTION = 0.95  # fraction of the ttl; the rest allows for clock differences
FAIL_OVER_AFTER = 0.1  # fraction of the ttl after which a renewal tries another node
MAX_FAIL_OVER_TIME = 2.0  # the same in seconds, for a long lease
CLEANUP_TIMEOUT = 30.0  # seconds for each call that releases a lease in the background
EXIT_WAIT = 2.0  # seconds that the process waits for such calls when it exits

_leases: weakref.WeakSet[Lease] = weakref.WeakSet()
_cleanups: set[threading.Thread] = set()


class Lease:
    """A lock with a time to live, renewed by a background thread. As a context manager, it releases on exit.

    A lease stays with the process that acquired it. In a forked process it has ended, and is not released on exit.
    """

    def __init__(self, store: Store, key: str, holder: Any, ttl: int, changes: Iterable[Change] = ()) -> None:
        self._store, self._ttl, changes = store, ttl, list(changes)
        self._process = current_process()
        self._released = False  # the cluster has confirmed that the lease is no longer held
        self._since = time.monotonic()  # the ttl cannot have started earlier
        self._value = _acquire(store, [Change(key, lease=holder, ttl=ttl), *changes])
        self.key = key
        self.number: int = self._value["number"]
        """The fencing token, which is greater than that of every earlier holder."""
        self.holding = Change(key, if_lease=self.number)
        """Add this change to a write to make it raise NotMet unless the lease is still held."""
        self.ended = threading.Event()
        """Set when the lease is released or lost, or may have expired."""
        self._renewer = _background(store, min(FAIL_OVER_AFTER * ttl, MAX_FAIL_OVER_TIME))
        _leases.add(self)
        try:
            self._confirm(committed_changes=bool(changes))
            threading.Thread(target=self._keep_alive, name="sequitur lease", daemon=True).start()
        except BaseException:
            self._abandon()
            raise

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
            _release(self._store, self.key, self.number, *changes)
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
        if self._process == current_process():
            with suppress(Unavailable, OutcomeUnknown):  # the key expires by itself
                self.release()

    def _confirm(self, committed_changes: bool) -> None:
        """Renew the lease at once if a slow response has used up most of its ttl."""
        if self._remaining(SAFE_FRACTION - RENEW_AFTER) < 0:
            try:
                self._renew(self._ttl)
            except Error:
                if not committed_changes:  # otherwise an error would make the caller repeat them
                    raise
                self._abandon()

    def _abandon(self) -> None:
        """End a lease that the caller cannot use, and release it in the background."""
        self.ended.set()
        _clean_up(lambda: _release(_background(self._store), self.key, self.number))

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


def _acquire(store: Store, changes: list[Change]) -> Any:
    """Write changes, the first of which acquires a lease, and return the lease's value."""
    request = transaction(changes)
    request.cleanup_time = 2 * CLEANUP_TIMEOUT
    call = store._prepare(request)
    try:
        return results_of(call.run())[0].value
    except BaseException:
        if id := call.id_in_doubt:
            _clean_up(lambda: _release_if_acquired(_background(store), changes, id))
        raise


def _release_if_acquired(store: Store, changes: list[Change], id: str) -> None:
    """Repeat an acquisition with an unknown outcome to learn its fencing token, and release the lease.

    The holder's name cannot identify the lease, because other clients may use the same one.
    """
    if len(changes) > 1:
        # The repetition must not be what applies the caller's changes. So first use the idempotency key for a write
        # that always fails: it is Invalid if the acquisition has used the key, and otherwise raises NotMet.
        with suppress(Invalid):
            store.write([_failing(change) for change in changes], id=id)
    _release(store, changes[0].key, store.write(changes, id=id)[0].value["number"])


def _failing(change: Change) -> Change:
    """Return a change of the same key that fails. A counter stays one, since that decides where the record is kept."""
    if change.add is None:
        return Change(change.key, delete=True, if_match=NO_TAG)
    return Change(change.key, add=1, if_match=NO_TAG)


def _release(store: Store, key: str, number: int, *changes: Change) -> None:
    store.write([Change(key, delete=True, if_lease=number), *changes])


def _background(store: Store, attempt_timeout: float = MAX_FAIL_OVER_TIME) -> Store:
    """Return a client whose calls wait neither for the holder's causal dependencies nor for its other calls."""
    other = store.session()
    other._session.skips_queue, other._timeout, other._attempt_timeout = True, CLEANUP_TIMEOUT, attempt_timeout
    return other


def _clean_up(release: Callable[[], None]) -> None:
    def run() -> None:
        with suppress(Error):  # the key expires by itself
            release()
        _cleanups.discard(thread)

    thread = threading.Thread(target=Context().run, args=[run], name="sequitur lease", daemon=True)
    _cleanups.add(thread)
    with suppress(RuntimeError):  # the interpreter is shutting down and cannot start threads
        thread.start()


@atexit.register
def _await_cleanups() -> None:
    deadline = time.monotonic() + EXIT_WAIT
    for thread in list(_cleanups):
        if thread.is_alive():
            thread.join(max(deadline - time.monotonic(), 0))


def _end_inherited_leases() -> None:
    """End the leases in a forked process, which cannot learn whether its parent still renews them."""
    for lease in _leases:
        threading.Event.__init__(lease.ended)  # another thread may have held its lock
        lease.ended.set()


after_fork(_end_inherited_leases)
