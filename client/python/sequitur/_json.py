"""Encoding and decoding JSON."""

from __future__ import annotations

import json
from decimal import Decimal
from typing import Any

from ._bytes import to_json
from ._errors import Invalid


def stored(key: str, value: Any) -> Any:
    """Return the value of a key in the form for encode. Bytes can only be a whole value."""
    try:
        return to_json(value) if isinstance(value, (bytes, bytearray, memoryview)) else value
    except ValueError as error:
        raise Invalid(str(error), key) from None


def encode(key: str, value: Any) -> bytes:
    try:
        text = json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
    except (TypeError, ValueError, RecursionError) as error:
        raise Invalid(f"cannot encode the value as JSON: {error}", key) from error
    return text.encode(errors="backslashreplace")  # a lone surrogate becomes a JSON escape


def decode(text: bytes) -> Any:
    """Decode a response. An integer with too many digits for int becomes a Decimal."""
    try:
        return json.loads(text)
    except (ValueError, RecursionError):
        pass
    try:
        return json.loads(text, parse_int=_parse_int)  # slower, so it is not the first choice
    except RecursionError:
        return _decode_deep(text.decode())


def _decode_deep(text: str) -> Any:
    """Decode a response without recursion. Nodes up to release 0.7.0 stored values of up to 10,000 levels."""
    decoder = json.JSONDecoder(parse_int=_parse_int)
    levels: list[list[Any]] = [[]]  # the names and values in each open array or object
    at = 0
    while at < len(text):
        char = text[at]
        at += 1
        if char in "[{":
            levels.append([])
        elif char in "]}" and len(levels) > 1:
            items = levels.pop()
            levels[-1].append(items if char == "]" else dict(zip(items[::2], items[1::2])))
        elif char not in ",: \r\n":
            scalar, at = decoder.raw_decode(text, at - 1)
            levels[-1].append(scalar)
    if len(levels) != 1 or len(levels[0]) != 1:
        raise ValueError("the response is not one complete JSON value")
    return levels[0][0]


def _parse_int(digits: str) -> int | Decimal:
    try:
        return int(digits)
    except ValueError:
        return Decimal(digits)
