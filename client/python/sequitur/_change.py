"""The changes in a transaction, and their results."""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from ._bytes import from_json
from ._entry import expiry_of, key_of
from ._errors import Invalid
from ._escape import LIST_PATH, listed
from ._extras import Extras
from ._json import encode, stored
from ._request import Reply, Request

NO_TAG = '"none"'  # matches no value
UNSET: Final = object()  # a sentinel, because None is a valid value


@dataclass(frozen=True)
class Change:
    """A change to one key in a transaction, with the conditions that the key must meet.

    Set at most one action: value, delete, add, insert and/or remove, lease, or touch. A change without
    an action only checks its conditions. It may have if_lease, if_revision and one other condition.
    """

    key: str
    value: Any = UNSET
    ttl: float | None = None
    delete: bool = False
    add: int | None = None
    min: int | None = None
    max: int | None = None
    insert: Iterable[Any] | None = None
    remove: Iterable[Any] | None = None
    lease: Any = UNSET
    """Acquires a lease for this holder, without renewing it. Requires ttl."""
    if_absent: bool = False
    if_match: str | None = None
    """The ETag of an entry, or "*" to match any value."""
    if_value: Any = UNSET
    if_lease: int | None = None
    refresh: bool = False
    """Restarts the ttl of a counter or set. Otherwise one that already has an expiry time keeps it."""
    touch: bool = False
    """Makes an existing key expire after ttl, and keeps its value. A missing key stays missing."""
    keep_ttl: bool = False
    """With value: the key keeps its expiry time, and ttl applies only if it has none."""
    if_revision: str | None = None
    """The revision of an entry or a result. The key must exist, and must not have been written since."""
    previous: bool = False
    """With value or delete: the result has the replaced value, which may have at most 4 KiB of JSON."""

    def __post_init__(self) -> None:
        for name in ("insert", "remove"):
            if isinstance(elements := getattr(self, name), Iterator):  # a change may be encoded more than once
                object.__setattr__(self, name, list(elements))


@dataclass(frozen=True)
class Result(Extras):
    """The effect of one change. value is set for a counter or a lease."""

    key: str
    existed: bool
    value: Any = None
    tag: str = ""
    expires: datetime | None = None
    committed: bool | None = None
    """Whether a quorum committed the transaction."""
    removed: int | None = None
    """How many distinct elements of remove were in the set, or None if the change has no remove."""

    @property
    def previous(self) -> Any:
        """The replaced value, if the change asked for it and the key existed."""
        return getattr(self, "_previous", None)


def transaction(
    changes: Iterable[Change], replicas: str | None = None, id: str | bool = True, quorum: bool = False,
) -> Request:
    changes = list(changes)
    if not changes:
        raise Invalid("a write must have at least one change")
    (key, *other_keys), fields = [change.key for change in changes], [fields_of(change) for change in changes]
    return Request(
        "POST", LIST_PATH, key, encode(key, {"changes": fields}), {"Prefer": "revisions"}, replicas, id,
        needs_quorum=quorum or isinstance(id, str) or _needs_quorum(fields), other_keys=tuple(other_keys),
        counters=tuple(change.key for change in changes if change.add is not None),
    )


def results_of(reply: Reply) -> list[Result]:
    return [_result_of(result, reply.fields.get("committed")) for result in reply.fields["results"]]


def fields_of(change: Change) -> dict[str, Any]:
    values = {
        "value": stored(change.key, change.value), "lease": change.lease,
        "if-value": stored(change.key, change.if_value),
    }
    others = {
        "key": listed(change.key), "ttl": None if change.ttl is None else seconds(change.ttl),
        "delete": change.delete or None, "add": change.add, "min": change.min, "max": change.max,
        "insert": as_list("elements", change.insert), "remove": as_list("elements", change.remove),
        "if-none-match": "*" if change.if_absent else None, "if-lease": change.if_lease,
        "if-match": None if change.if_match is None else tag_for(change.key, change.if_match),
        "refresh": change.refresh or None, "touch": change.touch or None, "keep-ttl": change.keep_ttl or None,
        "if-revision": _revision_of(change), "previous": change.previous or None,
    }
    fields = {name: value for name, value in others.items() if value is not None}
    return {**fields, **{name: value for name, value in values.items() if value is not UNSET}}


def tag_for(key: str, tag: str) -> str:
    """Return tag. Reject an empty one, which would make the write unconditional."""
    if not (tag.strip() if isinstance(tag, str) else tag):
        reason = "if_match must not be empty; if an entry has no tag, use get_entry or if_value"
        raise Invalid(reason, key)
    return tag


def _revision_of(change: Change) -> str | None:
    revision = change.if_revision
    if revision is None or isinstance(revision, str) and re.fullmatch("0*[1-9][0-9]*", revision):
        return revision
    if revision == "":
        raise Invalid("if_revision must not be empty; use if_absent for a missing key", change.key)
    raise Invalid(f"if_revision must be a string with a positive decimal number, got {revision!r:.100}", change.key)


def _needs_quorum(changes: list[dict[str, Any]]) -> bool:
    """Return whether a transaction is a command with every setting."""
    free = [{"key", "value", "ttl", "delete"}, {"key", "add", "insert", "remove"} if len(changes) == 1 else set()]
    return any(len(change) == 1 or not any(names.issuperset(change) for names in free) for change in changes)


def _result_of(fields: dict[str, Any], committed: bool | None) -> Result:
    key, existed, tag = key_of(fields["key"]), fields["existed"], fields.get("tag", "")
    result = Result(key, existed, fields.get("value"), tag, expiry_of(fields), committed, fields.get("removed"))
    object.__setattr__(result, "_revision", fields.get("revision", ""))
    object.__setattr__(result, "_previous", from_json(fields.get("previous")))
    return result


def as_list(name: str, items: Iterable[Any] | None) -> list[Any] | None:
    if isinstance(items, (str, bytes, dict)):  # iterable, but not meant as a list
        raise Invalid(f"the {name} must be a list, got {type(items).__name__}")
    return None if items is None else list(items)


def seconds(ttl: float) -> int:
    return math.ceil(positive("ttl", ttl))


def positive(name: str, number: float) -> float:
    if not 0 < number < math.inf:
        raise Invalid(f"{name} must be a positive, finite number of seconds, got {number}")
    return number
