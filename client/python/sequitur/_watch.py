"""Watching a prefix or named keys."""

from __future__ import annotations

import math
import ssl
import time
from collections.abc import Generator, Iterator
from contextlib import closing
from dataclasses import dataclass, field
from http.client import HTTPResponse
from itertools import chain

from ._cancel import raise_if_canceled
from ._compact import COMPACT_TIMEOUT, MAX_HEADER, compact, fold, merger
from ._entry import PREFER_METADATA, Entry, entry_of, key_of
from ._fork import ProcessLocal
from ._http import NETWORK_ERRORS, TICK
from ._identity import FOREIGN_RESPONSE, is_foreign_token
from ._json import decode
from ._nodes import Node, Nodes
from ._policy import Wait
from ._request import Reply, read_reply
from ._router import Router
from ._session import Session
from ._token import CLUSTER_PREFIX_LEN, TOKEN_HEADER
from ._watch_scope import WatchScope
from ._watch_stall import OnStall, StallMonitor

FIRST_EVENT_TIMEOUT = 15.0  # seconds before the first event; a node may queue a new watcher
HEARTBEAT_TIMEOUT = 2.5  # seconds between events, which arrive every second
DRIFT = 0.001  # an upper bound on the relative difference between clock rates
SEARCH_TIME = 1.0  # seconds for which a watch at a node without a quorum searches for a better one
MIN_SEARCH_PAUSE = 2.0  # seconds before the next search; it doubles each time
MAX_SEARCH_PAUSE = 60.0


@dataclass
class Step:
    """A batch of changes. Applied as a whole, it leads from one causally consistent state to the next."""

    all: bool = False
    """If true, discard the previous state: changes lists every existing key."""
    changes: dict[str, Entry | None] = field(default_factory=dict)
    """The new entry of each key, or None if the key was deleted or has expired."""
    position: str = field(default="", compare=False, repr=False)
    """Identifies the state after this step, for Store.watch. Save it together with that state."""
    revisions: dict[str, str] = field(default_factory=dict, compare=False, repr=False)
    """The revision of each change, including deletions. It is empty if the node does not know it."""


@dataclass
class _Event:
    step: Step  # the changes since the last complete step
    no_quorum: list[str]  # the watched shards of which the node sees no quorum
    complete: bool = False  # if false, the next event continues the step, and the remaining fields are unset
    id: str = ""
    token: str = ""
    as_of: float = 0


class _Stream:
    """The events from one node, of which the first has arrived. The last item is the reason why they ended."""

    def __init__(self, node: Node, events: Generator[_Event | Reply, None, None]) -> None:
        self.node = node
        self.first = next(events)
        self.items = chain([self.first], events)
        self._events = events

    def close(self) -> None:
        self._events.close()


