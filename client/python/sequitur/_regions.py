"""Which shards span several regions. The default setting does not wait for their quorums."""

from __future__ import annotations

from typing import Any


class Regions:
    def __init__(self) -> None:
        self._shards: frozenset[str] = frozenset()
        self._multi_region: frozenset[str] = frozenset()

    def record(self, status: dict[str, Any]) -> None:
        """Record a node's response to /sequitur/nodes."""
        if shards := frozenset(m["shard-id"] for m in status.get("nodes", ()) if m.get("shard-id")):
            self._multi_region = frozenset(status.get("multi-region-shards") or ())
            self._shards = shards

    def spans_several(self, shard: str) -> bool:
        """Report whether a shard has replicas in several regions or, if shard is empty, whether all shards do."""
        return shard in self._multi_region if shard else bool(self._shards) and self._shards <= self._multi_region
