"""Middleware that carries a session between HTTP services, in the header X-Causal-Metadata."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, MutableMapping
from http.client import HTTPResponse
from typing import Any
from urllib.request import BaseHandler, Request

from ._async import AsyncStore
from ._compact import TOKEN_HEADER
from ._store import Store

__all__ = ["SESSION", "SessionHandler", "asgi", "wsgi"]

SESSION = "sequitur.session"
"""The key of a request's session in the WSGI environment or the ASGI scope."""

_WSGIApp = Callable[[dict[str, Any], Any], Iterable[bytes]]
_Message = MutableMapping[str, Any]
_ASGIApp = Callable[[_Message, Any, Any], Awaitable[None]]


def wsgi(app: _WSGIApp, store: Store) -> _WSGIApp:
    """Give each request a session that continues the caller's, as environ[SESSION].

    The response returns the session to the caller, with all reads and writes before start_response.
    """
    def handle(environ: dict[str, Any], start_response: Callable[..., Any]) -> Iterable[bytes]:
        session = environ[SESSION] = store.session(environ.get("HTTP_X_CAUSAL_METADATA", ""))

        def start(status: str, headers: list[tuple[str, str]], exc_info: Any = None) -> Any:
            return start_response(status, [*headers, *_response_headers(session)], exc_info)

        return app(environ, start)

    return handle


def asgi(app: _ASGIApp, store: Store | AsyncStore) -> _ASGIApp:
    """Like wsgi, for an ASGI application. The session is scope[SESSION]."""
    async def handle(scope: _Message, receive: Any, send: Callable[[_Message], Awaitable[None]]) -> None:
        seen = [value for name, value in scope.get("headers", ()) if name.lower() == TOKEN_HEADER.lower().encode()]
        session = store.session(b",".join(seen).decode("latin-1"))

        async def send_with_session(message: _Message) -> None:
            if message["type"] == "http.response.start":
                added = [(name.lower().encode(), value.encode()) for name, value in _response_headers(session)]
                message = {**message, "headers": [*message.get("headers", ()), *added]}
            await send(message)

        await app({**scope, SESSION: session}, receive, send_with_session)

    return handle


def _response_headers(session: Store | AsyncStore) -> list[tuple[str, str]]:
    vary = ("Vary", TOKEN_HEADER)  # a cached response is valid only for this session state
    return [vary, (TOKEN_HEADER, session.seen)] if session.seen else [vary]


class SessionHandler(BaseHandler):
    """A handler for urllib.request.build_opener. It sends a session, and merges the response's session into it."""

    def __init__(self, session: Store | AsyncStore) -> None:
        self._session = session

    def http_request(self, request: Request) -> Request:
        request.add_unredirected_header(TOKEN_HEADER, self._session.seen)
        return request

    def http_response(self, _request: Request, response: HTTPResponse) -> HTTPResponse:
        self._session.merge(response.getheader(TOKEN_HEADER, ""))
        return response

    https_request = http_request
    https_response = http_response
