"""The slot of a key, which is the 10 highest bits of its XXH64 hash with seed 0."""

from __future__ import annotations

import struct

SLOT_BITS = 10
MASK = 2**64 - 1
P1, P2, P3, P4, P5 = 0x9E3779B185EBCA87, 0xC2B2AE3D27D4EB4F, 0x165667B19E3779F9, 0x85EBCA77C2B2AE63, 0x27D4EB2F165667C5


def slot_of(key: bytes) -> int:
    size = len(key)
    words, striped = struct.unpack_from(f"<{size // 8}Q", key), size // 32 * 4
    state = (_hash_stripes(words[:striped]) if striped else P5) + size
    for word in words[striped:]:
        state = _rotate(state ^ _mix(0, word), 27) * P1 + P4
    rest = key[8 * len(words):]
    if len(rest) >= 4:
        state, rest = _rotate(state ^ int.from_bytes(rest[:4], "little") * P1, 23) * P2 + P3, rest[4:]
    for byte in rest:
        state = _rotate(state ^ byte * P5, 11) * P1
    state &= MASK
    state = (state ^ state >> 33) * P2 & MASK
    state = (state ^ state >> 29) * P3 & MASK
    return state >> (64 - SLOT_BITS)  # the last step of XXH64 changes only the low bits


def _hash_stripes(words: tuple[int, ...]) -> int:
    """Hash stripes of four words, one for each lane."""
    lanes = [P1 + P2, P2, 0, -P1]
    for i, word in enumerate(words):
        lanes[i % 4] = _mix(lanes[i % 4], word)
    state = sum(map(_rotate, lanes, (1, 7, 12, 18)))
    for lane in lanes:
        state = (state ^ _mix(0, lane)) * P1 + P4
    return state


def _mix(lane: int, word: int) -> int:
    return _rotate(lane + word * P2, 31) * P1


def _rotate(value: int, bits: int) -> int:
    """Rotate the low 64 bits of value to the left. Higher bits are dropped here, so callers need not mask."""
    value &= MASK
    return (value << bits | value >> (64 - bits)) & MASK
