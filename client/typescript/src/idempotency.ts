import { ATTEMPT_LIFETIME, CLEANUP_TIMEOUT, DEADLINE_HEADER, recordLifetime } from "./deadlines.js";
import { CLUSTER_HEADER } from "./identity.js";
import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import { usesQuorum, type Reply, type Request } from "./request.js";
import { slotOf } from "./slot.js";
import { GENERATED_PREFIX, GENERATED_WINDOW, type Stream } from "./streams.js";
import { now } from "./time.js";

const MAX_WRITE_DELAY = 2000; // a write that is in transit for more ms must not be applied
const SETTLE_TIME = 1000; // a write that a node has forwarded is applied within this time, or never
const QUORUM_LOSS_TIMEOUT = 10_000; // retries stop after the quorum has been missing for this long

/** Tracks the attempts of one write: their parameters, whether it may have been applied, and when retries stop. */
export class RetryState {
  maybeApplied = false; // an earlier attempt may have been applied
  settledAt = -Infinity; // after this time, no earlier attempt can still be applied
  upload = 0; // the time allowed for the last attempt's body, in addition to MAX_WRITE_DELAY
  readonly #size: number; // of the body, in bytes
  #id: string;
  #attemptLifetime = ATTEMPT_LIFETIME;
  #stream?: Stream; // the source of a generated idempotency key; an attempt takes it, once the time is known
  #window = 0; // how long the last attempt's idempotency key is kept; 0 if it had none
  #cluster = ""; // of the last attempt; it is fixed once maybeApplied is set
  #sent = 0; // when the last attempt was sent
  #wallSent = 0;
  #deadline = Infinity; // by the monotonic clock
  #wallDeadline = Infinity; // the same by the wall clock, which also runs while the machine is suspended
  #noQuorumSince = Infinity; // since when every round of retries has found no quorum
  #missedQuorum = false; // the current round has found none

  constructor(private readonly nodes: Nodes, private readonly request: Request) {
    this.#size = new TextEncoder().encode(request.body).length;
    this.#id = typeof request.id === "string" ? request.id : "";
  }

