"""Escaping keys for URLs and request bodies."""

from __future__ import annotations

import posixpath
from urllib.parse import quote

from ._errors import Invalid

KEY_PATH = "/key-value-store"
LIST_PATH = "/key-value-store-keys"
READ_PATH = "/key-value-store-read"


def listed(key: str) -> str | dict[str, str]:
    return key if key.isascii() else {"url": escape(key)}


def path_of(key: str) -> str:
    """Return the URL path of a key.

    Slashes are left unescaped, because Apache rejects %2F, unless a proxy would normalize the path.
    """
    if not key:
        raise Invalid("the key must not be empty")
    tidy = posixpath.normpath(f"{KEY_PATH}/{key}") == f"{KEY_PATH}/{key}"
    slash = "%2F" if key in (".", "..") else "/"
    return KEY_PATH + slash + escape(key, "/" if tidy else "")


def escape(text: str, safe: str = "") -> str:
    try:
        return quote(text, safe, errors="surrogateescape")
    except UnicodeEncodeError:
        raise Invalid("the key must not contain an unpaired surrogate", text) from None
