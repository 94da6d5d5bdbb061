import { StoreError } from "./errors.js";
import { now, Scope, sleep } from "./time.js";

const LOOK_EVERY = 30_000; // ms between two looks at the members, as long as there are calls
const LOOK_AGAIN = 1000; // likewise, after a failure
const LOOK_TIME = 2000; // for one node
const REST_TIME = 2000; // after a failure, others are asked first
const ATTEND_TIME = 1000; // before a node is asked whether it lives, and for its answer
const MOST_OWNERS = 10_000; // keys whose shards are remembered

export class Node {
  shard = "";
  delay = Infinity; // of its answer to the last look
  rest = -Infinity; // others are asked first until then
  silent = false; // its last answer has not come
  window?: number; // ms for which it keeps ids, once it was asked; 0: it tells none
  earlier = false; // it runs a release before 0.4.0
  clock?: number; // its time less now(), at least: Date tells the second
  readonly rank = Math.random(); // spreads clients over equal nodes

  constructor(readonly base: string, readonly given = false) {}

  /** Records a response, and the node's time if the response has it. */
  heard(response: Response): void {
    const date = Date.parse(response.headers.get("Date") ?? "");
    if (date) this.clock = date - now();
    this.silent = false;
  }

  /** Records how long the node keeps ids. A refusal does not override what is known. */
  met(status?: Status): void {
    if (!status?.address && this.window !== undefined) return;
    this.window = 1000 * (status?.["repeat-window-seconds"] ?? 0);
    this.earlier = Boolean(status?.cluster) && !this.window;
  }

  /** Records a round-trip time, which is infinite if the node did not respond. */
  measured(delay: number): void {
    this.delay = delay;
    if (delay === Infinity) this.silent = true;
  }

  failed(silent: boolean): void {
    this.rest = now() + REST_TIME;
    this.silent = silent;
  }
}

interface Status {
  address: string;
  cluster: string;
  "repeat-window-seconds"?: number;
  nodes: { address: string; "shard-id": string }[];
}

export function baseOf(text: string): string {
  try {
    const url = new URL(text.includes("://") ? text : "http://" + text);
    if (/^https?:$/.test(url.protocol) && url.href === url.origin + "/" && url.port !== "0") return url.origin;
  } catch {
    // It gets the same message.
  }
  throw new StoreError("invalid", `${JSON.stringify(text)} is no node; host:port or http://host:port is expected`);
}

/** The nodes that a client knows, and which of them it asks first. */
export class Nodes {
  brand = ""; // how the tokens of the store begin, once it has given one
  idless = -Infinity; // until then a member is too old for ids
  #all: Node[];
  readonly #owners = new Map<string, string>();
  readonly #headers: Record<string, string>;
  readonly #fetch: typeof fetch;
  #looked = -Infinity; // Infinity during a look
  #trouble = "";

  constructor(bases: string[], secret: string, private readonly discover: boolean, send: typeof fetch) {
    this.#all = bases.map((base) => new Node(base, true));
    this.#headers = secret ? { Authorization: "Bearer " + secret } : {};
    this.#fetch = (url, init) => send(url, init); // a browser's fetch refuses to be a method
  }

  /** Returns the nodes, the best one first: it answers, has the key, and is near. */
  order(key = ""): Node[] {
    if (this.#trouble) throw new StoreError("invalid", this.#trouble);
    this.keepLooking();
    const time = now();
    const owner = this.#owners.get(key);
    const near = 2 * Math.min(...this.#all.map((node) => node.delay)) + 1;
    const cost = (n: Node) =>
      8 * +n.silent + 4 * +(n.rest > time) + 2 * +(n.shard !== owner) + +(n.delay > near) + n.rank;
    return [...this.#all].sort((a, b) => cost(a) - cost(b));
  }

  owned(key: string, shard: string): void {
    if (this.#owners.size >= MOST_OWNERS) this.#owners.clear();
    this.#owners.set(key, shard);
  }

  async send(node: Node, path: string, init: RequestInit & { headers?: Record<string, string> }): Promise<Response> {
    const headers = { ...this.#headers, ...init.headers };
    const response = await this.#fetch(node.base + path, { ...init, headers, redirect: "manual" });
    node.heard(response);
    return response;
  }

  /** Asks a node about itself. Any status shows that it lives, and tells its time. */
  async greet(node: Node, path: string, ms: number, signal?: AbortSignal): Promise<string> {
    const scope = new Scope(signal, ms);
    try {
      return await (await this.send(node, path, { signal: scope.signal })).text();
    } finally {
      scope.end();
    }
  }

  /** Asks a node about its store. A refusal, or what is no node, tells nothing. */
  async meet(node: Node, signal?: AbortSignal): Promise<Status | undefined> {
    const text = await this.greet(node, "/sequitur/nodes", LOOK_TIME, signal);
    let status: Status | undefined;
    try {
      status = JSON.parse(text);
    } catch {
      // It is the page of a proxy.
    }
    node.met(status);
    return status;
  }

  /** Ends a request when its node no longer lives. A node may hold it for what a session has seen. */
  async attend(node: Node, request: Scope, isNeeded = () => true): Promise<void> {
    for (;;) {
      await sleep(ATTEND_TIME, request.signal);
      if (request.signal.aborted || !isNeeded()) return;
      await this.greet(node, "/healthz", ATTEND_TIME, request.signal).catch(() => {
        if (isNeeded()) request.end(new Error("it has stopped answering"));
      });
    }
  }

  keepLooking(): void {
    const failed = this.#all.some((node) => node.rest > this.#looked);
    if (now() - this.#looked > (failed ? LOOK_AGAIN : LOOK_EVERY)) {
      this.#looked = Infinity;
      void this.#look().finally(() => (this.#looked = now()));
    }
  }

  /** Learns the members that answer under their own address, and how near they are. */
  async #look(): Promise<void> {
    const known = this.#all;
    const found = await this.#visit(known);
    const clusters = new Set([...found.values()].map((status) => status.cluster));
    if (clusters.size > 1) {
      this.#trouble = "the nodes belong to different stores; give the nodes of one";
      return;
    }
    const reached = new Set([...found.values()].map((status) => status.address));
    const shards = new Map<string, string>();
    const others: Node[] = [];
    for (const [node, status] of found) {
      for (const { address, "shard-id": shard } of status.nodes) {
        const base = `${new URL(node.base).protocol}//${address}`;
        const isNew = !reached.has(address) && !shards.has(address) && !known.some((n) => n.base === base);
        if (isNew && this.discover) others.push(new Node(base));
        shards.set(address, shard);
      }
    }
    for (const [node, status] of await this.#visit(others)) {
      if (clusters.has(status.cluster)) found.set(node, status);
    }
    for (const [node, status] of found) node.shard = shards.get(status.address) ?? "";
    // While nobody names members, any node may be the one that returns.
    this.#all = [...known, ...others].filter((node) => node.given || found.has(node) || shards.size === 0);
  }

  async #visit(nodes: Node[]): Promise<Map<Node, Status>> {
    const found = new Map<Node, Status>();
    await Promise.all(nodes.map(async (node) => {
      const begin = now();
      try {
        const status = await this.meet(node);
        node.measured(now() - begin);
        if (status?.cluster && Array.isArray(status.nodes)) found.set(node, status);
      } catch {
        node.measured(Infinity);
      }
    }));
    return found;
  }
}
