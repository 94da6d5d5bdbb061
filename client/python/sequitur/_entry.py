"""Entries, and decoding them from responses."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Any
from urllib.parse import unquote

from ._bytes import from_json
from ._extras import Extras

PREFER_METADATA = {"Prefer": "tags, revisions"}  # this header adds both to the entries of a listing or a watch


@dataclass(frozen=True)
class Entry(Extras):
    """A key with its value. Bytes of a key that are not UTF-8 appear as surrogate escapes."""

    key: str
    value: Any
    expires: datetime | None = None
    tag: str = ""
    """The ETag of the value, for if_match. It may be empty if a proxy drops headers."""


@dataclass(frozen=True)
class Page:
    """A page of a listing."""

    entries: list[Entry]
    torn: bool = False
    """Always false, because the client retries a torn page."""


def key_of(listed: str | dict[str, str]) -> str:
    return listed if isinstance(listed, str) else unquote(listed["url"], errors="surrogateescape")


def entry_of(key: str, fields: dict[str, Any], tag: str = "") -> Entry:
    entry = Entry(key, from_json(fields["value"]), expiry_of(fields), fields.get("tag", tag))
    object.__setattr__(entry, "_revision", fields.get("revision", ""))
    return entry


def page_of(fields: dict[str, Any]) -> Page:
    return Page([entry_of(key_of(entry["key"]), entry) for entry in fields["entries"]])


def expiry_of(fields: dict[str, Any]) -> datetime | None:
    end = fields.get("expires")
    return datetime.fromisoformat(end.replace("Z", "+00:00")) if end else None
