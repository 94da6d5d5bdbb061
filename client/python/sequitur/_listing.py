"""The requests for listings and for reads of several keys."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import Any

from ._entry import PREFER_TAGS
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
    get = Request("GET", f"{LIST_PATH}?{query}", headers=PREFER_TAGS, scope=keys[0])
    if len(query) <= MAX_QUERY:
        return get
    body = encode(keys[0], {"keys": [listed(key) for key in keys]})
    return Request("POST", READ_PATH, body=body, headers=PREFER_TAGS, scope=keys[0], as_get=get)


def list_pages(
    call: Callable[[Request], Reply], prefix: str, *, values: bool, after: str | None = None, end: str | None = None,
    limit: int | None = None, reverse: bool = False,
) -> Iterator[dict[str, Any]]:
    """Yield the responses to a listing, with at most limit keys in total."""
    if limit is not None and not (isinstance(limit, int) and limit >= 0):
        raise Invalid(f"limit must be a whole number that is not negative, got {limit!r}")
    for name, bound in ("after", after), ("end", end):
        if bound and not isinstance(bound, str):
            raise Invalid(f"{name} must be a string, got {bound!r}")
    path = "".join([
        f"{LIST_PATH}?prefix={escape(prefix)}", "&values=true" if values else "", "&reverse=true" if reverse else "",
        f"&after={escape(after)}" if after else "", f"&end={escape(end)}" if end else "",
        f"&limit={min(limit, PAGE_KEYS)}" if limit else "",
    ])
    field = "entries" if values else "keys"
    while path and limit != 0 and end != "":  # no key precedes the empty one
        page = call(Request("GET", path, headers=PREFER_TAGS, scope=prefix)).fields
        if limit is not None:
            page[field] = page[field][:limit]
            limit -= len(page[field])
        yield page
        path = re.sub(r"&quorum=true|(?<=\?)quorum=true&", "", page.get("next", ""))  # each call decides for itself
