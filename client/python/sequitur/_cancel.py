"""Cancellation of the blocking calls that AsyncStore runs in threads."""

from __future__ import annotations

import threading
import time
from contextvars import ContextVar

canceled: ContextVar[threading.Event | None] = ContextVar("canceled", default=None)
"""An event that is set when the task that awaits the current call is canceled."""


class Canceled(BaseException):
    """Unwinds a canceled call. It never reaches the application."""


def raise_if_canceled() -> None:
    if (event := canceled.get()) and event.is_set():
        raise Canceled


def sleep(seconds: float) -> None:
    if not (event := canceled.get()):
        time.sleep(seconds)
    elif event.wait(seconds):
        raise Canceled
