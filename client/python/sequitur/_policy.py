"""Where a client sends a request, how long it waits, and when it retries.

This module does no IO and reads no clock, and the caller must serialize its calls. Times are in seconds. The rules are
in docs/store/failover.md, and client/internal/policy/testdata/scenarios.txt tests them in all three clients.
"""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Generic, Literal, TypeVar

MIN_BACKOFF, MAX_BACKOFF = 0.05, 1.0  # bounds of the pause between two rounds
PROBE_TIME = 1.0  # the timeout of a probe, the least time between two, and the wait before a request causes any
FAILURE_PENALTY = 2.0  # how long other endpoints are preferred after a failure
NO_QUORUM_PENALTY = 5.0  # how long a report of a missing quorum holds
MAX_FRESHER_ATTEMPTS = 12  # how often a watch tries an indirect endpoint, where each connection may reach another node
NEAR_MARGIN, LEADER_MARGIN = 0.001, 0.01  # how much slower than twice the nearest an endpoint may be, and count as near
MAX_SILENCE = 30.0  # after this time a request leaves a hung node, even if no other responds
PROBED_OTHERS = 2  # how many alternatives a waiting request probes
RETRY_BURST, RETRY_RATE = 256, 50  # the size of the retry budget, and what it regains in a second

RESPONSIVE, SILENT, DOWN = range(3)  # a silent endpoint may be merely slow
RESPONSES = ("unready", "isolated", "ready")

Goal = Literal["any", "quorum", "leader", "fresher"]
Failure = Literal["no-quorum", "rejected", "unanswered", "unreachable"]
ProbeResult = Literal["missed", "foreign", "unready", "isolated", "ready"]


class Endpoint:
    """An address at which the client reaches the cluster. The caller sets the first group of attributes."""

    def __init__(self, rank: float) -> None:
        self.rank = rank  # spreads clients over equally good endpoints
        self.name = ""  # the address by which the members know its node
        self.shard = ""
        self.indirect = False  # it is not its node's own address, so each connection may reach another node
        self.other_region = False  # the client has a region, and the node is not known to be in it
        self.other_zone = False  # the same for the zone
        self.latency = math.inf  # of the last discovery

        self.health = RESPONSIVE
        self.lagging = False
        self.failed_at = -math.inf
        self.no_quorum_at: dict[str, float] = {}  # its last report, by shard or ""
        self.probing = False
        self.probe_began = -math.inf
        self.probe_ended = -math.inf
        self.probe: ProbeResult | None = None

    def mark_down(self) -> None:
        """Record that a discovery could not reach it."""
        self.health = DOWN
        self.latency = math.inf

    def probed(self, now: float, result: ProbeResult) -> None:
        self.probing = False
        self.probe_ended = now
        self.probe = result
        self.health = RESPONSIVE if result in RESPONSES else max(self.health, SILENT)

    def has_failed(self, now: float) -> bool:
        return now - self.failed_at < FAILURE_PENALTY

    def lacks_quorum(self, now: float, shard: str) -> bool:
        """Report whether it is assumed to have no quorum of a shard or, if shard is empty, of some shard."""
        reported = any(shard in ("", of) and now - at < NO_QUORUM_PENALTY for of, at in self.no_quorum_at.items())
        return reported or self.probe == "isolated" and shard in ("", self.shard)


E = TypeVar("E", bound=Endpoint)


@dataclass
class Route:
    """The state of one call, which tries each endpoint once in a round. The caller keeps the first group current."""

    shard: str = ""  # of the first key
    goal: Goal = "any"  # fresher: a watch is at a node without a quorum, and tries only endpoints that may have one

    tried: list[Endpoint] = field(default_factory=list)
    last_backoff: float = 0

    def backoff(self) -> float:
        """Return the next pause. After it, the call needs Policy.take_retry for a new round, or else pauses again."""
        self.last_backoff = min(max(MIN_BACKOFF, 2 * self.last_backoff), MAX_BACKOFF)
        return self.last_backoff

    def new_round(self) -> None:
        self.tried = []


@dataclass
class Wait(Generic[E]):
    """A request in flight."""

    at: E
    since: float  # when it should have arrived
    patience: float = math.inf  # after this time it may leave even a node that passes its probes
    keyed: bool = False  # it is a command with an idempotency key
    urgent: bool = False  # it renews a lease, so it needs no retry from the budget, and suspects its connection sooner
    missed_at: float = math.inf  # when its endpoint was last seen to miss a probe


