"""Generated idempotency keys, which are numbered within streams.

A stream carries one call at a time, so the next key tells the cluster that it can drop the record of the previous one.
"""

from __future__ import annotations

import secrets
from dataclasses import dataclass

from ._fork import ProcessLocal

GENERATED_PREFIX = "sequitur-auto-"  # marks a generated idempotency key


@dataclass(frozen=True)
class StreamKey:
    stream: str
    number: int

    def __str__(self) -> str:
        return f"{GENERATED_PREFIX}s.{self.stream}.{self.number}"


class Streams:
    """The idle streams of a client. They form a stack, so there are only as many as there were concurrent calls."""

    def __init__(self) -> None:
        self._idle: ProcessLocal[list[StreamKey]] = ProcessLocal(list)

    def take(self) -> StreamKey:
        try:
            return self._idle.get().pop()
        except IndexError:
            return StreamKey(secrets.token_hex(16), 1)

    def complete(self, key: StreamKey) -> None:
        """Let another call continue the stream of key. The call with key must have a definite result."""
        self._idle.get().append(StreamKey(key.stream, key.number + 1))
