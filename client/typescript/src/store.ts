import { Call } from "./call.js";
import { fieldsOf, needsQuorum, positive, resultOf, seconds, tagFor, type Change, type Result } from "./change.js";
import { entryOf, escape, keyOf, pathOf, type Entry } from "./entry.js";
import { StoreError } from "./errors.js";
import { Lease } from "./lease.js";
import { baseOf, Nodes } from "./nodes.js";
import { entryIn, type Answer, type Fields, type Request } from "./request.js";
import { Session } from "./session.js";
import { now, Scope, sleep } from "./time.js";
import { Watch } from "./watch.js";

const LIST_PATH = "/key-value-store-keys";
const NO_TAG = '"none"'; // matches no value
const LEASE_PAUSE = 100; // ms between two looks at another's lease

export interface Config {
  /** The secret of this client, if the store is closed. */
  secret?: string;
  /** For how long a call goes on while nobody can answer it; 30,000 by default. */
  timeoutMs?: number;
  /** `false`: only the given nodes are asked. */
  discover?: boolean;
  /** In place of the global one, for instance to trust another authority. */
  fetch?: typeof fetch;
}

export interface CallOptions {
  /** Ends the call: with "unknown" if a write is on its way, otherwise with "unavailable". */
  signal?: AbortSignal;
}

export interface WriteOptions extends CallOptions {
  /** The answer waits for the disks of so many replicas. */
  replicas?: "majority" | "all";
  /**
   * Each write has a random id, and is repeated under it until its outcome is known. With an own id, a
   * later call gets the first answer too. With `false` a write is never repeated.
   */
  id?: string | boolean;
}

export interface DeleteOptions extends WriteOptions {
  /** The tag of an entry. The write fails with "not-met" if the key has another value. */
  ifMatch?: string;
}

export interface AddOptions extends WriteOptions {
  /** The write fails with "not-met" if the sum would be beyond a bound. */
  min?: number;
  max?: number;
}

export interface LeaseOptions extends CallOptions {
  /** The lease expires so many seconds after its last renewal, rounded up. */
  ttl: number;
}

export interface UpdateOptions extends CallOptions {
  /** The key expires after so many seconds, rounded up. */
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