  /** Generates the idempotency key, for a call that ends in `timeout` ms. */
  #takeStream(timeout: number): void {
    const { key, smallestKey = key, smallestCounter = smallestKey, onUnknown } = this.request;
    const { time } = this.nodes.clock;
    const keep = recordLifetime(timeout + (onUnknown ? CLEANUP_TIMEOUT : 0));
    this.#stream = this.nodes.streams.take(slotOf(time === 0 ? smallestKey : smallestCounter), time, keep);
    this.#id = this.#stream.nextKey();
  }

  /** Turns a late attempt into a rejection. Unlike the node, the call knows if an earlier one may have been applied. */
  handleLateAttempt(reply: Reply): Reply {
    if (!this.#stream) return reply;
    this.#attemptLifetime += ATTEMPT_LIFETIME;
    if (!this.maybeApplied) this.discardStream(); // it may have ended
    else if (this.nodes.clock.time >= this.#stream.end) this.#deadline = now();
    return { ...reply, code: "unavailable", reason: "the write reached its shard after its deadline" };
  }

  /** Reports whether a reply rejects the write because a copy of this process is ahead on its stream. */
  isOvertaken({ status }: Reply): boolean {
    return status === 422 && this.#stream !== undefined;
  }

  /** Moves an overtaken write to a new stream, unless it may have been applied. Reports whether to resend it. */
  leaveSharedStream(reply: Reply): boolean {
    if (!this.isOvertaken(reply) || !this.#stream?.mayBeShared) return false;
    this.nodes.streams.removeAll(); // the copy has those too
    if (this.maybeApplied) return false;
    this.discardStream();
    return true;
  }

  discardStream(): void {
    this.#stream = undefined;
  }

  /** The monotonic time at which retries stop. */
  get deadline(): number {
    return Math.min(this.#deadline, now() + this.#wallDeadline - Date.now());
  }

  /** Ends the call. Unless its result is `definite`, the cluster must keep its record, so the stream is not reused. */
  end(definite: boolean): void {
    if (definite && this.#stream) this.nodes.streams.put(this.#stream);
    const left = this.deadline - now();
    if (!definite && this.maybeApplied && left > 0) this.request.onUnknown?.(this.#id, left);
  }

  /** Whether the last attempt had an idempotency key. */
  get keyed(): boolean {
    return this.#window > 0;
  }

  /** Whether the client has left the cluster that may have applied the write. No other knows the outcome. */
  get clusterWasReplaced(): boolean {
    return this.maybeApplied && this.#cluster !== "" && this.#cluster !== this.nodes.identity.cluster;
  }

  /** The deadline of the last attempt. The node's clock is known only to a second. */
  get #latestArrival(): number {
    return this.#sent + 1000 + MAX_WRITE_DELAY + this.upload;
  }

  /** Returns why the write must not be sent to `node`, or "" if it may be. */
  skipReason(node: Node): string {
    const idRequired = this.maybeApplied || typeof this.request.id === "string"; // the cluster may already know it
    if (idRequired && !(this.#id && node.window)) {
      return "the node reports no idempotency window; check that /sequitur/nodes is reachable";
    }
    return "";
  }

  /** Returns the path and the extra headers of the next attempt. */
  attempt(node: Node, callDeadline: number): [string, Record<string, string>] {
    const { path, id, replicas } = this.request;
    const command = usesQuorum(this.request);
    this.#sent = now();
    this.#wallSent = Date.now();
    if (command && id === true && !this.#stream) this.#takeStream(callDeadline - this.#sent);
    this.#window = this.#id ? node.window ?? 0 : 0;
    if (this.#id.startsWith(GENERATED_PREFIX)) this.#window = Math.min(this.#window, GENERATED_WINDOW);
    const timeout = Math.min(callDeadline, this.deadline) - this.#sent;
    this.upload = this.nodes.uploads.allowance(this.#size, timeout - 1000 - MAX_WRITE_DELAY - SETTLE_TIME);
    const query = new URLSearchParams(replicas ? { w: replicas } : {});
    if (command || replicas) query.set("quorum", String(command)); // any w but 1 would make a POST a command
    else query.set("w", "1");
    if (node.clockOffset !== undefined) {
      query.set("until", new Date(this.#latestArrival + node.clockOffset).toISOString());
    }
    if (!this.maybeApplied || !this.#cluster) this.#cluster = this.nodes.identity.cluster;
    const headers: Record<string, string> = { [CLUSTER_HEADER]: this.#cluster };
    if (this.#window) headers["Idempotency-Key"] = this.#id;
    if (this.#window && this.#stream?.end) {
      const deadline = this.nodes.clock.nextDeadline(this.#stream, this.#attemptLifetime + this.upload);
      headers[DEADLINE_HEADER] = String(deadline);
    }
    return [`${path}?${query}`, headers];
  }

  recordUpload(succeeded: boolean): void {
    this.nodes.uploads.record(this.#size, now() - this.#sent, succeeded);
  }

  /** Records an attempt that ended as unavailable or unknown. */
  recordFailure({ code, fields }: Reply): void {
    if (code === "unknown") {
      this.settledAt = Math.max(now(), fields ? 0 : this.#latestArrival) + SETTLE_TIME;
      // Without a key, this rules out any retry. The rest of the window allows for one that waits in the cluster.
      const limit = this.#sent + this.#window / 2;
      this.#deadline = Math.min(this.#deadline, limit);
      this.#wallDeadline = Math.min(this.#wallDeadline, this.#wallSent + limit - this.#sent);
      this.maybeApplied = true;
    } else if (this.maybeApplied && fields?.needs === "quorum") {
      this.#missedQuorum = true;
      this.#noQuorumSince = Math.min(this.#noQuorumSince, now());
    } else if (fields) {
      this.#noQuorumSince = Infinity;
    }
  }

  /** Records the end of a round. Only refusals show that the quorum is missing; silence does not. */
  endRound(): void {
    if (!this.#missedQuorum) this.#noQuorumSince = Infinity;
    this.#missedQuorum = false;
  }

  /** Reports whether the nodes have reported a missing quorum for too long. */
  shouldGiveUp(): boolean {
    return now() - this.#noQuorumSince > QUORUM_LOSS_TIMEOUT;
  }
}
