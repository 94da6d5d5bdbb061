"""The time of the cluster, and the deadlines of writes in it.

The record of a stream lasts until the stream's end, which is after the last retry of its calls. Each attempt has a much
earlier deadline, after which the cluster does not apply it. A release lets the record expire at the last deadline.
"""

from __future__ import annotations

import time

from ._streams import Stream

TIME_HEADER = "Sequitur-Time"
DEADLINE_HEADER = "Sequitur-Deadline"
ATTEMPT_LIFETIME = 5.0  # seconds from an attempt to its deadline; it grows by this much with each late attempt
MAX_RETRY_TIME = 86_400.0  # keeps the end of a stream in range, whatever the timeout is


def record_lifetime(retry_time: float) -> int:
    """Return for how many ms a call needs its record, if it may be retried for retry_time seconds."""
    return int(1000 * (min(retry_time, MAX_RETRY_TIME) + ATTEMPT_LIFETIME))


class ClusterClock:
    """Advances the last time that a node has reported by the time that has elapsed since.

    An error in it can make an attempt late, but cannot make the cluster apply a write twice.
    """

    def __init__(self) -> None:
        self._sample = (0, 0.0, 0.0)  # the reported time and its arrival by both clocks; replaced as one

    def update(self, header: str) -> None:
        if header.isdecimal():
            self._sample = (int(header), time.monotonic(), time.time())

    def now(self) -> int:
        """Return the cluster's time in Unix milliseconds, or 0 if the cluster accepts no deadlines."""
        reported, monotonic, wall = self._sample
        elapsed = max(time.monotonic() - monotonic, time.time() - wall)  # only the wall clock counts a suspension
        return reported + int(1000 * elapsed) if reported else 0

    def next_deadline(self, stream: Stream, lifetime: float) -> int:
        """Return the deadline for an attempt that may take lifetime seconds, and note it in its stream."""
        now = self.now()
        deadline = min(stream.end, now + int(1000 * lifetime)) if now else stream.end
        stream.deadline = max(stream.deadline, deadline)
        return deadline
