import { StoreError } from "./errors.js";
import { now, sleep } from "./time.js";

const STALL_AGE = 5000; // ms; a healthy watch lags by at most about 2,000
const CHECK_INTERVAL = 250; // ms
const NO_EVENT = "no event has arrived; a shard may be down, or only an unreachable node has a write of the session";
const LATE = "the events are late; the node is out of contact with other members, or the loop over the steps is slow";

/** Decides whether a watch has stalled, and why. */
export class StallMonitor {
  #asOf = 0; // when the watch began, or was last up to date with a quorum
  #reason = NO_EVENT;
  #node = "";
  #explained = false; // a node has given the reason, which says more than a failed connection to another
  #stalled = false;

  /** Calls `report` when a stall begins or ends, until the signal aborts. */
  async run(report: (stall?: StoreError) => unknown, signal: AbortSignal): Promise<void> {
    if (!this.#stalled) this.#asOf = now();
    for (; !signal.aborted; await sleep(CHECK_INTERVAL, signal)) {
      const stalled = now() - this.#asOf > STALL_AGE;
      if (stalled === this.#stalled) continue;
      this.#stalled = stalled;
      try {
        await report(stalled ? new StoreError("unavailable", this.#reason, "", this.#node) : undefined);
      } catch (error) {
        console.warn("sequitur-kv: onStall has failed:", error);
      }
    }
  }

  recordEvent(node: string, noQuorum: string[] | undefined, asOf: number): void {
    this.#node = node;
    this.#explained = noQuorum !== undefined;
    this.#reason = noQuorum ? "the node sees no quorum of shard " + noQuorum.join(", ") : LATE;
    if (!noQuorum) this.#asOf = asOf;
  }

  recordFailure(node: string, reason: string, explained: boolean): void {
    if (this.#explained && !explained) return;
    this.#node = node;
    this.#reason = reason;
    this.#explained = explained;
  }
}
