"""Waiting for a lease in order of arrival."""

from __future__ import annotations

import ssl
import time
from collections.abc import Callable
from contextlib import suppress
from contextvars import Context

from ._call import Call
from ._cancel import sleep
from ._errors import Error, NotMet, OutcomeUnknown, Unavailable
from ._escape import path_of
from ._json import encode
from ._lease import Lease
from ._nodes import Nodes
from ._policy import MAX_BACKOFF, MIN_BACKOFF
from ._request import Reply, Request
from ._session import Session

WAIT_TIMEOUT = 30.0  # replaces the client's timeout, which may be too short to reach a second node
LEAVE_TIMEOUT = 0.25  # a waiter that fails to leave is soon skipped anyway


class LeaseWaiter:
    """A place in the queue for a lease."""

    def __init__(self, nodes: Nodes, key: str, timeout: float, wait: float) -> None:
        self._nodes, self._key, self._path, self._timeout = nodes, key, path_of(key), timeout
        self._end = time.monotonic() + wait
        self._ticket = ""

    def acquire(self, try_acquire: Callable[[], Lease], repeatable: bool) -> Lease:
        """Call try_acquire at each turn, and once when the time is up if the caller has no place in the queue."""
        try:
            return self._take_turns(try_acquire, repeatable)
        except BaseException:
            if self._ticket:
                with suppress(Error):
                    Context().run(self._send, "leave", LEAVE_TIMEOUT)  # a new context is not canceled
            raise

    def _take_turns(self, try_acquire: Callable[[], Lease], repeatable: bool) -> Lease:
        backoff = MIN_BACKOFF
        while True:
            try:
                self._await_turn()
                return try_acquire()
            except Error as error:
                held = isinstance(error, NotMet) and error.key == self._key
                transient = isinstance(error, Unavailable) or isinstance(error, OutcomeUnknown) and repeatable
                if not (held or transient) or _is_untrusted(error) or not self._remaining():
                    raise
                if transient:
                    sleep(min(backoff, self._remaining()))
                    backoff = min(2 * backoff, MAX_BACKOFF)

    def _await_turn(self) -> None:
        try:
            while self._remaining():
                if self._poll():
                    return
        except Unavailable:
            if self._remaining():
                raise
        if self._ticket:  # a last attempt could overtake the waiters ahead
            error = NotMet("the wait for the lease timed out", self._key)
            error.current = self._call(Request("GET", self._path, self._key), self._timeout).entry(self._key)
            raise error

    def _poll(self) -> bool:
        """Wait for up to a second, and return whether it is the caller's turn."""
        fields = self._send("wait", min(WAIT_TIMEOUT, self._remaining())).fields
        self._ticket = fields["ticket"]
        return bool(fields["ready"])

    def _send(self, action: str, timeout: float) -> Reply:
        body = encode(self._key, {action: self._ticket})
        return self._call(Request("POST", self._path, self._key, body, long_poll=True), timeout)

    def _call(self, request: Request, timeout: float) -> Reply:
        session = Session()
        session.skips_queue = True
        return Call(self._nodes, session, request, timeout).run()

    def _remaining(self) -> float:
        return max(0, self._end - time.monotonic())


def _is_untrusted(error: Error) -> bool:
    return isinstance(error.__cause__, ssl.SSLCertVerificationError)
