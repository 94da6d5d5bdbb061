import { hasHost } from "./node.js";
import { clusterOfToken } from "./token.js";

/** Names the client's cluster. Other clusters reject the request with the value "other". */
export const CLUSTER_HEADER = "Sequitur-Cluster";

/** A request was not executed, because its node belongs to another cluster. */
export class OtherCluster extends Error {
  constructor() {
    super("its address leads to another cluster");
  }
}

/** What a node reports about itself. Its own address is the one by which its cluster knows it. */
interface Report {
  restored: boolean; // its cluster comes from a backup
  cluster: string;
  address: string;
  nodes: { address: string }[]; // the members that it lists; empty unless it is serving
}

/** Decides which cluster a client belongs to. It does no IO, and identifies nodes by their base URLs. */
export class Identity {
  cluster = ""; // "" until a node has reported one
  #settled = false; // a discovery has ended since then
  #size = 0; // the number of members that the cluster last listed
  readonly #foreign = new Set<string>(); // nodes that last reported another cluster
  readonly #members = new Map<string, string>(); // the own address of each node that has ever been a member
  readonly #reports = new Map<string, Report>(); // from the current discovery

  constructor(private readonly configured: string[]) {}

  isForeign(base: string): boolean {
    return this.#foreign.has(base);
  }

  /** Records the identity in a node's status. The first cluster becomes the client's. */
  record(base: string, { cluster = "", address = "", nodes, restored = false }: Partial<Report>): void {
    if (!cluster) return;
    this.cluster ||= cluster;
    const listed = Array.isArray(nodes) ? nodes : [];
    this.#reports.set(base, { cluster, address, nodes: listed, restored });
    if (cluster === this.cluster) {
      this.#foreign.delete(base);
      this.#members.set(base, address);
      this.#size = listed.length || this.#size;
    } else {
      this.#foreign.add(base);
    }
  }

  beginDiscovery(): void {
    this.#reports.clear();
  }

  /** Moves to the successor of the client's cluster, if there is one and no node has reported the present one. */
  endDiscovery(): "stayed" | "moved" | "conflict" {
    let moved = false;
    if (this.cluster && !this.#settled) {
      this.#settled = true;
      moved = this.#moveTo(this.#betterFirstChoice());
    }
    if (![...this.#reports.values()].some((report) => report.cluster === this.cluster)) {
      moved = this.#moveTo(this.#successor());
    } else if (this.configured.some((base) => this.#isMisconfigured(base))) {
      return "conflict";
    }
    return moved ? "moved" : "stayed";
  }

  /** Makes a cluster the client's unless it is "", and reports whether it did. */
  #moveTo(cluster: string): boolean {
    if (!cluster) return false;
    this.cluster = cluster;
    this.#size = 0;
    this.#members.clear();
    for (const [base, report] of this.#reports) this.record(base, report);
    return true;
  }

  /** Returns the cluster of a node that is configured by its own address, if the first cluster has no such node. */
  #betterFirstChoice(): string {
    if (this.#usesOwnAddresses()) return "";
    for (const base of this.configured) {
      const report = this.#reports.get(base);
      if (report && hasHost(base, report.address)) return report.cluster;
    }
    return "";
  }

  /** Reports whether a configured node is in another cluster, and nothing shows that its address was reused. */
  #isMisconfigured(base: string): boolean {
    const report = this.#reports.get(base);
    if (!report || this.#members.has(base)) return false;
    return !this.#usesOwnAddresses() || hasHost(base, report.address);
  }

  /** Reports whether the client is configured with a member's own address, and not only with proxies. */
  #usesOwnAddresses(): boolean {
    return this.configured.some((base) => hasHost(base, this.#members.get(base) ?? ""));
  }

  /**
   * Returns the cluster that has replaced the client's, or "". The silence of the members does not show that, so the
   * new cluster must have taken the name of one, or all configured addresses. A node that has merely received a
   * member's IP address has another name.
   */
  #successor(): string {
    let next = "";
    let tookName = false;
    let tookAll = true;
    for (const base of this.configured) {
      const report = this.#reports.get(base);
      if (!report) {
        tookAll = false;
        continue;
      }
      if (next && next !== report.cluster) return "";
      next = report.cluster;
      tookName ||= hasHost(base, report.address) || report.address === this.#members.get(base);
    }
    const soleOwnAddress = this.configured.length === 1 && this.#usesOwnAddresses();
    const everywhere = tookAll && (tookName || this.configured.length > 1); // a balancer's response shows too little
    const tookOver = tookName || (tookAll && !soleOwnAddress);
    return tookOver && !this.#isMinority(next, everywhere) ? next : "";
  }

  /**
   * Reports whether a cluster is at most half the size of the client's, or lacks most configured addresses. A member
   * that boots without its volume can found such a cluster while the others are down.
   */
  #isMinority(cluster: string, tookAll: boolean): boolean {
    const reports = [...this.#reports.values()].filter((report) => report.cluster === cluster);
    if (reports.some((report) => report.restored)) return false; // an operator has chosen its size
    const names = new Set(reports.flatMap((report) => [report, ...report.nodes]).map((node) => node.address));
    const former = new Set(this.configured.flatMap((base) => this.#members.get(base) ?? []));
    if (tookAll && (names.size > 1 || former.size >= this.#size)) return false; // it is not one stray member
    const isListed = (base: string) => {
      const member = this.#members.get(base);
      return member === undefined ? [...names].some((name) => hasHost(base, name)) : names.has(member);
    };
    const taken = this.configured.filter((base) => this.#reports.get(base)?.cluster === cluster || isListed(base));
    return 2 * names.size <= this.#size || 2 * taken.length < this.configured.length;
  }
}

/** Throws if the token of a response names another cluster than the given one, if any. */
export function checkTokenCluster(token: string, cluster: string): void {
  const issuer = clusterOfToken(token);
  if (cluster && issuer && issuer !== cluster) throw new Error("another cluster has served the request");
}
