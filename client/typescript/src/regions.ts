import type { Node, Status } from "./node.js";

/** The shards whose replicas are in more than one region, according to the latest statuses of some nodes. */
export class MultiRegionShards {
  readonly #ids: Set<string>;
  readonly #all: boolean;

  constructor(nodes: readonly Node[]) {
    const statusesOf = (some: readonly Node[]) => some.flatMap(({ status }) => (status?.nodes.length ? [status] : []));
    const reports = statusesOf(nodes.filter((n) => n.health !== "down")).filter((s) => s["multi-region-shards"]);
    // Older releases list only the members that are up, so the last list of an unreachable node counts too.
    const regions = regionsByShard(reports.length > 0 ? reports : statusesOf(nodes));
    const shards = [...regions.keys()];
    const listed = shards.filter((shard) => regions.get(shard)?.size !== 1);
    this.#ids = new Set(reports.length > 0 ? reports.flatMap((s) => s["multi-region-shards"] ?? []) : listed);
    this.#all = this.#ids.size > 0 && shards.every((shard) => this.#ids.has(shard));
  }

  /** Reports whether a shard spans regions, or whether all shards do if `shard` is "". */
  has(shard: string): boolean {
    return shard ? this.#ids.has(shard) : this.#all;
  }
}

function regionsByShard(statuses: Status[]): Map<string, Set<string>> {
  const regions = new Map<string, Set<string>>();
  for (const { "shard-id": shard, region = "" } of statuses.flatMap((status) => status.nodes)) {
    if (shard) regions.set(shard, (regions.get(shard) ?? new Set<string>()).add(region));
  }
  return regions;
}
