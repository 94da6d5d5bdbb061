"""Single HTTP requests, over a pool of keep-alive connections."""

from __future__ import annotations

import io
import socket
import ssl
import threading
import time
from collections import defaultdict, deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from typing import Any

from ._cancel import canceled, raise_if_canceled
from ._fork import current_process

CONNECT_TIMEOUT = 2.0
TICK = 0.05  # seconds between calls of a WaitCheck
IDLE_TIMEOUT = 30.0  # seconds; nodes keep idle connections open for longer
MAX_IDLE_CONNECTIONS = 32  # idle connections per node

NETWORK_ERRORS = (OSError, HTTPException)

WaitCheck = Callable[[float], None]
"""Called repeatedly with the seconds that a node has been silent. It raises OSError to abort the request."""


class NotSent(OSError):
    """The request did not reach the cluster: no connection could be established, or the node is in another one."""


class _Reader(io.RawIOBase):
    """Replaces the socket of an HTTPResponse, which cannot resume reading after a socket timeout."""

    def __init__(self, sock: socket.socket, wait_check: WaitCheck) -> None:
        self._sock, self._wait_check = sock, wait_check
        self._hold = sock.makefile("rb", buffering=0)  # keeps the socket open until close

    def makefile(self, _mode: str) -> io.BufferedReader:
        return io.BufferedReader(self, 1 << 16)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        begin = time.monotonic()
        while True:
            with suppress(socket.timeout):
                return self._sock.recv_into(buffer)
            raise_if_canceled()
            self._wait_check(time.monotonic() - begin)

    def close(self) -> None:
        self._hold.close()
        super().close()


def _check_interval() -> float:
    """Return the seconds between calls of a WaitCheck.

    AsyncStore may have hundreds of waiting threads. If each woke every TICK, they would starve its event loop.
    """
    return min(max(TICK, threading.active_count() / 1000), 1.0) if canceled.get() else TICK


def _is_open(sock: socket.socket) -> bool:
    """Return whether an idle connection is still open. A write on a closed one has an unknown outcome."""
    try:
        sock.settimeout(0)
        sock.recv(1)
    except OSError as error:
        return isinstance(error, (BlockingIOError, ssl.SSLWantReadError))
    return False


class Transport:
    def __init__(self, secret: str, tls: ssl.SSLContext | None) -> None:
        self._headers = {"Authorization": "Bearer " + secret} if secret else {}
        self._tls = tls
        # Keyed by process, because a forked process must not share connections, and by node.
        self._idle: dict[tuple[object, str], deque[tuple[HTTPConnection, float]]] = defaultdict(deque)

    @contextmanager
    def send(
        self, base: str, method: str, path: str, headers: dict[str, str], body: bytes | None,
        timeout: float, wait_check: WaitCheck, connect_timeout: float = CONNECT_TIMEOUT,
    ) -> Iterator[HTTPResponse]:
        """Send a request within timeout. Only wait_check limits the wait for the response."""
        idle = self._idle[current_process(), base]
        connection = self._reuse(idle) or self._connect(base, min(timeout, connect_timeout))
        reusable = False
        try:
            raise_if_canceled()
            connection.sock.settimeout(timeout)
            connection.request(method, path, body, {**self._headers, **headers})
            connection.sock.settimeout(_check_interval())

            def respond(sock: socket.socket, method: str) -> HTTPResponse:
                return HTTPResponse(_Reader(sock, wait_check), method=method)  # type: ignore[arg-type]

            connection.response_class = respond  # type: ignore[assignment]
            with connection.getresponse() as response:
                yield response
                reusable = response.isclosed() and not response.will_close
        finally:
            if reusable and len(idle) < MAX_IDLE_CONNECTIONS:
                idle.append((connection, time.monotonic()))
            else:
                connection.close()

    def _reuse(self, idle: deque[tuple[HTTPConnection, float]]) -> HTTPConnection | None:
        with suppress(IndexError):
            while True:
                connection, since = idle.pop()
                if time.monotonic() - since < IDLE_TIMEOUT and _is_open(connection.sock):
                    return connection
                connection.close()
        return None

    def _connect(self, base: str, timeout: float) -> HTTPConnection:
        scheme, _, address = base.partition("://")
        connection: HTTPConnection
        if scheme == "https":
            self._tls = self._tls or ssl.create_default_context()
            connection = HTTPSConnection(address, timeout=timeout, context=self._tls)
        else:
            connection = HTTPConnection(address, timeout=timeout)
        try:
            connection.connect()
        except OSError as error:
            connection.close()
            raise NotSent(str(error)) from error
        return connection

    def close(self, base: str = "") -> None:
        """Close the idle connections to one node, or to all. This does not affect their copies in a parent process."""
        for (_, to), idle in list(self._idle.items()):
            with suppress(IndexError):
                while base in ("", to):
                    idle.pop()[0].close()


def until(deadline: float) -> WaitCheck:
    def wait_check(_silent: float) -> None:
        if time.monotonic() > deadline:
            raise TimeoutError("timed out")

    return wait_check
