import type { Entry } from "./entry.js";

/** Classifies a failed call, and indicates whether a write was applied. */
export type Code =
  | "invalid" // not applied: the request is invalid, and retrying cannot help
  | "denied" // not applied: the client lacks permission
  | "not-met" // not applied: a condition does not hold
  | "unavailable" // not applied: no node could serve the request in time, or the call was aborted
  | "took-effect" // applied, but confirmed by fewer replicas than requested
  | "unknown"; // possibly applied, and retries could not find out

/** The error of a failed call. `key` and `node` are empty if they do not apply. */
export class StoreError extends Error {
  override name = "StoreError";
  /** The current entry of the key, if the code is "not-met" and the key exists. */
  current?: Entry;

  constructor(readonly code: Code, reason: string, readonly key = "", readonly node = "", cause?: unknown) {
    const parts = [code, key && `key ${JSON.stringify(key.slice(0, 100))}`, node, reason];
    super(parts.filter(Boolean).join(": "), cause === undefined ? {} : { cause });
  }
}

/** Reports whether `error` is a StoreError with one of the given codes. */
export function hasCode<C extends Code>(error: unknown, ...codes: C[]): error is StoreError & { code: C } {
  return error instanceof StoreError && (codes as Code[]).includes(error.code);
}
