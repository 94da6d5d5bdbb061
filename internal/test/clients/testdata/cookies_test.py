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
OWN_HEADERS = [("Set-Cookie", OWN_COOKIE)]


def call_wsgi(headers: Headers, scheme: str, cookies: bool, own: Headers = OWN_HEADERS) -> tuple[str, Headers]:
    """Return the session that the application gets, and the headers of the response."""
    def app(environ: dict[str, Any], start_response: Any) -> list[bytes]:
        start_response("302 Found", own)
        return [environ[SESSION].seen.encode()]

    environ, response = {"wsgi.url_scheme": scheme}, []
    for name, _ in headers:
        environ["HTTP_" + name.upper().replace("-", "_")] = ",".join(v for n, v in headers if n == name)
    body = wsgi(app, Store(NODE), cookies=cookies)(environ, lambda _status, sent, _error: response.extend(sent))
    return b"".join(body).decode(), response


def call_asgi(headers: Headers, scheme: str, cookies: bool, own: Headers = OWN_HEADERS) -> tuple[str, Headers]:
    async def app(scope: Any, _receive: Any, send: Any) -> None:
        encoded = ((name.encode(), value.encode()) for name, value in own)
        await send({"type": "http.response.start", "status": 302, "headers": encoded})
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
                    self.assertEqual(values(response, "vary"), ["X-Causal-Metadata, Cookie"])

                    seen, response = call(headers, case["scheme"], False)
                    self.assertEqual(seen, "".join(values(headers, "x-causal-metadata")))
                    self.assertEqual(values(response, "set-cookie"), [OWN_COOKIE])

    def test_vary_is_one_line(self) -> None:
        cases: list[tuple[Headers, bool, str]] = [
            ([], False, "X-Causal-Metadata"),
            ([("Vary", ""), ("Vary", " ,")], False, "X-Causal-Metadata"),
            ([("Vary", "Cookie")], False, "Cookie, X-Causal-Metadata"),
            ([("Vary", "Accept,DNT"), ("vary", "cookie, accept")], True, "Accept, DNT, cookie, X-Causal-Metadata"),
            ([("Vary", "Accept"), ("VARY", "*")], True, "*"),
        ]
        for own, cookies, want in cases:
            for call in call_wsgi, call_asgi:
                with self.subTest(own=own, call=call.__name__):
                    self.assertEqual(values(call([], "http", cookies, own)[1], "vary"), [want])


unittest.main()
