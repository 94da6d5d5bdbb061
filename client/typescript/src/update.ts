import { NO_TAG } from "./change.js";
import type { Entry } from "./entry.js";
import { hasCode, StoreError } from "./errors.js";
import { encode } from "./json.js";
import type { CallOptions, DeleteOptions, PutOptions, UpdateOptions } from "./options.js";
import { now } from "./time.js";

/** The part of `Store` that an update uses. */
interface UpdateStore {
  getEntry<T>(key: string, options: CallOptions): Promise<Entry<T> | undefined>;
  put(key: string, value: unknown, options: PutOptions): Promise<unknown>;
  delete(key: string, options: DeleteOptions): Promise<unknown>;
  deadline: number; // for the last retry
}

/** Replaces a value by compare-and-swap. */
export async function update<T>(
  store: UpdateStore, key: string, change: (old: T | undefined) => T | undefined | Promise<T | undefined>,
  { ttl, keepTtl, signal, consistency }: UpdateOptions,
): Promise<T | undefined> {
  const options = { signal, consistency };
  for (let entry = await store.getEntry<T>(key, options); ; ) {
    const tag = entry?.tag;
    if (entry && !tag) {
      throw new StoreError("invalid", "the response has no ETag header; check that no proxy drops it", key);
    }
    const old = entry?.expires && ttl === undefined ? encode(key, entry.value) : undefined;
    const value = await change(entry?.value);
    // A condition that never holds writes nothing, and the response contains the committed value.
    const keep = value === undefined ? !entry : encode(key, value) === old;
    try {
      if (keep || value === undefined) await store.delete(key, { ...options, ifMatch: keep ? NO_TAG : tag });
      else await store.put(key, value, { ...options, ifAbsent: !entry, ifMatch: tag, ttl, keepTtl });
      return value;
    } catch (error) {
      if (!hasCode(error, "not-met")) throw error;
      entry = error.current as Entry<T> | undefined;
      if (keep && entry?.tag === tag) return value;
    }
    checkRetry(store.deadline, key);
  }
}

/** Fails if it is too late to retry after a conflict on `key`. */
export function checkRetry(deadline: number, key: string): void {
  if (now() < deadline) return;
  throw new StoreError("unavailable", "other clients kept changing the key until the timeout; nothing was written", key);
}
