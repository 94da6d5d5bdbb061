import { StoreError } from "./errors.js";
import { now, Scope, sleep } from "./time.js";

const LOOK_EVERY = 30_000; // ms between discoveries, while there are calls
const LOOK_AGAIN = 1000; // ms between discoveries after a failure
const LOOK_TIME = 2000; // for the status request to one node
const REST_TIME = 2000; // how long other nodes are preferred after a failure
const ATTEND_TIME = 1000; // the wait before a health check, and the timeout of the check
const MOST_OWNERS = 10_000; // the number of keys whose shard is cached

export class Node {
  shard = "";
  delay = Infinity; // measured in the last discovery
  rest = -Infinity; // other nodes are preferred until then
  silent = false; // its last response did not arrive
  window?: number; // ms for which it keeps idempotency keys; 0: not reported; undefined: not yet requested
  earlier = false; // it runs a release before 0.4.0
  clock?: number; // a lower bound on its time minus now(); Date has whole seconds
  readonly rank = Math.random(); // spreads clients over equally good nodes

  constructor(readonly base: string, readonly given = false) {}

  /** Records a response, and the node's time if the response has it. */
  heard(response: Response): void {
    const date = Date.parse(response.headers.get("Date") ?? "");
    if (date) this.clock = date - now();
    this.silent = false;
  }

  /** Records how long the node keeps idempotency keys. A rejection does not override a known window. */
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
    // Report it with the message below.
  }
  throw new StoreError("invalid", `${JSON.stringify(text)} is no node; host:port or http://host:port is expected`);
}

/** The nodes that a client knows: discovery, health checks, and the order in which nodes are tried. */
export class Nodes {
  brand = ""; // the common prefix of the cluster's tokens, once known
  idless = -Infinity; // until then, some member is assumed not to support idempotency keys
  #all: Node[];
  readonly #owners = new Map<string, string>();
  readonly #headers: Record<string, string>;
  readonly #fetch: typeof fetch;
  #looked = -Infinity; // Infinity while a discovery is running
  #trouble = "";

  constructor(bases: string[], secret: string, private readonly discover: boolean, send: typeof fetch) {
    this.#all = bases.map((base) => new Node(base, true));
    this.#headers = secret ? { Authorization: "Bearer " + secret } : {};
    this.#fetch = (url, init) => send(url, init); // a browser's fetch throws if it is called as a method
  }

  /** Returns the nodes in order of preference: responsive, a replica of the key, and near. */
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

  /** GETs a path from a node. A response with any status shows that it is alive, and reveals its clock. */
  async greet(node: Node, path: string, ms: number, signal?: AbortSignal): Promise<string> {
    const scope = new Scope(signal, ms);
    try {
      return await (await this.send(node, path, { signal: scope.signal })).text();
    } finally {
      scope.end();
    }
  }

  /** Fetches a node's cluster status. A rejection, or a response from something else, has no status fields. */
  async meet(node: Node, signal?: AbortSignal): Promise<Status | undefined> {
    const text = await this.greet(node, "/sequitur/nodes", LOOK_TIME, signal);
    let status: Status | undefined;
    try {
      status = JSON.parse(text);
    } catch {
      // Not JSON, such as the error page of a proxy.
    }
    node.met(status);
    return status;
  }

  /**
   * Aborts a request if its node fails a health check. A healthy node may delay the request until it has
   * the session's causal dependencies.
   */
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

  /** Discovers the members that are reachable at their own address, and measures their latency. */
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
    // If no node reported members, keep all nodes: any of them may be the first to come back.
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