  /** `nodes` are some members, as host:port or as URLs. The others are learned from them. */
  constructor(nodes: string | readonly string[], config: Config = {}) {
    this.#given = [nodes].flat().map(baseOf);
    this.#config = { ...config };
    if (this.#given.length === 0) throw new StoreError("invalid", "no node is given");
    positive("timeoutMs", config.timeoutMs ?? 1);
    const secret = header("secret", config.secret?.trim() ?? "");
    this.#nodes = new Nodes(this.#given, secret, config.discover ?? true, config.fetch ?? fetch);
  }

  /** Returns this client with a new session, which has seen what `seen` stands for. */
  session(seen = ""): Store {
    const other = new Store(this.#given, this.#config);
    other.#nodes = this.#nodes;
    other.merge(seen);
    return other;
  }

  /** Stands for all that the session has seen. Keep it, or send it to other programs. */
  get seen(): string {
    return this.#session.texts().join(",");
  }

  /** Lets this session see what another one has seen. */
  merge(seen: string): void {
    this.#session.merge(seen);
  }

  /** Returns the value of a key, or `undefined` if it has none. */
  async get<T = unknown>(key: string, options: CallOptions = {}): Promise<T | undefined> {
    return (await this.getEntry<T>(key, options))?.value;
  }

  /** Returns the value of a key with its tag and its expiry. */
  async getEntry<T = unknown>(key: string, options: CallOptions = {}): Promise<Entry<T> | undefined> {
    return entryIn(await this.#call({ method: "GET", path: pathOf(key), key }, options), key);
  }

  /** Returns the entries of several keys as of one moment. Missing keys are left out. */
  async read<T = unknown>(keys: readonly string[], options: CallOptions = {}): Promise<Map<string, Entry<T>>> {
    if (!Array.isArray(keys) || keys.includes("")) throw new StoreError("invalid", "a list of keys, none empty, is expected");
    const found = new Map<string, Entry<T>>();
    const query = [...new Set(keys)].map((key) => "key=" + escape(key)).join("&");
    if (!keys[0]) return found;
    for await (const entry of this.#entries<T>(query, keys[0], options)) found.set(entry.key, entry);
    return found;
  }

  /** Writes a value, and returns its tag, unless a proxy drops that. */
  async put(key: string, value: unknown, options: PutOptions = {}): Promise<string | undefined> {
    const request = write("PUT", key, options);
    const ttl = options.ttl === undefined ? "" : `,"ttl":${seconds(options.ttl)}`;
    request.body = `{"value":${encode(key, value)}${ttl}}`;
    return (await this.#call(request, options)).tag;
  }

  /** Deletes a key, and tells whether it existed. */
  async delete(key: string, options: DeleteOptions = {}): Promise<boolean> {
    return !(await this.#call(write("DELETE", key, options), options)).code;
  }

  /** Makes all changes or none, and returns their results. "not-met" names a key that failed. */
  async write(changes: readonly Change[], options: WriteOptions = {}): Promise<Result[]> {
    if (!changes[0]) throw new StoreError("invalid", "no change is given");
    const { key } = changes[0];
    const fields = changes.map(fieldsOf);
    const request: Request = {
      method: "POST", path: LIST_PATH, key, body: encode(key, { changes: fields }),
      replicas: options.replicas, id: idOf(options), needsQuorum: needsQuorum(fields),
    };
    return ((await this.#call(request, options)).fields?.results ?? []).map(resultOf);
  }

  /** Adds to a counter, and returns the sum. */
  async add(key: string, amount: number, { min, max, ...options }: AddOptions = {}): Promise<number> {
    const [result] = await this.write([{ key, add: amount, min, max }], options);
    return result?.value as number;
  }

  /** Puts an element into a set. Elements are equal if their JSON text is. */
  async insert(key: string, element: unknown, options: WriteOptions = {}): Promise<void> {
    await this.write([{ key, insert: [element] }], options);
  }

  /** Takes an element out of a set. */
  async remove(key: string, element: unknown, options: WriteOptions = {}): Promise<void> {
    await this.write([{ key, remove: [element] }], options);
  }

  /** Takes a lease, and renews it until it ends. Another's lease fails with "not-met". */
  async tryAcquire(key: string, holder: unknown, { ttl, signal }: LeaseOptions): Promise<Lease> {
    return Lease.take(this, key, holder, seconds(ttl), signal);
  }

  /** Takes a lease once it is free. It fails with "not-met" if the lease is another's after `waitMs`. */
  async acquire(key: string, holder: unknown, options: LeaseOptions & { waitMs?: number }): Promise<Lease> {
    for (const end = now() + (options.waitMs ?? Infinity); ; ) {
      try {
        return await this.tryAcquire(key, holder, options);
      } catch (error) {
        if (!(error instanceof StoreError && error.code === "not-met")) throw error;
        while (now() < end && (await this.getEntry(key, options))) await sleep(LEASE_PAUSE); // a read costs no sync
        if (now() >= end) throw error;
      }
    }
  }

  /**
   * Replaces a value atomically by what `change` makes of it, and returns that. `undefined` stands for
   * no value. `change` is called again if another client was faster. Without `ttl`, only an
   * unchanged value keeps its expiry.
   */
  async update<T>(
    key: string,
    change: (old: T | undefined) => T | undefined | Promise<T | undefined>,
    { ttl, signal }: UpdateOptions = {},
  ): Promise<T | undefined> {
    for (let entry = await this.getEntry<T>(key, { signal }); ; ) {
      const tag = entry?.tag;
      if (entry && !tag) throw new StoreError("invalid", "the answer has no ETag; a proxy may have dropped it", key);
      const old = entry?.expires && ttl === undefined ? encode(key, entry.value) : undefined;
      const value = await change(entry?.value);
      // A condition that never holds writes nothing, and its answer has the value that lasts.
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

  /** Yields the keys of a prefix in byte order. Each page is read at its own moment. */
  async *keys(prefix = "", options: CallOptions = {}): AsyncIterableIterator<string> {
    for await (const page of this.#pages(`${LIST_PATH}?prefix=${escape(prefix)}`, prefix, options)) {
      yield* (page.keys ?? []).map(keyOf);
    }
  }

  /** Yields the keys of a prefix with their values. */
  async *entries<T = unknown>(prefix = "", options: CallOptions = {}): AsyncIterableIterator<Entry<T>> {
    yield* this.#entries<T>(`prefix=${escape(prefix)}&values=true`, prefix, options);
  }

  /** Follows a prefix: first all of its keys, then each change. The session sees the steps. */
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

  async #call(request: Request, { signal }: CallOptions): Promise<Answer> {
    const scope = new Scope(signal, this.#config.timeoutMs ?? 30_000);
    try {
      return await new Call(this.#nodes, this.#session, request, scope.signal).run();
    } finally {
      scope.end();
    }
  }
}

function write(method: Request["method"], key: string, options: PutOptions): Request {
  const { ifAbsent, replicas } = options;
  const ifMatch = tagFor(key, options);
  const headers: Record<string, string> = ifMatch === undefined ? {} : { "If-Match": header("tag", ifMatch) };
  if (ifAbsent) headers["If-None-Match"] = "*";
  return { method, path: pathOf(key), key, headers, replicas, id: idOf(options), needsQuorum: ifAbsent || ifMatch !== undefined };
}

function idOf({ id = true }: WriteOptions): string | boolean {
  if (typeof id === "boolean" || (typeof id === "string" && header("id", id).trim())) return id;
  throw new StoreError("invalid", `the id is ${JSON.stringify(id)}; a text, or false for none, is expected`);
}

function encode(key: string, value: unknown): string {
  try {
    const text: string | undefined = JSON.stringify(value, (_, part: unknown) => {
      if (typeof part === "number" && !Number.isFinite(part)) throw new RangeError(`${part} would become null`);
      return part;
    });
    if (text === undefined) throw new TypeError(`it is of type ${typeof value}`);
    return text;
  } catch (error) {
    throw new StoreError("invalid", `its value is no JSON: ${error}`, key, "", error);
  }
}

function header(name: string, text: string): string {
  if (/[^ -~]/.test(text)) throw new StoreError("invalid", `the ${name} is not one line of ASCII`);
  return text;
}
