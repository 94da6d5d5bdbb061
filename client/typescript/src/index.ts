/**
 * A client for Sequitur, a causally consistent key-value store. It runs in Node.js 18 or later and in browsers.
 *
 *     const store = new Store(["127.0.0.1:8081"]);
 *     await store.put("greeting", "hello");
 *     console.log(await store.get("greeting"));
 *
 * Each call observes everything that its session has written or read before. The client discovers the other nodes from
 * the given ones, and fails over between them. By default calls are strong: reads are linearizable, and a write is
 * retried with the same idempotency key, so the cluster applies it once. See `Consistency` for the alternative.
 *
 * Reading order:
 *
 *     store.ts         Store, the public API
 *     options.ts       its configuration and options
 *     option_names.ts  checks for unknown options
 *     change.ts        Change and Result, for transactions
 *     write.ts         the requests for writes
 *     listing.ts       the requests for listings and reads of several keys
 *     json.ts          encoding values without loss
 *     bytes.ts         Bytes, and their JSON form
 *     update.ts        compare-and-swap of one key
 *     transact.ts      optimistic read-modify-write transactions
 *     lease.ts         Lease and its renewal
 *     lease_queue.ts   waiting for a lease in order of arrival
 *     middleware.ts    carrying a session between HTTP services
 *     cookie.ts        a session in cookies
 *     redirect.ts      following redirects
 *     errors.ts        StoreError and its codes
 *     session.ts       the tokens of a session
 *     token.ts         pruning redundant tokens
 *     compact.ts       merging the remaining tokens on a node
 *     request.ts       requests and decoded responses
 *     call.ts          retries and failover
 *     policy.ts        choosing nodes, abandoning requests and bounding retries, without IO
 *     router.ts        the clock and the probes for that policy
 *     exchange.ts      the tokens of a call
 *     sender.ts        one HTTP request, with its timeout
 *     queue.ts         the limit on calls in flight
 *     idempotency.ts   the attempts of a write, whether it may have been applied, and when retries stop
 *     streams.ts       generating idempotency keys
 *     deadlines.ts     their deadlines, in the time of the cluster
 *     release.ts       releasing their records
 *     slot.ts          the slot of a key
 *     upload.ts        the extra time that a large value needs on a slow link
 *     nodes.ts         discovery and probes
 *     node.ts          what is known about one node
 *     identity.ts      which cluster the client belongs to, and when it follows a new one
 *     time.ts          sleeping, timeouts and cancellation
 *     watch.ts         Watch: the event stream, and failover
 *     watch_scope.ts   its prefix or keys, and their positions
 *     watch_stall.ts   reporting its stalls
 *     entry.ts         Entry, and decoding it from a response
 *     escape.ts        escaping keys for URLs
 *
 * @module
 */
export { Bytes } from "./bytes.js";
export type { Change, Result } from "./change.js";
export type { Entry, Page } from "./entry.js";
export { hasCode, StoreError, type Code } from "./errors.js";
export type { Lease } from "./lease.js";
export { requestSession, sessionFetch, sessionHandler, type MiddlewareOptions } from "./middleware.js";
export type {
  AddOptions, CallOptions, Config, Consistency, DeleteOptions, DirectoryOptions, LeaseOptions, ListOptions, PutOptions,
  SetOptions, UpdateOptions, WatchOptions, WriteOptions,
} from "./options.js";
export { Store } from "./store.js";
export type { Step, Watch, WatchStep } from "./watch.js";
