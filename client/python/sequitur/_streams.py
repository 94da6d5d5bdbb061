"""Generated idempotency keys, which are numbered within streams.

A stream carries one call at a time, so the next key tells the cluster that it can drop the record of the previous one.

Processes that resume from one memory snapshot have the same streams, and cannot know it. The number of a call therefore
rises by a random step, so that their calls never have the same idempotency key. The cluster rejects the call of a
process that has fallen behind, which then starts new streams.
"""

from __future__ import annotations

import secrets
import time
from collections.abc import Iterable
from dataclasses import dataclass

from ._fork import ProcessLocal
from ._slot import slot_of

GENERATED_PREFIX = "sequitur-auto-"  # marks a generated idempotency key
GENERATED_WINDOW = 300.0  # the longest that a generated idempotency key is kept
STEP_BITS = 48
MAX_NUMBER = 1 << 63  # a stream ends here, after about 65,000 calls


def _random_step() -> int:
    return 1 + secrets.randbits(STEP_BITS)  # module random has its state in memory, which a snapshot would copy


@dataclass(frozen=True)
class StreamKey:
    stream: str
    number: int
    slot: int  # where its record is kept
    may_be_shared: bool = False  # the stream existed before this call, so a copy of the process may have it

    def __str__(self) -> str:
        return f"{GENERATED_PREFIX}s.{self.stream}.{self.number}"


def first_key(slot: int) -> StreamKey:
    """Return the first key of a new stream."""
    return StreamKey(secrets.token_hex(16), _random_step(), slot)


class Streams:
    """The idle streams of a client.

    A stream has a record in every slot that it writes, so each stream serves one slot. The streams of a slot form a
    stack, so there are only as many as there were concurrent calls in that slot.
    """

    def __init__(self) -> None:
        # By slot: the key of each stream's last call, and the time when that call ended.
        self._idle: ProcessLocal[dict[int, list[tuple[StreamKey, float]]]] = ProcessLocal(dict)

    def take(self, keys: Iterable[str]) -> StreamKey:
        """Return the idempotency key for a write of keys. Its record is in the slot of the smallest one."""
        slot = slot_of(min(key.encode(errors="surrogateescape") for key in keys))
        idle = self._idle.get()
        try:
            last, ended = idle[slot].pop()
        except LookupError:
            return first_key(slot)
        if time.time() - ended > GENERATED_WINDOW:  # its record has expired, and it may be from a snapshot
            idle.pop(slot, None)
            return first_key(slot)
        return StreamKey(last.stream, last.number + _random_step(), slot, may_be_shared=True)

    def complete(self, key: StreamKey) -> None:
        """Let another call continue the stream of key. The call with key must have a definite result."""
        if key.number < MAX_NUMBER:
            ended = time.time()  # the monotonic clock may stand still in a snapshot
            self._idle.get().setdefault(key.slot, []).append((key, ended))

    def discard_all(self) -> None:
        self._idle.get().clear()
