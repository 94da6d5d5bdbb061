import type { Change } from "./change.js";
import { StoreError } from "./errors.js";
import type { CallOptions, Store } from "./store.js";
import { now, Scope, sleep } from "./time.js";

const RENEW_AFTER = 1 / 3; // of the time to live
const TRUSTED = 0.95; // of the time to live; the rest is for clocks that differ

/** A key that this program holds. Its renewal keeps Node running until it ends. */
export class Lease {
  /** Is greater than that of each earlier holder. */
  readonly number: number;
  /** Beside other changes, it lets their write fail with "not-met" unless the lease lasts. */
  readonly holding: Change;
  readonly #life = new Scope();
  /** Aborts when the lease is released or lost, or may have expired. */
  readonly signal = this.#life.signal;
  readonly #own: Store; // a renewal must not wait for what the holder has seen

  private constructor(
    private readonly store: Store,
    readonly key: string,
    private readonly value: unknown,
    private readonly ttl: number,
    private since: number, // the time to live began no earlier
  ) {
    this.number = (value as { number: number }).number;
    this.holding = { key, ifLease: this.number };
    this.#own = store.session();
  }

  static async take(store: Store, key: string, holder: unknown, ttl: number, signal?: AbortSignal): Promise<Lease> {
    const since = now();
    const [result] = await store.write([{ key, lease: holder, ttl }], { signal });
    const lease = new Lease(store, key, result?.value, ttl, since);
    if (lease.#left(TRUSTED - RENEW_AFTER) === 0) await lease.#renew(signal); // the answer took most of its time
    void lease.#keep();
    return lease;
  }

  /** Ends the lease, and deletes its key unless that is another's. */
  async release({ signal }: CallOptions = {}): Promise<void> {
    this.#life.end(new Error("the lease is released"));
    try {
      await this.store.write([{ ...this.holding, delete: true }], { signal });
    } catch (error) {
      if (!(error instanceof StoreError && error.code === "not-met")) throw error;
    }
  }

  async #keep(): Promise<void> {
    while (!this.signal.aborted) {
      this.#life.limit(this.#left(TRUSTED));
      await sleep(this.#left(RENEW_AFTER), this.signal);
      await this.#renew(this.signal).catch((error: StoreError) => {
        if (error.code !== "unavailable" && error.code !== "unknown") this.#life.end(error);
      });
    }
  }

  async #renew(signal?: AbortSignal): Promise<void> {
    const since = now();
    await this.#own.write([{ ...this.holding, value: this.value, ttl: this.ttl }], { signal });
    this.since = since;
  }

  #left(share: number): number {
    return Math.max(this.since + share * this.ttl * 1000 - now(), 0);
  }
}
