import { call } from "./call.js";
import { fieldsOf, positive, resultOf, seconds, type Change, type Result } from "./change.js";
import { keyOf, pageOf, type Entry, type Page } from "./entry.js";
import { StoreError } from "./errors.js";
import { inByteOrder, pathOf } from "./escape.js";
import { encode } from "./json.js";
import { Lease, type Write } from "./lease.js";
import { LeaseWaiter } from "./lease_queue.js";
import { listPages, readRequest, withPrefixes } from "./listing.js";
import { parseNodeUrl, Nodes } from "./nodes.js";
import { checkOptions, OPTIONS } from "./option_names.js";
import type {
  AddOptions, CallOptions, Config, Consistency, DeleteOptions, DirectoryOptions, LeaseOptions, ListOptions, PutOptions,
  SetOptions, UpdateOptions, WatchOptions, WriteOptions,
} from "./options.js";
import { releaseStreams } from "./release.js";
import { entryIn, type Reply, type Fields, type Request } from "./request.js";
import { Session } from "./session.js";
import { now, Scope } from "./time.js";
import { transact, type Decide } from "./transact.js";
import { update } from "./update.js";
import { Watch } from "./watch.js";
import { WatchScope } from "./watch_scope.js";
import { deleteRequest, header, putRequest, splitConditions, transactionRequest } from "./write.js";

const DEFAULT_TIMEOUT = 30_000;
const MAX_CHANGES = 128; // in a transaction

/**
 * A client with one session. Its methods fail with a StoreError.
 *
 * Values are stored as JSON. One whose content JSON would lose is "invalid", at any depth: a Map, a Set, binary data,
 * an Error or NaN, for example. An object with a `toJSON` method, such as a Date, is stored as that method's result.
 * Wrap binary data in `Bytes`. An integer that a number would round is read as a bigint, which can be written back.
 */
export class Store {
  #nodes: Nodes;
  readonly #session = new Session();
  readonly #given: string[];
  readonly #config: Config;

