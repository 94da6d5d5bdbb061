import { Call, type CallOptions } from "./call.js";
import {
  fieldsOf, needsQuorum, NO_TAG, positive, resultOf, seconds, tagFor, type Change, type Result,
} from "./change.js";
import { keyOf, pageOf, PREFER_TAGS, type Entry, type Page } from "./entry.js";
import { hasCode, StoreError } from "./errors.js";
import { escape, inByteOrder, pathOf } from "./escape.js";
import { Lease } from "./lease.js";
import { LeaseWaiter } from "./lease_queue.js";
import { parseNodeUrl, Nodes } from "./nodes.js";
import type {
  AddOptions, Config, DeleteOptions, LeaseOptions, PutOptions, SetOptions, UpdateOptions, WriteOptions,
} from "./options.js";
import { entryIn, type Reply, type Fields, type Request } from "./request.js";
import { Session } from "./session.js";
import { now, Scope } from "./time.js";
import { transact, type Decide } from "./transact.js";
import { Watch } from "./watch.js";

const LIST_PATH = "/key-value-store-keys";
const DEFAULT_TIMEOUT = 30_000;

/** A client with one session. Its methods fail with a StoreError. */
export class Store {
  #nodes: Nodes;
  readonly #session = new Session();
  readonly #given: string[];
  readonly #config: Config;

