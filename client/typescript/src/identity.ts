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
  #settled = false; // a discovery has found no conflict between the configured nodes
  readonly #foreign = new Set<string>(); // nodes that last reported another cluster
  readonly #direct = new Set<string>(); // configured addresses that a member has reported as its own, unlike a proxy's
  readonly #reports = new Map<string, string>(); // the cluster of each node that has reported one in this discovery

  constructor(private readonly configured: string[]) {}

  isForeign(base: string): boolean {
    return this.#foreign.has(base);
  }

  /** Records the cluster and the address in a node's status. The first cluster becomes the client's. */
  record(base: string, cluster = "", address = ""): void {
    if (!cluster) return;
    this.cluster ||= cluster;
    this.#reports.set(base, cluster);
    const defaultPort = base.startsWith("https:") ? 443 : 80; // a base omits it
    const ownAddress = [base, `${base}:${defaultPort}`].some((url) => url.endsWith(`://${address}`));
    if (cluster === this.cluster) {
      this.#foreign.delete(base);
      if (ownAddress && this.configured.includes(base)) this.#direct.add(base);
      return;
    }
    this.#foreign.add(base);
    // The member's name resolves to an unrelated node, and not to a successor.
    if (this.#direct.has(base) && !ownAddress) this.#reports.delete(base);
  }

  beginDiscovery(): void {
    this.#reports.clear();
  }

  /**
   * Moves to another cluster if every configured node has reported it, and no node has reported the present one. It is
   * a conflict if the configured nodes disagree from the start.
   */
  endDiscovery(): "stayed" | "moved" | "conflict" {
    const hasMember = [...this.#reports.values()].includes(this.cluster);
    if (!this.#settled && hasMember && this.configured.some((base) => this.isForeign(base))) return "conflict";
    this.#settled = this.cluster !== "";
    const [next, ...others] = new Set(this.configured.map((base) => this.#reports.get(base)));
    if (hasMember || !next || others.length > 0) return "stayed";
    this.cluster = next;
    for (const [base, cluster] of this.#reports) {
      if (cluster === next) this.#foreign.delete(base);
    }
    return "moved";
  }
}

/** Throws if the token of a response names another cluster than the given one, if any. */
export function checkTokenCluster(token: string, cluster: string): void {
  const issuer = clusterOfToken(token);
  if (cluster && issuer && issuer !== cluster) throw new Error("another cluster has served the request");
}
