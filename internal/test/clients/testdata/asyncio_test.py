"""Tests of AsyncStore, against the node at $NODE."""

from __future__ import annotations

import asyncio
import faulthandler
import gc
import os
import pickle
import queue
import threading
import time
import unittest
from collections.abc import Callable
from dataclasses import asdict, astuple
from http.client import HTTPResponse
from typing import Any
from unittest import mock

from sequitur import AsyncStore, Change, Entry, Lease, NotMet, OutcomeUnknown, Store, Unavailable
from sequitur import _cancel, _http, _request


class AsyncStoreTest(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        self.store, self.key = AsyncStore(os.environ["NODE"]), self.id() + "/"
        self.addCleanup(self.store.close)

    async def cancel(self, task: asyncio.Future[Any]) -> None:
        task.cancel()
        with self.assertRaises(asyncio.CancelledError):
            await task

    def test_has_all_methods(self) -> None:
        self.assertEqual([name for name in dir(Store) if name[0] != "_" and not hasattr(AsyncStore, name)], [])

    async def test_calls(self) -> None:
        store, key = self.store, self.key

        async def double(read: dict[str, Entry]) -> list[Change]:
            return [Change(key, read[key].value * await store.get("missing", 2))]

        await asyncio.gather(*(store.add(key, 1) for _ in range(20)))
        await asyncio.gather(*(store.transact([key], double) for _ in range(3)))
        self.assertEqual(await store.update(key, lambda n: n + 1), 161)
        self.assertEqual([k async for k in store.keys(key)], [key])
        self.assertEqual([e async for e in store.entries(key)], await store.snapshot(key))
        with self.assertRaises(NotMet):
            await store.put(key, 0, if_absent=True)

    async def test_conflicts_end_at_the_timeout(self) -> None:
        store, key = AsyncStore(os.environ["NODE"], timeout=2), self.key
        self.addCleanup(store.close)

        async def interfere(_: object) -> list[Change]:
            await self.store.add(key, 1)
            return [Change(key, 0)]

        async def change(old: object) -> int:
            return -len(await interfere(old))

        for call in store.update(key, change), store.transact([key], interfere):
            with self.assertRaisesRegex(Unavailable, "kept changing"):
                await call

    async def test_options(self) -> None:
        store, keys = self.store, [self.key + name for name in "abc"]
        await store.write([Change(key, 1) for key in keys], consistency="available")
        self.assertTrue(await store.touch(keys[1], 600))
        await store.update(keys[1], lambda n: n + 1, keep_ttl=True, consistency="strong")
        self.assertEqual([key async for key in store.keys(self.key, reverse=True, limit=2)], [keys[2], keys[1]])
        entries = [(e.value, bool(e.expires)) async for e in store.entries(self.key, end=keys[2], consistency="strong")]
        self.assertEqual(entries, [(1, False), (2, True)])
        self.assertEqual(await store.delete_prefix(self.key), 3)

    async def test_directory_and_take(self) -> None:
        store, key = self.store, self.key + "b"
        _, result = await store.write([Change(self.key + "a/1", 1), Change(key, b"\xff")])
        children = [child async for child in store.directory(self.key)]
        self.assertEqual(children, [self.key + "a/", Entry(key, b"\xff", None, result.tag)])  # without its revision
        self.assertEqual(astuple(result), (key, False, None, result.tag, None, True, None))
        self.assertEqual([name async for name in store.keys(self.key, delimiter="/")], [self.key + "a/", key])
        await store.update(key, lambda old: old + b"\0")
        self.assertEqual(await store.take(key), b"\xff\0")

    async def test_revision_and_previous_are_not_fields(self) -> None:
        await self.store.put(self.key, 1)
        [result] = await self.store.write([Change(self.key, 2, previous=True)])
        entry = (await self.store.read([self.key]))[self.key]
        self.assertTrue(result.revision)
        self.assertEqual((vars(entry), vars(result)), (asdict(entry), asdict(result)))
        copies = pickle.loads(pickle.dumps((entry, result)))
        self.assertEqual(copies, (entry, result))
        self.assertEqual((copies[0].revision, copies[1].previous), (result.revision, 1))

    async def test_no_retry_after_suspension(self) -> None:
        """The idempotency key may have expired while the monotonic clock stood still."""
        suspended, original, wall = threading.Event(), _request.read_reply, time.time

        def read_reply(response: HTTPResponse, writes: bool) -> _request.Reply:
            if writes and not suspended.is_set():
                suspended.set()
                raise ConnectionResetError
            return original(response, writes)

        clock = mock.patch("time.time", lambda: wall() + 3600 * suspended.is_set())
        with mock.patch("sequitur._call.read_reply", read_reply), clock, self.assertRaises(OutcomeUnknown):
            await self.store.add(self.key, 1)

    async def test_cancel_before_response_to_acquisition(self) -> None:
        applied, original = threading.Event(), _request.read_reply

        def read_reply(response: HTTPResponse, writes: bool) -> _request.Reply:
            if writes and not applied.is_set():
                applied.set()
                _cancel.sleep(600)
            return original(response, writes)

        with mock.patch("sequitur._call.read_reply", read_reply):
            count = Change(self.key + "count", add=1)
            task = asyncio.create_task(self.store.try_acquire(self.key, "ada", ttl=600, changes=[count]))
            await asyncio.to_thread(applied.wait)
            await self.cancel(task)
        await (await self.store.acquire(self.key, "bo", ttl=600, wait=20)).release()
        self.assertEqual(await self.store.get(count.key), 1)

    async def test_cancel_before_acquisition_is_sent(self) -> None:
        """The search for an abandoned lease must not apply the changes of its acquisition."""
        sending, original = threading.Event(), _http.Transport.send

        def send(transport: _http.Transport, base: str, method: str, *args: Any) -> Any:
            if method == "POST" and not sending.is_set():
                sending.set()
                _cancel.sleep(600)
            return original(transport, base, method, *args)

        cleanups: queue.Queue[Callable[[], None]] = queue.Queue()
        with mock.patch.object(_http.Transport, "send", send), mock.patch("sequitur._lease._clean_up", cleanups.put):
            count = Change(self.key + "count", add=1)
            task = asyncio.create_task(self.store.try_acquire(self.key, "ada", ttl=600, changes=[count]))
            await asyncio.to_thread(sending.wait)
            await self.cancel(task)
            self.assertRaises(NotMet, await asyncio.to_thread(cleanups.get))
        self.assertEqual(await self.store.snapshot(self.key, consistency="strong"), [])

    async def test_canceled_call_leaves_hung_node(self) -> None:
        hung: list[str] = []
        sending, original = threading.Event(), _http.Transport.send

        def send(transport: _http.Transport, base: str, method: str, *args: Any) -> Any:
            if method == "PUT" and not hung:
                hung.append(base)
                sending.set()
                _cancel.sleep(600)
            if base in hung:
                self.assertNotEqual(method, "PUT")
                raise TimeoutError
            return original(transport, "http://" + os.environ["NODE"], method, *args)

        with mock.patch.object(_http.Transport, "send", send), mock.patch("sequitur._async.MAX_THREADS", 1):
            store = AsyncStore(["127.0.0.1:1", "127.0.0.1:2"], discover=False)
            self.addCleanup(store.close)
            await asyncio.to_thread(store._store._nodes.await_discovery, 10)
            task = asyncio.create_task(store.put(self.key, 1))
            await asyncio.to_thread(sending.wait)
            await self.cancel(task)
            await store.put(self.key, 2)

    async def test_cancel_closes_connection(self) -> None:
        events: asyncio.Queue[str] = asyncio.Queue()

        async def hold_writes(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            if (await reader.read(4096)).startswith(b"PUT"):
                events.put_nowait("arrived")
                await reader.read()
                events.put_nowait("closed")
            else:
                writer.write(b"HTTP/1.0 200 OK\r\n\r\n{}")
            writer.close()

        async with await asyncio.start_server(hold_writes, "127.0.0.1", 0) as server:
            store = AsyncStore(f"127.0.0.1:{server.sockets[0].getsockname()[1]}", timeout=600)
            task = asyncio.create_task(store.put("k", 1))
            self.assertEqual(await events.get(), "arrived")
            await self.cancel(task)
            self.assertEqual(await events.get(), "closed")
            await asyncio.to_thread(store._pool.get().shutdown)  # returns only if the call has ended

    async def test_cancel_reaches_callback(self) -> None:
        called = asyncio.Event()
        never: asyncio.Future[None] = asyncio.Future()

        async def change(_: object) -> None:
            called.set()
            await never

        task = asyncio.create_task(self.store.update(self.key, change))
        await called.wait()
        await self.cancel(task)
        await asyncio.wait([never])
        self.assertIsNone(await self.store.get_entry(self.key))

    async def test_cancel_holder_and_waiter(self) -> None:
        holding = asyncio.Event()

        async def hold() -> None:
            async with await self.store.acquire(self.key, "ada", ttl=600) as lease:
                holding.set()
                await lease.ended.wait()

        holder = asyncio.create_task(hold())
        await holding.wait()
        with self.assertRaises(asyncio.TimeoutError):
            await asyncio.wait_for(hold(), 0.1)
        await self.cancel(holder)
        await (await self.store.acquire(self.key, "bo", ttl=600)).release()

    async def test_cancel_after_acquisition(self) -> None:
        meet, original = threading.Barrier(2), Store.try_acquire

        def try_acquire(*args: Any, **kwargs: Any) -> Lease:
            lease = original(*args, **kwargs)
            meet.wait()
            meet.wait()
            return lease

        with mock.patch.object(Store, "try_acquire", try_acquire):
            task = asyncio.create_task(self.store.try_acquire(self.key, "ada", ttl=600))
            await asyncio.to_thread(meet.wait)
            await self.cancel(task)
            meet.wait()
        await (await self.store.acquire(self.key, "bo", ttl=600)).release()

    async def test_cancel_during_release(self) -> None:
        lease = await self.store.acquire(self.key, "ada", ttl=600)
        meet, original = threading.Barrier(2), Lease.release

        def release(*args: Any) -> None:
            meet.wait()
            meet.wait()
            original(*args)

        with mock.patch.object(Lease, "release", release):
            task = asyncio.create_task(lease.__aexit__())
            await asyncio.to_thread(meet.wait)
            await self.cancel(task)
            meet.wait()
        await (await self.store.acquire(self.key, "bo", ttl=600, wait=20)).release()

    async def test_waits_do_not_block_calls(self) -> None:
        with mock.patch("sequitur._async.MAX_THREADS", 1), mock.patch("sequitur._nodes.MAX_CALLS", 1):
            store = AsyncStore(os.environ["NODE"])

        async def take_turn() -> None:
            await (await store.acquire(self.key, "bo", ttl=600)).release()

        async with store, store.watch(self.key + "done") as watch:
            await watch.__anext__()
            async with await store.acquire(self.key, "ada", ttl=600):
                waits = asyncio.gather(watch.__anext__(), *(take_turn() for _ in range(10)))
                for _ in range(10):
                    await store.add(self.key + "count", 1)
                await store.put(self.key + "done", True)
            await waits

    async def test_canceled_waits_are_freed(self) -> None:
        async with self.store.watch(self.key) as watch:
            await watch.__anext__()
            for _ in range(100):
                task = asyncio.create_task(watch.__anext__())
                await asyncio.sleep(0)  # lets the task start
                await self.cancel(task)
            gc.collect()
            self.assertLess(sum(isinstance(o, asyncio.Future) for o in gc.get_objects()), 100)

    async def test_lost_lease(self) -> None:
        lease = await self.store.acquire(self.key, "ada", ttl=3)
        await self.store.delete(self.key, quorum=True)
        await lease.ended.wait()

    async def test_cancel_loses_no_step(self) -> None:
        watch = self.store.watch(self.key)
        self.assertTrue((await watch.__anext__()).all)
        with self.assertRaises(asyncio.TimeoutError):
            await asyncio.wait_for(watch.__anext__(), 0.01)
        await self.store.put(self.key, 1)
        self.assertEqual(list((await watch.__anext__()).changes), [self.key])
        inner = watch._watch
        del watch
        gc.collect()
        self.assertIsNone(next(inner, None))


faulthandler.dump_traceback_later(60, exit=True)
unittest.main()
