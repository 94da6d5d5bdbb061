"""Tests of the cookie middleware. $CASES holds requests, with the cookies that Go's CookieHandler sets for each."""

from __future__ import annotations

import asyncio
import json
import os
import unittest
from typing import Any

from sequitur import AsyncStore, Store
from sequitur.middleware import SESSION, asgi, wsgi

Headers = list[tuple[str, str]]
NODE = "127.0.0.1:1"  # never contacted
OWN_COOKIE = "theme=dark"


def call_wsgi(headers: Headers, scheme: str, cookies: bool) -> tuple[str, Headers]:
    """Return the session that the application gets, and the headers of the response."""
    def app(environ: dict[str, Any], start_response: Any) -> list[bytes]:
        start_response("302 Found", [("Set-Cookie", OWN_COOKIE)])
        return [environ[SESSION].seen.encode()]

    environ, response = {"wsgi.url_scheme": scheme}, []
    for name, _ in headers:
        environ["HTTP_" + name.upper().replace("-", "_")] = ",".join(v for n, v in headers if n == name)
    body = wsgi(app, Store(NODE), cookies=cookies)(environ, lambda _status, sent, _error: response.extend(sent))
    return b"".join(body).decode(), response


def call_asgi(headers: Headers, scheme: str, cookies: bool) -> tuple[str, Headers]:
    async def app(scope: Any, _receive: Any, send: Any) -> None:
        await send({"type": "http.response.start", "status": 302, "headers": [(b"set-cookie", OWN_COOKIE.encode())]})
        await send({"type": "http.response.body", "body": scope[SESSION].seen.encode()})

    async def send(message: Any) -> None:
        messages.append(message)

    async def request() -> None:
        scope = {"type": "http", "scheme": scheme, "headers": [(n.lower().encode(), v.encode()) for n, v in headers]}
        await asgi(app, AsyncStore(NODE), cookies=cookies)(scope, None, send)

    messages: list[Any] = []
    asyncio.run(request())
    return messages[1]["body"].decode(), [(name.decode(), value.decode()) for name, value in messages[0]["headers"]]


def values(headers: Headers, name: str) -> list[str]:
    return [value for key, value in headers if key.lower() == name]


class CookiesTest(unittest.TestCase):
    def test_same_as_go(self) -> None:
        with open(os.environ["CASES"]) as file:
            cases = json.load(file)
        self.assertTrue(cases)
        for case in cases:
            headers = [(name, value) for name, texts in case["header"].items() for value in texts]
            for call in call_wsgi, call_asgi:
                with self.subTest(case["name"], call=call.__name__):
                    seen, response = call(headers, case["scheme"], True)
                    self.assertEqual(seen, case["seen"])
                    self.assertEqual(values(response, "set-cookie"), [OWN_COOKIE, *(case["set"] or [])])
                    self.assertIn("Cookie", values(response, "vary"))

                    seen, response = call(headers, case["scheme"], False)
                    self.assertEqual(seen, "".join(values(headers, "x-causal-metadata")))
                    self.assertEqual(values(response, "set-cookie"), [OWN_COOKIE])


unittest.main()
