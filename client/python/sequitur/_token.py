"""Decoding tokens, and dropping those that others cover."""

from __future__ import annotations

import base64
from collections import Counter
from dataclasses import dataclass
from itertools import accumulate

TOKEN_HEADER = "X-Causal-Metadata"

CLUSTER_PREFIX_LEN = 12
"""The number of leading characters that all tokens of one cluster share."""

HEADER, MAC = 9, 8  # bytes before and after the numbers of a token
EPOCH, CLOCK = -1, -2  # the components that are not replica ids


@dataclass(eq=False)
class Token:
    text: str
    imported: bool  # it did not come from a node, so it may be corrupt
    _components: dict[tuple[str, int], int] | None = None  # cached_property has a lock, which a fork can leave held

    @property
    def cluster_prefix(self) -> str:
        return self.text[:CLUSTER_PREFIX_LEN]

    @property
    def components(self) -> dict[tuple[str, int], int]:
        """The numbers in the token, by cluster and id. Nodes merge tokens by taking each maximum."""
        if self._components is None:
            self._components = {(self.cluster_prefix, id): value for id, value in _decode(self.text).items()}
        return self._components


def _decode(text: str) -> dict[int, int]:
    """Return the components of a token in format 1 (SPEC §6), and none for any other text."""
    if len(text) % 4 == 1:
        return {}
    raw = base64.urlsafe_b64decode(text + "==")
    numbers, number, shift = [], 0, 0
    for byte in raw[HEADER:-MAC]:
        number, shift = number | (byte & 0x7F) << shift, shift + 7
        if byte < 0x80:
            numbers.append(number)
            number = shift = 0
        elif shift >= 64:
            return {}
    if raw[0] != 1 or shift or len(numbers) < 3 or len(numbers) != 3 + 2 * numbers[2]:
        return {}
    return {EPOCH: numbers[0], CLOCK: numbers[1], **dict(zip(accumulate(numbers[3::2]), numbers[4::2]))}


def prune(tokens: list[Token]) -> list[Token]:
    """Remove every token that the remaining tokens of its cluster cover together.

    Each remaining token is the only one with the maximum of some component, so at most one per
    replica remains, plus two. Tokens that cannot be decoded always remain.
    """
    if len(tokens) < 2:
        return tokens
    maxima: dict[tuple[str, int], int] = {}
    for token in tokens:
        for key, value in token.components.items():
            maxima[key] = max(value, maxima.get(key, 0))
    held = [[key for key, value in t.components.items() if value == maxima[key]] for t in tokens]
    holders = Counter(key for keys in held for key in keys)
    kept = []
    for token, keys in zip(tokens, held):
        if token.components and all(holders[key] > 1 for key in keys):
            holders.subtract(keys)
        else:
            kept.append(token)
    return kept
