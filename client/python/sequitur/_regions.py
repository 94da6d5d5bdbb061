"""Which shards span several regions. The default setting does not wait for their quorums."""

from __future__ import annotations

from typing import Any


class Regions:
    def __init__(self) -> None:
        self._shards: frozenset[str] = frozenset()
        self._multi_region: frozenset[str] = frozenset()

    def record(self, status: dict[str, Any]) -> None:
        """Record a node's response to /sequitur/nodes."""
        placed = {(m["shard-id"], m.get("region", "")) for m in status.get("nodes", ()) if m.get("shard-id")}
        if not placed:
            return
        if (reported := status.get("multi-region-shards")) is not None:
            self._multi_region = frozenset(reported)
        else:  # release 0.5.0 lists only the members that are up, so remember what it listed before a partition
            shards = [shard for shard, region in placed if region]
            self._multi_region |= {shard for shard in shards if shards.count(shard) > 1}
        self._shards = frozenset(shard for shard, _ in placed)

    def spans_several(self, shard: str) -> bool:
        """Report whether a shard has replicas in several regions or, if shard is empty, whether all shards do."""
        return shard in self._multi_region if shard else bool(self._shards) and self._shards <= self._multi_region
