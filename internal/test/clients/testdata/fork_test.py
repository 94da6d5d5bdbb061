"""Tests of clients that are used before and after a fork, against the node at $NODE."""

from __future__ import annotations

import asyncio
import faulthandler
import os
import signal
import threading
import time
import traceback
import unittest
import warnings
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from typing import Any
from unittest import mock

from sequitur import AsyncStore, Change, NotMet, Store


@contextmanager
def held_by_another_thread(*locks: AbstractContextManager[Any]) -> Iterator[None]:
    meet = threading.Barrier(2)

    def hold() -> None:
        with ExitStack() as stack:
            for lock in locks:
                stack.enter_context(lock)
            meet.wait()
            meet.wait()

    threading.Thread(target=hold, daemon=True).start()
    meet.wait()
    try:
        yield
    finally:
        meet.wait()


class ForkTest(unittest.TestCase):
    def setUp(self) -> None:
        self.store, self.key = Store(os.environ["NODE"]), self.id() + "/"
        self.addCleanup(self.store.close)

    def in_child(self, test: Callable[[], object]) -> None:
        if (child := os.fork()) == 0:
            signal.alarm(15)
            # Printing a warning takes interpreter locks, which another thread may have held during the fork.
            warnings.simplefilter("ignore", ResourceWarning)
            try:
                test()
            except BaseException:
                traceback.print_exc()
                os._exit(1)
            os._exit(0)
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 0)

    def test_streams_are_not_shared(self) -> None:
        """With a shared stream, all three would send the same idempotency key, and only one would be applied."""
        self.store.add(self.key, 1)
        for _ in range(2):
            self.in_child(lambda: self.store.add(self.key, 1))
        self.assertEqual(self.store.add(self.key, 1), 4)

    def test_connections_are_not_shared(self) -> None:
        self.store.put(self.key, 1)

        def child() -> None:
            with mock.patch("socket.socket.connect", side_effect=AssertionError("connects")):
                self.assertRaisesRegex(AssertionError, "connects", self.store.get, self.key)
            self.assertEqual(self.store.get(self.key), 1)
            self.store.close()

        self.store._nodes.await_discovery(10)
        self.in_child(child)
        with mock.patch("socket.socket.connect", side_effect=AssertionError("the child has closed the connection")):
            self.assertEqual(self.store.get(self.key), 1)

    def test_locks_are_not_inherited(self) -> None:
        with mock.patch("sequitur._nodes.MAX_CALLS", 1):
            self.store.put(self.key, 1)
        threads = self.store._nodes.threads.get()
        with held_by_another_thread(threads.lock, threads.queue, self.store._session._lock.get()):
            self.in_child(lambda: self.assertEqual(self.store.get(self.key), 1))

    def test_async_store(self) -> None:
        store = AsyncStore(os.environ["NODE"])
        self.addCleanup(store.close)

        async def count() -> None:
            await store.add(self.key, 1)
            self.assertEqual([key async for key in store.keys(self.key)], [self.key])

        asyncio.run(count())
        time.sleep(0.1)  # the pool's thread becomes idle

        def child() -> None:
            asyncio.run(count())
            self.in_child(lambda: asyncio.run(count()))

        self.in_child(child)
        self.assertEqual(self.store.get(self.key), 3)

    def test_lease_stays_with_parent(self) -> None:
        with self.store.acquire(self.key, "ada", ttl=600) as lease:
            ended = lease.ended

            def child() -> None:
                with lease:
                    self.assertTrue(ended.wait(0))
                with self.store.acquire(self.key + "own", "bo", ttl=600) as own:
                    self.assertFalse(own.ended.is_set())

            self.in_child(child)
            self.assertFalse(ended.is_set())
            self.store.write([Change(self.key + "work", 1), lease.holding])
        self.assertRaises(NotMet, self.store.write, [lease.holding])

    def test_watch_starts_over(self) -> None:
        with self.store.watch(self.key) as watch:
            next(watch)
            self.store.put(self.key, 1)

            def child() -> None:
                with watch:
                    step = next(watch)
                self.assertEqual((step.all, list(step.changes)), (True, [self.key]))

            self.in_child(child)
            step = next(watch)
            self.assertEqual((step.all, list(step.changes)), (False, [self.key]))

    def test_async_lease_and_watch(self) -> None:
        store, loop = AsyncStore(os.environ["NODE"]), asyncio.new_event_loop()
        self.addCleanup(loop.close)
        self.addCleanup(store.close)
        lease, watch = loop.run_until_complete(store.acquire(self.key, "ada", ttl=600)), store.watch(self.key + "x")
        loop.run_until_complete(watch.__anext__())
        with self.assertRaises(asyncio.TimeoutError):  # leaves a thread that waits for the next step
            loop.run_until_complete(asyncio.wait_for(watch.__anext__(), 0.05))

        async def child() -> None:
            async with lease:
                await lease.ended.wait()
            self.assertTrue((await watch.__anext__()).all)

        async def parent() -> None:
            async with lease, watch:
                await store.write([Change(self.key + "x", 1), lease.holding])
                self.assertEqual(list((await watch.__anext__()).changes), [self.key + "x"])

        self.in_child(lambda: asyncio.run(child()))
        loop.run_until_complete(parent())


faulthandler.dump_traceback_later(60, exit=True)
unittest.main()
