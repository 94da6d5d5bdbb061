/**
 * A client of Sequitur, for Node 18 and browsers.
 *
 *     const store = new Store(["127.0.0.1:8081"]);
 *     await store.put("greeting", "hello");
 *     console.log(await store.get("greeting"));
 *
 * Calls of one session see what it has written and read before. The client learns the other nodes
 * from those that it is given, and fails over. It repeats a write under one id, so the store makes
 * the write once.
 *
 * Reading order:
 *
 *     store.ts    Store: a method for each request
 *     change.ts   Change and Result, of a write of several keys
 *     lease.ts    Lease, and its renewal
 *     errors.ts   StoreError and its codes
 *     session.ts  the tokens of a session
 *     token.ts    dropping tokens that others cover
 *     compact.ts  having a node merge the rest
 *     request.ts  requests and answers
 *     call.ts     which failure leads to another node, and which to an error
 *     once.ts     which attempts of a write have its id, and for how long it is repeated
 *     nodes.ts    which node is asked first; how members are learned
 *     time.ts     pauses, and requests that are given up
 *     watch.ts    Watch: the event stream, and going on at another node
 *     entry.ts    Entry, and how keys are written
 *
 * @module
 */
export type { Change, Result } from "./change.js";
export type { Entry } from "./entry.js";
export { StoreError, type Code } from "./errors.js";
export type { Lease } from "./lease.js";
export { Store } from "./store.js";
export type { AddOptions, CallOptions, Config, DeleteOptions, LeaseOptions, PutOptions, UpdateOptions, WriteOptions } from "./store.js";
export type { Step, Watch } from "./watch.js";
