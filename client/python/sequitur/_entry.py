"""Entries, and how keys are written in URLs and listings."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Any
from urllib.parse import unquote


@dataclass(frozen=True)
class Entry:
    """A key with its value. Bytes of a key that are not UTF-8 appear as surrogate escapes."""

    key: str
    value: Any
    expires: datetime | None = None
    tag: str | None = None
    """Names the value, for if_match. Listings and watches have no tags."""


def key_of(listed: str | dict[str, str]) -> str:
    return listed if isinstance(listed, str) else unquote(listed["url"], errors="surrogateescape")


def entry_of(key: str, fields: dict[str, Any], tag: str | None = None) -> Entry:
    end = fields.get("expires")
    expires = datetime.fromisoformat(end.replace("Z", "+00:00")) if end else None
    return Entry(key, fields["value"], expires, tag)
