"""Entries, and the encoding of keys in URLs and listings."""

from __future__ import annotations

import posixpath
from dataclasses import dataclass
from datetime import datetime
from typing import Any
from urllib.parse import quote, unquote

from ._errors import Invalid

KEY_PATH = "/key-value-store"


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


def listed(key: str) -> str | dict[str, str]:
    return key if key.isascii() else {"url": escape(key)}


def entry_of(key: str, fields: dict[str, Any], tag: str = "") -> Entry:
    return Entry(key, fields["value"], expiry_of(fields), tag)


def expiry_of(fields: dict[str, Any]) -> datetime | None:
    end = fields.get("expires")
    return datetime.fromisoformat(end.replace("Z", "+00:00")) if end else None


def path_of(key: str) -> str:
    """Return the URL path of a key.

    Slashes are left unescaped, because Apache rejects %2F, unless a proxy would normalize the path.
    """
    if not key:
        raise Invalid("the key is empty")
    tidy = posixpath.normpath(f"{KEY_PATH}/{key}") == f"{KEY_PATH}/{key}"
    slash = "%2F" if key in (".", "..") else "/"
    return KEY_PATH + slash + escape(key, "/" if tidy else "")


def escape(text: str, safe: str = "") -> str:
    try:
        return quote(text, safe, errors="surrogateescape")
    except UnicodeEncodeError:
        raise Invalid("it has half of a surrogate pair", text) from None
