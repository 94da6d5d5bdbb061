import { hasCode, StoreError } from "./errors.js";
import { pathOf } from "./escape.js";
import type { Lease } from "./lease.js";
import { MAX_BACKOFF, MIN_BACKOFF } from "./policy.js";
import { entryIn, isUntrusted, type Reply, type Request } from "./request.js";
import { Scope, sleep } from "./time.js";

const LEAVE_TIMEOUT = 250; // a waiter that fails to leave is soon skipped anyway

/** A place in the queue for a lease. The wait ends when `signal` aborts. */
export class LeaseWaiter {
  #ticket = "";

  constructor(
    private readonly call: (request: Request, signal: AbortSignal) => Promise<Reply>,
    private readonly key: string,
    private readonly signal: AbortSignal,
    private readonly callerSignal = new AbortController().signal,
  ) {}

  /** Calls `tryAcquire` at each turn, and once when the wait ends if the caller has no place in the queue. */
  async acquire(tryAcquire: () => Promise<Lease>, repeatable: boolean): Promise<Lease> {
    try {
      return await this.#takeTurns(tryAcquire, repeatable);
    } catch (error) {
      const scope = new Scope(undefined, LEAVE_TIMEOUT);
      if (this.#ticket) await this.#send("POST", { leave: this.#ticket }, scope.signal).catch(() => undefined);
      scope.end();
      throw error;
    }
  }

  async #takeTurns(tryAcquire: () => Promise<Lease>, repeatable: boolean): Promise<Lease> {
    for (let backoff = MIN_BACKOFF; ; ) {
      try {
        await this.#awaitTurn();
        return await tryAcquire();
      } catch (error) {
        if (this.signal.aborted) throw error;
        if (hasCode(error, "not-met") && error.key === this.key) continue;
        if (!hasCode(error, "unavailable", "unknown") || isUntrusted(error.cause)) throw error;
        if (error.code === "unknown" && !repeatable) throw error;
        await sleep(backoff, this.signal);
        backoff = Math.min(2 * backoff, MAX_BACKOFF);
      }
    }
  }

  async #awaitTurn(): Promise<void> {
    try {
      for (let ready = false; !ready; ) ready = await this.#poll();
    } catch (error) {
      if (!this.signal.aborted) throw error;
      if (!this.#ticket) return;
      // A last attempt could overtake the waiters ahead.
      const timedOut = new StoreError("not-met", "the wait for the lease timed out", this.key);
      timedOut.current = entryIn(await this.#send("GET", undefined, this.callerSignal), this.key);
      throw timedOut;
    }
  }

  /** Waits for up to a second, and reports whether it is the caller's turn. */
  async #poll(): Promise<boolean> {
    const { fields } = await this.#send("POST", { wait: this.#ticket });
    this.#ticket = fields?.ticket ?? "";
    return fields?.ready !== false;
  }

  #send(method: Request["method"], fields?: object, signal = this.signal): Promise<Reply> {
    const { key } = this;
    return this.call({ method, key, path: pathOf(key), body: JSON.stringify(fields), longPoll: true }, signal);
  }
}
