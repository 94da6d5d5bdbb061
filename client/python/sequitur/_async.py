"""The client for asyncio. It runs the blocking client in threads, so both have the same retry logic."""

from __future__ import annotations

import asyncio
import contextvars
import copy
import functools
import inspect
import math
import ssl
import threading
import weakref
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterable, Iterator
from concurrent import futures
from contextlib import suppress
from typing import TYPE_CHECKING, Any, TypeVar

from ._cancel import canceled, raise_if_canceled
from ._change import Change, Result
from ._consistency import Consistency
from ._entry import Entry, Page
from ._fork import ProcessLocal
from ._http import TICK
from ._lease import Lease
from ._nodes import MAX_CALLS
from ._store import Store
from ._watch import Step, Watch
from ._watch_stall import OnStall

if TYPE_CHECKING:
    from typing_extensions import Concatenate, ParamSpec

    P = ParamSpec("P")
T = TypeVar("T")

MAX_THREADS = 2 * MAX_CALLS  # leaves room for calls that are retrying

_caller_loop: contextvars.ContextVar[asyncio.AbstractEventLoop] = contextvars.ContextVar("caller_loop")


def _spawn(call: Callable[[], T]) -> futures.Future[T]:
    """Run call in a thread of its own. This is for calls that may wait for others, and could deadlock a pool."""
    future: futures.Future[T] = futures.Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result(call())
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=contextvars.Context().run, args=[run], name="sequitur", daemon=True).start()
    return future


async def _run(call: Callable[[], T], pool: futures.Executor | None = None) -> T:
    """Run a blocking call in a thread, and abort it if the task is canceled."""
    event, context = threading.Event(), contextvars.copy_context()
    context.run(canceled.set, event)
    context.run(_caller_loop.set, asyncio.get_running_loop())
    future = pool.submit(lambda: context.run(call)) if pool else _spawn(lambda: context.run(call))
    try:
        return await asyncio.wrap_future(future)
    except asyncio.CancelledError:
        event.set()
        future.add_done_callback(_release_unclaimed)
        raise


def _release_unclaimed(future: futures.Future[Any]) -> None:
    """Release a lease that was acquired just as its task was canceled. It would otherwise be renewed forever."""
    result: object = None if future.cancelled() or future.exception() else future.result()
    if isinstance(result, Lease):
        result._abandon()


