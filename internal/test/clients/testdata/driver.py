"""Takes lines of [client, command, arguments…], and answers {"result": …} or {"error": code}."""

from __future__ import annotations

import json
import re
import ssl
import sys
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock
from urllib.request import ProxyHandler, build_opener

import bank
import job_queue
import rate_limiter
import sequitur
import services
from sequitur.middleware import SessionHandler

Object = dict[str, Any]

stores: dict[str, sequitur.Store] = {}
watches: dict[str, sequitur.Watch] = {}
leases: dict[str, sequitur.Lease] = {}
stalls: dict[str, list[str]] = {}


class Refused(Exception):
    """The error of a callback."""


def shown(entry: sequitur.Entry | None) -> Object | None:
    return {"key": entry.key, "value": entry.value, "expires": bool(entry.expires)} if entry else None


def snake(options: Object) -> Object:
    return {re.sub("([A-Z])", r"_\1", k).lower(): v for k, v in options.items()}


def changes_of(changes: list[Object]) -> list[sequitur.Change]:
    for change in changes:
        if isinstance(change.get("insert"), list):
            change["insert"] = iter(change["insert"])  # any iterable must work, even one that can be read only once
    return [sequitur.Change(**snake(change)) for change in changes]


def open_store(name: str, nodes: list[str], config: Object) -> None:
    if "authority" in config:
        config["tls"] = ssl.create_default_context(cafile=config.pop("authority"))
    stores[name] = sequitur.Store(nodes, **config)


def together(name: str, *commands: list[Any]) -> list[Any]:
    with ThreadPoolExecutor(len(commands)) as pool:
        return [call.result() for call in [pool.submit(run, name, *command) for command in commands]]


def burst(name: str, *commands: list[Any]) -> None:
    """Run commands in a thread each. Hold them in the queue until all have begun, then run eight at a time."""
    begun, turns = threading.Barrier(len(commands)), threading.Semaphore(8)

    def acquire(timeout: float) -> bool:
        begun.wait()
        return turns.acquire(timeout=timeout)

    threads = stores[name]._nodes.threads.get()
    with mock.patch.object(threads, "queue", mock.Mock(acquire=acquire, release=turns.release)):
        together(name, *commands)


def tag(name: str, key: str) -> str | None:
    entry = stores[name].get_entry(key)
    return entry.tag if entry else None


def watch(name: str, watched: str | list[str], options: Object = {}) -> None:
    def on_stall(stall: sequitur.Error | None) -> None:
        stalls.setdefault(name, []).append(stall.reason if stall else "recovered")

    scope: Object = {"keys" if isinstance(watched, list) else "prefix": watched}
    watches[name] = stores[name].watch(**scope, **options, on_stall=on_stall)


def step(name: str) -> Object | None:
    told = next(watches[name], None)
    if told is None:
        return None
    return {"all": told.all, "changes": {k: e.value if e else "deleted" for k, e in told.changes.items()}}


def write(name: str, changes: list[Object], *more: sequitur.Change) -> list[Object]:
    results = stores[name].write([*changes_of(changes), *more])
    return [{"key": r.key, "existed": r.existed, "value": r.value} for r in results]


def as_read(name: str, key: str, how: str) -> None:
    store = stores[name]
    tag = store.read([key])[key].tag
    if how == "write":
        store.write([sequitur.Change(key, "stale", if_match=tag)])
    elif how == "put":
        store.put(key, "stale", if_match=tag)
    else:
        store.delete(key, if_match=tag)


def write_no_json(name: str, key: str, field: str, kind: str) -> list[Object]:
    value = {"nothing": ..., "function": print}[kind]
    return write(name, [{"key": key, "ifMatch": "*", field: [value] if field in ("insert", "remove") else value}])


def hold(name: str, lease: sequitur.Lease) -> int:
    leases[name] = lease
    return lease.number


def take_turn(name: str, key: str) -> int:
    with stores[name].acquire(key, "worker", ttl=60) as lease:
        return lease.number


def listed_tags(name: str, key: str) -> list[str]:
    entries = [*stores[name].entries(key), stores[name].read([key])[key], next(watches[name]).changes[key]]
    return [entry.tag for entry in entries if entry]


def revisions(name: str, key: str) -> list[str]:
    entries = [*stores[name].entries(key), stores[name].get_entry(key), stores[name].read([key])[key]]
    return [entry.revision for entry in entries if entry]


def write_revision(name: str, change: Object) -> str:
    try:
        return stores[name].write(changes_of([change]))[0].revision
    except sequitur.NotMet as error:
        return f"not met at {error.current and error.current.revision}"


def swap(name: str, key: str, value: Any) -> Any:
    [result] = stores[name].write([sequitur.Change(key, value, previous=True)])
    return result.previous if result.existed else "absent"


def put_bytes(name: str, how: str, key: str, text: str, content_type: str) -> None:
    data = bytes.fromhex(text)
    value = sequitur.Bytes(data, content_type) if content_type else data
    if how == "put":
        stores[name].put(key, value)
    else:
        stores[name].write([sequitur.Change(key, value)])


def get_bytes(name: str, how: str, key: str) -> list[str]:
    value = stores[name].read([key])[key].value if how == "read" else getattr(stores[name], how)(key)
    return [value.hex(), value.content_type]


def write_sum(name: str, key: str, keys: list[str], more: list[Object] = []) -> None:
    stores[name].transact(keys, lambda read: changes_of([
        {"key": key, "value": sum(entry.value for entry in read.values())}, *more,
    ]))


def existing(value: Any) -> Any:
    if value is None:
        raise Refused
    return value


def increment_existing(name: str, key: str, options: Object = {}) -> Any:
    return stores[name].update(key, lambda old: existing(old) + 1, **snake(options))


