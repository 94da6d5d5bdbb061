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
  readonly end: number; // when its record expires, by the ClusterClock; 0 if it has no end
  deadline = 0; // the latest one of its attempts
  checksum = 0n; // the exclusive or of the numbers of its calls
  readonly #name = randomHex(4);
  #number = 0n; // of the latest call

  /**
   * Creates a stream for calls that need their record for `keep` ms. It lasts twice as long, so that later calls can
   * continue it. `time` is that of the ClusterClock.
   */
  constructor(readonly slot: number, time: number, keep: number) {
    this.end = time ? time + 2 * keep : 0;
  }

  canContinue(time: number, keep: number): boolean {
    if (Date.now() - (this.idleSince ?? 0) > GENERATED_WINDOW) return false; // it may be from a snapshot
    return time ? this.end >= time + keep : this.end === 0;
  }

  /** Whether the stream existed before its current call, so that a copy of the process may have it. */
  get mayBeShared(): boolean {
    return this.idleSince !== undefined;
  }

  get exhausted(): boolean {
    return this.#number >= MAX_NUMBER;
  }

  nextKey(): string {
    this.#number += 1n + BigInt.asUintN(STEP_BITS, BigInt(`0x${randomHex(2)}`));
    this.checksum ^= this.#number;
    return this.lastKey;
  }

  get lastKey(): string {
    const end = this.end ? `-${this.end}` : "";
    return `${GENERATED_PREFIX}s.${this.#name}${end}.${this.#number}`;
  }
}

/**
 * The idle streams of a client. A stream has a record in every slot that it writes, so each stream serves one slot. The
 * latest is reused first, so a slot has only as many streams as concurrent calls.
 */
export class Streams {
  readonly #idle: Stream[][] = []; // by slot

  /** Returns a stream that carries no call. The arguments are those of a new Stream. */
  take(slot: number, time: number, keep: number): Stream {
    const idle = this.#idle[slot] ?? [];
    for (let stream = idle.pop(); stream; stream = idle.pop()) {
      if (stream.canContinue(time, keep)) return stream;
    }
    return new Stream(slot, time, keep);
  }

  /** Makes a stream available again. Its last call must have had a definite result. */
  put(stream: Stream): void {
    if (stream.exhausted) return;
    stream.idleSince = Date.now(); // the monotonic clock may stand still in a snapshot
    (this.#idle[stream.slot] ??= []).push(stream);
  }

  /** Removes the idle streams, and returns them. */
  removeAll(): Stream[] {
    return this.#idle.splice(0).flat();
  }
}

function randomHex(words: number): string {
  return Array.from(randomWords(words), (word) => word.toString(16).padStart(8, "0")).join("");
}
