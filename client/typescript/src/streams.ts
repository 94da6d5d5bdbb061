/** Marks an idempotency key as generated. */
export const GENERATED_PREFIX = "sequitur-auto-";

/**
 * A sequence of idempotency keys for one call at a time. A key tells the cluster that the previous call is complete, so
 * the cluster replaces that call's record instead of keeping both.
 */
export class Stream {
  readonly #name = randomName();
  #calls = 0;

  constructor(readonly slot: number) {}

  nextKey(): string {
    return `${GENERATED_PREFIX}s.${this.#name}.${++this.#calls}`;
  }
}

/**
 * The idle streams of a client. A stream has a record in every slot that it writes, so each stream serves one slot. The
 * latest is reused first, so a slot has only as many streams as concurrent calls.
 */
export class Streams {
  readonly #idle: Stream[][] = []; // by slot

  take(slot: number): Stream {
    return this.#idle[slot]?.pop() ?? new Stream(slot);
  }

  /** Makes a stream available again. Its last call must have had a definite result. */
  release(stream: Stream): void {
    (this.#idle[stream.slot] ??= []).push(stream);
  }
}

/** Returns 128 random bits in hexadecimal. */
function randomName(): string {
  const words = new Uint32Array(4).map(() => Math.random() * 2 ** 32); // Node 18 has no global crypto
  globalThis.crypto?.getRandomValues(words);
  return Array.from(words, (word) => word.toString(16).padStart(8, "0")).join("");
}
