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

import sequitur

Object = dict[str, Any]

stores: dict[str, sequitur.Store] = {}
watches: dict[str, sequitur.Watch] = {}
leases: dict[str, sequitur.Lease] = {}


def shown(entry: sequitur.Entry | None) -> Object | None:
    return {"key": entry.key, "value": entry.value, "expires": bool(entry.expires)} if entry else None


def snake(options: Object) -> Object:
    return {re.sub("([A-Z])", r"_\1", k).lower(): v for k, v in options.items()}


def open_store(name: str, nodes: list[str], config: Object) -> None:
    if "authority" in config:
        config["tls"] = ssl.create_default_context(cafile=config.pop("authority"))
    stores[name] = sequitur.Store(nodes, **config)


def together(name: str, *commands: list[Any]) -> None:
    with ThreadPoolExecutor(len(commands)) as pool:
        for call in [pool.submit(run, name, *command) for command in commands]:
            call.result()


def burst(name: str, *commands: list[Any]) -> None:
    """Run commands in a thread each. Hold them in the queue until all have begun, then run eight at a time."""
    begun, turns = threading.Barrier(len(commands)), threading.Semaphore(8)

    def acquire(timeout: float) -> bool:
        begun.wait()
        return turns.acquire(timeout=timeout)

    with mock.patch.object(stores[name]._nodes, "queue", mock.Mock(acquire=acquire, release=turns.release)):
        together(name, *commands)


def tag(name: str, key: str) -> str | None:
    entry = stores[name].get_entry(key)
    return entry.tag if entry else None


def step(name: str) -> Object | None:
    told = next(watches[name], None)
    if told is None:
        return None
    return {"all": told.all, "changes": {k: e.value if e else "deleted" for k, e in told.changes.items()}}


def write(name: str, changes: list[Object], *more: sequitur.Change) -> list[Object]:
    results = stores[name].write([*(sequitur.Change(**snake(change)) for change in changes), *more])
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


COMMANDS: dict[str, Callable[..., Any]] = {
    "open": open_store,
    "together": together,
    "burst": burst,
    "session": lambda n, new, seen: stores.update({new: stores[n].session(seen)}),
    "reached": lambda n: len(stores[n]._nodes._all),
    "seen": lambda n: stores[n].seen,
    "merge": lambda n, seen: stores[n].merge(seen),
    "get": lambda n, key: stores[n].get(key, "absent"),
    "entry": lambda n, key: shown(stores[n].get_entry(key)),
    "tag": tag,
    "put": lambda n, key, value, options={}: bool(stores[n].put(key, value, **snake(options))),
    "put NaN": lambda n, key: stores[n].put(key, [float("nan")]),
    "delete": lambda n, key, options={}: stores[n].delete(key, **snake(options)),
    "update": lambda n, key, more: stores[n].update(key, lambda old: old + more, default=0),
    "update away": lambda n, key: stores[n].update(key, lambda _: sequitur.DELETE) is sequitur.DELETE,
    "add": lambda n, key, amount, options={}: stores[n].add(key, amount, **options),
    "insert": lambda n, key, element, options={}: stores[n].insert(key, element, **options),
    "remove": lambda n, key, element, options={}: stores[n].remove(key, element, **options),
    "write": write,
    "committed": lambda n, changes, options: [
        r.committed for r in stores[n].write([sequitur.Change(**snake(change)) for change in changes], **options)
    ],
    "as read": as_read,
    "write no JSON": write_no_json,
    "read": lambda n, keys: {key: entry.value for key, entry in stores[n].read(keys).items()},
    "try acquire": lambda n, key, holder, ttl: hold(n, stores[n].try_acquire(key, holder, ttl=ttl)),
    "acquire": lambda n, key, holder, ttl, wait: hold(n, stores[n].acquire(key, holder, ttl=ttl, wait=wait)),
    "write holding": lambda n, changes: write(n, changes, leases[n].holding),
    "ended": lambda n: leases[n].ended.is_set(),
    "release": lambda n: leases[n].release(),
    "keys": lambda n, prefix: list(stores[n].keys(prefix)),
    "entries": lambda n, prefix: [shown(entry) for entry in stores[n].entries(prefix)],
    "watch": lambda n, prefix: watches.update({n: stores[n].watch(prefix)}),
    "step": step,
    "fresh": lambda n: watches[n].age < 2,
    "unwatch": lambda n: watches[n].close(),
}


def run(name: str, command: str, *arguments: Any) -> Any:
    return COMMANDS[command](name, *arguments)


for line in sys.stdin.buffer:
    try:
        answer = {"result": run(*json.loads(line))}
    except sequitur.Error as error:
        answer = {"error": error.code, "text": str(error), "result": shown(getattr(error, "current", None))}
    print(json.dumps(answer), flush=True)
