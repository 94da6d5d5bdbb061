import type { Detour } from "./detour.js";
import { now } from "./time.js";

const FAILURE_PENALTY = 2000; // ms for which other nodes are preferred after a failure
const QUORUM_REPORT_AGE = 3000; // a report of a missing quorum is checked again after this time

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
  "multi-region-shards"?: string[]; // absent before release 0.6.0
  "min-release"?: string; // likewise
  nodes: Member[]; // those that are up; empty if the node is not serving
}

/** What a client knows about one node. */
export class Node {
  member?: Member; // undefined until it has been discovered
  status?: Status; // the latest that it has reported
  latency = Infinity; // measured in the last discovery
  avoidUntil = -Infinity; // other nodes are preferred until then
  unresponsive = false; // its last response did not arrive in time
  unreachable = false; // more than slow: a connection, a health check or a status request has failed
  lagging = false; // its last response said that it has long lacked writes of other replicas
  detour?: Detour | undefined; // set while it has no quorum of a shard that spans regions
  healthCheck?: Promise<unknown>; // the check that is in flight
  window?: number; // ms for which it keeps idempotency keys; 0: not reported; undefined: not yet requested
  oldRelease = false; // it runs a release before 0.4.0
  clockOffset?: number; // a lower bound on its time minus now(); Date has whole seconds
  readonly rank = Math.random(); // spreads clients over equally good nodes
  readonly #noQuorumAt = new Map<string, number>(); // when it last saw none, by shard; "" stands for an unknown one
  #quorumCheckedAt = -Infinity;
  #hasFailed = false; // since then

  constructor(readonly base: string, readonly configured = false) {}

  /** Whether its latest status shows a release before 0.6.0. */
  get before060(): boolean {
    return this.status !== undefined && this.status["min-release"] === undefined;
  }

  /** Records a response, and the node's time if the response has it. */
  recordContact(response: Response): void {
    const date = Date.parse(response.headers.get("Date") ?? "");
    if (date) this.clockOffset = date - now();
    this.unresponsive = this.unreachable = false;
    this.lagging = response.headers.has("Sequitur-Lagging");
  }

  /** Records the response to a status request. A rejection does not override a known status. */
  recordStatus(code: number, status?: Status): void {
    if (code >= 500) this.unreachable = true; // a node always has a status, so a proxy has failed to reach it
    if (!status?.address && this.window !== undefined) return;
    this.window = 1000 * (status?.["repeat-window-seconds"] ?? 0);
    this.oldRelease = Boolean(status?.cluster) && !this.window;
    if (Array.isArray(status?.nodes)) this.status = status;
  }

  /** Records a round-trip time, which is infinite if the node did not respond. */
  recordLatency(latency: number): void {
    this.latency = latency;
    if (latency === Infinity) this.unresponsive = this.unreachable = true;
  }

  /** Records a failed request. It was `silent` if it got no response, and `abandoned` if the client stopped waiting. */
  recordFailure(silent: boolean, abandoned = false): void {
    this.avoidUntil = now() + FAILURE_PENALTY;
    this.#hasFailed = true;
    this.unresponsive = silent;
    if (!abandoned) this.unreachable = silent;
  }

  /** Records whether the node sees a quorum of a shard, which is "" if unknown. */
  recordQuorum(shard: string, seen: boolean): void {
    if (seen) for (const id of [shard, ""]) this.#noQuorumAt.delete(id);
    else this.#noQuorumAt.set(shard, now());
  }

  /** Reports whether the node last saw no quorum of a shard, or of any shard if `shard` is "". */
  lacksQuorum(shard: string, recently = false): boolean {
    for (const [id, time] of this.#noQuorumAt) {
      if ((id === shard || !id || !shard) && !(recently && now() - time > QUORUM_REPORT_AGE)) return true;
    }
    return false;
  }

  /**
   * Asks the node in the background whether it has a quorum, after a failure or once its reports of none are old.
   * Calls cannot find that out: a partitioned node holds them while it waits for writes that they have seen elsewhere.
   */
  recheckQuorum(hasQuorum: () => Promise<boolean>): void {
    const due = !this.lacksQuorum("", true) && (this.lacksQuorum("") || this.#hasFailed);
    if (!due || this.unreachable || now() - this.#quorumCheckedAt < QUORUM_REPORT_AGE) return;
    this.#quorumCheckedAt = now();
    this.#hasFailed = false;
    void hasQuorum().then((has) => (has ? this.#noQuorumAt.clear() : this.recordQuorum("", false)));
  }
}
