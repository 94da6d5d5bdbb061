"""Runs the scenarios in the file $SCENARIOS, whose head describes the commands."""

from __future__ import annotations

import math
import os
import unittest
from collections.abc import Iterable, Iterator
from fractions import Fraction
from pathlib import Path
from typing import Any

from sequitur._policy import Endpoint, Policy, Route, Wait


def names(endpoints: Iterable[Endpoint | None]) -> str:
    return " ".join(e.name for e in endpoints if e)


def seconds(ms: str) -> Any:
    return Fraction(int(ms), 1000)  # sums of floats would miss the boundaries


class Scenario:
    """Each public method is a command."""

    def __init__(self) -> None:
        self._policy: Policy[Endpoint] = Policy([])
        self._named: dict[str, Endpoint] = {}
        self._now = seconds("0")
        self._route = Route()

    def _round(self) -> Iterator[Endpoint]:
        while e := self._policy.next(self._now, self._route):
            self._route.tried.append(e)
            yield e

    def endpoints(self, *all_names: str) -> None:
        for rank, name in enumerate(all_names):
            e = self._named[name] = Endpoint(rank)
            vars(e).update(name=name, shard="1", latency=0.001)
            self._policy.endpoints.append(e)

    def set(self, name: str, fact: str, value: str = "") -> None:
        setattr(self._named[name], fact.replace("-", "_"), seconds(value) if fact == "latency" else value or True)

    def sleep(self, ms: str) -> None:
        self._now += seconds(ms)

    def heard(self, name: str, what: str = "") -> None:
        self._policy.heard(self._named[name], what == "lagging", what.removeprefix("lagging"))

    def served(self, ms: str) -> None:
        self._policy.served(seconds(ms))

    def call(self, goal: Any, shard: str) -> None:
        self._route = Route(shard.strip("?"), goal)

    def next(self) -> str:
        return names([next(self._round(), None)])

    def rest(self) -> str:
        return names(self._round())

    def refuse(self) -> int:
        for e in self._round():
            self.fail(e.name, "no-quorum")
        return len(self._route.tried)

    def fail(self, name: str, failure: Any, ms: str = "0") -> None:
        self._policy.failed(self._now, self._route, self._named[name], failure, seconds(ms))

    def pause(self) -> int:
        self._route.new_round()
        return round(1000 * self._route.backoff())

    def probes(self) -> str:
        return names(self._policy.due_probes(self._now))

    def probed(self, name: str, result: Any) -> None:
        self._named[name].probed(self._now, result)

    def send(self, name: str, patience: str, *flags: str) -> None:
        limit = self._policy.command_patience if patience == "command" else seconds(patience) or math.inf
        self._wait = Wait(self._named[name], self._now, limit, "keyed" in flags, "urgent" in flags)

    def review(self) -> str:
        failure, due = self._policy.review(self._now, self._wait)
        return failure or names(due)

    def drain(self) -> int:
        return sum(iter(lambda: self._policy.take_retry(self._now), False))

    def discovery(self) -> int:
        return round(1000 * self._policy.discovery_interval(self._now))


class PolicyTest(unittest.TestCase):
    def test_scenarios(self) -> None:
        for text in Path(os.environ["SCENARIOS"]).read_text().split("\nscenario ")[1:]:
            title, *lines = text.strip().split("\n")
            with self.subTest(title):
                scenario = Scenario()
                for step, line in enumerate(lines, 1):
                    command, _, want = line.partition(" -> ")
                    name, *args = command.split()
                    got = getattr(scenario, name)(*args)
                    self.assertEqual("" if got is None else str(got), want, f"step {step}, {command}")


if __name__ == "__main__":
    unittest.main()
