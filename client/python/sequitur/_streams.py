"""Generated idempotency keys, which are numbered within streams.

A stream carries one call at a time, so the next key tells the cluster that it can drop the record of the previous one.
"""

from __future__ import annotations

import secrets
from collections.abc import Iterable
from dataclasses import dataclass

from ._fork import ProcessLocal
from ._slot import slot_of

GENERATED_PREFIX = "sequitur-auto-"  # marks a generated idempotency key


@dataclass(frozen=True)
class StreamKey:
    stream: str
    number: int
    slot: int  # where its record is kept

    def __str__(self) -> str:
        return f"{GENERATED_PREFIX}s.{self.stream}.{self.number}"


class Streams:
    """The idle streams of a client.

    A stream has a record in every slot that it writes, so each stream serves one slot. The streams of a slot form a
    stack, so there are only as many as there were concurrent calls in that slot.
    """

    def __init__(self) -> None:
        self._idle: ProcessLocal[dict[int, list[StreamKey]]] = ProcessLocal(dict)

    def take(self, keys: Iterable[str]) -> StreamKey:
        """Return the idempotency key for a write of keys. Its record is in the slot of the smallest one."""
        slot = slot_of(min(key.encode(errors="surrogateescape") for key in keys))
        try:
            return self._idle.get()[slot].pop()
        except LookupError:
            return StreamKey(secrets.token_hex(16), 1, slot)

    def complete(self, key: StreamKey) -> None:
        """Let another call continue the stream of key. The call with key must have a definite result."""
        self._idle.get().setdefault(key.slot, []).append(StreamKey(key.stream, key.number + 1, key.slot))
