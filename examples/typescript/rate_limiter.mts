// A rate limiter that is exact across all processes that share the store.
import { hasCode, type Store } from "sequitur-kv";

export interface Quota {
  allowed: boolean;
  remaining: number; // requests left in this window
  reset?: Date; // the end of this window
}

/** Counts one request of a user, unless that would exceed `limit` requests in `window` seconds. */
export async function allow(store: Store, user: string, limit: number, window: number): Promise<Quota> {
  try {
    const [result] = await store.write([{ key: "requests/" + user, add: 1, max: limit, ttl: window }]);
    return { allowed: true, remaining: limit - Number(result?.value), reset: result?.expires };
  } catch (error) {
    if (hasCode(error, "not-met")) return { allowed: false, remaining: 0, reset: error.current?.expires };
    throw error;
  }
}