class Watch:
    """An iterator of steps, and a context manager. It resumes at another node if its node fails.

    In a forked process it starts over on its own connection, with a step that has all keys.
    """

    def __init__(
        self, nodes: Nodes, session: Session, scope: WatchScope, timeout: float = math.inf,
        prefer_quorum: bool = True, position: str = "", on_stall: OnStall | None = None,
    ) -> None:
        self._nodes = nodes
        self._session = session
        self._scope = scope
        self._stall = StallMonitor(on_stall)
        self._prefer_quorum = prefer_quorum
        self._closed = False
        self._deadline = time.monotonic() + timeout
        self._last_event_id = scope.event_id(position)  # of the last step that the caller has finished
        self._as_of = -math.inf
        self._steps = ProcessLocal(self._run)

    @property
    def age(self) -> float:
        """How many seconds the steps so far may lag behind the cluster; normally below 2."""
        return time.monotonic() - self._as_of

    @property
    def position(self) -> str:
        """The position after the last step from which the iteration has moved on, or "" if there is none yet.

        Unlike that step's own position, it advances while the iteration waits, so it does not become too old.
        """
        return self._scope.position(self._last_event_id)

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
        if self._as_of > -math.inf:  # in a forked process
            self._last_event_id = ""
        self._stall.start()
        route = Router(self._nodes)
        while True:
            untrusted = True
            route.goal = "quorum" if self._prefers_quorum() else "any"
            route.start_round()
            for node in iter(route.next, None):
                if self._has_ended():
                    return
                before = self._as_of
                began = time.monotonic()
                end: _Stream | Reply = self._open(node, FIRST_EVENT_TIMEOUT)
                while isinstance(end, _Stream):
                    node = end.node
                    with closing(end):
                        end = yield from self._follow(end)
                if end.cause and (self._as_of == before or not self._has_ended()):
                    route.record_failure(node, "unanswered", began)
                if self._has_ended():
                    return
                error = end.error("", node.base)
                if end.code != "unavailable":
                    raise error
                self._stall.record_failure(error, explained=bool(end.fields))
                self._stall.check()
                route.record_failure(node, "rejected", began)
                untrusted &= isinstance(end.cause, ssl.SSLCertVerificationError)
                if self._as_of != before:
                    route = Router(self._nodes)  # start over, with the shortest pause
                    break
            if untrusted:
                raise error
            resume = time.monotonic() + route.backoff()
            while time.monotonic() < resume and not self._has_ended():
                time.sleep(TICK)

    def _prefers_quorum(self) -> bool:
        return self._prefer_quorum and not self._nodes.multi_region

    def _follow(self, stream: _Stream) -> Generator[Step, None, _Stream | Reply]:
        """Yield the steps of a stream. Return the stream with which to continue, or the reason why this one ended."""
        pause, searched = 0.0, -math.inf
        while isinstance(event := next(stream.items), _Event):
            if not event.no_quorum:
                pause = 0
            elif time.monotonic() - searched >= pause and self._prefers_quorum():
                # The event stays out of the session for now, because it may have writes that other nodes cannot get.
                if better := self._find_quorum(stream.node):
                    return better
                searched = time.monotonic()
                pause = min(max(MIN_SEARCH_PAUSE, 2 * pause), MAX_SEARCH_PAUSE)
            if event.complete and not self._closed:
                yield from self._deliver(stream.node, event)
        return event

    def _find_quorum(self, start: Node) -> _Stream | None:
        """Return a stream from a node that has the quorum that start lacks, or None if none begins in time."""
        began = time.monotonic()
        search = Router(self._nodes)
        search.goal = "fresher"
        search.tried.append(start)
        search.record_failure(start, "no-quorum", began)
        if not search.peek():  # a new client may not know the other nodes yet
            self._nodes.await_discovery(SEARCH_TIME / 2)
        while (left := began + SEARCH_TIME - time.monotonic()) > 0 and (node := search.next()):
            if node.indirect:
                self._nodes.transport.close(node.base)  # idle connections may lead to the same node
            stream = self._open(node, left)
            if isinstance(stream.first, Reply):  # not held against node, which may wait for a write that only start has
                continue
            if not stream.first.no_quorum:
                return stream
            stream.close()
            search.record_failure(node, "no-quorum", began)
        return None

    def _deliver(self, node: Node, event: _Event) -> Iterator[Step]:
        """Yield the step that an event completes, unless it is only a heartbeat, and advance the position."""
        has_changes = event.step.all or event.step.changes
        if has_changes or self._as_of == -math.inf:  # the first event covers the state at a saved position
            self._session.replace([], event.token)  # it need not cover the previous event's clock
            self._nodes.cluster_prefix = event.token[:CLUSTER_PREFIX_LEN]
            compact(self._nodes, node, self._session, self._scope.request.scope, MAX_HEADER, COMPACT_TIMEOUT)
        self._as_of = event.as_of
        self._stall.record_event(node.base, event.no_quorum, event.as_of)
        self._nodes.discover_if_due()
        if has_changes:
            event.step.position = self._scope.position(event.id)
            yield event.step
        if not self._closed:
            self._last_event_id = event.id

    def _open(self, node: Node, timeout: float) -> _Stream:
        # A running watch resumes without its session, which may depend on unreachable writes of other keys. It needs
        # the session only if it has to start over.
        if self._last_event_id and self._as_of > -math.inf:
            stream = _Stream(node, self._listen(node, [], timeout))
            if isinstance(stream.first, Reply) or not stream.first.step.all:
                return stream
            stream.close()
        return _Stream(node, self._listen(node, self._session.texts(), timeout))

    def _listen(self, node: Node, tokens: list[str], timeout: float) -> Generator[_Event | Reply, None, None]:
        """Yield the events from one node, and then the reason why they ended. timeout is for the first event."""
        try:
            end = yield from self._request(node, tokens, timeout)
        except NETWORK_ERRORS as error:
            end = Reply("unavailable", str(error), cause=error.__cause__ or error)
        except ValueError as error:
            end = Reply("unavailable", f"the watch stream is not from a Sequitur node: {error}")
        yield end

    def _request(self, node: Node, tokens: list[str], timeout: float) -> Generator[_Event, None, Reply]:
        has_heartbeat = False
        supervise = self._nodes.supervise(Wait(node, time.monotonic()), math.inf)

        def wait_check(silent: float) -> None:
            if self._has_ended() or silent > timeout:
                raise TimeoutError("timed out")
            self._stall.check()
            if not has_heartbeat:
                supervise(silent)

        request = self._scope.request
        seen = fold(tokens, MAX_HEADER, merger(self._nodes, node, request.scope, timeout))
        if isinstance(seen, Reply):
            return seen
        headers = {"Accept": "text/event-stream", TOKEN_HEADER: ",".join(seen), **PREFER_METADATA}
        if self._last_event_id:
            headers["Last-Event-ID"] = self._last_event_id
        if request.body:
            headers["Content-Type"] = "application/json"
        with self._nodes.send(node, request.method, request.path, headers, request.body, timeout, wait_check) as stream:
            if stream.status != 200:
                reply = read_reply(stream, writes=False)
                if reply.code == "drop-metadata":
                    self._nodes.confirm_cluster(node, timeout)
                return reply
            for event in self._read(stream):
                has_heartbeat |= event.complete
                timeout = HEARTBEAT_TIMEOUT if has_heartbeat else FIRST_EVENT_TIMEOUT
                yield event
        return Reply("unavailable", "the node closed the watch stream")

    def _read(self, response: HTTPResponse) -> Iterator[_Event]:
        step, event_id = Step(), ""
        began, elapsed = math.inf, 0.0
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
                step.revisions[key] = change.get("revision", "")
            no_quorum = event.get("no-quorum", [])
            if event.get("more"):
                yield _Event(step, no_quorum)
                continue
            # The earliest start time that any event implies shows how long later events were delayed.
            previous, elapsed = elapsed, event["elapsed-ms"] / 1000
            began = min(began + (elapsed - previous) * DRIFT, time.monotonic() - elapsed)
            as_of = began + elapsed - event["age-ms"] / 1000
            token = event["causal-metadata"]
            yield _Event(step, no_quorum, complete=True, id=event_id or token, token=token, as_of=as_of)
            step, event_id = Step(), ""