class Policy(Generic[E]):
    """What a client has learned from all its calls."""

    def __init__(self, endpoints: list[E]) -> None:
        self.endpoints = endpoints
        self._leaders: dict[str, str] = {}  # by shard, the name of its leader
        self._latency = 0.0  # the moving average of the response time
        self._last_failure = -math.inf
        self._retries = 0.0
        self._refilled_at = -math.inf

    @property
    def command_patience(self) -> float:
        """The patience for a command that is safe to retry. It allows for an election."""
        return max(4, 10 * self._latency)

    @property
    def usual_time(self) -> float:
        """The time within which a healthy node nearly always responds."""
        return 4 * self._latency + 0.03

    def heard(self, e: E, lagging: bool, leader: str) -> None:
        """Record a response of any kind, and the leader that it names."""
        e.health = RESPONSIVE
        e.lagging = lagging
        if leader:
            self._leaders[e.shard] = leader

    def served(self, took: float) -> None:
        """Record that a request got its result. That earns one retry."""
        self._latency += (took - self._latency) / 8
        self._retries += 1

    def failed(self, now: float, route: Route, e: E, failure: Failure, took: float) -> None:
        if failure == "no-quorum":
            e.no_quorum_at[route.shard] = now
        elif failure == "rejected":
            e.failed_at = now
        elif failure == "unanswered":
            e.health = max(e.health, SILENT)
            if took < self.usual_time:  # probably the caller's haste, so any response restores e
                return
            e.failed_at = now
        else:
            e.health = DOWN
            e.failed_at = now
        self._last_failure = now

    def take_retry(self, now: float) -> bool:
        """Take one retry from the budget, and report whether there was one."""
        self._retries = min(RETRY_BURST, self._retries + (now - self._refilled_at) * RETRY_RATE)
        self._refilled_at = now
        if self._retries < 1:
            return False
        self._retries -= 1
        return True

    def discovery_interval(self, last: float) -> float:
        """Return the time from the discovery that ended at last to the next one."""
        if last < self._last_failure + FAILURE_PENALTY:
            return 1
        return 5 if any(e.lagging for e in self.endpoints) else 30

    def next(self, now: float, route: Route) -> E | None:
        """Return the endpoint for the next attempt, or None at the end of the round."""
        untried = [e for e in self.endpoints if e not in route.tried]
        if route.goal != "fresher":
            return self._best(now, route, untried)
        promising = [e for e in untried if e.health == RESPONSIVE and not e.lacks_quorum(now, route.shard)]
        balancers = [e for e in self.endpoints if e.indirect and e.health != DOWN]
        repeatable = [e for e in balancers if 0 < route.tried.count(e) < MAX_FRESHER_ATTEMPTS]
        return self._best(now, route, promising or repeatable)

    def due_probes(self, now: float) -> list[E]:
        """Return the endpoints that the caller must now probe. Call it at the start of a round, and after a failure."""
        suspects = [e for e in self.endpoints if e.health == SILENT or e.has_failed(now) or e.lacks_quorum(now, "")]
        return _begin_probes(now, [e for e in suspects if e.health != DOWN])  # the others are left to the discovery

    def review(self, now: float, wait: Wait[E]) -> tuple[Failure | None, list[E]]:
        """Return the failure with which to abandon a waiting request, or else the endpoints to probe."""
        waited = now - wait.since
        overdue = waited >= wait.patience
        if waited < PROBE_TIME and not overdue:
            return None, []

        def result_of(e: E) -> ProbeResult | None:
            return e.probe if e.probe_ended > max(wait.since, now - 2 * PROBE_TIME) else None

        others = [e for e in self.endpoints if e is not wait.at]
        other_responds = any(result_of(e) in RESPONSES for e in others)
        own = result_of(wait.at)
        if own == "foreign" or own == "missed" and (other_responds or waited >= MAX_SILENCE):
            return "unreachable", []
        if own == "missed":
            wait.missed_at = now

        siblings = self._siblings(wait.at) if own in ("isolated", "unready") else []
        isolated = wait.keyed and any(result_of(e) == "ready" for e in siblings)
        stuck = own in RESPONSES and self._suspects_connection(now, wait)
        if (isolated or stuck or overdue and other_responds) and (wait.urgent or self.take_retry(now)):
            return "unanswered", []
        # Unresponsive endpoints take turns, so that the first to return is found.
        others.sort(key=lambda e: -math.inf if e.health == RESPONSIVE else e.probe_ended)
        return None, _begin_probes(now, [wait.at, *others[:PROBED_OTHERS], *siblings])

    def _suspects_connection(self, now: float, wait: Wait[E]) -> bool:
        """Report whether a request should get a new connection to an endpoint that passes its probes."""
        waited = now - wait.since
        repeatable = wait.keyed or wait.patience < math.inf
        if repeatable and now - wait.missed_at >= PROBE_TIME:  # the node is back, but does not respond to the request
            return True
        if wait.at.indirect:  # the connection may lead to a hung node
            return waited >= wait.patience or wait.keyed and waited >= 2 * self.command_patience
        return waited >= wait.patience and (wait.urgent or waited >= self.command_patience)

    def _best(self, now: float, route: Route, eligible: list[E]) -> E | None:
        near = 2 * min(e.latency for e in self.endpoints)
        leader = self._leader_of(route.shard) if route.goal == "leader" else None
        ranked = sorted(eligible, key=lambda e: (
            e.health,
            route.goal != "any" and e.lacks_quorum(now, route.shard),
            e.has_failed(now),
            e.lagging,
            e.other_region,
            not route.shard or e.shard != route.shard,
            e.other_zone,
            e.name != leader or e.latency > near + LEADER_MARGIN,
            e.latency > near + NEAR_MARGIN,
            e.rank,
        ))
        return ranked[0] if ranked else None

    def _leader_of(self, shard: str) -> str | None:
        """Return the name of a shard's presumed leader. An unknown shard has one only if there is no other shard."""
        shards = {shard} if shard else {e.shard for e in self.endpoints if e.shard}
        return self._leaders.get(shards.pop()) if len(shards) == 1 else None

    def _siblings(self, of: E) -> list[E]:
        return [e for e in self.endpoints if e is not of and of.shard in ("", e.shard) and e.health != DOWN]


def _begin_probes(now: float, endpoints: Iterable[E]) -> list[E]:
    begun = []
    for e in endpoints:
        if not e.probing and now - e.probe_began >= PROBE_TIME:
            e.probing = True
            e.probe_began = now
            begun.append(e)
    return begun
