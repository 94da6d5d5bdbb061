const MAX_CALLS = 256; // in flight; thousands of connections would make a busy node fail its probes

/** Limits the calls in flight. The others start in the order of their arrival. */
export class Queue {
  #free = MAX_CALLS;
  readonly #waiting = new Set<() => void>();

  /** Waits for a turn, which the caller must end with `leave`. Returns false if the signal aborts first. */
  async enter(signal: AbortSignal): Promise<boolean> {
    if (signal.aborted) return false;
    if (this.#free > 0) {
      this.#free--;
      return true;
    }
    return new Promise((resolve) => {
      const wake = () => {
        this.#waiting.delete(wake);
        signal.removeEventListener("abort", wake);
        resolve(!signal.aborted);
      };
      this.#waiting.add(wake);
      signal.addEventListener("abort", wake);
    });
  }

  leave(): void {
    const [next] = this.#waiting;
    if (next) next();
    else this.#free++;
  }
}
