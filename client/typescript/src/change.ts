import { fromJson } from "./bytes.js";
import { keyOf, withRevision, type ListedKey } from "./entry.js";
import { StoreError } from "./errors.js";
import { bodyKey } from "./escape.js";
import { rejectOmitted } from "./json.js";

export const NO_TAG = '"none"'; // matches no value

/**
 * A change to one key in a transaction, with the conditions that the key must meet.
 *
 * Set at most one action: `value`, `delete`, `touch`, `add`, `insert` and/or `remove`, or `lease`. A change without
 * an action only checks its conditions. It may have `ifLease`, `ifRevision` and one other condition.
 */
export interface Change {
  key: string;
  value?: unknown;
  /** The time to live in seconds, rounded up. */
  ttl?: number;
  /** With `value`: the key keeps its expiry time, and `ttl` applies only if it has none. Needs a quorum. */
  keepTtl?: boolean;
  /** Makes the key expire after `ttl` and keeps its value. A missing key stays missing. Needs a quorum. */
  touch?: boolean;
  /** Restarts the `ttl` of a counter or set. Otherwise one that already has an expiry time keeps it. */
  refresh?: boolean;
  delete?: boolean;
  add?: number;
  min?: number;
  max?: number;
  insert?: readonly unknown[];
  remove?: readonly unknown[];
  /** Acquires a lease for this holder, without renewing it. Requires `ttl`. */
  lease?: unknown;
  ifAbsent?: boolean;
  /** The ETag of an entry, or "*" to match any value. */
  ifMatch?: string;
  ifValue?: unknown;
  ifLease?: number;
  /** The revision of an entry or a result. The key must exist, and must not have been written since. */
  ifRevision?: string;
  /** With `value` or `delete`: the result has the replaced value, which may have at most 4 KiB of JSON. */
  previous?: boolean;
}

/** The effect of one change. */
export interface Result {
  key: string;
  existed: boolean;
  /** The new value of a counter or a lease. */
  value?: unknown;
  tag?: string;
  expires?: Date;
  /** Whether a quorum committed the transaction. */
  committed?: boolean;
  /** How many distinct elements of `remove` were in the set. */
  removed?: number;
  /** The revision of the write, or of the checked key. Like that of an entry, it is not enumerable. */
  revision?: string;
  /** The replaced value, if the change asked for it and the key existed. */
  previous?: unknown;
}

export type ListedResult = Omit<Result, "key" | "expires" | "committed"> & { key: ListedKey; expires?: string };

/** Encodes a change. Unknown fields are passed through, so that the node rejects them. */
export function fieldsOf(change: Change): object {
  for (const name of ["value", "lease", "ifValue", "add", "ifLease"] as const) {
    // Silently omitting the field would change the meaning of the change.
    if (name in change) rejectOmitted(change.key, name, change[name]);
  }
  for (const elements of [change.insert, change.remove]) {
    if (Array.isArray(elements)) for (const element of elements) rejectOmitted(change.key, "an element", element);
  }
  const { key, ttl, keepTtl, delete: deletes, ifAbsent, ifValue, ifLease, ...same } = change;
  const fields = {
    ...same, ifMatch: undefined, key: bodyKey(key), "keep-ttl": keepTtl || undefined, touch: change.touch || undefined,
    delete: deletes || undefined, ttl: ttl === undefined ? ttl : seconds(ttl), refresh: change.refresh || undefined,
    "if-none-match": ifAbsent ? "*" : undefined, "if-match": tagFor(key, change), "if-value": ifValue, "if-lease": ifLease,
    ifRevision: undefined, "if-revision": revisionFor(key, change), previous: change.previous || undefined,
  };
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}

/** Returns `ifMatch`. Rejects one that is present but empty, which would make the write unconditional. */
export function tagFor(key: string, conditions: Pick<Change, "ifMatch" | "ifAbsent">): string | undefined {
  const { ifMatch, ifAbsent } = conditions;
  if (ifMatch === undefined && (ifAbsent || !("ifMatch" in conditions))) return undefined;
  if (String(ifMatch ?? "").trim()) return ifMatch;
  const reason = "ifMatch must not be empty; if an entry has no tag, use getEntry or ifValue";
  throw new StoreError("invalid", reason, key);
}

/** Like `tagFor`, but returns `ifRevision`. */
export function revisionFor(key: string, conditions: Pick<Change, "ifRevision" | "ifAbsent">): string | undefined {
  const { ifRevision, ifAbsent } = conditions;
  if ("if-revision" in conditions) throw new StoreError("invalid", "there is no field if-revision; use ifRevision", key);
  if (ifRevision === undefined && (ifAbsent || !("ifRevision" in conditions))) return undefined;
  if (typeof ifRevision === "string" && /^0*[1-9]\d*$/.test(ifRevision)) return ifRevision;
  const reason = ifRevision
    ? `ifRevision must be a string with a positive decimal number, got ${JSON.stringify(String(ifRevision))}`
    : "ifRevision must not be empty; use ifAbsent for a missing key";
  throw new StoreError("invalid", reason, key);
}

/** Reports whether a transaction is a command with every setting. */
export function needsQuorum(changes: object[]): boolean {
  const free = [["key", "value", "ttl", "delete"], changes.length === 1 ? ["key", "add", "insert", "remove"] : []];
  const isFree = (names: string[]) => names.length > 1 && free.some((list) => names.every((n) => list.includes(n)));
  return !changes.map(Object.keys).every(isFree);
}

export function resultOf({ key, expires, revision, ...same }: ListedResult, committed?: boolean): Result {
  const result: Result = { key: keyOf(key), ...same };
  if (expires) result.expires = new Date(expires);
  if (committed !== undefined) result.committed = committed;
  if (result.previous) result.previous = fromJson(result.previous);
  return withRevision(result, revision);
}

export const seconds = (ttl: number): number => Math.ceil(positive("ttl", ttl));

export function positive(name: string, n: number): number {
  if (!(n > 0 && n < Infinity)) throw new StoreError("invalid", `${name} must be a positive, finite number, got ${n}`);
  return n;
}
