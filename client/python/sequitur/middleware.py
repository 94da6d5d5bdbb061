"""Middleware that carries a session between HTTP services in the header X-Causal-Metadata, or in cookies."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, MutableMapping
from http.client import HTTPResponse
from typing import Any
from urllib.request import BaseHandler, Request

from ._async import AsyncStore
from ._cookies import replace_tokens, request_tokens
from ._store import Store
from ._token import TOKEN_HEADER

__all__ = ["SESSION", "SessionHandler", "asgi", "wsgi"]

SESSION = "sequitur.session"
"""The key of a request's session in the WSGI environment or the ASGI scope."""

_WSGIApp = Callable[[dict[str, Any], Any], Iterable[bytes]]
_Message = MutableMapping[str, Any]
_ASGIApp = Callable[[_Message, Any, Any], Awaitable[None]]


def wsgi(app: _WSGIApp, store: Store, *, cookies: bool = False) -> _WSGIApp:
    """Give each request a session that continues the caller's, as environ[SESSION].

    The response returns the session to the caller, with all reads and writes before start_response. With
    cookies=True it is also kept in cookies, so that a browser needs no further support.
    """
    def handle(environ: dict[str, Any], start_response: Callable[..., Any]) -> Iterable[bytes]:
        def header(name: str) -> str:
            return str(environ.get("HTTP_" + name.upper().replace("-", "_"), ""))

        exchange = _Exchange(store, header, environ.get("wsgi.url_scheme", ""), cookies)
        environ[SESSION] = exchange.session

        def start(status: str, headers: list[tuple[str, str]], exc_info: Any = None) -> Any:
            return start_response(status, exchange.response_headers(headers), exc_info)

        return app(environ, start)

    return handle


def asgi(app: _ASGIApp, store: Store | AsyncStore, *, cookies: bool = False) -> _ASGIApp:
    """Like wsgi, for an ASGI application. The session is scope[SESSION]."""
    async def handle(scope: _Message, receive: Any, send: Callable[[_Message], Awaitable[None]]) -> None:
        def header(name: str) -> str:
            values = [value for key, value in scope.get("headers", ()) if key.lower() == name.lower().encode()]
            return b",".join(values).decode("latin-1")

        exchange = _Exchange(store, header, scope.get("scheme", ""), cookies)

        async def send_with_session(message: _Message) -> None:
            if message["type"] == "http.response.start":
                own = [(name.decode("latin-1"), value.decode("latin-1")) for name, value in message.get("headers", ())]
                headers = [(name.encode("latin-1").lower(), value.encode("latin-1"))
                           for name, value in exchange.response_headers(own)]
                message = {**message, "headers": headers}
            await send(message)

        await app({**scope, SESSION: exchange.session}, receive, send_with_session)

    return handle


class _Exchange:
    """The session of one request. header returns the values of a request header, joined by commas."""

    def __init__(self, store: Store | AsyncStore, header: Callable[[str], str], scheme: str, cookies: bool) -> None:
        self._cookies = cookies
        self._sent = request_tokens(header("Cookie")) if cookies else []
        self._secure = (header("X-Forwarded-Proto").partition(",")[0] or scheme).strip().lower() == "https"
        self.session = store.session(",".join([header(TOKEN_HEADER), *self._sent]))

    def response_headers(self, own: Iterable[tuple[str, str]]) -> list[tuple[str, str]]:
        """Return the application's own headers together with the session's."""
        seen = self.session.seen
        headers = list(own)
        if seen:
            headers.append((TOKEN_HEADER, seen))
        if self._cookies:
            cookies = replace_tokens(seen.split(",") if seen else [], self._sent, self._secure)
            headers += [("Set-Cookie", cookie) for cookie in cookies]
        # A cached response is valid only for this session state.
        return _with_vary(headers, [TOKEN_HEADER, "Cookie"] if self._cookies else [TOKEN_HEADER])


def _with_vary(headers: list[tuple[str, str]], added: list[str]) -> list[tuple[str, str]]:
    """Add field names to the Vary header, and merge all its lines into one.

    Some caches obey only the last line, and recognize "*" only if it stands alone.
    """
    lines = [value for name, value in headers if name.lower() == "vary"]
    others = [(name, value) for name, value in headers if name.lower() != "vary"]
    names: dict[str, str] = {}  # by their spelling in lower case
    for field in ",".join([*lines, *added]).split(","):
        if name := field.strip():
            names.setdefault(name.lower(), name)
    return [*others, ("Vary", "*" if "*" in names else ", ".join(names.values()))]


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
