"""Attributes of entries and results that are not fields."""

from __future__ import annotations

from typing import Any


class Extras:
    """A base of frozen dataclasses. Its slots survive copy and pickle, but comparisons, asdict and vars ignore them."""

    __slots__ = ("_revision", "_previous")

    @property
    def revision(self) -> str:
        """Identifies the key's last write, for if_revision."""
        return getattr(self, "_revision", "")

    def __getstate__(self) -> dict[str, Any]:
        return {**vars(self), **{name: getattr(self, name) for name in Extras.__slots__ if hasattr(self, name)}}

    def __setstate__(self, state: dict[str, Any]) -> None:
        for name, value in state.items():
            object.__setattr__(self, name, value)
