"""The prefix or the keys of a watch, and the positions that belong to them."""

from __future__ import annotations

import zlib
from dataclasses import replace

from ._errors import Invalid
from ._escape import LIST_PATH, escape
from ._listing import read_request
from ._request import Request

WATCH_PATH = "/key-value-store-watch"


class WatchScope:
    def __init__(self, prefix: str, keys: list[str] | None = None) -> None:
        if not all(isinstance(text, str) for text in [prefix, *(keys or [])]):
            raise Invalid("the prefix and each key must be a string; pass a list of keys as keys=")
        if keys is None:
            self.request = Request("GET", f"{LIST_PATH}?prefix={escape(prefix)}&pulse=1", scope=prefix)
            self._checksum = zlib.crc32(b"prefix:" + _bytes_of(prefix))
            return
        if prefix:
            raise Invalid("a watch takes a prefix or keys, not both")
        if not keys:
            raise Invalid("a watch needs at least one key")
        read = read_request(list(dict.fromkeys(keys)))
        self.request = replace(read, path=WATCH_PATH + "?pulse=1" if read.body else read.path + "&pulse=1")
        self._checksum = zlib.crc32(b"".join(b"%d:%s" % (len(key), key) for key in sorted(set(map(_bytes_of, keys)))))

    def position(self, event_id: str) -> str:
        """Return the position after an event. It begins with a checksum of the scope and the id, as in all clients."""
        checksum = zlib.crc32(b"\n" + event_id.encode(errors="replace"), self._checksum)
        return f"{checksum:08x}.{event_id}" if event_id else ""

    def event_id(self, position: str) -> str:
        """Return the event id in a position, or "" if the position is damaged or belongs to another scope."""
        if not isinstance(position, str):
            raise Invalid(f"position must be a string, got {type(position).__name__}")
        event_id = position.partition(".")[2]
        return event_id if self.position(event_id) == position else ""


def _bytes_of(key: str) -> bytes:
    return key.encode(errors="surrogateescape")
