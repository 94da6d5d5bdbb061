"""Watching the keys of a prefix."""

from __future__ import annotations

import math
import ssl
import time
from collections.abc import Generator, Iterator
from dataclasses import dataclass, field
from http.client import HTTPResponse

from ._cancel import raise_if_canceled
from ._compact import COMPACT_TIMEOUT, MAX_HEADER, compact, fold, merger
from ._entry import PREFER_TAGS, Entry, entry_of, key_of
from ._fork import ProcessLocal
from ._http import NETWORK_ERRORS, CONNECT_TIMEOUT, TICK
from ._identity import FOREIGN_RESPONSE, is_foreign_token
from ._json import decode
from ._nodes import Node, Nodes
from ._policy import Wait
from ._request import Reply, read_reply
from ._router import Router
from ._session import Session
from ._token import CLUSTER_PREFIX_LEN, TOKEN_HEADER

FIRST_EVENT_TIMEOUT = 15.0  # seconds before the first event; a node may queue a new watcher
HEARTBEAT_TIMEOUT = 2.5  # seconds between events, which arrive every second
DRIFT = 0.001  # an upper bound on the relative difference between clock rates


@dataclass
class Step:
    """A batch of changes. Applied as a whole, it leads from one causally consistent state to the next."""

    all: bool = False
    """If true, discard the previous state: changes lists every existing key."""
    changes: dict[str, Entry | None] = field(default_factory=dict)
    """The new entry of each key, or None if the key was deleted or has expired."""


class Watch:
    """An iterator of steps, and a context manager. It resumes at another node if its node fails.

    In a forked process it starts over on its own connection, with a step that has all keys.
    """

    def __init__(
        self, nodes: Nodes, session: Session, path: str, prefix: str, timeout: float = math.inf,
        prefer_quorum: bool = True,
    ) -> None:
        self._nodes, self._session, self._path, self._prefix = nodes, session, path, prefix
        self._prefer_quorum = prefer_quorum
        self._closed = False
        self._deadline = time.monotonic() + timeout
        self._last_event_id = ""  # the event id of the last complete step
        self._as_of = -math.inf
        self._steps = ProcessLocal(self._run)

    @property
    def age(self) -> float:
        """How many seconds the steps so far may lag behind the cluster; normally below 2."""
        return time.monotonic() - self._as_of

    def close(self) -> None:
        """End the iteration. Thread-safe."""
        self._closed = True

    def __iter__(self) -> Watch:
        return self

    def __next__(self) -> Step:
        return next(self._steps.get())

    def __enter__(self) -> Watch:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
        try:
            self._steps.get().close()
        except ValueError:  # another thread is iterating, and will close the connection itself
            pass

    def _has_ended(self) -> bool:
        raise_if_canceled()
        return self._closed or time.monotonic() > self._deadline

    def _run(self) -> Generator[Step, None, None]:
        self._last_event_id = ""
        route = Router(self._nodes)
        while True:
            untrusted = True
            route.goal = "quorum" if self._prefer_quorum and not self._nodes.is_multi_region([""]) else "any"
            route.start_round()
            for node in iter(route.next, None):
                if self._has_ended():
                    return
                before = self._as_of
                began = time.monotonic()
                end = yield from self._listen(node)
                if end.cause and (self._as_of == before or not self._has_ended()):
                    route.record_failure(node, "unanswered", began)
                if self._has_ended():
                    return
                if end.code != "unavailable":
                    raise end.error("", node.base)
                route.record_failure(node, "rejected", began)
                untrusted &= isinstance(end.cause, ssl.SSLCertVerificationError)
                if self._as_of != before:
                    route = Router(self._nodes)  # start over, with the shortest pause
                    break
            if untrusted:
                raise end.error("", node.base)
            resume = time.monotonic() + route.backoff()
            while time.monotonic() < resume and not self._has_ended():
                time.sleep(TICK)

    def _listen(self, node: Node) -> Generator[Step, None, Reply]:
        """Yield the steps from one node, and return the reason why the stream ended."""
        before = self._as_of
        supervise = self._nodes.supervise(Wait(node, time.monotonic()), math.inf)

        def wait_check(silent: float) -> None:
            has_heartbeat = self._as_of != before
            if self._has_ended() or silent > (HEARTBEAT_TIMEOUT if has_heartbeat else FIRST_EVENT_TIMEOUT):
                raise TimeoutError("timed out")
            if not has_heartbeat:
                supervise(silent)

        headers = {"Accept": "text/event-stream", **PREFER_TAGS}
        if self._last_event_id:
            headers["Last-Event-ID"] = self._last_event_id
        else:
            read = merger(self._nodes, node, self._prefix, FIRST_EVENT_TIMEOUT)
            seen = fold(self._session.texts(), MAX_HEADER, read)
            if isinstance(seen, Reply):
                return seen
            headers[TOKEN_HEADER] = ",".join(seen)
        try:
            with self._nodes.send(node, "GET", self._path, headers, None, CONNECT_TIMEOUT, wait_check) as response:
                if response.status != 200:
                    reply = read_reply(response, writes=False)
                    if reply.code == "drop-metadata":
                        self._nodes.confirm_cluster(node, FIRST_EVENT_TIMEOUT)
                    return reply
                yield from self._read(node, response)
        except NETWORK_ERRORS as error:
            return Reply("unavailable", str(error), cause=error.__cause__ or error)
        except ValueError as error:
            return Reply("unavailable", f"the watch stream is not from a Sequitur node: {error}")
        return Reply("unavailable", "the node closed the watch stream")

    def _read(self, node: Node, response: HTTPResponse) -> Iterator[Step]:
        step, event_id, began, elapsed = Step(), "", math.inf, 0.0
        for line in response:
            if self._has_ended():
                return
            if line.startswith(b"id:"):
                event_id = line[len("id:"):].strip().decode()
            if not (line.startswith(b"data:") and line.endswith(b"\n")):
                continue
            event = decode(line[len("data:"):])
            if is_foreign_token(event.get("causal-metadata", ""), self._nodes.identity.cluster):
                raise OSError(FOREIGN_RESPONSE)
            if event.get("all"):
                step = Step(all=True)
            for change in event["entries"]:
                key = key_of(change["key"])
                step.changes[key] = None if change.get("deleted") else entry_of(key, change)
            if event.get("more"):
                continue
            # The earliest start time that any event implies shows how long later events were delayed.
            previous, elapsed = elapsed, event["elapsed-ms"] / 1000
            began = min(began + (elapsed - previous) * DRIFT, time.monotonic() - elapsed)
            self._as_of = began + elapsed - event["age-ms"] / 1000
            token = event["causal-metadata"]
            self._last_event_id, event_id = event_id or token, ""
            self._nodes.discover_if_due()
            if step.all or step.changes:
                self._session.replace([], token)  # it need not cover the previous event's clock
                self._nodes.cluster_prefix = token[:CLUSTER_PREFIX_LEN]
                compact(self._nodes, node, self._session, self._prefix, MAX_HEADER, COMPACT_TIMEOUT)
                yield step
                step = Step()
