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
        self._settled = False  # a discovery has found no conflict between the configured nodes
        self._foreign: set[str] = set()  # nodes that last reported another cluster
        self._direct: set[str] = set()  # configured addresses that a member has reported as its own, unlike a proxy's
        self._reports: dict[str, str] = {}  # the cluster of each node that has reported one in the current discovery

    def is_foreign(self, base: str) -> bool:
        return base in self._foreign

    def record(self, base: str, cluster: str, address: str) -> None:
        """Record the cluster and the address in a node's status. The first cluster becomes the client's."""
        if not cluster:
            return
        self.cluster = self.cluster or cluster
        self._reports[base] = cluster
        own_address = base.endswith(f"://{address}")
        if cluster == self.cluster:
            self._foreign.discard(base)
            if own_address and base in self._configured:
                self._direct.add(base)
            return
        self._foreign.add(base)
        if base in self._direct and not own_address:  # the member's name resolves to an unrelated node
            del self._reports[base]

    def begin_discovery(self) -> None:
        self._reports.clear()

    def end_discovery(self) -> Literal["stayed", "moved", "conflict"]:
        """Move to another cluster if every configured node has reported it, and no node has reported the present one.

        It is a conflict if the configured nodes disagree from the start.
        """
        has_member = self.cluster in self._reports.values()
        if not self._settled and has_member and self._foreign.intersection(self._configured):
            return "conflict"
        self._settled = bool(self.cluster)
        clusters = {self._reports.get(base, "") for base in self._configured}
        if has_member or "" in clusters or len(clusters) > 1:
            return "stayed"
        self.cluster = clusters.pop()
        self._foreign -= {base for base, cluster in self._reports.items() if cluster == self.cluster}
        return "moved"


def is_foreign_token(token: str, cluster: str) -> bool:
    """Report whether token is in format 1 (SPEC §6), and names another cluster than the given one, if any."""
    try:
        raw = base64.urlsafe_b64decode(token[:CLUSTER_PREFIX_LEN])
    except ValueError:
        return False
    return bool(cluster) and len(raw) == HEADER and raw[0] == 1 and raw[1:].hex() != cluster
