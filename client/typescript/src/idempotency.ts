import { NO_TAG } from "./change.js";
import { ATTEMPT_LIFETIME, CLEANUP_TIMEOUT, DEADLINE_HEADER, recordLifetime } from "./deadlines.js";
import { CLUSTER_HEADER } from "./identity.js";
import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import { isWrite, type Reply, type Request } from "./request.js";
import { slotOf } from "./slot.js";
import { GENERATED_PREFIX, GENERATED_WINDOW, type Stream } from "./streams.js";
import { now } from "./time.js";

const MAX_WRITE_DELAY = 2000; // a write that is in transit for more ms must not be applied
const SETTLE_TIME = 1000; // a write that a node has forwarded is applied within this time, or never
const SINGLE_REPLICA_WINDOW = 60_000; // the longest that the idempotency key of a write with w=1 is kept
const QUORUM_LOSS_TIMEOUT = 10_000; // retries stop after the quorum has been missing for this long

/** Tracks the attempts of one write: which are commands, which carry its idempotency key, and when retries stop. */
export class RetryState {
  maybeApplied = false; // an earlier attempt may have been applied
  settledAt = -Infinity; // after this time, no earlier attempt can still be applied
  singleReplica = false; // the last attempt had an idempotency key, but needed no quorum
  fallingBack = false; // no reachable node has a quorum, so the next attempt is plain
  fellBack = false; // the last attempt was plain, because a command had turned out to be impossible
  upload = 0; // the time allowed for the last attempt's body, in addition to MAX_WRITE_DELAY
  readonly #size: number; // of the body, in bytes
  #id: string;
  #attemptLifetime = ATTEMPT_LIFETIME;
  #stream?: Stream; // the source of a generated idempotency key; an attempt takes it, once the time is known
  #window = 0; // how long the last attempt's idempotency key is kept; 0 if it had none
  #addedQuorum = false; // the last attempt had quorum=true, to make it a command without an idempotency key
  #commandRejected = false; // a node has had no quorum for the idempotency key that made the write a command
  #plainUnknown = false; // a plain attempt may have been applied
  #mustProbe = false; // a node has reported an unknown outcome for a put or delete without an idempotency key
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

