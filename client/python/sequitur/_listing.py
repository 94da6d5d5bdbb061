"""The requests for listings and for reads of several keys."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from ._entry import PREFER_METADATA, Entry, key_of, page_of
from ._errors import Invalid
from ._escape import LIST_PATH, READ_PATH, escape, listed
from ._json import encode
from ._request import Reply, Request

MAX_QUERY = 4000  # bytes of keys in a URL, which leaves room within the limits of proxies
PAGE_KEYS = 1000  # the default size of a page


def read_request(keys: list[str]) -> Request:
    """Return the request that reads keys from one snapshot."""
    if "" in keys:
        raise Invalid("the keys must not include an empty key")
    query = "&".join("key=" + escape(key) for key in keys)
    if len(query) <= MAX_QUERY:
        return Request("GET", f"{LIST_PATH}?{query}", headers=PREFER_METADATA, scope=keys[0])
    body = encode(keys[0], {"keys": [listed(key) for key in keys]})
    return Request("POST", READ_PATH, body=body, headers=PREFER_METADATA, scope=keys[0], reads=True)


def list_pages(
    call: Callable[[Request], Reply], prefix: str, *, values: bool, after: str | None = None, end: str | None = None,
    limit: int | None = None, reverse: bool = False, delimiter: str | None = None,
) -> Iterator[dict[str, Any]]:
    """Yield the responses to a listing, with at most limit keys and child prefixes in total."""
    if limit is not None and not (isinstance(limit, int) and limit >= 0):
        raise Invalid(f"limit must be a whole number that is not negative, got {limit!r}")
    for name, bound in ("after", after), ("end", end):
        if bound and not isinstance(bound, str):
            raise Invalid(f"{name} must be a string, got {bound!r}")
    if delimiter is not None and not (delimiter and isinstance(delimiter, str)):
        raise Invalid(f"delimiter must be a non-empty string, got {delimiter!r}")
    path = "".join([
        f"{LIST_PATH}?prefix={escape(prefix)}", "&values=true" if values else "", "&reverse=true" if reverse else "",
        f"&after={escape(after)}" if after else "", f"&end={escape(end)}" if end else "",
        f"&delimiter={escape(delimiter)}" if delimiter else "",
    ])
    field = "entries" if values else "keys"
    while path and limit != 0 and end != "":  # no key precedes the empty one
        size = f"&limit={min(limit, PAGE_KEYS)}" if limit else ""
        page = call(Request("GET", path + size, headers=PREFER_METADATA, scope=prefix)).fields
        if limit is not None:
            limit -= min(limit, len(page[field]) + len(page.get("prefixes", ())))
        yield page
        # Each page has its own limit, and its call decides whether it is linearizable.
        route, mark, query = page.get("next", "").partition("?")
        path = route + mark + "&".join(part for part in query.split("&") if not part.startswith(("limit=", "quorum=")))


def names_of(page: dict[str, Any], reverse: bool) -> list[str]:
    """Return the keys and the child prefixes of a page without values, in order."""
    names = [key_of(name) for name in page["keys"] + page.get("prefixes", [])]
    return sorted(names, key=byte_order, reverse=reverse) if "prefixes" in page else names


def children_of(page: dict[str, Any], reverse: bool) -> list[Entry | str]:
    """Return the entries and the child prefixes of a page, in order."""
    children: list[Entry | str] = [*page_of(page).entries, *map(key_of, page.get("prefixes", ()))]
    return sorted(children, key=byte_order, reverse=reverse)


def byte_order(item: Entry | str) -> bytes:
    return (item if isinstance(item, str) else item.key).encode(errors="surrogateescape")
