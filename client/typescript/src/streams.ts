import { randomWords } from "./random.js";

/** Marks an idempotency key as generated. */
export const GENERATED_PREFIX = "sequitur-auto-";
export const GENERATED_WINDOW = 300_000; // the longest that a generated key is kept

const STEP_BITS = 48;
const MAX_NUMBER = 2n ** 63n; // a stream ends here, after about 65,000 calls

/**
 * A sequence of idempotency keys for one call at a time. A key tells the cluster that the previous call is complete, so
 * the cluster replaces that call's record instead of keeping both.
 *
 * Processes that resume from one memory snapshot have the same streams, and cannot know it. The number of a call
 * therefore rises by a random step, so that their calls never have the same idempotency key. The cluster rejects the
 * call of a process that has fallen behind, which then starts new streams.
 */
export class Stream {
  idleSince?: number; // when the previous call ended; undefined for a new stream
  readonly #name = randomHex(4);
  #number = 0n; // of the latest call

  constructor(readonly slot: number) {}

  /** Whether the stream existed before its current call, so that a copy of the process may have it. */
  get mayBeShared(): boolean {
    return this.idleSince !== undefined;
  }

  get exhausted(): boolean {
    return this.#number >= MAX_NUMBER;
  }

  nextKey(): string {
    this.#number += 1n + BigInt.asUintN(STEP_BITS, BigInt(`0x${randomHex(2)}`));
    return `${GENERATED_PREFIX}s.${this.#name}.${this.#number}`;
  }
}

/**
 * The idle streams of a client. A stream has a record in every slot that it writes, so each stream serves one slot. The
 * latest is reused first, so a slot has only as many streams as concurrent calls.
 */
export class Streams {
  #idle: Stream[][] = []; // by slot

  /** Does not continue a stream whose record has expired: that would save nothing, and it may be from a snapshot. */
  take(slot: number): Stream {
    const stream = this.#idle[slot]?.pop();
    if (stream?.idleSince !== undefined && Date.now() - stream.idleSince <= GENERATED_WINDOW) return stream;
    this.#idle[slot] = [];
    return new Stream(slot);
  }

  /** Makes a stream available again. Its last call must have had a definite result. */
  release(stream: Stream): void {
    if (stream.exhausted) return;
    stream.idleSince = Date.now(); // the monotonic clock may stand still in a snapshot
    (this.#idle[stream.slot] ??= []).push(stream);
  }

  discardAll(): void {
    this.#idle = [];
  }
}

function randomHex(words: number): string {
  return Array.from(randomWords(words), (word) => word.toString(16).padStart(8, "0")).join("");
}
