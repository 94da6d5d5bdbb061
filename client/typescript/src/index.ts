/**
 * A client for Sequitur, a causally consistent key-value store. It runs in Node.js 18 or later and in browsers.
 *
 *     const store = new Store(["127.0.0.1:8081"]);
 *     await store.put("greeting", "hello");
 *     console.log(await store.get("greeting"));
 *
 * Each call observes everything that its session has written or read before. The client discovers the
 * other nodes from the given ones, and fails over between them. It retries a write with the same
 * idempotency key, so the cluster applies the write exactly once. The exception is an unconditional put or
 * delete, which can be applied twice if its retry overtakes the replication of the first attempt.
 *
 * Reading order:
 *
 *     store.ts         Store, the public API
 *     options.ts       its configuration and options
 *     change.ts        Change and Result, for transactions
 *     transact.ts      optimistic read-modify-write transactions
 *     lease.ts         Lease and its renewal
 *     lease_queue.ts   waiting for a lease in order of arrival
 *     middleware.ts    carrying a session between HTTP services
 *     errors.ts        StoreError and its codes
 *     session.ts       the tokens of a session
 *     token.ts         pruning redundant tokens
 *     compact.ts       merging the remaining tokens on a node
 *     request.ts       requests and decoded responses
 *     call.ts          retries and failover
 *     queue.ts         the limit on calls in flight
 *     idempotency.ts   which attempts of a write carry its idempotency key, and when retries stop
 *     upload.ts        the extra time that a large value needs on a slow link
 *     nodes.ts         node preference, discovery and health checks
 *     time.ts          sleeping, timeouts and cancellation
 *     watch.ts         Watch: the event stream, and failover
 *     entry.ts         Entry, and decoding it from a response
 *     escape.ts        escaping keys for URLs
 *
 * @module
 */
export type { CallOptions } from "./call.js";
export type { Change, Result } from "./change.js";
export type { Entry, Page } from "./entry.js";
export { hasCode, StoreError, type Code } from "./errors.js";
export type { Lease } from "./lease.js";
export { requestSession, sessionFetch, sessionHandler } from "./middleware.js";
export type {
  AddOptions, Config, DeleteOptions, LeaseOptions, PutOptions, SetOptions, UpdateOptions, WriteOptions,
} from "./options.js";
export { Store } from "./store.js";
export type { Step, Watch } from "./watch.js";
