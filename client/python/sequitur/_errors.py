"""Exceptions. The class of an exception indicates whether a write was applied."""

from __future__ import annotations

from ._entry import Entry


class Error(Exception):
    """The base class of all client errors. key and node are empty if they do not apply."""

    code = ""

    def __init__(self, reason: str, key: str = "", node: str = "") -> None:
        super().__init__(reason, key, node)
        self.reason, self.key, self.node = reason, key, node

    def __str__(self) -> str:
        key = f"key {self.key[:100]!r}" if self.key else ""
        return ": ".join(filter(None, [self.code, key, self.node, self.reason]))


class Invalid(Error):
    """Not applied: the request is invalid, and retrying cannot help."""

    code = "invalid"


class Denied(Error):
    """Not applied: the client lacks permission."""

    code = "denied"


class NotMet(Error):
    """Not applied: a condition does not hold. current is the key's entry, or None if it is missing."""

    code = "not-met"
    current: Entry | None = None


class Unavailable(Error):
    """Not applied: no node could serve the request in time."""

    code = "unavailable"


class TookEffect(Error):
    """The write was applied, but confirmed by fewer replicas than requested."""

    code = "took-effect"


class OutcomeUnknown(Error):
    """The write may have been applied, and retries could not determine whether it was."""

    code = "unknown"


BY_CODE = {kind.code: kind for kind in Error.__subclasses__()}
