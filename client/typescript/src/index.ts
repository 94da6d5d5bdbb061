/**
 * A client for Sequitur, a causally consistent key-value store. It runs in Node.js 18 or later and in browsers.
 *
 *     const store = new Store(["127.0.0.1:8081"]);
 *     await store.put("greeting", "hello");
 *     console.log(await store.get("greeting"));
 *
 * Each call observes everything that its session has written or read before. The client discovers the
 * other nodes from the given ones, and fails over between them. It retries a write with the same
 * idempotency key, so the cluster applies the write exactly once.
 *
 * Reading order:
 *
 *     store.ts         Store, the public API
 *     change.ts        Change and Result, for transactions
 *     lease.ts         Lease and its renewal
 *     errors.ts        StoreError and its codes
 *     session.ts       the tokens of a session
 *     token.ts         pruning redundant tokens
 *     compact.ts       merging the remaining tokens on a node
 *     request.ts       requests and decoded responses
 *     call.ts          retries and failover
 *     idempotency.ts   which attempts of a write carry its idempotency key, and when retries stop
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
export type { Entry } from "./entry.js";
export { StoreError, type Code } from "./errors.js";
export type { Lease } from "./lease.js";
export { Store } from "./store.js";
export type { AddOptions, Config, DeleteOptions, LeaseOptions, PutOptions, UpdateOptions, WriteOptions } from "./store.js";
export type { Step, Watch } from "./watch.js";
