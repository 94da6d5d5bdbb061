// A job queue. If a worker dies, its job passes to another worker. Each job is finished exactly once.
import { hasCode, type Change, type Store } from "sequitur-kv";

/** Performs a job and returns the changes that store its result. It should stop early if the signal aborts. */
export type Work = (job: string, signal: AbortSignal) => Promise<Change[]>;

/** Adds a job. Fails with "not-met" if it is already queued. */
export async function submit(store: Store, job: string): Promise<void> {
  await store.put("job/" + job, "waiting", { ifAbsent: true });
}

/** Performs each queued job that no other worker has leased. A dead worker keeps its job for `ttl` seconds. */
export async function drain(store: Store, worker: string, ttl: number, work: Work): Promise<void> {
  for await (const key of store.keys("job/")) {
    let lease;
    try {
      lease = await store.tryAcquire("taken/" + key, worker, { ttl, changes: [{ key, ifMatch: "*" }] });
      const result = await work(key.slice("job/".length), lease.signal);
      await lease.release({ changes: [...result, { key, delete: true }] });
    } catch (error) {
      if (!hasCode(error, "not-met")) throw error; // not-met: another worker holds or has finished the job
    } finally {
      await lease?.release();
    }
  }
}
