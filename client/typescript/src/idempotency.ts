import type { Node, Nodes } from "./nodes.js";
import type { Reply, Request } from "./request.js";
import { now } from "./time.js";

const MAX_WRITE_DELAY = 2000; // a write that is in transit for more ms must not be applied
const SETTLE_TIME = 1000; // a write that a node has forwarded is applied within this time, or never
const SINGLE_REPLICA_WINDOW = 60_000; // the longest that the idempotency key of a write with w=1 is kept
const GENERATED_PREFIX = "sequitur-auto-"; // marks a random idempotency key
const GENERATED_WINDOW = 300_000; // the longest that a key with that prefix is kept
const QUORUM_LOSS_TIMEOUT = 10_000; // retries stop after the quorum has been missing for this long
const MIXED_VERSION_PERIOD = 5000; // how long writes omit idempotency keys after an old member was reported

function randomId(): string {
  const words = new Uint32Array(4).map(() => Math.random() * 2 ** 32); // Node 18 has no global crypto
  return GENERATED_PREFIX + (globalThis.crypto?.getRandomValues(words) ?? words).join("-");
}

/** Tracks the attempts of one write: which of them carry its idempotency key, and when retries stop. */
export class RetryState {
  maybeApplied = false; // an earlier attempt may have been applied
  deadline = Infinity; // retries stop at this time
  settledAt = -Infinity; // after this time, no earlier attempt can still be applied
  singleReplica = false; // the last attempt had an idempotency key, but needed no quorum
  upload = 0; // the time allowed for the last attempt's body, in addition to MAX_WRITE_DELAY
  readonly #size: number; // of the body, in bytes
  #id: string;
  #window = 0; // how long the last attempt's idempotency key is kept; 0 if it had none
  #sent = 0; // when the last attempt was sent
  #quorumSeenAt = Infinity; // when a quorum last seemed available, once maybeApplied is set

  constructor(private readonly nodes: Nodes, private readonly request: Request) {
    this.#size = new TextEncoder().encode(request.body).length;
    this.#id = request.id === true ? randomId() : request.id || "";
  }

  /** Whether the cluster may already know the idempotency key, from an attempt or from the caller. */
  get #idRequired(): boolean {
    return this.maybeApplied || typeof this.request.id === "string";
  }

  /** The deadline of the last attempt. The node's clock is known only to a second. */
  get #latestArrival(): number {
    return this.#sent + 1000 + MAX_WRITE_DELAY + this.upload;
  }

  /** Returns why the write must not be sent to `node`, or "" if it may be. */
  skipReason(node: Node): string {
    if (node.oldRelease && (this.#idRequired || this.request.method === "POST" || this.request.quorum)) {
      return "the node runs a release before 0.4.0, which does not support this write; upgrade the node";
    }
    if (this.#idRequired && !(this.#id && node.window)) {
      return "the node reports no idempotency window; check that /sequitur/nodes is reachable";
    }
    return "";
  }

  /** Returns the path and the extra headers of the next attempt. */
  attempt(node: Node, callDeadline: number): [string, Record<string, string>] {
    const { method, path, needsQuorum, quorum, replicas } = this.request;
    this.#sent = now();
    const simple = method !== "POST" && !this.#idRequired && !quorum;
    const omitId = !this.#id || (simple && this.#sent < this.nodes.mixedUntil);
    this.#window = omitId ? 0 : node.window ?? 0;
    if (this.#id.startsWith(GENERATED_PREFIX)) this.#window = Math.min(this.#window, GENERATED_WINDOW);
    const timeout = Math.min(callDeadline, this.deadline) - this.#sent;
    this.upload = this.nodes.uploads.allowance(this.#size, timeout - 1000 - MAX_WRITE_DELAY - SETTLE_TIME);
    this.singleReplica = simple && this.#window > 0 && !needsQuorum && (!replicas || replicas === "local");
    const query = new URLSearchParams(replicas ? { w: replicas } : this.singleReplica ? { w: "1" } : {});
    // With w=local, a generated idempotency key does not imply a quorum.
    if (quorum || (replicas === "local" && this.#window > 0 && !this.singleReplica)) query.set("quorum", "true");
    if (node.clockOffset !== undefined) {
      query.set("until", new Date(this.#latestArrival + node.clockOffset).toISOString());
    }
    return [`${path}?${query}`, this.#window ? { "Idempotency-Key": this.#id } : {}];
  }

  /** Reports whether the write was rejected only for its idempotency key, and can be resent without it. */
  retryWithoutId({ fields }: Reply): boolean {
    if (!this.#window || this.#idRequired || this.request.quorum) return false;
    if (fields?.needs === "release" && this.request.method !== "POST") this.nodes.mixedUntil = now() + MIXED_VERSION_PERIOD;
    else if (fields?.needs === "quorum" && !this.request.needsQuorum) this.#id = "";
    else return false;
    return true;
  }

  recordUpload(succeeded: boolean): void {
    this.nodes.uploads.record(this.#size, now() - this.#sent, succeeded);
  }

  /** Records an attempt that ended as unavailable or unknown. */
  recordFailure({ code, fields }: Reply): void {
    if (code === "unknown") {
      const arrived = fields && !this.singleReplica;
      this.settledAt = Math.max(now(), arrived ? 0 : this.#latestArrival) + SETTLE_TIME;
      // The other half of the window allows for a retry that waits in the cluster.
      const window = this.singleReplica ? Math.min(this.#window, SINGLE_REPLICA_WINDOW) : this.#window;
      this.deadline = Math.min(this.deadline, this.#sent + window / 2);
      this.#quorumSeenAt = Math.min(this.#quorumSeenAt, now());
      this.maybeApplied = true;
    } else if (this.maybeApplied && fields && fields.needs !== "quorum") {
      this.#quorumSeenAt = now();
    }
  }

  /** Reports whether all nodes have been unresponsive or without a quorum for too long. */
  shouldGiveUp(): boolean {
    return now() - this.#quorumSeenAt > QUORUM_LOSS_TIMEOUT;
  }
}
