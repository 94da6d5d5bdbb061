"""A service behind each kind of middleware. It counts a visit, and responds with the session that it was given."""

from __future__ import annotations

import asyncio
import threading
from typing import Any
from wsgiref.simple_server import make_server

from sequitur import Store
from sequitur.middleware import SESSION, asgi, wsgi


def visit(session: Store) -> bytes:
    seen = session.seen
    session.add("visits", 1)
    return seen.encode()


def wsgi_app(environ: dict[str, Any], start_response: Any) -> list[bytes]:
    body = visit(environ[SESSION])
    start_response("200 OK", [])
    return [body]


async def asgi_app(scope: Any, _receive: Any, send: Any) -> None:
    body = visit(scope[SESSION])
    await send({"type": "http.response.start", "status": 200})
    await send({"type": "http.response.body", "body": body})


def as_wsgi(app: Any) -> Any:
    """Adapt an ASGI application, since the standard library has no server for it."""
    def handle(environ: dict[str, Any], start_response: Any) -> list[bytes]:
        sent = []

        async def send(message: Any) -> None:
            sent.append(message)

        headers = [
            (name.removeprefix("HTTP_").replace("_", "-").lower().encode(), value.encode())
            for name, value in environ.items() if name.startswith("HTTP_")
        ]
        asyncio.run(app({"type": "http", "headers": headers}, None, send))
        start_response("200 OK", [(name.decode(), value.decode()) for name, value in sent[0]["headers"]])
        return [sent[1]["body"]]

    return handle


def serve(store: Store, cookies: bool) -> list[str]:
    apps = wsgi(wsgi_app, store, cookies=cookies), as_wsgi(asgi(asgi_app, store, cookies=cookies))
    servers = [make_server("127.0.0.1", 0, app) for app in apps]
    for server in servers:
        threading.Thread(target=server.serve_forever, daemon=True).start()
    return [f"http://127.0.0.1:{server.server_port}" for server in servers]