  /** Whether the cluster may already know the idempotency key, from an attempt or from the caller. */
  get #idRequired(): boolean {
    return this.maybeApplied || typeof this.request.id === "string";
  }

  /** Whether the write is sent as a command, although it needs no quorum. */
  get #prefersCommand(): boolean {
    const { consistency, needsQuorum, quorum, id, plain, key } = this.request;
    if (consistency !== "default" || needsQuorum || quorum || typeof id === "string" || plain) return false;
    return isWrite(this.request) && !this.#commandRejected && !this.nodes.spansRegions(key);
  }

  /**
   * Whether the write may become plain once no node has a quorum. After an unknown outcome, only an unconditional put
   * or delete may, because it would not have needed the quorum that has just been lost.
   */
  get mayFallBack(): boolean {
    return this.#prefersCommand && (!this.maybeApplied || this.#fallsBackAfterUnknown);
  }

  get #fallsBackAfterUnknown(): boolean {
    return this.request.method !== "POST" && !this.request.replicas && !this.#plainUnknown;
  }

  /**
   * Whether attempts only find out if there is a quorum. They have a condition that never holds, because a repeated
   * command without an idempotency key could be applied twice.
   */
  get probing(): boolean {
    return this.#mustProbe && !this.fallingBack;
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
    if (this.#idRequired && !this.#mustProbe && !(this.#id && node.window)) {
      return "the node reports no idempotency window; check that /sequitur/nodes is reachable";
    }
    return "";
  }

  /** Returns the path and the extra headers of the next attempt. */
  attempt(node: Node, callDeadline: number): [string, Record<string, string>] {
    const { method, path, needsQuorum, quorum, replicas } = this.request;
    this.#sent = now();
    this.#wallSent = Date.now();
    if (this.request.id === true && !this.#stream) this.#takeStream(callDeadline - this.#sent);
    const simple = method !== "POST" && !quorum && (!this.#idRequired || this.fallingBack);
    const command = this.#prefersCommand && !this.fallingBack;
    const plainWithId = simple && !command && !needsQuorum && (!replicas || replicas === "local");
    const omitId = !this.#id || this.#mustProbe || (this.fallingBack && !plainWithId);
    this.#window = omitId ? 0 : node.window ?? 0;
    if (this.#id.startsWith(GENERATED_PREFIX)) this.#window = Math.min(this.#window, GENERATED_WINDOW);
    const timeout = Math.min(callDeadline, this.deadline) - this.#sent;
    this.upload = this.nodes.uploads.allowance(this.#size, timeout - 1000 - MAX_WRITE_DELAY - SETTLE_TIME);
    this.singleReplica = plainWithId && this.#window > 0;
    this.#addedQuorum = command && this.#window === 0;
    const isCommand = this.#addedQuorum || (command && this.#window > 0);
    this.fellBack = this.#commandRejected || (this.#prefersCommand && !isCommand);
    const query = new URLSearchParams(replicas ? { w: replicas } : this.singleReplica ? { w: "1" } : {});
    // With w=local, a generated idempotency key does not imply a quorum.
    const localCommand = replicas === "local" && this.#window > 0 && !this.singleReplica;
    if (quorum || this.#addedQuorum || localCommand) query.set("quorum", "true");
    if (node.clockOffset !== undefined) {
      query.set("until", new Date(this.#latestArrival + node.clockOffset).toISOString());
    }
    if (!this.maybeApplied || !this.#cluster) this.#cluster = this.nodes.identity.cluster;
    const headers: Record<string, string> = { [CLUSTER_HEADER]: this.#cluster };
    if (this.probing) headers["If-Match"] = NO_TAG;
    else if (this.#window) headers["Idempotency-Key"] = this.#id;
    if (this.#window && this.#stream?.end) {
      const deadline = this.nodes.clock.nextDeadline(this.#stream, this.#attemptLifetime + this.upload);
      headers[DEADLINE_HEADER] = String(deadline);
    }
    return [`${path}?${query}`, headers];
  }

  /** Reports whether the write needed a quorum only for its generated idempotency key, and is to be resent without. */
  retryWithoutId({ fields }: Reply): boolean {
    const { quorum, needsQuorum } = this.request;
    if (fields?.needs !== "quorum" || !this.keyed) return false;
    if (this.#idRequired || quorum || needsQuorum || this.#prefersCommand) return false;
    this.#commandRejected = true;
    this.#id = "";
    return true;
  }

  recordUpload(succeeded: boolean): void {
    this.nodes.uploads.record(this.#size, now() - this.#sent, succeeded);
  }

  /** Records an attempt that ended as unavailable or unknown. */
  recordFailure({ code, fields }: Reply): void {
    if (code === "unknown" && !this.probing) {
      const arrived = fields && !this.singleReplica;
      this.settledAt = Math.max(now(), arrived ? 0 : this.#latestArrival) + SETTLE_TIME;
      // The other half of the window allows for a retry that waits in the cluster.
      const window = this.singleReplica ? Math.min(this.#window, SINGLE_REPLICA_WINDOW) : this.#window;
      this.#mustProbe = this.#addedQuorum && fields !== undefined && this.#fallsBackAfterUnknown;
      const limit = this.#mustProbe ? now() + QUORUM_LOSS_TIMEOUT : this.#sent + window / 2;
      this.#deadline = Math.min(this.#deadline, limit);
      this.#wallDeadline = Math.min(this.#wallDeadline, this.#wallSent + limit - this.#sent);
      this.#plainUnknown ||= this.singleReplica || this.fellBack;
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
