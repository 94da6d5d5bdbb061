// The record of a stream lasts until the stream's end, which is after the last retry of its calls. Each attempt has a
// much earlier deadline, after which the cluster does not apply it. A release lets the record expire at the last one.

import type { Stream } from "./streams.js";
import { now } from "./time.js";

export const TIME_HEADER = "Sequitur-Time";
export const DEADLINE_HEADER = "Sequitur-Deadline";
export const ATTEMPT_LIFETIME = 5000; // ms from an attempt to its deadline; each late attempt adds as much
export const CLEANUP_TIMEOUT = 30_000; // ms for releasing a lease that its caller never received
const MAX_RETRY_TIME = 86_400_000; // keeps the end of a stream in range, whatever the timeout is

/** Returns for how many ms a call needs its record, if it may be retried for `retryTime` ms. */
export function recordLifetime(retryTime: number): number {
  return Math.ceil(Math.min(retryTime, MAX_RETRY_TIME)) + ATTEMPT_LIFETIME;
}

/**
 * Advances the last time that a node has reported by the time that has elapsed since. An error in it can make an
 * attempt late, but cannot make the cluster apply a write twice.
 */
export class ClusterClock {
  #reported = 0;
  #arrival = 0;
  #wallArrival = 0; // only the wall clock counts a suspension

  update(header: string | null): void {
    if (!header || !/^\d+$/.test(header)) return;
    this.#reported = Number(header);
    this.#arrival = now();
    this.#wallArrival = Date.now();
  }

  /** The cluster's time in Unix milliseconds, or 0 if the cluster accepts no deadlines. */
  get time(): number {
    const elapsed = Math.max(now() - this.#arrival, Date.now() - this.#wallArrival);
    return this.#reported ? this.#reported + Math.floor(elapsed) : 0;
  }

  /** Returns the deadline for an attempt that may take `lifetime` ms, and notes it in its stream. */
  nextDeadline(stream: Stream, lifetime: number): number {
    const { time } = this;
    const deadline = time ? Math.min(stream.end, time + Math.ceil(lifetime)) : stream.end;
    stream.deadline = Math.max(stream.deadline, deadline);
    return deadline;
  }
}
