import { Endpoint } from "./policy.js";
import { now } from "./time.js";

export interface Location {
  zone?: string;
  region?: string;
}

export interface Member extends Location {
  address: string;
  "shard-id": string;
}

/** The response to /sequitur/nodes. */
export interface Status {
  address: string;
  cluster: string;
  "repeat-window-seconds"?: number;
  restored?: boolean;
  "multi-region-shards"?: string[];
  "min-release"?: string;
  nodes: Member[]; // those that are up; empty if the node is not serving
}

/** Reports whether a base URL names the given host:port. The URL may omit the default port of its scheme. */
export function hasHost(base: string, address: string): boolean {
  const defaultPort = base.startsWith("https:") ? ":443" : ":80";
  return [base, base + defaultPort].some((url) => url.endsWith("://" + address));
}

/** What a client knows about one node. */
export class Node extends Endpoint {
  window?: number; // ms for which it keeps idempotency keys; 0: not reported; undefined: not yet requested
  clockOffset?: number; // a lower bound on its time minus now(); Date has whole seconds
  #inFlight = 0;
  #spareConnections = 0; // how many more than one fetch may keep open to it

  constructor(readonly base: string, readonly configured = false) {
    super(Math.random());
  }

  /** Records which member it is, for a client at the given location. */
  describe(member: Member | undefined, { zone, region }: Location): void {
    this.name = member?.address ?? "";
    this.shard = member?.["shard-id"] ?? "";
    this.otherRegion = Boolean(region) && member?.region !== region;
    this.otherZone = this.otherRegion || (Boolean(zone) && member?.zone !== zone);
  }

  /** Counts a request as in flight until it has a response. */
  async track(request: Promise<Response>): Promise<Response> {
    // Requests after a refusal do not count, or concurrent calls would keep each other resending forever.
    if (!this.lacksQuorum(now(), "")) this.#spareConnections = Math.max(this.#spareConnections, this.#inFlight);
    this.#inFlight++;
    try {
      return await request;
    } finally {
      this.#inFlight--;
    }
  }

  /** Records that a refusal has closed a connection, and reports whether older ones to a load balancer may remain. */
  dropConnection(): boolean {
    if (!this.indirect || this.#spareConnections === 0) return false;
    this.#spareConnections--;
    return true;
  }

  /** Records the node's time if a response has it. */
  recordClock(response: Response): void {
    const date = Date.parse(response.headers.get("Date") ?? "");
    if (date) this.clockOffset = date - now();
  }

  /** Records that a discovery, which began at the given time, has just got its status. */
  recordLatency(began: number): void {
    this.latency = now() - began;
  }

  /** Records the response to a status request. A rejection does not override a known status. */
  recordStatus(code: number, status?: Status): void {
    if (code >= 500) this.markDown(); // a node always has a status, so a proxy has failed to reach it
    if (status?.address) this.indirect = !hasHost(this.base, status.address);
    if (!status?.address && (this.window !== undefined || code >= 500)) return;
    this.window = 1000 * (status?.["repeat-window-seconds"] ?? 0);
  }
}
