/** Milliseconds on a clock that nobody sets. */
export const now = (): number => performance.now();

/** Waits for some milliseconds, or until the signal aborts. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const wake = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", wake);
      resolve();
    };
    const timer = setTimeout(wake, ms);
    signal?.addEventListener("abort", wake);
  });
}

/** A signal that aborts with its parent, after a time, or by `end`, which its owner has to call. */
export class Scope {
  readonly #controller = new AbortController();
  readonly signal = this.#controller.signal;
  timedOut = false;
  #timer?: ReturnType<typeof setTimeout>;
  readonly #follow = () => this.end(this.parent?.reason);

  constructor(private readonly parent?: AbortSignal, ms?: number) {
    parent?.addEventListener("abort", this.#follow);
    this.limit(ms);
    if (parent?.aborted) this.#follow();
  }

  /** Sets the time anew; without one there is no limit. */
  limit(ms?: number): void {
    clearTimeout(this.#timer);
    if (ms === undefined) return;
    this.#timer = setTimeout(() => {
      this.timedOut = true;
      this.end(new Error("timed out"));
    }, Math.min(ms, 2 ** 31 - 1)); // a longer timer fires at once
  }

  end(reason?: unknown): void {
    this.limit();
    this.parent?.removeEventListener("abort", this.#follow);
    this.#controller.abort(reason);
  }
}
