import type { Change } from "./change.js";
import type { StoreError } from "./errors.js";

/**
 * What a call guarantees, and what it needs.
 *
 * - "strong": every write is a command, which a quorum commits, and every read is linearizable. Without a quorum, a
 *   call fails. "default" is another name for it.
 * - "available": calls are causal, and need only the nearest replica. A causal write can be lost with that replica's
 *   disk, and of two concurrent writes of a key, one wins. It has no idempotency key, so it is not retried after an
 *   unknown outcome. A write is still a command if it has a condition, a bound, its own `id` or `quorum`, or if its key
 *   is guarded.
 */
export type Consistency = "strong" | "default" | "available";

export interface Config {
  /** The consistency of calls that do not set their own. The default is "strong". */
  consistency?: Consistency;
  /** The client's secret for a secured cluster. */
  secret?: string;
  /** The timeout of a call, including its retries. The default is 30,000. */
  timeoutMs?: number;
  /** If `false`, the client uses only the given nodes. */
  discover?: boolean;
  /** The client's region, named as in the nodes' setting `REGION`. It prefers the nodes there to all others. */
  region?: string;
  /** The client's zone, named as in the nodes' setting `ZONE`. Among the replicas of a key, it prefers those there. */
  zone?: string;
  /** Replaces the global `fetch`, for example to trust another CA. */
  fetch?: typeof fetch;
}

export interface CallOptions {
  /**
   * Aborts the call, which then fails with "unknown" if a write is in flight, and otherwise with
   * "unavailable".
   */
  signal?: AbortSignal;
  /** Overrides the client's consistency. A watch is always causal. */
  consistency?: Consistency;
}

export interface WatchOptions extends CallOptions {
  /**
   * Resumes an earlier watch of the same prefix or keys: the steps have only the later changes. If the position is too
   * old, damaged or from another watch, the first step has all entries instead.
   */
  position?: string;
  /**
   * Called with the reason once the watch has not been up to date with a quorum for 5 s, and with `undefined` when it
   * has recovered. The watch continues meanwhile.
   */
  onStall?: (stall?: StoreError) => unknown;
}

export interface ListOptions extends CallOptions {
  /** Lists only the keys after this one, in byte order. To continue a listing in reverse, use `end`. */
  after?: string;
  /** Lists only the keys before this one, in byte order. */
  end?: string;
  /** Lists at most this many keys, over all pages. */
  limit?: number;
  /** Lists the keys in descending order. */
  reverse?: boolean;
}

export interface DirectoryOptions extends ListOptions {
  /**
   * Keys that contain the delimiter after the prefix are replaced by their child prefix, which ends with the delimiter,
   * and counts as one item.
   */
  delimiter?: string;
}

export interface WriteOptions extends CallOptions {
  /** How many replicas must have the write on disk before the call returns. */
  replicas?: "local" | "majority" | "all";
  /**
   * The idempotency key. By default each command has a random one, and is retried until its outcome is
   * known. Set your own so that a later call with the same id receives the original response. With
   * `false`, a write that may have been applied is never retried.
   */
  id?: string | boolean;
  /** If `true`, the write is a command even with the consistency "available". */
  quorum?: boolean;
}

export interface DeleteOptions extends WriteOptions {
  /** The ETag of an entry. The write fails with "not-met" unless the key still has that value. */
  ifMatch?: string;
  /** The revision of an entry. The write fails with "not-met" unless the key still has it. */
  ifRevision?: string;
}

export interface SetOptions extends WriteOptions {
  /** The counter or set expires this many seconds after the first change with a `ttl`. Its changes need a quorum. */
  ttl?: number;
  /** Restarts the `ttl`. */
  refresh?: boolean;
}

export interface AddOptions extends SetOptions {
  /** The write fails with "not-met" if the sum would be below `min` or above `max`. */
  min?: number;
  max?: number;
}

export interface LeaseOptions extends CallOptions {
  /** The lease expires this many seconds after its last renewal, rounded up. */
  ttl: number;
  /**
   * Applied in the same transaction, so the lease is acquired only if their conditions hold. Once they are committed,
   * the lease is returned even if it has already ended.
   */
  changes?: readonly Change[];
}

export interface UpdateOptions extends CallOptions {
  /** The key expires after this many seconds, rounded up. */
  ttl?: number;
  /** The key keeps its expiry time, and `ttl` applies only if it has none. Needs a quorum. */
  keepTtl?: boolean;
}

export interface PutOptions extends DeleteOptions, UpdateOptions {
  /** The write fails with "not-met" if the key exists. */
  ifAbsent?: boolean;
}