def _on_loop(function: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Return a blocking function that calls function, which may be async, on the loop of the current call."""
    async def call(argument: Any) -> Any:
        canceled.set(None)  # tasks that function starts must not inherit the event
        result = function(argument)
        return await result if inspect.isawaitable(result) else result

    def block(argument: Any) -> Any:
        raise_if_canceled()
        future = asyncio.run_coroutine_threadsafe(call(argument), _caller_loop.get())
        try:
            while not future.done():
                futures.wait([future], TICK)
                raise_if_canceled()
            return future.result()
        finally:
            future.cancel()

    return block


def _async(method: Callable[Concatenate[Store, P], T]) -> Callable[Concatenate[AsyncStore, P], Coroutine[Any, Any, T]]:
    async def call(self: AsyncStore, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await _run(lambda: method(self._store, *args, **kwargs), self._pool.get())

    functools.update_wrapper(call, method)
    return call


class AsyncStore:
    """Store for asyncio, with the same arguments and methods.

    Canceling a task ends its call: the connection is closed, and nothing is retried. A write that was
    already sent may still be applied within a few seconds.
    """

    def __init__(
        self, nodes: str | Iterable[str], *, secret: str = "", tls: ssl.SSLContext | None = None,
        timeout: float = 30.0, discover: bool = True, zone: str = "", region: str = "",
        consistency: Consistency = "strong",
    ) -> None:
        self._store = Store(
            nodes, secret=secret, tls=tls, timeout=timeout, discover=discover, zone=zone, region=region,
            consistency=consistency,
        )
        self._pool = ProcessLocal(functools.partial(futures.ThreadPoolExecutor, MAX_THREADS, "sequitur"))

    def close(self) -> None:
        """Like Store.close, but it releases the records in a thread. Leaving `async with` waits for the release."""
        self._store._nodes.transport.close()
        with suppress(RuntimeError):  # the interpreter is shutting down and cannot start threads
            threading.Thread(target=self._store.close, name="sequitur").start()

    async def __aenter__(self) -> AsyncStore:
        return self

    async def __aexit__(self, *_: object) -> None:
        await asyncio.wrap_future(_spawn(self._store.close))

    def session(self, seen: str = "") -> AsyncStore:
        other = copy.copy(self)
        other._store = self._store.session(seen)
        return other

    @property
    def seen(self) -> str:
        return self._store.seen

    def merge(self, seen: str) -> None:
        self._store.merge(seen)

    get = _async(Store.get)
    get_entry = _async(Store.get_entry)
    read = _async(Store.read)
    snapshot = _async(Store.snapshot)
    put = _async(Store.put)
    delete = _async(Store.delete)
    take = _async(Store.take)
    delete_prefix = _async(Store.delete_prefix)
    touch = _async(Store.touch)
    write = _async(Store.write)
    add = _async(Store.add)
    insert = _async(Store.insert)
    remove = _async(Store.remove)

    async def update(
        self, key: str, change: Callable[[Any], Any], *, default: Any = None, ttl: float | None = None,
        keep_ttl: bool = False, consistency: Consistency | None = None,
    ) -> Any:
        """Like Store.update. change runs on the event loop, and may be async."""
        store = self._store._with(consistency)
        return await _run(lambda: store.update(key, _on_loop(change), default=default, ttl=ttl, keep_ttl=keep_ttl))

    async def transact(
        self, keys: Iterable[str], decide: Callable[[dict[str, Entry]], Iterable[Change] | Awaitable[Iterable[Change]]],
        *, consistency: Consistency | None = None,
    ) -> list[Result]:
        """Like Store.transact. decide runs on the event loop, and may be async."""
        return await _run(lambda: self._store.transact(keys, _on_loop(decide), consistency=consistency))

    async def try_acquire(
        self, key: str, holder: Any, *, ttl: float, changes: Iterable[Change] = (),
        consistency: Consistency | None = None,
    ) -> AsyncLease:
        return await self.acquire(key, holder, ttl=ttl, wait=0, changes=changes, consistency=consistency)

    async def acquire(
        self, key: str, holder: Any, *, ttl: float, wait: float = math.inf, changes: Iterable[Change] = (),
        consistency: Consistency | None = None,
    ) -> AsyncLease:
        store = self._store._with(consistency)
        return AsyncLease(await _run(lambda: store.acquire(key, holder, ttl=ttl, wait=wait, changes=changes)))

    async def keys(
        self, prefix: str = "", *, after: str | None = None, end: str | None = None, limit: int | None = None,
        reverse: bool = False, consistency: Consistency | None = None, delimiter: str | None = None,
    ) -> AsyncIterator[str]:
        pages = self._store._with(consistency)._key_pages(prefix, after, end, limit, reverse, delimiter)
        async for keys in self._iterate(pages):
            for key in keys:
                yield key

    async def directory(
        self, prefix: str = "", *, delimiter: str = "/", after: str | None = None, end: str | None = None,
        limit: int | None = None, reverse: bool = False, consistency: Consistency | None = None,
    ) -> AsyncIterator[Entry | str]:
        pages = self._store._with(consistency)._directory_pages(prefix, after, end, limit, reverse, delimiter)
        async for children in self._iterate(pages):
            for child in children:
                yield child

    async def entries(
        self, prefix: str = "", *, after: str | None = None, end: str | None = None, limit: int | None = None,
        reverse: bool = False, consistency: Consistency | None = None,
    ) -> AsyncIterator[Entry]:
        pages = self.pages(prefix, after=after, end=end, limit=limit, reverse=reverse, consistency=consistency)
        async for page in pages:
            for entry in page.entries:
                yield entry

    def pages(
        self, prefix: str = "", *, after: str | None = None, end: str | None = None, limit: int | None = None,
        reverse: bool = False, consistency: Consistency | None = None,
    ) -> AsyncIterator[Page]:
        pages = self._store.pages(prefix, after=after, end=end, limit=limit, reverse=reverse, consistency=consistency)
        return self._iterate(pages)

    def watch(
        self, prefix: str = "", *, keys: Iterable[str] | None = None, position: str | None = None,
        on_stall: OnStall | None = None,
    ) -> AsyncWatch:
        """on_stall runs on the event loop, and may be async."""
        report = _on_loop(on_stall) if on_stall else None
        return AsyncWatch(self._store.watch(prefix, keys=keys, position=position, on_stall=report))

    async def _iterate(self, items: Iterator[T]) -> AsyncIterator[T]:
        while (item := await _run(lambda: next(items, None), self._pool.get())) is not None:
            yield item


class AsyncLease:
    """Lease for asyncio. As a context manager, it releases on exit, even if its task is canceled."""

    def __init__(self, lease: Lease) -> None:
        self._lease, self.key, self.number, self.holding = lease, lease.key, lease.number, lease.holding
        self._ended = ProcessLocal(asyncio.Event)  # a forked process has another event loop
        asyncio.wrap_future(_spawn(lease.ended.wait)).add_done_callback(lambda _: self.ended.set())

    @property
    def ended(self) -> asyncio.Event:
        """Set when the lease is released or lost, or may have expired."""
        event = self._ended.get()
        if self._lease.ended.is_set():
            event.set()
        return event

    async def release(self, changes: Iterable[Change] = ()) -> None:
        self.ended.set()
        await _run(lambda: self._lease.release(changes))

    async def __aenter__(self) -> AsyncLease:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.ended.set()
        await asyncio.wrap_future(_spawn(self._lease.__exit__))  # unlike _run, this finishes if the task is canceled


class AsyncWatch:
    """Watch for asyncio. If the wait for a step is canceled, the next iteration yields that step."""

    def __init__(self, watch: Watch) -> None:
        self._watch = watch
        self._pending: ProcessLocal[list[asyncio.Task[Step | None]]] = ProcessLocal(list)  # at most one
        self._close = weakref.finalize(self, watch.__exit__)

    @property
    def age(self) -> float:
        return self._watch.age

    @property
    def position(self) -> str:
        return self._watch.position

    def close(self) -> None:
        self._close()

    def __aiter__(self) -> AsyncWatch:
        return self

    async def __anext__(self) -> Step:
        watch = self._watch  # the thread must not keep self alive
        if not (pending := self._pending.get()):
            pending.append(asyncio.create_task(_run(lambda: next(watch, None))))
        task = pending[0]
        await asyncio.wait([task])  # a canceled wait neither cancels the task nor leaves a callback on it
        pending.clear()
        if (step := task.result()) is None:
            raise StopAsyncIteration
        return step

    async def __aenter__(self) -> AsyncWatch:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()