  /** `nodes` lists one or more members of the cluster, as host:port or as URLs. The others are discovered. */
  constructor(nodes: string | readonly string[], config: Config = {}) {
    this.#given = [nodes].flat().map(parseNodeUrl);
    this.#config = { ...config };
    if (this.#given.length === 0) throw new StoreError("invalid", "nodes must list at least one node");
    positive("timeoutMs", config.timeoutMs ?? 1);
    const secret = header("secret", config.secret?.trim() ?? "");
    this.#nodes = new Nodes(this.#given, secret, this.#config, config.fetch ?? fetch);
  }

  /** Returns a client that shares this one's nodes but has a new session, starting from `seen`. */
  session(seen = ""): Store {
    const other = new Store(this.#given, this.#config);
    other.#nodes = this.#nodes;
    other.merge(seen);
    return other;
  }

  /** The state of the session, as an opaque string. Save it or send it to other programs. */
  get seen(): string {
    return this.#session.texts().join(",");
  }

  /** Adds the state of another session, so that this one observes everything the other has seen. */
  merge(seen: string): void {
    this.#session.merge(seen);
  }

  /** Returns the value of a key, or `undefined` if the key does not exist. */
  async get<T = unknown>(key: string, options: CallOptions = {}): Promise<T | undefined> {
    return (await this.getEntry<T>(key, options))?.value;
  }

  /** Returns the value of a key with its ETag and expiry time, or `undefined` if the key does not exist. */
  async getEntry<T = unknown>(key: string, options: CallOptions = {}): Promise<Entry<T> | undefined> {
    return entryIn(await this.#call({ method: "GET", path: pathOf(key), key }, options), key);
  }

  /** Reads several keys from one consistent snapshot. Missing keys are omitted. */
  async read<T = unknown>(keys: readonly string[], options: CallOptions = {}): Promise<Map<string, Entry<T>>> {
    if (!Array.isArray(keys) || keys.includes("")) {
      throw new StoreError("invalid", "keys must be an array of non-empty strings");
    }
    const found = new Map<string, Entry<T>>();
    const query = [...new Set(keys)].map((key) => "key=" + escape(key)).join("&");
    if (!keys[0]) return found;
    for await (const page of this.#pages(query, keys[0], options)) {
      for (const entry of pageOf<T>(page).entries) found.set(entry.key, entry);
    }
    return found;
  }

  /** Writes a value and returns its ETag, or `undefined` if a proxy drops the header. */
  async put(key: string, value: unknown, options: PutOptions = {}): Promise<string | undefined> {
    const request = write("PUT", key, options);
    const ttl = options.ttl === undefined ? "" : `,"ttl":${seconds(options.ttl)}`;
    request.body = `{"value":${encode(key, value)}${ttl}}`;
    return (await this.#call(request, options)).tag;
  }

  /** Deletes a key and reports whether it existed. */
  async delete(key: string, options: DeleteOptions = {}): Promise<boolean> {
    return !(await this.#call(write("DELETE", key, options), options)).code;
  }

  /**
   * Applies the changes as one atomic transaction, and returns their results. If a condition fails,
   * nothing is written, and the `key` of the "not-met" error identifies the change.
   */
  async write(changes: readonly Change[], options: WriteOptions = {}): Promise<Result[]> {
    if (!changes[0]) throw new StoreError("invalid", "a write must have at least one change");
    const { key } = changes[0];
    rejectConditions(key, options);
    const fields = changes.map(fieldsOf);
    const request: Request = {
      method: "POST", path: LIST_PATH, key, body: encode(key, { changes: fields }),
      replicas: options.replicas, id: idOf(options), needsQuorum: needsQuorum(fields), quorum: options.quorum,
    };
    const { results = [], committed } = (await this.#call(request, options)).fields ?? {};
    return results.map((result) => resultOf(result, committed));
  }

  /**
   * Reads keys from one snapshot, and writes the changes that `decide` returns if none of the keys has changed.
   *
   * `decide` is called again after a conflict. If it throws, nothing is written. A failed bound, or a failed
   * condition on another key, fails the call with "not-met".
   */
  transact<T = unknown>(keys: readonly string[], decide: Decide<T>, { signal }: CallOptions = {}): Promise<Result[]> {
    return transact(this, keys, decide, { signal });
  }

  /** Adds to a counter and returns the new value. */
  async add(key: string, amount: number, { min, max, ttl, refresh, ...options }: AddOptions = {}): Promise<number> {
    const [result] = await this.write([{ key, add: amount, min, max, ttl, refresh }], options);
    return result?.value as number;
  }

  /** Adds an element to a set. Elements are compared by JSON value. */
  async insert(key: string, element: unknown, { ttl, refresh, ...options }: SetOptions = {}): Promise<void> {
    await this.write([{ key, insert: [element], ttl, refresh }], options);
  }

  /** Removes an element from a set. To learn whether it was there, use `write` and the result's `removed`. */
  async remove(key: string, element: unknown, { ttl, refresh, ...options }: SetOptions = {}): Promise<void> {
    await this.write([{ key, remove: [element], ttl, refresh }], options);
  }

  /** Acquires a lease and renews it until it ends. Fails with "not-met" if it is already held. */
  async tryAcquire(key: string, holder: unknown, { ttl, signal, changes }: LeaseOptions): Promise<Lease> {
    return Lease.take(this, this.#leaseSession(), key, holder, seconds(ttl), signal, changes);
  }

  /**
   * Like `tryAcquire`, but waits for up to `waitMs` while the lease is held or the cluster is unavailable. Waiters get
   * the lease in order of arrival.
   */
  async acquire(key: string, holder: unknown, options: LeaseOptions & { waitMs?: number }): Promise<Lease> {
    const { ttl, signal, waitMs = Infinity, changes = [] } = options;
    const tryAcquire = () => this.tryAcquire(key, holder, options);
    if (waitMs <= 0) return tryAcquire();
    encode(key, [{ key, lease: holder, ttl: seconds(ttl) }, ...changes].map(fieldsOf)); // fail before the wait
    const wait = new Scope(signal, waitMs);
    // The client's own timeout may be too short for a waiter to reach a second node.
    const call = (request: Request, until: AbortSignal) =>
      this.#leaseSession().#call(request, { signal: until }, DEFAULT_TIMEOUT);
    const waiter = new LeaseWaiter(call, key, wait.signal, signal);
    // If an attempt with an unknown outcome has acquired only the lease, it simply expires.
    return waiter.acquire(tryAcquire, changes.length === 0).finally(() => wait.end());
  }

  /** Returns a session whose calls do not wait for this one's causal dependencies, or for queued calls. */
  #leaseSession(): Store {
    const other = this.session();
    other.#session.skipsQueue = true;
    return other;
  }

  /**
   * Atomically replaces a value with the result of `change`, and returns the new value.
   *
   * `change` receives `undefined` if the key does not exist, and may return `undefined` to delete it. It
   * is called again if another client writes the key first. Without `ttl` the new value does not expire,
   * except that an unchanged value keeps its expiry time.
   */
  async update<T>(
    key: string,
    change: (old: T | undefined) => T | undefined | Promise<T | undefined>,
    { ttl, signal }: UpdateOptions = {},
  ): Promise<T | undefined> {
    for (let entry = await this.getEntry<T>(key, { signal }); ; ) {
      const tag = entry?.tag;
      if (entry && !tag) {
        throw new StoreError("invalid", "the response has no ETag header; check that no proxy drops it", key);
      }
      const old = entry?.expires && ttl === undefined ? encode(key, entry.value) : undefined;
      const value = await change(entry?.value);
      // A condition that never holds writes nothing, and the response contains the committed value.
      const keep = value === undefined ? !entry : encode(key, value) === old;
      try {
        if (keep || value === undefined) await this.delete(key, { ifMatch: keep ? NO_TAG : tag, signal });
        else await this.put(key, value, { ifAbsent: !entry, ifMatch: tag, ttl, signal });
        return value;
      } catch (error) {
        if (!hasCode(error, "not-met")) throw error;
        entry = error.current as Entry<T> | undefined;
        if (keep && entry?.tag === tag) return value;
      }
    }
  }

  /** Yields the keys that start with `prefix`, in byte order. Each page is read at a different time. */
  async *keys(prefix = "", options: CallOptions = {}): AsyncIterableIterator<string> {
    for await (const page of this.#pages(`prefix=${escape(prefix)}`, prefix, options)) {
      yield* (page.keys ?? []).map(keyOf);
    }
  }

  /** Like `keys`, but yields entries, which include the values. */
  async *entries<T = unknown>(prefix = "", options: CallOptions = {}): AsyncIterableIterator<Entry<T>> {
    for await (const page of this.pages<T>(prefix, options)) yield* page.entries;
  }

  /** Like `entries`, but yields whole pages. Each is causally consistent unless it is torn. */
  async *pages<T = unknown>(prefix = "", options: CallOptions = {}): AsyncIterableIterator<Page<T>> {
    for await (const page of this.#pages(`prefix=${escape(prefix)}&values=true`, prefix, options)) yield pageOf(page);
  }

  /** Returns the entries whose key starts with `prefix`, in byte order, from one consistent snapshot. */
  async snapshot<T = unknown>(prefix = "", options: CallOptions = {}): Promise<Entry<T>[]> {
    const first = await this.#pages(`prefix=${escape(prefix)}&values=true`, prefix, options).next();
    if (!first.done && !first.value.next && !first.value.torn) return pageOf<T>(first.value).entries;
    const scope = new Scope(options.signal, this.#config.timeoutMs ?? DEFAULT_TIMEOUT);
    try {
      for await (const { changes } of this.watch<T>(prefix, scope)) { // its first step is a snapshot of any size
        return inByteOrder([...changes.values()].flatMap((entry) => entry ?? []));
      }
      throw new StoreError("unavailable", "no node returned a consistent snapshot in time");
    } finally {
      scope.end();
    }
  }

  /** Watches a prefix: yields all of its keys first, then each change. Each step is added to the session. */
  watch<T = unknown>(prefix = "", options: CallOptions = {}): Watch<T> {
    const path = `${LIST_PATH}?prefix=${escape(prefix)}&pulse=1`;
    return new Watch(this.#nodes, this.#session, path, prefix, options.signal);
  }

  async *#pages(query: string, scope: string, options: CallOptions): AsyncGenerator<Fields, void> {
    for (let path: string | undefined = `${LIST_PATH}?${query}`; path; ) {
      const request: Request = { method: "GET", path, key: "", scope, headers: PREFER_TAGS };
      const page: Fields = (await this.#call(request, options)).fields ?? {};
      yield page;
      path = page.next;
    }
  }

  async #call(
    request: Request, { signal }: CallOptions, timeout = this.#config.timeoutMs ?? DEFAULT_TIMEOUT,
  ): Promise<Reply> {
    const scope = new Scope(signal, timeout);
    try {
      return await new Call(this.#nodes, this.#session, request, scope.signal, now() + timeout).run();
    } finally {
      scope.end();
    }
  }
}

function write(method: Request["method"], key: string, options: PutOptions): Request {
  const { ifAbsent, quorum, replicas } = options;
  rejectConditions(key, options, "ifAbsent", "ifMatch");
  const ifMatch = tagFor(key, options);
  const headers: Record<string, string> = ifMatch === undefined ? {} : { "If-Match": header("tag", ifMatch) };
  if (ifAbsent) headers["If-None-Match"] = "*";
  const needsQuorum = ifAbsent || ifMatch !== undefined;
  return { method, path: pathOf(key), key, headers, replicas, id: idOf(options), needsQuorum, quorum };
}

/** Rejects options that look like conditions but are not supported. Ignoring one would make the write unconditional. */
function rejectConditions(key: string, options: object, ...supported: string[]): void {
  for (const [name, value] of Object.entries(options)) {
    if (/^if/i.test(name) && value !== undefined && !supported.includes(name)) {
      throw new StoreError("invalid", `this call has no option ${name}; set the condition on a change of write`, key);
    }
  }
}

function idOf({ id = true }: WriteOptions): string | boolean {
  if (typeof id === "boolean" || (typeof id === "string" && header("id", id).trim())) return id;
  throw new StoreError("invalid", `the id must be a non-empty string, or false for none, got ${JSON.stringify(id)}`);
}

function encode(key: string, value: unknown): string {
  try {
    const text: string | undefined = JSON.stringify(value, (_, part: unknown) => {
      if (typeof part === "number" && !Number.isFinite(part)) throw new RangeError(`${part} would become null`);
      return part;
    });
    if (text === undefined) throw new TypeError(`unsupported type ${typeof value}`);
    return text;
  } catch (error) {
    throw new StoreError("invalid", `cannot encode the value as JSON: ${error}`, key, "", error);
  }
}

function header(name: string, text: string): string {
  if (/[^ -~]/.test(text)) throw new StoreError("invalid", `the ${name} must contain only printable ASCII characters`);
  return text;
}
