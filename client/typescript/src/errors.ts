import type { Entry } from "./entry.js";

/** What has become of a request that failed. */
export type Code =
  | "invalid" // nothing was done, nor will it be: the request is wrong
  | "denied" // nothing was done: this client has no right to it
  | "not-met" // nothing was done: the condition does not hold
  | "unavailable" // nothing was done: no node could do it in time, or the call was aborted
  | "took-effect" // the write was made, and fewer replicas are known to have it than were asked for
  | "unknown"; // the write may have been made, and no repetition has found that out

/** Why a call failed. `key` and `node` are empty if there is none. */
export class StoreError extends Error {
  override name = "StoreError";
  /** What the key has, if the code is "not-met". */
  current?: Entry;

  constructor(readonly code: Code, reason: string, readonly key = "", readonly node = "", cause?: unknown) {
    const parts = [code, key && `key ${JSON.stringify(key.slice(0, 100))}`, node, reason];
    super(parts.filter(Boolean).join(": "), cause === undefined ? {} : { cause });
  }
}
