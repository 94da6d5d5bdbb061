/** Returns the time in milliseconds on a monotonic clock. */
export const now = (): number => performance.now();

const LONGEST_TIMER = 2 ** 31 - 1; // ms; a longer one fires at once

/** Calls `act` after any number of milliseconds, and returns a function that cancels the call. */
function after(ms: number, act: () => void): () => void {
  let timer: ReturnType<typeof setTimeout>;
  const wait = (left: number) => {
    timer = left > LONGEST_TIMER ? setTimeout(() => wait(left - LONGEST_TIMER), LONGEST_TIMER) : setTimeout(act, left);
  };
  wait(ms);
  return () => clearTimeout(timer);
}

/** Waits for `ms` milliseconds, or until the signal aborts. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const wake = () => {
      cancel();
      signal?.removeEventListener("abort", wake);
      resolve();
    };
    const cancel = after(ms, wake);
    signal?.addEventListener("abort", wake);
  });
}

/**
 * A cancellation scope. Its signal aborts with the parent signal, after a timeout, or when `end` is
 * called. The owner must call `end` to release the timer and the listener.
 */
export class Scope {
  readonly #controller = new AbortController();
  readonly signal = this.#controller.signal;
  #cancel?: () => void;
  readonly #follow = () => this.end(this.parent?.reason);

  constructor(private readonly parent?: AbortSignal, ms?: number) {
    parent?.addEventListener("abort", this.#follow);
    this.limit(ms);
    if (parent?.aborted) this.#follow();
  }

  /** Restarts the timeout. Without `ms`, it removes the timeout. */
  limit(ms?: number): void {
    this.#cancel?.();
    if (ms === undefined) return;
    this.#cancel = after(ms, () => this.end(new Error("timed out")));
  }

  end(reason?: unknown): void {
    this.limit();
    this.parent?.removeEventListener("abort", this.#follow);
    this.#controller.abort(reason);
  }
}

/**
 * Rejects when `signal` aborts, even if `promise` stays pending. In Node 18, a garbage collection can detach a
 * `fetch` from its signal, and the request would then wait forever for a node that hangs.
 */
export function abortable<T>(promise: Promise<T>, signal?: AbortSignal | null): Promise<T> {
  if (!signal) return promise;
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason);
    signal.addEventListener("abort", abort);
    if (signal.aborted) abort();
    promise.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}
