"""Entries, and decoding them from responses."""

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
    tag: str = ""
    """The ETag of the value, for if_match. read, entries and watch leave it empty, which if_match rejects."""


def key_of(listed: str | dict[str, str]) -> str:
    return listed if isinstance(listed, str) else unquote(listed["url"], errors="surrogateescape")


def entry_of(key: str, fields: dict[str, Any], tag: str = "") -> Entry:
    return Entry(key, fields["value"], expiry_of(fields), tag)


def expiry_of(fields: dict[str, Any]) -> datetime | None:
    end = fields.get("expires")
    return datetime.fromisoformat(end.replace("Z", "+00:00")) if end else None
