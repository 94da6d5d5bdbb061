"""A rate limiter that is exact across all processes that share the store."""

from __future__ import annotations

from datetime import datetime
from typing import NamedTuple

from sequitur import Change, NotMet, Store


class Quota(NamedTuple):
    allowed: bool
    remaining: int  # requests left in this window
    reset: datetime | None  # the end of this window


def allow(store: Store, user: str, limit: int, window: float) -> Quota:
    """Count one request of a user, unless that would exceed limit requests in window seconds."""
    try:
        [result] = store.write([Change("requests/" + user, add=1, max=limit, ttl=window)])
    except NotMet as denied:
        return Quota(False, 0, denied.current.expires if denied.current else None)
    return Quota(True, limit - result.value, result.expires)
