"""Deciding whether a watch has stalled, and why."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable
from typing import Optional

from ._errors import Error, Unavailable

STALL_AGE = 5.0  # seconds; a healthy watch lags by at most about 2
NO_EVENT = "no event has arrived; a shard may be down, or only an unreachable node has a write of the session"
LATE = "the events are late; the node is out of contact with other members, or the loop over the steps is slow"

OnStall = Callable[[Optional[Error]], object]


class StallMonitor:
    def __init__(self, report: OnStall | None) -> None:
        self._report = report
        self._stalled = False
        self.start()

    def start(self) -> None:
        self._as_of = time.monotonic()  # when the watch began, or was last up to date with a quorum
        self._reason: Error = Unavailable(NO_EVENT)
        self._explained = False  # a node has given the reason, which says more than a failed connection to another

    def record_event(self, node: str, no_quorum: list[str], as_of: float) -> None:
        self._explained = bool(no_quorum)
        if no_quorum:
            self._reason = Unavailable("the node sees no quorum of shard " + ", ".join(no_quorum), "", node)
        else:
            self._reason = Unavailable(LATE, "", node)
            self._as_of = as_of
        self.check()

    def record_failure(self, error: Error, explained: bool) -> None:
        if explained or not self._explained:
            self._reason = error
            self._explained = explained

    def check(self) -> None:
        """Report the beginning or the end of a stall."""
        stalled = time.monotonic() - self._as_of > STALL_AGE
        if not self._report or stalled == self._stalled:
            return
        self._stalled = stalled
        try:
            self._report(self._reason if stalled else None)
        except Exception:  # the caller would take it for a failure of the connection
            logging.getLogger("sequitur").exception("on_stall has failed")
