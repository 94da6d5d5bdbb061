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
    except (TypeError, ValueError) as error:
        raise Invalid(f"cannot encode the value as JSON: {error}", key) from error
    return text.encode(errors="backslashreplace")  # a lone surrogate becomes a JSON escape


def decode(text: bytes) -> Any:
    """Decode a response. An integer with too many digits for int becomes a Decimal."""
    try:
        return json.loads(text)
    except ValueError:
        return json.loads(text, parse_int=_parse_int)  # slower, so it is not the first choice


def _parse_int(digits: str) -> int | Decimal:
    try:
        return int(digits)
    except ValueError:
        return Decimal(digits)
