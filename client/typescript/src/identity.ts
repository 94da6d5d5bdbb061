import { clusterOfToken } from "./token.js";

/** Names the client's cluster. Other clusters reject the request with the value "other", except up to release 0.6.0. */
export const CLUSTER_HEADER = "Sequitur-Cluster";

/** A request was not executed, because its node belongs to another cluster. */
export class OtherCluster extends Error {
  constructor() {
    super("its address leads to another cluster");
  }
}

/** Decides which cluster a client belongs to. It does no IO, and identifies nodes by their base URLs. */
export class Identity {
  cluster = ""; // "" until a node has reported one
  readonly #foreign = new Set<string>(); // nodes that last reported another cluster
  readonly #belonged = new Set<string>(); // nodes that have reported the client's cluster at some time
  readonly #reports = new Map<string, string>(); // the cluster of each node that has reported one in this discovery

  constructor(private readonly configured: string[]) {}

  isForeign(base: string): boolean {
    return this.#foreign.has(base);
  }

  /** Records the cluster in a node's status. The first cluster becomes the client's. */
  record(base: string, cluster = ""): void {
    if (!cluster) return;
    this.cluster ||= cluster;
    this.#reports.set(base, cluster);
    if (cluster === this.cluster) {
      this.#foreign.delete(base);
      this.#belonged.add(base);
    } else {
      this.#foreign.add(base);
    }
  }

  beginDiscovery(): void {
    this.#reports.clear();
  }

  /**
   * Moves to the cluster on which the responding configured nodes agree, if no node has reported the present one. It is
   * a conflict if a configured node of another cluster has never been in the present one.
   */
  endDiscovery(): "stayed" | "moved" | "conflict" {
    const responding = this.configured.filter((base) => this.#reports.has(base));
    if ([...this.#reports.values()].includes(this.cluster)) {
      return responding.every((base) => this.#belonged.has(base)) ? "stayed" : "conflict";
    }
    const [next, ...others] = new Set(responding.map((base) => this.#reports.get(base)));
    if (!next || others.length > 0) return "stayed";
    this.cluster = next;
    this.#belonged.clear();
    for (const [base, cluster] of this.#reports) this.record(base, cluster);
    return "moved";
  }
}

/** Throws if the token of a response names another cluster than the given one, if any. */
export function checkTokenCluster(token: string, cluster: string): void {
  const issuer = clusterOfToken(token);
  if (cluster && issuer && issuer !== cluster) throw new Error("another cluster has served the request");
}
