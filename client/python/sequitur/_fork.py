"""State that a forked process must not share with its parent.

A child has no copy of its parent's other threads. It would wait forever for their locks and results, and it would
mix its requests into the parent's connections and idempotency streams.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import Generic, TypeVar

T = TypeVar("T")

_forks = 0  # between the first process and this one


def after_fork(function: Callable[[], None]) -> None:
    """Call function in every forked process."""
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(after_in_child=function)


def _count_fork() -> None:
    global _forks
    _forks += 1


after_fork(_count_fork)


def current_process() -> tuple[int, int]:
    """Identify this process. Process ids are reused, and a server that forks in C may skip the hooks, so use both."""
    return os.getpid(), _forks


class ProcessLocal(Generic[T]):
    """A value that each process creates for itself, on first use."""

    def __init__(self, create: Callable[[], T]) -> None:
        self._create = create
        self._values: dict[tuple[int, int], T] = {}  # a parent's value is kept, because finalizing it could block

    def get(self) -> T:
        process = current_process()
        try:
            return self._values[process]
        except KeyError:
            return self._values.setdefault(process, self._create())
