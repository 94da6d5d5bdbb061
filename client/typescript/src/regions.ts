import type { Node } from "./node.js";

/** The shards whose replicas are in more than one region, according to the latest statuses of some nodes. */
export class MultiRegionShards {
  readonly #ids: Set<string>;
  readonly #all: boolean;

  constructor(nodes: readonly Node[]) {
    const statusesOf = (some: readonly Node[]) => some.flatMap(({ status }) => (status?.nodes.length ? [status] : []));
    const current = statusesOf(nodes.filter((n) => n.health !== "down"));
    const statuses = current.length > 0 ? current : statusesOf(nodes);
    const shards = statuses.flatMap((status) => status.nodes).map((member) => member["shard-id"]).filter(Boolean);
    this.#ids = new Set(statuses.flatMap((status) => status["multi-region-shards"] ?? []));
    this.#all = this.#ids.size > 0 && shards.every((shard) => this.#ids.has(shard));
  }

  /** Reports whether a shard spans regions, or whether all shards do if `shard` is "". */
  has(shard: string): boolean {
    return shard ? this.#ids.has(shard) : this.#all;
  }
}
