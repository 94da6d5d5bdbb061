"""Which cluster a client belongs to. This module does no IO, and identifies nodes by their base URLs."""

from __future__ import annotations

import base64
from typing import Literal, NamedTuple

from ._token import CLUSTER_PREFIX_LEN, HEADER

CLUSTER_HEADER = "Sequitur-Cluster"
"""Names the client's cluster. Other clusters reject the request with the value "other"."""

OTHER_CLUSTER = "its address leads to another cluster"
FOREIGN_RESPONSE = "another cluster has served the request"


class Report(NamedTuple):
    """What a node reports about itself. Its own address is the one by which its cluster knows it."""

    cluster: str
    address: str
    listed: list[str]  # the own addresses of the members that it lists; empty unless it is serving
    restored: bool  # its cluster comes from a backup


class Identity:
    """The caller must serialize the methods that change it."""

    def __init__(self, configured: list[str]) -> None:
        self.cluster = ""  # "" until a node has reported one
        self._settled = False  # a discovery has ended since then
        self._size = 0  # the number of members that the cluster last listed
        self._configured = configured
        self._foreign: set[str] = set()  # nodes that last reported another cluster
        self._members: dict[str, str] = {}  # the own address of each node that has ever reported the client's cluster
        self._reports: dict[str, Report] = {}  # from the current discovery

    def is_foreign(self, base: str) -> bool:
        return base in self._foreign

    def record(self, base: str, report: Report) -> None:
        """Record the identity in a node's status. The first cluster becomes the client's."""
        if not report.cluster:
            return
        self.cluster = self.cluster or report.cluster
        self._reports[base] = report
        if report.cluster == self.cluster:
            self._foreign.discard(base)
            self._members[base] = report.address
            self._size = len(report.listed) or self._size
        else:
            self._foreign.add(base)

    def begin_discovery(self) -> None:
        self._reports.clear()

    def end_discovery(self) -> Literal["stayed", "moved", "conflict"]:
        """Move to the successor of the client's cluster, if there is one and no node has reported the present one."""
        moved = False
        if self.cluster and not self._settled:
            self._settled = True
            moved = self._move_to(self._better_first_choice())
        if not any(report.cluster == self.cluster for report in self._reports.values()):
            moved = self._move_to(self._successor())
        elif any(map(self._is_misconfigured, self._configured)):
            return "conflict"
        return "moved" if moved else "stayed"

    def _move_to(self, cluster: str) -> bool:
        """Make cluster the client's unless it is "", and report whether it did."""
        if not cluster:
            return False
        self.cluster = cluster
        self._size = 0
        self._members.clear()
        for base, report in self._reports.items():
            self.record(base, report)
        return True

    def _better_first_choice(self) -> str:
        """Return the cluster of a node that is configured by its own address, if the first cluster has no such node."""
        if self._uses_own_addresses():
            return ""
        for base in self._configured:
            if base in self._reports and self._reports[base].address == _host(base):
                return self._reports[base].cluster
        return ""

    def _is_misconfigured(self, base: str) -> bool:
        """Report whether a configured node is in another cluster, and nothing shows that its address was reused."""
        if base not in self._reports or base in self._members:
            return False
        return not self._uses_own_addresses() or self._reports[base].address == _host(base)

    def _uses_own_addresses(self) -> bool:
        """Report whether the client is configured with a member's own address, and not only with proxies."""
        return any(self._members.get(base) == _host(base) for base in self._configured)

    def _successor(self) -> str:
        """Return the cluster that has replaced the client's, or "".

        The silence of the members does not show that, so the new cluster must have taken the name of one, or all
        configured addresses. A node that has merely received a member's IP address has another name.
        """
        reports = [(base, self._reports[base]) for base in self._configured if base in self._reports]
        clusters = {report.cluster for _, report in reports}
        took_name = any(report.address in (_host(base), self._members.get(base)) for base, report in reports)
        took_all = len(reports) == len(self._configured)
        sole_own_address = len(self._configured) == 1 and self._uses_own_addresses()
        if len(clusters) != 1:
            return ""
        cluster = clusters.pop()
        took_over = took_name or took_all and not sole_own_address
        everywhere = took_all and (took_name or len(reports) > 1)  # one response of a load balancer shows too little
        return cluster if took_over and not self._is_minority(cluster, everywhere) else ""

    def _is_minority(self, cluster: str, took_all: bool) -> bool:
        """Report whether cluster is at most half the size of the client's, or lacks most configured addresses.

        A member that boots without its volume can found such a cluster while the others are down.
        """
        reports = {base: report for base, report in self._reports.items() if report.cluster == cluster}
        if any(report.restored for report in reports.values()):  # an operator has chosen its size
            return False
        names = {name for report in reports.values() for name in (report.address, *report.listed)}
        former = {self._members[base] for base in self._configured if base in self._members}
        if took_all and (len(names) > 1 or len(former) >= self._size):  # it is not one stray member
            return False
        taken = sum(base in reports or self._members.get(base, _host(base)) in names for base in self._configured)
        return 2 * len(names) <= self._size or 2 * taken < len(self._configured)


def _host(base: str) -> str:
    return base.partition("://")[2]


def is_foreign_token(token: str, cluster: str) -> bool:
    """Report whether token is in format 1 (SPEC §6), and names another cluster than the given one, if any."""
    try:
        raw = base64.urlsafe_b64decode(token[:CLUSTER_PREFIX_LEN])
    except ValueError:
        return False
    return bool(cluster) and len(raw) == HEADER and raw[0] == 1 and raw[1:].hex() != cluster
