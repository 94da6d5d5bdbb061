import { NO_TAG, type Change, type Result } from "./change.js";
import { CLEANUP_TIMEOUT } from "./deadlines.js";
import { hasCode, StoreError } from "./errors.js";
import type { CallOptions, WriteOptions } from "./options.js";
import type { Request } from "./request.js";
import { now, Scope, sleep } from "./time.js";

const RENEW_AFTER = 1 / 3; // fraction of the ttl
const SAFE_FRACTION = 0.95; // fraction of the ttl; the rest allows for clock differences
const FAILOVER_AFTER = 1 / 8; // fraction of the ttl; a node that has just been partitioned still passes probes
const MIN_FAILOVER = 250; // bounds of that time, in ms
const MAX_FAILOVER = 2000;

/** Runs a transaction, like `Store.write`. `timeoutMs` overrides the client's. */
export type Write = (
  changes: readonly Change[], options: WriteOptions, extra?: Pick<Request, "attemptTimeout" | "onUnknown">,
  timeoutMs?: number,
) => Promise<Result[]>;

/** The two sessions that a lease uses. */
export interface LeaseWriters {
  caller: Write;
  background: Write; // does not wait for the caller's causal dependencies, or for queued calls
}

/** A lock with a time to live, renewed in the background. Renewal keeps Node.js running until the lease ends. */
export class Lease {
  /** The fencing token, which is greater than that of every earlier holder. */
  readonly number: number;
  /** Add this change to a write to make it fail with "not-met" unless the lease is still held. */
  readonly holding: Change;
  #released = false; // the cluster has confirmed that the lease is no longer held
  readonly #scope = new Scope();
  /** Aborts when the lease is released or lost, or may have expired. */
  readonly signal = this.#scope.signal;

  private constructor(
    private readonly writers: LeaseWriters,
    readonly key: string,
    private readonly value: unknown,
    private readonly ttl: number,
    private since: number, // the ttl cannot have started earlier
  ) {
    this.number = numberOf(value);
    this.holding = { key, ifLease: this.number };
  }

  static async take(
    writers: LeaseWriters, key: string, holder: unknown, ttl: number, signal?: AbortSignal,
    changes: readonly Change[] = [],
  ): Promise<Lease> {
    const since = now();
    const acquisition = [{ key, lease: holder, ttl }, ...changes];
    const onUnknown = (id: string, ms: number) => {
      replay(writers.caller, acquisition, id, ttl, Math.min(ms, cleanupTime(ttl)))
        .then(([result]) => abandon(writers.background, key, numberOf(result?.value), ttl))
        .catch(() => undefined); // it was never acquired, or it expires by itself
    };
    const [result] = await writers.caller(acquisition, { signal }, { onUnknown });
    const lease = new Lease(writers, key, result?.value, ttl, since);
    if (lease.#remaining(SAFE_FRACTION - RENEW_AFTER) === 0) { // most of the ttl has passed
      await lease.#renew(signal).catch((error: unknown) => {
        lease.#scope.end(error);
        abandon(writers.background, key, lease.number, ttl);
        if (changes.length === 0) throw error; // otherwise an error would make the caller repeat committed changes
      });
    }
    void lease.#keepAlive();
    return lease;
  }

  /**
   * Ends the lease and deletes its key, unless another client holds it now.
   *
   * `changes` are applied in the same transaction. If the lease is no longer held, they are not, and the call fails
   * with "not-met" and the lease's key. If a change fails, the lease is released anyway.
   */
  async release(options: CallOptions & { changes?: readonly Change[] } = {}): Promise<void> {
    if (Array.isArray(options)) throw new StoreError("invalid", "pass changes as release({ changes })", this.key);
    const { changes = [] } = options;
    const signal = options.signal === this.signal ? undefined : options.signal; // that one is about to abort
    this.#scope.end(new Error("the lease was released"));
    if (this.#released && changes.length === 0) return;
    try {
      await this.writers.caller([{ ...this.holding, delete: true }, ...changes], { signal });
    } catch (error) {
      if (changes.length > 0 && hasCode(error, "not-met", "invalid", "denied")) {
        await this.release({ signal }).catch(() => undefined); // the key expires by itself
      }
      if (changes.length > 0 || !hasCode(error, "not-met")) throw error;
    }
    this.#released = true;
  }

  async #keepAlive(): Promise<void> {
    while (!this.signal.aborted) {
      this.#scope.limit(this.#remaining(SAFE_FRACTION));
      await sleep(this.#remaining(RENEW_AFTER), this.signal);
      await this.#renew(this.signal).catch((error: StoreError) => {
        if (error.code !== "unavailable" && error.code !== "unknown") this.#scope.end(error);
      });
    }
  }

  async #renew(signal?: AbortSignal): Promise<void> {
    const since = now();
    const { holding, value, ttl } = this;
    await this.writers.background([{ ...holding, value, ttl }], { signal }, failover(ttl));
    this.since = since;
  }

  #remaining(share: number): number {
    return Math.max(this.since + share * this.ttl * 1000 - now(), 0);
  }
}

const numberOf = (value: unknown) => (value as { number: number }).number;

const cleanupTime = (ttl: number) => Math.min(ttl * 1000, CLEANUP_TIMEOUT);

function failover(ttl: number): Pick<Request, "attemptTimeout"> {
  return { attemptTimeout: Math.min(Math.max(FAILOVER_AFTER * ttl * 1000, MIN_FAILOVER), MAX_FAILOVER) };
}

/**
 * Repeats an acquisition with an unknown outcome, for at most `ms`. Only that can tell whether the lease was acquired,
 * and with which fencing token, because holders need not be unique.
 */
async function replay(write: Write, acquisition: Change[], id: string, ttl: number, ms: number): Promise<Result[]> {
  const deadline = now() + ms;
  const send = (changes: Change[]) => write(changes, { id }, failover(ttl), Math.max(deadline - now(), 0));
  if (acquisition.length > 1) {
    // The repetition must not be what applies the caller's changes. So first use the idempotency key for a write that
    // always fails: it is "invalid" if the acquisition has used the key, and otherwise "not-met".
    await send(acquisition.map(failing)).catch((error: unknown) => {
      if (!hasCode(error, "invalid")) throw error;
    });
  }
  return send(acquisition);
}

/** Returns a change of the same key that fails. A counter stays one, since that decides where the record is kept. */
function failing({ key, add }: Change): Change {
  return typeof add === "number" ? { key, add: 1, ifMatch: NO_TAG } : { key, delete: true, ifMatch: NO_TAG };
}

/** Releases a lease that nobody will use, in the background. If that fails, the lease expires by itself. */
function abandon(write: Write, key: string, ifLease: number, ttl: number): void {
  write([{ key, ifLease, delete: true }], {}, failover(ttl), cleanupTime(ttl)).catch(() => undefined);
}
