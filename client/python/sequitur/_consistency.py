"""The consistency setting."""

from __future__ import annotations

from typing import Literal, get_args

from ._errors import Invalid

Consistency = Literal["strong", "default", "available"]
"""How a call trades consistency for availability; see Store."""

Level = Literal[Consistency, "current"]
"""A setting, or "current": like "default", but reads are strong while a node can serve them."""


def checked(consistency: Consistency) -> Consistency:
    if consistency not in get_args(Consistency):
        raise Invalid(f'consistency must be "strong", "default" or "available", got {consistency!r}')
    return consistency