  /** `nodes` lists one or more members of the cluster, as host:port or as URLs. The others are discovered. */
  constructor(nodes: string | readonly string[], config: Config = {}) {
    checkOptions(config, OPTIONS.config);
    this.#given = [nodes].flat().map(parseNodeUrl);
    this.#config = { ...config };
    if (this.#given.length === 0) throw new StoreError("invalid", "nodes must list at least one node");
    positive("timeoutMs", config.timeoutMs ?? 1);
    this.#consistency({});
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

  /**
   * Releases the idempotency records of the finished writes of all sessions, in up to 1 s. A short-lived program should
   * call it before it exits. It never fails, and the client remains usable.
   */
  close(): Promise<void> {
    return releaseStreams(this.#nodes);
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

  /** Returns the value of a key with its ETag, revision and expiry time, or `undefined` if the key does not exist. */
  async getEntry<T = unknown>(key: string, options: CallOptions = {}): Promise<Entry<T> | undefined> {
    checkOptions(options, OPTIONS.call);
    return this.#getEntry(key, options);
  }

  async #getEntry<T>(key: string, options: CallOptions, needsQuorum = false): Promise<Entry<T> | undefined> {
    return entryIn(await this.#call({ method: "GET", path: pathOf(key), key, needsQuorum }, options), key);
  }

  /** Reads up to 10,000 keys from one consistent snapshot. Missing keys are omitted. */
  async read<T = unknown>(keys: readonly string[], options: CallOptions = {}): Promise<Map<string, Entry<T>>> {
    checkOptions(options, OPTIONS.call);
    return this.#read(keys, options);
  }

  async #read<T>(keys: readonly string[], options: CallOptions, needsQuorum = false): Promise<Map<string, Entry<T>>> {
    if (!Array.isArray(keys) || keys.includes("")) {
      throw new StoreError("invalid", "keys must be an array of non-empty strings");
    }
    if (!keys[0]) return new Map();
    const { fields = {} } = await this.#call({ ...readRequest(keys), needsQuorum }, options);
    return new Map(pageOf<T>(fields).entries.map((entry) => [entry.key, entry]));
  }

  /**
   * Writes a value and returns its ETag, or `undefined` if a proxy drops the header. Use `write` to get the new
   * revision, or the previous value.
   */
  async put(key: string, value: unknown, options: PutOptions = {}): Promise<string | undefined> {
    checkOptions(options, OPTIONS.put, key);
    const { ttl, keepTtl, ifRevision } = options;
    if (keepTtl || ifRevision) return (await this.#writeOne({ key, value, ttl, keepTtl }, options))?.tag;
    return (await this.#call(putRequest(key, value, options), options)).tag;
  }

  /** Sends one change as a transaction, which unlike a PUT or DELETE rejects fields that a node does not know. */
  async #writeOne(change: Change, options: DeleteOptions): Promise<Result | undefined> {
    const [conditions, others] = splitConditions(change.key, options);
    return (await this.#write([{ ...change, ...conditions }], others))[0];
  }

  /**
   * Makes a key expire `ttl` seconds from now, rounded up, and keeps its value. Reports whether the key existed; a
   * missing key stays missing. Needs a quorum.
   */
  async touch(key: string, ttl: number, options: DeleteOptions = {}): Promise<boolean> {
    checkOptions(options, OPTIONS.delete, key);
    return (await this.#writeOne({ key, touch: true, ttl: seconds(ttl) }, options))?.existed === true;
  }

  /** Deletes a key and reports whether it existed. */
  async delete(key: string, options: DeleteOptions = {}): Promise<boolean> {
    checkOptions(options, OPTIONS.delete, key);
    if (options.ifRevision) return (await this.#writeOne({ key, delete: true }, options))?.existed === true;
    return !(await this.#call(deleteRequest(key, options), options)).code;
  }

  /**
   * Deletes a key and returns its value, or `undefined` if it did not exist. Only one of several concurrent calls gets
   * the value. One with more than 4 KiB of JSON is "invalid", and remains. Needs a quorum.
   */
  async take<T = unknown>(key: string, options: DeleteOptions = {}): Promise<T | undefined> {
    checkOptions(options, OPTIONS.delete, key);
    return (await this.#writeOne({ key, delete: true, previous: true }, options))?.previous as T | undefined;
  }

  /**
   * Deletes the keys that start with `prefix`, which must not be empty, and returns how many existed.
   *
   * It is not atomic: it lists the keys, and deletes them in transactions of up to 128. A key that is written meanwhile
   * may remain. After an error some keys may be gone, and the call can be repeated.
   */
  async deletePrefix(prefix: string, options: Omit<WriteOptions, "id"> = {}): Promise<number> {
    if (!prefix) throw new StoreError("invalid", "the prefix must not be empty, because that would delete every key");
    if (typeof (options as WriteOptions).id === "string") {
      throw new StoreError("invalid", "deletePrefix makes several writes, so it cannot have an id", prefix);
    }
    checkOptions(options, OPTIONS.write, prefix);
    let count = 0;
    const list = (request: Request) => this.#call(request, options);
    for await (const { keys = [] } of listPages(list, prefix, false, {})) {
      for (let i = 0; i < keys.length; i += MAX_CHANGES) {
        const deletions = keys.slice(i, i + MAX_CHANGES).map((key) => ({ key: keyOf(key), delete: true }));
        count += (await this.write(deletions, options)).filter((result) => result.existed).length;
      }
    }
    return count;
  }

  /**
   * Applies the changes as one atomic transaction, and returns their results. If a condition fails,
   * nothing is written, and the `key` of the "not-met" error identifies the change.
   */
  async write(changes: readonly Change[], options: WriteOptions = {}): Promise<Result[]> {
    checkOptions(options, OPTIONS.write, changes[0]?.key);
    return this.#write(changes, options);
  }

  readonly #write: Write = async (changes, options, extra, timeoutMs) => {
    const request = { ...transactionRequest(changes, options), ...extra };
    const { results = [], committed } = (await this.#call(request, options, timeoutMs)).fields ?? {};
    return results.map((result) => resultOf(result, committed));
  };

  /**
   * Reads keys from one snapshot, and writes the changes that `decide` returns if none of the keys has changed.
   *
   * `decide` is called again after a conflict. If it throws, nothing is written; with the consistency "available", it
   * may have seen stale entries. A failed bound, or a failed condition on another key, fails the call with "not-met".
   */
  async transact<T = unknown>(
    keys: readonly string[], decide: Decide<T>, options: CallOptions = {},
  ): Promise<Result[]> {
    checkOptions(options, OPTIONS.call);
    return transact(this.#forCommand(), keys, decide, { signal: options.signal, consistency: options.consistency });
  }

  /** Returns the methods and the deadline for a read-modify-write cycle, which needs a quorum with every setting. */
  #forCommand() {
    return {
      getEntry: <T>(key: string, options: CallOptions) => this.#getEntry<T>(key, options, true),
      read: <T>(keys: readonly string[], options: CallOptions) => this.#read<T>(keys, options, true),
      put: this.put.bind(this),
      delete: this.delete.bind(this),
      write: this.write.bind(this),
      deadline: now() + (this.#config.timeoutMs ?? DEFAULT_TIMEOUT),
    };
  }

  /** Adds to a counter and returns the new value. */
  async add(key: string, amount: number, options: AddOptions = {}): Promise<number> {
    checkOptions(options, OPTIONS.add, key);
    const { min, max, ttl, refresh, ...others } = options;
    const [result] = await this.write([{ key, add: amount, min, max, ttl, refresh }], others);
    return result?.value as number;
  }

  /** Adds an element to a set. Elements are compared by JSON value. */
  async insert(key: string, element: unknown, options: SetOptions = {}): Promise<void> {
    checkOptions(options, OPTIONS.set, key);
    const { ttl, refresh, ...others } = options;
    await this.write([{ key, insert: [element], ttl, refresh }], others);
  }

  /** Removes an element from a set. To learn whether it was there, use `write` and the result's `removed`. */
  async remove(key: string, element: unknown, options: SetOptions = {}): Promise<void> {
    checkOptions(options, OPTIONS.set, key);
    const { ttl, refresh, ...others } = options;
    await this.write([{ key, remove: [element], ttl, refresh }], others);
  }

  /**
   * Acquires a lease and renews it until it ends. Fails with "not-met" if it is already held.
   *
   * After the error "unknown", the client releases in the background any lease that it may have acquired.
   */
  async tryAcquire(key: string, holder: unknown, options: LeaseOptions): Promise<Lease> {
    checkOptions(options, OPTIONS.lease);
    const { ttl, signal, changes } = options;
    this.#consistency(options); // it must be valid, although an acquisition is always a command
    const writers = { caller: this.#write, background: this.#leaseSession().#write };
    return Lease.take(writers, key, holder, seconds(ttl), signal, changes);
  }

  /**
   * Like `tryAcquire`, but waits for up to `waitMs` while the lease is held or the cluster is unavailable. Waiters get
   * the lease in order of arrival.
   */
  async acquire(key: string, holder: unknown, options: LeaseOptions & { waitMs?: number }): Promise<Lease> {
    checkOptions(options, OPTIONS.lease);
    const { ttl, signal, waitMs = Infinity, changes = [] } = options;
    this.#consistency(options); // fail before the wait
    const tryAcquire = () => this.tryAcquire(key, holder, options);
    if (waitMs <= 0) return tryAcquire();
    encode(key, [{ key, lease: holder, ttl: seconds(ttl) }, ...changes].map(fieldsOf)); // fail before the wait
    const wait = new Scope(signal, waitMs);
    // The client's own timeout may be too short for a waiter to reach a second node.
    const send = (request: Request, until: AbortSignal) =>
      this.#leaseSession().#call(request, { signal: until, consistency: "available" }, DEFAULT_TIMEOUT);
    const waiter = new LeaseWaiter(send, key, wait.signal, signal);
    // If an attempt with an unknown outcome has acquired only the lease, it is released in the background.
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
   * is called again if another client writes the key first. Its exceptions are treated as in `transact`.
   * Without `ttl` or `keepTtl` the new value does not expire, except that an unchanged value keeps its expiry time.
   */
  async update<T>(
    key: string,
    change: (old: T | undefined) => T | undefined | Promise<T | undefined>,
    options: UpdateOptions = {},
  ): Promise<T | undefined> {
    checkOptions(options, OPTIONS.update);
    return update(this.#forCommand(), key, change, options);
  }

  /** Yields the keys that start with `prefix`, in byte order. Each page is read at a different time. */
  async *keys(prefix = "", options: DirectoryOptions = {}): AsyncIterableIterator<string> {
    checkOptions(options, OPTIONS.directory);
    for await (const page of this.#pages(prefix, false, options, options.delimiter)) {
      yield* withPrefixes((page.keys ?? []).map(keyOf), page, options);
    }
  }

  /** Lists a prefix like a directory: yields entries, and child prefixes as strings. The default delimiter is "/". */
  async *directory<T = unknown>(prefix = "", options: DirectoryOptions = {}): AsyncIterableIterator<Entry<T> | string> {
    checkOptions(options, OPTIONS.directory);
    for await (const page of this.#pages(prefix, true, options, options.delimiter ?? "/")) {
      yield* withPrefixes(pageOf<T>(page).entries, page, options);
    }
  }

  /** Like `keys`, but yields entries, which include the values. */
  async *entries<T = unknown>(prefix = "", options: ListOptions = {}): AsyncIterableIterator<Entry<T>> {
    for await (const page of this.pages<T>(prefix, options)) yield* page.entries;
  }

  /** Like `entries`, but yields whole pages. Each is causally consistent. */
  async *pages<T = unknown>(prefix = "", options: ListOptions = {}): AsyncIterableIterator<Page<T>> {
    checkOptions(options, OPTIONS.list);
    for await (const page of this.#pages(prefix, true, options)) yield pageOf(page);
  }

  /** Returns the entries whose key starts with `prefix`, in byte order, from one consistent snapshot. */
  async snapshot<T = unknown>(prefix = "", options: CallOptions = {}): Promise<Entry<T>[]> {
    checkOptions(options, OPTIONS.call);
    const { signal, consistency } = options;
    const first = await this.#pages(prefix, true, { signal, consistency }).next();
    if (!first.done && !first.value.next) return pageOf<T>(first.value).entries;
    const scope = new Scope(signal, this.#config.timeoutMs ?? DEFAULT_TIMEOUT);
    try {
      // The first step of a watch is a snapshot of any size.
      for await (const { changes } of this.watch<T>(prefix, { signal: scope.signal, consistency })) {
        return inByteOrder([...changes.values()].flatMap((entry) => entry ?? []));
      }
      throw new StoreError("unavailable", "no node returned a consistent snapshot in time");
    } finally {
      scope.end();
    }
  }

  /**
   * Watches a prefix, or an array of up to 10,000 keys: yields all entries first, then each change. Each step is added
   * to the session. A watch of keys needs only their shards.
   */
  watch<T = unknown>(prefixOrKeys: string | readonly string[] = "", options: WatchOptions = {}): Watch<T> {
    checkOptions(options, OPTIONS.watch);
    const { signal, position, onStall } = options;
    const settings = { signal, position, onStall, consistency: this.#consistency(options) };
    return new Watch(this.#nodes, this.#session, new WatchScope(prefixOrKeys), settings);
  }

  #pages(prefix: string, values: boolean, options: ListOptions, delimiter?: string): AsyncGenerator<Fields, void> {
    return listPages((request) => this.#call(request, options), prefix, values, options, delimiter);
  }

  #consistency({ consistency = this.#config.consistency ?? "strong" }: CallOptions): Consistency {
    if (["strong", "default", "available"].includes(consistency)) return consistency;
    const reason = `consistency must be "strong" or "available", got ${JSON.stringify(consistency)}`;
    throw new StoreError("invalid", reason);
  }

  async #call(
    request: Request, options: CallOptions, timeout = this.#config.timeoutMs ?? DEFAULT_TIMEOUT,
  ): Promise<Reply> {
    const strong = this.#consistency(options) !== "available";
    return call(this.#nodes, this.#session, { ...request, strong }, options.signal, timeout);
  }
}
