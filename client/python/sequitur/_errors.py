"""Why a call fails. The class says what has become of the request."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ._entry import Entry


class Error(Exception):
    """The base of all failures. key and node are empty if there is none."""

    code = ""

    def __init__(self, reason: str, key: str = "", node: str = "") -> None:
        super().__init__(reason, key, node)
        self.reason, self.key, self.node = reason, key, node

    def __str__(self) -> str:
        key = f"key {self.key[:100]!r}" if self.key else ""
        return ": ".join(filter(None, [self.code, key, self.node, self.reason]))


class Invalid(Error):
    """Nothing was done, nor will it be: the request is wrong."""

    code = "invalid"


class Denied(Error):
    """Nothing was done: this client has no right to it."""

    code = "denied"


class NotMet(Error):
    """Nothing was done: the condition does not hold. current is what the key has."""

    code = "not-met"
    current: Entry | None = None


class Unavailable(Error):
    """Nothing was done: no node could do it in time."""

    code = "unavailable"


class TookEffect(Error):
    """The write was made, and fewer replicas are known to have it than were asked for."""

    code = "took-effect"


class OutcomeUnknown(Error):
    """The write may have been made, and no repetition has found that out."""

    code = "unknown"


BY_CODE = {kind.code: kind for kind in Error.__subclasses__()}
