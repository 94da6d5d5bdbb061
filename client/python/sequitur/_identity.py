"""Which cluster a client belongs to. This module does no IO, and identifies nodes by their base URLs."""

from __future__ import annotations

import base64
from typing import Literal

from ._token import CLUSTER_PREFIX_LEN, HEADER

CLUSTER_HEADER = "Sequitur-Cluster"
"""Names the client's cluster. Other clusters reject the request with the value "other", except up to release 0.6.0."""

OTHER_CLUSTER = "its address leads to another cluster"
FOREIGN_RESPONSE = "another cluster has served the request"


class Identity:
    """The caller must serialize the methods that change it."""

    def __init__(self, configured: list[str]) -> None:
        self.cluster = ""  # "" until a node has reported one
        self._configured = configured
        self._foreign: set[str] = set()  # nodes that last reported another cluster
        self._belonged: set[str] = set()  # nodes that have reported the client's cluster at some time
        self._reports: dict[str, str] = {}  # the cluster of each node that has reported one in the current discovery

    def is_foreign(self, base: str) -> bool:
        return base in self._foreign

    def record(self, base: str, cluster: str) -> None:
        """Record the cluster in a node's status. The first cluster becomes the client's."""
        if not cluster:
            return
        self.cluster = self.cluster or cluster
        self._reports[base] = cluster
        if cluster == self.cluster:
            self._foreign.discard(base)
            self._belonged.add(base)
        else:
            self._foreign.add(base)

    def begin_discovery(self) -> None:
        self._reports.clear()

    def end_discovery(self) -> Literal["stayed", "moved", "conflict"]:
        """Move to the cluster on which the responding configured nodes agree, if no node has reported the present one.

        It is a conflict if a configured node of another cluster has never been in the present one.
        """
        responding = [base for base in self._configured if base in self._reports]
        if self.cluster in self._reports.values():
            return "stayed" if self._belonged.issuperset(responding) else "conflict"
        clusters = {self._reports[base] for base in responding}
        if len(clusters) != 1:
            return "stayed"
        self.cluster = clusters.pop()
        self._belonged = {base for base, cluster in self._reports.items() if cluster == self.cluster}
        self._foreign -= self._belonged
        return "moved"


def is_foreign_token(token: str, cluster: str) -> bool:
    """Report whether token is in format 1 (SPEC §6), and names another cluster than the given one, if any."""
    try:
        raw = base64.urlsafe_b64decode(token[:CLUSTER_PREFIX_LEN])
    except ValueError:
        return False
    return bool(cluster) and len(raw) == HEADER and raw[0] == 1 and raw[1:].hex() != cluster
