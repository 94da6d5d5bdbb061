import { Call, entryIn, type Answer, type Fields, type Request } from "./call.js";
import { entryOf, escape, keyOf, pathOf, type Entry } from "./entry.js";
import { StoreError } from "./errors.js";
import { baseOf, Nodes } from "./nodes.js";
import { Session } from "./session.js";
import { Scope } from "./time.js";
import { Watch } from "./watch.js";

const LIST_PATH = "/key-value-store-keys";
const NO_TAG = '"none"'; // matches no value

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
  /** The tag of an entry. The write fails with "not-met" if the key has another value. */
  ifMatch?: string;
  /** The answer waits for the disks of so many replicas. */
  replicas?: "majority" | "all";
  /** The write goes to another node if its outcome is unknown. Use it for keys with one writer. */
  repeatable?: boolean;
}

export interface UpdateOptions extends CallOptions {
  /** The key expires after so many seconds, rounded up. */
  ttl?: number;
}

export interface PutOptions extends WriteOptions, UpdateOptions {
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
    return this.#session.tokens().join(",");
  }

  /** Lets this session see what another one has seen. */
  merge(seen: string): void {
    this.#session.replace([], seen);
  }

  /** Returns the value of a key, or `undefined` if it has none. */
  async get<T = unknown>(key: string, options: CallOptions = {}): Promise<T | undefined> {
    return (await this.getEntry<T>(key, options))?.value;
  }

  /** Returns the value of a key with its tag and its expiry. */
  async getEntry<T = unknown>(key: string, options: CallOptions = {}): Promise<Entry<T> | undefined> {
    return entryIn(await this.#call({ method: "GET", path: pathOf(key), key }, options), key);
  }

  /** Writes a value, and returns its tag, unless a proxy drops that. */
  async put(key: string, value: unknown, options: PutOptions = {}): Promise<string | undefined> {
    const request = write("PUT", key, options);
    const ttl = options.ttl === undefined ? "" : `,"ttl":${Math.ceil(positive("ttl", options.ttl))}`;
    request.body = `{"value":${encode(key, value)}${ttl}}`;
    if (options.ifAbsent) request.headers = { ...request.headers, "If-None-Match": "*" };
    return (await this.#call(request, options)).tag;
  }

  /** Deletes a key, and tells whether it existed. */
  async delete(key: string, options: WriteOptions = {}): Promise<boolean> {
    return !(await this.#call(write("DELETE", key, options), options)).code;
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
    for await (const page of this.#pages(`${LIST_PATH}?prefix=${escape(prefix)}`, options)) {
      yield* (page.keys ?? []).map(keyOf);
    }
  }

  /** Yields the keys of a prefix with their values. */
  async *entries<T = unknown>(prefix = "", options: CallOptions = {}): AsyncIterableIterator<Entry<T>> {
    for await (const page of this.#pages(`${LIST_PATH}?prefix=${escape(prefix)}&values=true`, options)) {
      yield* (page.entries ?? []).map((entry) => entryOf<T>(entry));
    }
  }

  /** Follows a prefix: first all of its keys, then each change. The session sees the steps. */
  watch<T = unknown>(prefix = "", options: CallOptions = {}): Watch<T> {
    return new Watch(this.#nodes, this.#session, `${LIST_PATH}?prefix=${escape(prefix)}&pulse=1`, options.signal);
  }

  async *#pages(first: string, options: CallOptions): AsyncGenerator<Fields, void> {
    for (let path: string | undefined = first; path; ) {
      const page: Fields = (await this.#call({ method: "GET", path, key: "" }, options)).fields ?? {};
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

function write(method: Request["method"], key: string, { ifMatch, replicas, repeatable }: WriteOptions): Request {
  const path = pathOf(key) + (replicas ? "?w=" + escape(replicas) : "");
  const headers = ifMatch === undefined ? undefined : { "If-Match": header("tag", ifMatch) };
  return { method, path, key, repeatable, headers };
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

function positive(name: string, n: number): number {
  if (!(n > 0 && n < Infinity)) throw new StoreError("invalid", `${name} is ${n}; a positive number is expected`);
  return n;
}
