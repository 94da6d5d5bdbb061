"""Binary values, and the JSON form in which they are stored."""

from __future__ import annotations

import base64
import re
from typing import Any

DEFAULT_TYPE = "application/octet-stream"
CONTENT_TYPE = re.compile(r"[ -~]{0,255}")
BASE64 = re.compile(r"[A-Za-z0-9+/]*={0,2}")


class Bytes(bytes):
    """bytes with a content type, which comparisons ignore. Reads return it for any value that was stored as bytes."""

    content_type: str

    def __new__(cls, data: bytes | bytearray | memoryview, content_type: str = DEFAULT_TYPE) -> Bytes:
        self = super().__new__(cls, memoryview(data))  # bytes itself would also accept a length
        self.content_type = content_type or DEFAULT_TYPE
        return self


def to_json(data: bytes | bytearray | memoryview) -> dict[str, str]:
    content_type = data.content_type if isinstance(data, Bytes) else DEFAULT_TYPE
    if not _matches(CONTENT_TYPE, content_type):
        raise ValueError(f"the content type must have at most 255 printable ASCII characters, got {content_type!r:.99}")
    return {"$bytes": base64.b64encode(bytes(data)).decode(), "content-type": content_type}


def from_json(value: Any) -> Any:
    """Return Bytes if value is their JSON form, and otherwise value."""
    if not (isinstance(value, dict) and "$bytes" in value and len(value) == 2):
        return value
    text = value["$bytes"]
    if not (_matches(BASE64, text) and len(text) % 4 == 0 and _matches(CONTENT_TYPE, value.get("content-type"))):
        return value
    return Bytes(base64.b64decode(text), value["content-type"])


def _matches(pattern: re.Pattern[str], text: object) -> bool:
    return isinstance(text, str) and pattern.fullmatch(text) is not None
