"""Generated idempotency keys, which are numbered within streams.

A stream carries one call at a time, so the next key tells the cluster that it can drop the record of the previous one.

Processes that resume from one memory snapshot have the same streams, and cannot know it. The number of a call therefore
rises by a random step, so that their calls never have the same idempotency key. The cluster rejects the call of a
process that has fallen behind, which then starts new streams.
"""

from __future__ import annotations

import secrets
import time
from contextlib import suppress

from ._fork import ProcessLocal

GENERATED_PREFIX = "sequitur-auto-"  # marks a generated idempotency key
GENERATED_WINDOW = 300.0  # the longest that a generated idempotency key is kept
STEP_BITS = 48
MAX_NUMBER = 1 << 63  # a stream ends here, after about 65,000 calls


def _random_step() -> int:
    return 1 + secrets.randbits(STEP_BITS)  # module random has its state in memory, which a snapshot would copy


class Stream:
    """A stream for calls that need their record for keep ms. It lasts twice as long, so that more calls can use it.

    now is the time of the ClusterClock. If that is 0, the stream has no end.
    """

    def __init__(self, slot: int, now: int, keep: int) -> None:
        self.slot = slot  # where its record is kept
        self.end = now + 2 * keep if now else 0  # when its record expires
        self.deadline = 0  # the latest one of its attempts
        self.number = 0  # of the latest call
        self.checksum = 0  # the exclusive or of the numbers of its calls
        self.idle_since = 0.0  # when the previous call ended; 0 for a new stream
        self._name = secrets.token_hex(16) + (f"-{self.end}" if self.end else "")

    @property
    def may_be_shared(self) -> bool:
        """Whether the stream existed before its current call, so that a copy of the process may have it."""
        return self.idle_since != 0

    @property
    def last_key(self) -> str:
        return f"{GENERATED_PREFIX}s.{self._name}.{self.number}"

    def next_key(self) -> str:
        self.number += _random_step()
        self.checksum ^= self.number
        return self.last_key

    def can_continue(self, now: int, keep: int) -> bool:
        if time.time() - self.idle_since > GENERATED_WINDOW:  # its record has expired, and it may be from a snapshot
            return False
        return self.end >= now + keep if now else not self.end


class Streams:
    """The idle streams of a client.

    A stream has a record in every slot that it writes, so each stream serves one slot. The streams of a slot form a
    stack, so there are only as many as there were concurrent calls in that slot.
    """

    def __init__(self) -> None:
        self._idle: ProcessLocal[dict[int, list[Stream]]] = ProcessLocal(dict)  # by slot

    def take(self, slot: int, now: int, keep: int) -> Stream:
        """Return a stream that carries no call. The arguments are those of Stream."""
        with suppress(LookupError):
            while True:
                stream = self._idle.get()[slot].pop()
                if stream.can_continue(now, keep):
                    return stream
        return Stream(slot, now, keep)

    def complete(self, stream: Stream) -> None:
        """Let another call continue a stream. Its last call must have a definite result."""
        if stream.number < MAX_NUMBER:
            stream.idle_since = time.time()  # the monotonic clock may stand still in a snapshot
            self._idle.get().setdefault(stream.slot, []).append(stream)

    def remove_all(self) -> list[Stream]:
        """Remove the idle streams, and return them."""
        removed = []
        for stack in list(self._idle.get().values()):
            with suppress(IndexError):
                while True:
                    removed.append(stack.pop())  # atomic, so no other thread can take the same one
        return removed
