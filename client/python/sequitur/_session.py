"""The tokens of a session."""

from __future__ import annotations

import re
import threading
from collections.abc import Collection

from ._fork import ProcessLocal
from ._token import CLUSTER_PREFIX_LEN, Token, prune

_TOKEN = re.compile(r"[A-Za-z0-9_-]{%d,}" % (CLUSTER_PREFIX_LEN + 1))
MAX_DISPLACED = 64  # tokens per cluster


class Session:
    """A set of tokens that together cover everything a caller has read and written.

    The token of a response replaces those of its request. Concurrent responses each add one, and
    prune removes those that become redundant.
    """

    def __init__(self) -> None:
        self._lock = ProcessLocal(threading.Lock)
        self._tokens: list[Token] = []
        self._displaced: dict[str, list[Token]] = {}
        self._calls: ProcessLocal[set[object]] = ProcessLocal(set)  # in flight or queued
        self.skips_queue = False  # its calls renew a lease, and do not count toward MAX_CALLS

    def tokens(self, cluster_prefix: str = "") -> list[Token]:
        with self._lock.get():
            return [token for token in self._tokens if token.text.startswith(cluster_prefix)]

    def texts(self, cluster_prefix: str = "") -> list[str]:
        return [token.text for token in self.tokens(cluster_prefix)]

    def displaced(self) -> dict[str, list[Token]]:
        """Return the latest tokens that were pruned in favor of imported ones, by cluster prefix."""
        with self._lock.get():
            return self._displaced

    def merge(self, seen: str) -> None:
        """Add a comma-separated list of tokens. Text that cannot be a token is skipped."""
        texts = filter(_TOKEN.fullmatch, re.split(r"[,\s]+", seen))
        self._update((), [Token(text, imported=True) for text in texts])

    def replace(self, covered: Collection[str], *texts: str) -> None:
        """Add tokens that a node returned, and remove the tokens that they cover."""
        if all(map(_TOKEN.fullmatch, texts)):
            self._update({*covered, *texts}, [Token(text, imported=False) for text in texts])

    def reject(self, tokens: Collection[Token]) -> None:
        """Remove tokens that the cluster has rejected, and restore those that they displaced."""
        self._update({token.text for token in tokens}, [], restore=True)

    def _update(self, gone: Collection[str], new: list[Token], restore: bool = False) -> None:
        with self._lock.get():
            displaced = [token for tokens in self._displaced.values() for token in tokens if token.text not in gone]
            distinct = {token.text: token for token in self._tokens if token.text not in gone}
            for token in displaced + new if restore else new:
                distinct.setdefault(token.text, token)
            self._tokens = prune(list(distinct.values()))
            kept = {token.text for token in self._tokens}
            dropped = {token.text: token for token in [*displaced, *distinct.values()] if token.text not in kept}
            self._displaced = {
                prefix: [token for token in dropped.values() if token.cluster_prefix == prefix][-MAX_DISPLACED:]
                for prefix in {token.cluster_prefix for token in self._tokens if token.imported and token.components}
            }

    def enter(self, call: object) -> None:
        """Record the start of a call."""
        with self._lock.get():
            self._calls.get().add(call)

    def leave(self, call: object) -> bool:
        """Record the end of a call, and report whether no other one is in flight."""
        with self._lock.get():
            calls = self._calls.get()
            calls.discard(call)
            return not calls
