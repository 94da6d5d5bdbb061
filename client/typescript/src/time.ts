/** Milliseconds on a clock that nobody sets. */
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

/** Waits for some milliseconds, or until the signal aborts. */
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

/** A signal that aborts with its parent, after a time, or by `end`, which its owner has to call. */
export class Scope {
  readonly #controller = new AbortController();
  readonly signal = this.#controller.signal;
  timedOut = false;
  #cancel?: () => void;
  readonly #follow = () => this.end(this.parent?.reason);

  constructor(private readonly parent?: AbortSignal, ms?: number) {
    parent?.addEventListener("abort", this.#follow);
    this.limit(ms);
    if (parent?.aborted) this.#follow();
  }

  /** Sets the time anew; without one there is no limit. */
  limit(ms?: number): void {
    this.#cancel?.();
    if (ms === undefined) return;
    this.#cancel = after(ms, () => {
      this.timedOut = true;
      this.end(new Error("timed out"));
    });
  }

  end(reason?: unknown): void {
    this.limit();
    this.parent?.removeEventListener("abort", this.#follow);
    this.#controller.abort(reason);
  }
}
