"""A job queue. If a worker dies, its job passes to another worker. Each job is finished exactly once."""

from collections.abc import Callable
from contextlib import suppress
from threading import Event

from sequitur import Change, NotMet, Store

Work = Callable[[str, Event], list[Change]]
"""Performs a job and returns the changes that store its result. It should stop early if the event is set."""


def submit(store: Store, job: str) -> None:
    """Add a job. Raise NotMet if it is already queued."""
    store.put("job/" + job, "waiting", if_absent=True)


def drain(store: Store, worker: str, ttl: float, work: Work) -> None:
    """Perform each queued job that no other worker has leased. A dead worker keeps its job for ttl seconds."""
    for key in store.keys("job/"):
        with suppress(NotMet):  # another worker holds or has finished the job
            with store.try_acquire("taken/" + key, worker, ttl=ttl, changes=[Change(key, if_match="*")]) as lease:
                result = work(key.removeprefix("job/"), lease.ended)
                lease.release([*result, Change(key, delete=True)])