def publish(name: str, source: str, target: str, options: Object = {}) -> str:
    stores[name].transact([source], lambda read: [
        sequitur.Change(target, existing(read.get(source)).value), sequitur.Change(source, delete=True),
    ], **options)
    return "published"


def expiry(name: str, key: str) -> float:
    entry = stores[name].get_entry(key)
    return int(entry.expires.timestamp()) if entry and entry.expires else 0


def call_service(name: str, url: str) -> Any:
    with build_opener(ProxyHandler({}), SessionHandler(stores[name])).open(url) as response:
        return response.read().decode()


def finish(job: str, _ended: object) -> list[sequitur.Change]:
    return [sequitur.Change("finished/" + job, add=1)]


COMMANDS: dict[str, Callable[..., Any]] = {
    "open": open_store,
    "together": together,
    "burst": burst,
    "session": lambda n, new, seen: stores.update({new: stores[n].session(seen)}),
    "reached": lambda n: len(stores[n]._nodes.policy.endpoints),
    "seen": lambda n: stores[n].seen,
    "merge": lambda n, seen: stores[n].merge(seen),
    "get": lambda n, key, options={}: stores[n].get(key, "absent", **options),
    "entry": lambda n, key: shown(stores[n].get_entry(key)),
    "tag": tag,
    "put": lambda n, key, value, options={}: bool(stores[n].put(key, value, **snake(options))),
    "put NaN": lambda n, key: stores[n].put(key, [float("nan")]),
    "delete": lambda n, key, options={}: stores[n].delete(key, **snake(options)),
    "delete prefix": lambda n, prefix, options={}: stores[n].delete_prefix(prefix, **options),
    "touch": lambda n, key, ttl, options={}: stores[n].touch(key, ttl, **snake(options)),
    "expiry": expiry,
    "increment existing": increment_existing,
    "publish": publish,
    "update": lambda n, key, more, options={}: stores[n].update(key, lambda v: v + more, default=0, **snake(options)),
    "update away": lambda n, key: stores[n].update(key, lambda _: sequitur.DELETE) is sequitur.DELETE,
    "add": lambda n, key, amount, options={}: stores[n].add(key, amount, **options),
    "insert": lambda n, key, element, options={}: stores[n].insert(key, element, **options),
    "remove": lambda n, key, element, options={}: stores[n].remove(key, element, **options),
    "write": write,
    "committed": lambda n, changes, options: [r.committed for r in stores[n].write(changes_of(changes), **options)],
    "removed": lambda n, changes: [r.removed for r in stores[n].write(changes_of(changes))],
    "sum": write_sum,
    "listed tags": listed_tags,
    "revisions": revisions,
    "write revision": write_revision,
    "step revision": lambda n, key: next(watches[n]).revisions[key],
    "swap": swap,
    "take": lambda n, key, options={}: stores[n].take(key, "absent", **snake(options)),
    "put bytes": put_bytes,
    "get bytes": get_bytes,
    "names": lambda n, prefix, options: list(stores[n].keys(prefix, **options)),
    "directory": lambda n, prefix, options={}: [
        child if isinstance(child, str) else shown(child) for child in stores[n].directory(prefix, **options)],
    "as read": as_read,
    "write no JSON": write_no_json,
    "read": lambda n, keys, options={}: {key: e.value for key, e in stores[n].read(keys, **options).items()},
    "try acquire": lambda n, key, holder, ttl, changes=[]: hold(
        n, stores[n].try_acquire(key, holder, ttl=ttl, changes=changes_of(changes))),
    "acquire": lambda n, key, holder, ttl, wait, changes=[]: hold(
        n, stores[n].acquire(key, holder, ttl=ttl, wait=wait, changes=changes_of(changes))),
    "take turn": take_turn,
    "write holding": lambda n, changes: write(n, changes, leases[n].holding),
    "ended": lambda n: leases[n].ended.is_set(),
    "release": lambda n, changes=[]: leases[n].release(changes_of(changes)),
    "keys": lambda n, prefix, options={}: list(stores[n].keys(prefix, **options)),
    "entries": lambda n, prefix, options={}: [shown(entry) for entry in stores[n].entries(prefix, **options)],
    "watch": watch,
    "step position": lambda n: next(watches[n]).position,
    "position": lambda n: watches[n].position,
    "stalls": lambda n: stalls.pop(n, []),
    "step": step,
    "fresh": lambda n: watches[n].age < 2,
    "close": lambda n: stores[n].close(),
    "unwatch": lambda n: watches[n].close(),
    "snapshot": lambda n, prefix: [shown(entry) for entry in stores[n].snapshot(prefix)],
    "serve": lambda n: services.serve(stores[n], cookies=False),
    "serve cookies": lambda n: services.serve(stores[n], cookies=True),
    "call": call_service,
    "open accounts": lambda n, amounts: bank.open_accounts(stores[n], amounts),
    "transfer": lambda n, *arguments: bank.transfer(stores[n], *arguments),
    "balances": lambda n: bank.balances(stores[n]),
    "submit": lambda n, job: job_queue.submit(stores[n], job),
    "drain": lambda n, ttl: job_queue.drain(stores[n], "worker", ttl, finish),
    "allow": lambda n, limit, window: rate_limiter.allow(stores[n], "ada", limit, window),
}


def run(name: str, command: str, *arguments: Any) -> Any:
    return COMMANDS[command](name, *arguments)


for line in sys.stdin.buffer:
    try:
        answer = {"result": run(*json.loads(line))}
    except Refused:
        answer = {"result": "refused"}
    except sequitur.Error as error:
        answer = {"error": error.code, "text": str(error), "result": shown(getattr(error, "current", None))}
    print(json.dumps(answer, default=lambda v: str(v).replace(" ", "T")), flush=True)  # a datetime or a Decimal
