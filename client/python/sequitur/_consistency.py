"""The consistency setting."""

from __future__ import annotations

from typing import Literal, get_args

from ._errors import Invalid

Consistency = Literal["strong", "default", "available"]
"""How a call trades consistency for availability; see Store. "default" is another name for "strong"."""


def checked(consistency: Consistency) -> Consistency:
    if consistency not in get_args(Consistency):
        raise Invalid(f'consistency must be "strong" or "available", got {consistency!r}')
    return consistency
