import type { CallOptions } from "./call.js";
import type { Change, Result } from "./change.js";
import { hasCode, StoreError } from "./errors.js";
import { now, Scope, sleep } from "./time.js";

const RENEW_AFTER = 1 / 3; // fraction of the ttl
const SAFE_FRACTION = 0.95; // fraction of the ttl; the rest allows for clock differences

/** The part of `Store` that a lease uses. */
export interface LeaseStore {
  write(changes: readonly Change[], options?: CallOptions): Promise<Result[]>;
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
    private readonly store: LeaseStore,
    private readonly renewer: LeaseStore,
    readonly key: string,
    private readonly value: unknown,
    private readonly ttl: number,
    private since: number, // the ttl cannot have started earlier
  ) {
    this.number = (value as { number: number }).number;
    this.holding = { key, ifLease: this.number };
  }

  static async take(
    store: LeaseStore, renewer: LeaseStore, key: string, holder: unknown, ttl: number, signal?: AbortSignal,
    changes: readonly Change[] = [],
  ): Promise<Lease> {
    const since = now();
    const [result] = await store.write([{ key, lease: holder, ttl }, ...changes], { signal });
    const lease = new Lease(store, renewer, key, result?.value, ttl, since);
    if (lease.#remaining(SAFE_FRACTION - RENEW_AFTER) === 0) { // most of the ttl has passed
      await lease.#renew(signal).catch((error: unknown) => {
        if (changes.length === 0) throw error;
        lease.#scope.end(error); // the changes are committed, and an error would make the caller repeat them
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
      await this.store.write([{ ...this.holding, delete: true }, ...changes], { signal });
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
    await this.renewer.write([{ ...this.holding, value: this.value, ttl: this.ttl }], { signal });
    this.since = since;
  }

  #remaining(share: number): number {
    return Math.max(this.since + share * this.ttl * 1000 - now(), 0);
  }
}
