import { NO_TAG, type Change, type Result } from "./change.js";
import type { Entry } from "./entry.js";
import { hasCode, StoreError } from "./errors.js";
import { encode } from "./json.js";
import type { CallOptions } from "./options.js";
import { MIN_BACKOFF } from "./policy.js";
import { sleep } from "./time.js";
import { checkRetry } from "./update.js";

/** Computes the changes of a transaction from the entries that exist. */
export type Decide<T> = (read: Map<string, Entry<T>>) => readonly Change[] | Promise<readonly Change[]>;

/** The part of `Store` that a transaction uses. */
interface TransactStore {
  getEntry(key: string, options: CallOptions): Promise<Entry | undefined>;
  read<T>(keys: readonly string[], options: CallOptions): Promise<Map<string, Entry<T>>>;
  write(changes: readonly Change[], options: CallOptions): Promise<Result[]>;
  deadline: number; // for the last retry
}

/** Runs an optimistic read-modify-write transaction. */
export async function transact<T>(
  store: TransactStore, keys: readonly string[], decide: Decide<T>, options: CallOptions,
): Promise<Result[]> {
  for (let pause = 1; ; pause = Math.min(2 * pause, MIN_BACKOFF)) {
    const read = await store.read<T>(keys, options);
    const tags = new Map<string, string | undefined>();
    for (const key of keys) tags.set(key, await tagOf(store, read.get(key), options));
    const changes = await decide(read);
    const checks = [...tags.keys()].filter((key) => !changes.some((c) => c.key === key)).map((key) => ({ key }));
    const guarded = [...changes, ...checks].map((c) => (tags.has(c.key) ? ifUnchanged(c, tags.get(c.key)) : c));
    try {
      return (await store.write(guarded, options)).slice(0, changes.length);
    } catch (error) {
      if (!hasCode(error, "not-met") || !tags.has(error.key)) throw error;
      const { key, current } = error;
      // With a bound or a lease, the failure is a conflict only if the key has changed.
      const bounded = changes.some((c) => c.key === key && (c.min ?? c.max ?? c.ifLease) !== undefined);
      if (bounded && tags.get(key) !== NO_TAG && tags.get(key) === (await tagOf(store, current, options))) throw error;
      checkRetry(store.deadline, key);
    }
    await sleep(Math.random() * pause, options.signal); // jitter keeps two callers from conflicting forever
  }
}

/** Returns the tag of an entry. If the response had none, as when a proxy drops Prefer, it reads the key alone. */
async function tagOf(store: TransactStore, entry: Entry | undefined, options: CallOptions) {
  if (!entry || entry.tag) return entry?.tag;
  const { key, value } = entry;
  const current = await store.getEntry(key, options);
  return current && encode(key, current.value) === encode(key, value) ? current.tag ?? "" : NO_TAG;
}

function ifUnchanged(change: Change, tag?: string): Change {
  const hasOtherCondition = "ifValue" in change || "ifRevision" in change;
  if (hasOtherCondition || (change.ifMatch ?? tag) !== tag || (change.ifAbsent && tag)) {
    const reason = "transact sets the condition of each key that it reads; test the entry instead";
    throw new StoreError("invalid", reason, change.key);
  }
  return { ...change, ifMatch: tag, ifAbsent: tag === undefined };
}
