import { Call, type CallOptions } from "./call.js";
import { fieldsOf, needsQuorum, positive, resultOf, seconds, tagFor, type Change, type Result } from "./change.js";
import { entryOf, keyOf, type Entry } from "./entry.js";
import { StoreError } from "./errors.js";
import { escape, pathOf } from "./escape.js";
import { Lease } from "./lease.js";
import { parseNodeUrl, Nodes } from "./nodes.js";
import { entryIn, type Reply, type Fields, type Request } from "./request.js";
import { Session } from "./session.js";
import { now, Scope, sleep } from "./time.js";
import { Watch } from "./watch.js";

const LIST_PATH = "/key-value-store-keys";
const NO_TAG = '"none"'; // matches no value
const LEASE_POLL_INTERVAL = 100; // ms between polls of a lease that another client holds

export interface Config {
  /** The client's secret for a secured cluster. */
  secret?: string;
  /** The timeout of a call, including its retries. The default is 30,000. */
  timeoutMs?: number;
  /** If `false`, the client uses only the given nodes. */
  discover?: boolean;
  /** Replaces the global `fetch`, for example to trust another CA. */
  fetch?: typeof fetch;
}

export interface WriteOptions extends CallOptions {
  /** How many replicas must have the write on disk before the call returns. */
  replicas?: "majority" | "all";
  /**
   * The idempotency key. By default each write has a random one, and is retried until its outcome is
   * known. Set your own so that a later call with the same id receives the original response. With
   * `false`, a write that may have been applied is never retried.
   */
  id?: string | boolean;
  /**
   * If `true`, a quorum must commit the write, even if it could otherwise proceed without one. If there
   * is none until the timeout, the write fails with "unavailable", and nothing is written. Nodes of
   * release 0.4.0 reject such a write as "invalid".
   */
  quorum?: boolean;
}

export interface DeleteOptions extends WriteOptions {
  /** The ETag of an entry. The write fails with "not-met" unless the key still has that value. */
  ifMatch?: string;
}

export interface AddOptions extends WriteOptions {
  /** The write fails with "not-met" if the sum would be below `min` or above `max`. */
  min?: number;
  max?: number;
}

export interface LeaseOptions extends CallOptions {
  /** The lease expires this many seconds after its last renewal, rounded up. */
  ttl: number;
}

export interface UpdateOptions extends CallOptions {
  /** The key expires after this many seconds, rounded up. */
  ttl?: number;
}

export interface PutOptions extends DeleteOptions, UpdateOptions {
  /** The write fails with "not-met" if the key exists. */
  ifAbsent?: boolean;
}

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
    this.#nodes = new Nodes(this.#given, secret, config.discover ?? true, config.fetch ?? fetch);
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
    for await (const entry of this.#entries<T>(query, keys[0], options)) found.set(entry.key, entry);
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
    const fields = changes.map(fieldsOf);
    const request: Request = {
      method: "POST", path: LIST_PATH, key, body: encode(key, { changes: fields }),
      replicas: options.replicas, id: idOf(options), needsQuorum: needsQuorum(fields), quorum: options.quorum,
    };
    const { results = [], committed } = (await this.#call(request, options)).fields ?? {};
    return results.map((result) => resultOf(result, committed));
  }

  /** Adds to a counter and returns the new value. */
  async add(key: string, amount: number, { min, max, ...options }: AddOptions = {}): Promise<number> {
    const [result] = await this.write([{ key, add: amount, min, max }], options);
    return result?.value as number;
  }

  /** Adds an element to a set. Two elements are equal if their JSON text is equal. */
  async insert(key: string, element: unknown, options: WriteOptions = {}): Promise<void> {
    await this.write([{ key, insert: [element] }], options);
  }

  /** Removes an element from a set. */
  async remove(key: string, element: unknown, options: WriteOptions = {}): Promise<void> {
    await this.write([{ key, remove: [element] }], options);
  }

  /** Acquires a lease and renews it until it ends. Fails with "not-met" if it is already held. */
  async tryAcquire(key: string, holder: unknown, { ttl, signal }: LeaseOptions): Promise<Lease> {
    const renewer = this.session(); // renewals must not wait for the holder's causal dependencies or queued calls
    renewer.#session.skipsQueue = true;
    return Lease.take(this, renewer, key, holder, seconds(ttl), signal);
  }

  /** Waits until a lease is free and acquires it. Fails with "not-met" if it is still held after `waitMs`. */
  async acquire(key: string, holder: unknown, options: LeaseOptions & { waitMs?: number }): Promise<Lease> {
    for (const end = now() + (options.waitMs ?? Infinity); ; ) {
      try {
        return await this.tryAcquire(key, holder, options);
      } catch (error) {
        if (!(error instanceof StoreError && error.code === "not-met")) throw error;
        // Poll with reads, which need no disk sync.
        while (now() < end && (await this.getEntry(key, options))) await sleep(LEASE_POLL_INTERVAL);
        if (now() >= end) throw error;
      }
    }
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
        if (!(error instanceof StoreError && error.code === "not-met")) throw error;
        entry = error.current as Entry<T> | undefined;
        if (keep && entry?.tag === tag) return value;
      }
    }
  }

  /** Yields the keys that start with `prefix`, in byte order. Each page is read at a different time. */
  async *keys(prefix = "", options: CallOptions = {}): AsyncIterableIterator<string> {
    for await (const page of this.#pages(`${LIST_PATH}?prefix=${escape(prefix)}`, prefix, options)) {
      yield* (page.keys ?? []).map(keyOf);
    }
  }

  /** Like `keys`, but yields entries, which include the values. */
  async *entries<T = unknown>(prefix = "", options: CallOptions = {}): AsyncIterableIterator<Entry<T>> {
    yield* this.#entries<T>(`prefix=${escape(prefix)}&values=true`, prefix, options);
  }

  /** Watches a prefix: yields all of its keys first, then each change. Each step is added to the session. */
  watch<T = unknown>(prefix = "", options: CallOptions = {}): Watch<T> {
    const path = `${LIST_PATH}?prefix=${escape(prefix)}&pulse=1`;
    return new Watch(this.#nodes, this.#session, path, prefix, options.signal);
  }

  async *#entries<T>(query: string, scope: string, options: CallOptions): AsyncIterable<Entry<T>> {
    for await (const page of this.#pages(`${LIST_PATH}?${query}`, scope, options)) {
      yield* (page.entries ?? []).map((entry) => entryOf<T>(entry));
    }
  }

  async *#pages(first: string, scope: string, options: CallOptions): AsyncGenerator<Fields, void> {
    for (let path: string | undefined = first; path; ) {
      const page: Fields = (await this.#call({ method: "GET", path, key: "", scope }, options)).fields ?? {};
      yield page;
      path = page.next;
    }
  }

  async #call(request: Request, { signal }: CallOptions): Promise<Reply> {
    const scope = new Scope(signal, this.#config.timeoutMs ?? 30_000);
    try {
      return await new Call(this.#nodes, this.#session, request, scope.signal).run();
    } finally {
      scope.end();
    }
  }
}

function write(method: Request["method"], key: string, options: PutOptions): Request {
  const { ifAbsent, quorum, replicas } = options;
  const ifMatch = tagFor(key, options);
  const headers: Record<string, string> = ifMatch === undefined ? {} : { "If-Match": header("tag", ifMatch) };
  if (ifAbsent) headers["If-None-Match"] = "*";
  const needsQuorum = ifAbsent || ifMatch !== undefined;
  return { method, path: pathOf(key), key, headers, replicas, id: idOf(options), needsQuorum, quorum };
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
