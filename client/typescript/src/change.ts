import { escape, keyOf, type ListedKey } from "./entry.js";
import { StoreError } from "./errors.js";

/**
 * What a write does to one key, and what has to hold of the key. A change has at most one of `value`,
 * `delete`, `add`, `insert` with `remove`, and `lease`. Without any, the key only has to meet the
 * conditions. It may have `ifLease` and one other condition.
 */
export interface Change {
  key: string;
  value?: unknown;
  /** Seconds, rounded up. */
  ttl?: number;
  delete?: boolean;
  add?: number;
  min?: number;
  max?: number;
  insert?: readonly unknown[];
  remove?: readonly unknown[];
  /** The holder of a lease that nobody renews. It needs a `ttl`. */
  lease?: unknown;
  ifAbsent?: boolean;
  /** The tag of an entry, or "*" for any value. */
  ifMatch?: string;
  ifValue?: unknown;
  ifLease?: number;
}

/** What a change has done. */
export interface Result {
  key: string;
  existed: boolean;
  /** Of a counter or a lease. */
  value?: unknown;
  tag?: string;
  expires?: Date;
}

export type ListedResult = Omit<Result, "key" | "expires"> & { key: ListedKey; expires?: string };

/** Fields that the store does not know stay, so that it refuses them. */
export function fieldsOf(change: Change): object {
  for (const name of ["value", "lease", "ifValue", "add", "ifLease"] as const) {
    // Left out, it would make another change of this one.
    if (name in change) refuseNoJSON(change.key, name, change[name]);
  }
  for (const elements of [change.insert, change.remove]) {
    if (Array.isArray(elements)) for (const element of elements) refuseNoJSON(change.key, "an element", element);
  }
  const { key, ttl, delete: deletes, ifAbsent, ifValue, ifLease, ...same } = change;
  const fields = {
    ...same, ifMatch: undefined, key: /[^\0-\x7f]/.test(key) ? { url: escape(key) } : key,
    delete: deletes || undefined, ttl: ttl === undefined ? ttl : seconds(ttl),
    "if-none-match": ifAbsent ? "*" : undefined, "if-match": tagFor(key, change), "if-value": ifValue, "if-lease": ifLease,
  };
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}

/** JSON.stringify drops these values, or makes null of them. */
function refuseNoJSON(key: string, name: string, value: unknown): void {
  if (["undefined", "function", "symbol"].includes(typeof value)) {
    throw new StoreError("invalid", `${name} is no JSON: it is of type ${typeof value}`, key);
  }
}

/** Refuses an `ifMatch` that is named and empty, which would leave a write without its condition. */
export function tagFor(key: string, conditions: Pick<Change, "ifMatch" | "ifAbsent">): string | undefined {
  const { ifMatch, ifAbsent } = conditions;
  if (ifMatch === undefined && (ifAbsent || !("ifMatch" in conditions))) return undefined;
  if (String(ifMatch ?? "").trim()) return ifMatch;
  throw new StoreError("invalid", "ifMatch is empty; read, entries and watch give no tags, so use getEntry or ifValue", key);
}

/** Tells whether a write needs a quorum even without an id. */
export function needsQuorum(changes: object[]): boolean {
  const free = ["key", "value", "ttl", "delete", ...(changes.length === 1 ? ["add", "insert", "remove"] : [])];
  return changes.map(Object.keys).some((names) => names.length === 1 || names.some((name) => !free.includes(name)));
}

export function resultOf({ key, expires, ...same }: ListedResult): Result {
  return { key: keyOf(key), ...same, ...(expires ? { expires: new Date(expires) } : {}) };
}

export const seconds = (ttl: number): number => Math.ceil(positive("ttl", ttl));

export function positive(name: string, n: number): number {
  if (!(n > 0 && n < Infinity)) throw new StoreError("invalid", `${name} is ${n}; a positive number is expected`);
  return n;
}
