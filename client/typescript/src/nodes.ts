import { TOKEN_HEADER } from "./compact.js";
import { StoreError } from "./errors.js";
import { checkTokenCluster, CLUSTER_HEADER, Identity, OtherCluster } from "./identity.js";
import { Node, type Location, type Member, type Status } from "./node.js";
import { Queue } from "./queue.js";
import { MultiRegionShards } from "./regions.js";
import { Streams } from "./streams.js";
import { abortable, now, Scope, sleep } from "./time.js";
import { UploadTimer } from "./upload.js";

const NODES_PATH = "/sequitur/nodes";
const DISCOVERY_INTERVAL = 30_000; // ms between discoveries, while there are calls
const DISCOVERY_RETRY_INTERVAL = 1000; // ms between discoveries after a failure
const LAG_CHECK_INTERVAL = 5000; // ms between discoveries while a node lags
const DISCOVERY_TIMEOUT = 2000; // for the status request to one node
const DISCOVERY_STALE = 5000; // a node that was unreachable this long ago may be back
const REDISCOVERY_WAIT = 250; // how long a fallback waits for the discovery that finds out
const HEALTH_CHECK_TIME = 1000; // the wait before a health check, and the timeout of the check
const MAX_LEADER_DETOUR = 10; // how many ms slower than twice the nearest node a preferred leader may be
const MAX_CACHED_KEYS = 10_000; // the number of keys whose shard is cached

export function parseNodeUrl(text: string): string {
  try {
    const url = new URL(text.includes("://") ? text : "http://" + text);
    if (/^https?:$/.test(url.protocol) && url.href === url.origin + "/" && url.port !== "0") return url.origin;
  } catch {
    // Report it with the message below.
  }
  const reason = `a node address must be host:port or http(s)://host:port, got ${JSON.stringify(text)}`;
  throw new StoreError("invalid", reason);
}

/** The nodes that a client knows: discovery, health checks, and the order in which nodes are tried. */
export class Nodes {
  clusterPrefix = ""; // the common prefix of the cluster's tokens, once known
  mixedUntil = -Infinity; // until then, some member is assumed not to support idempotency keys
  readonly identity: Identity;
  readonly queue = new Queue();
  readonly streams = new Streams();
  readonly uploads = new UploadTimer();
  #all: Node[];
  readonly #owners = new Map<string, string>();
  readonly #leaders = new Map<string, string>(); // by shard, the address of its leader; it only selects a known node
  readonly #headers: Record<string, string>;
  readonly #fetch: typeof fetch;
  #lastDiscovery = -Infinity; // Infinity while a discovery is running
  #discovery?: { done: Promise<unknown>; awaitedUntil: number }; // the one that is running
  #multiRegion?: MultiRegionShards; // undefined after a status has changed
  #configError = "";
  #crossOrigin = false; // a browser reaches the nodes through CORS, whose rules may not allow CLUSTER_HEADER

  constructor(
    bases: string[], secret: string, private readonly config: Location & { discover?: boolean }, send: typeof fetch,
  ) {
    this.#all = bases.map((base) => new Node(base, true));
    this.identity = new Identity(bases);
    this.#headers = secret ? { Authorization: "Bearer " + secret } : {};
    this.#fetch = (url, init) => send(url, init); // a browser's fetch throws if it is called as a method
  }

  get count(): number {
    return this.#all.length;
  }

  get hasDetours(): boolean {
    return this.#all.some((node) => node.detour);
  }

  /** Returns the error for a call if the last discovery found the configured nodes unusable, and repeats it if due. */
  checkConfig(): StoreError | undefined {
    if (!this.#configError) return undefined;
    this.discoverIfDue();
    return new StoreError("invalid", this.#configError);
  }

  /**
   * Returns the nodes in order of preference: responsive, with a quorum if `byQuorum` is set, without lag, same region,
   * a replica of the key, same zone, the leader if `toLeader` is set, fast.
   */
  order(key = "", byQuorum = false, toLeader = false): Node[] {
    this.discoverIfDue();
    for (const node of this.#all) node.recheckQuorum(() => this.hasQuorum(node));
    const time = now();
    const owner = this.shardOf(key);
    const needsQuorum = byQuorum && !this.spansRegions(key);
    const near = 2 * Math.min(...this.#all.map((node) => node.latency));
    const leader = toLeader ? this.#leaderOf(owner) : undefined;
    const { zone, region } = this.config;
    const cost = (n: Node) => {
      const otherRegion = Boolean(region) && n.member?.region !== region;
      const otherZone = otherRegion || (Boolean(zone) && n.member?.zone !== zone);
      const otherShard = !owner || n.member?.["shard-id"] !== owner;
      const unhealthy = [n.unresponsive, needsQuorum && n.lacksQuorum(owner), n.avoidUntil > time, n.lagging];
      const leads = leader !== undefined && n.member?.address === leader && n.latency <= near + MAX_LEADER_DETOUR;
      const penalties = [...unhealthy, otherRegion, otherShard, otherZone, !leads, n.latency > near + 1];
      return penalties.reduce((sum, penalty) => 2 * sum + +penalty, 0) + n.rank;
    };
    return [...this.#all].sort((a, b) => cost(a) - cost(b));
  }

  /** Returns the address of a shard's presumed leader. An unknown shard has one only if there is no other shard. */
  #leaderOf(shard: string): string | undefined {
    const shards = new Set(shard ? [shard] : this.#all.map((node) => node.member?.["shard-id"]).filter(Boolean));
    return shards.size === 1 ? this.#leaders.get([...shards][0] ?? "") : undefined;
  }

  /** Returns the shard of a key, or "" if it is not known. */
  shardOf(key: string): string {
    return this.#owners.get(key) ?? "";
  }

  /** Reports whether the replicas of a key are in several regions. If its shard is not known, all shards must be. */
  spansRegions(key: string): boolean {
    return (this.#multiRegion ??= new MultiRegionShards(this.#all)).has(this.shardOf(key));
  }

  recordShard(key: string, shard: string): void {
    if (this.#owners.size >= MAX_CACHED_KEYS) this.#owners.clear();
    this.#owners.set(key, shard);
  }

  /** Sends a request. A node of another cluster fails like one that is down. */
  async send(node: Node, path: string, init: RequestInit & { headers?: Record<string, string> }): Promise<Response> {
    if (path !== NODES_PATH && this.identity.isForeign(node.base)) throw new OtherCluster();
    const headers: Record<string, string> = { ...this.#headers, ...init.headers };
    const cluster = headers[CLUSTER_HEADER] || this.identity.cluster;
    if (cluster && !this.#crossOrigin) headers[CLUSTER_HEADER] = cluster;
    else delete headers[CLUSTER_HEADER];
    const response = await abortable(this.#fetch(node.base + path, { ...init, headers, redirect: "manual" }), init.signal);
    this.#crossOrigin ||= response.type === "cors";
    try {
      if (response.headers.get(CLUSTER_HEADER) === "other") throw new OtherCluster();
      checkTokenCluster(response.headers.get(TOKEN_HEADER) ?? "", cluster);
    } catch (error) {
      response.body?.cancel().catch(() => undefined); // frees the connection
      throw error;
    }
    node.recordContact(response);
    const leader = response.headers.get("Sequitur-Leader");
    if (leader && node.member) this.#leaders.set(node.member["shard-id"], leader);
    return response;
  }

  /** GETs a path from a node. A response with any status shows that it is alive, and reveals its clock. */
  async fetchPath(node: Node, path: string, ms: number, signal?: AbortSignal): Promise<[code: number, body: string]> {
    const scope = new Scope(signal, ms);
    try {
      const response = await this.send(node, path, { signal: scope.signal });
      return [response.status, await abortable(response.text(), scope.signal)];
    } finally {
      scope.end();
    }
  }

  /** Fetches a node's cluster status. A rejection, or a response from something else, has no status fields. */
  async fetchStatus(node: Node, signal?: AbortSignal): Promise<Status | undefined> {
    const [code, text] = await this.fetchPath(node, NODES_PATH, DISCOVERY_TIMEOUT, signal);
    let status: Status | undefined;
    try {
      status = JSON.parse(text);
    } catch {
      // Not JSON, such as the error page of a proxy.
    }
    this.identity.record(node.base, status ?? {});
    if (this.identity.isForeign(node.base)) throw new OtherCluster();
    node.recordStatus(code, status);
    this.#multiRegion = undefined;
    return status;
  }

  /**
   * Throws unless a node shows that it belongs to the client's cluster, if that is known. A node that ignores
   * CLUSTER_HEADER may have rejected a token because the node is foreign, and not the token.
   */
  async confirmCluster(node: Node, signal: AbortSignal): Promise<void> {
    if (!this.identity.cluster) return;
    const status = await this.fetchStatus(node, signal);
    if (!status?.cluster) throw new Error("it does not report its cluster");
  }

  /** Reports whether a node is ready, and does not warn that it has no quorum. */
  async hasQuorum(node: Node, signal?: AbortSignal): Promise<boolean> {
    const response = this.fetchPath(node, "/readyz", HEALTH_CHECK_TIME, signal);
    return response.then(([code, text]) => code < 500 && !text.includes('"warning"'), () => false);
  }

  /**
   * Aborts a request if its node fails a health check. A healthy node may delay the request until it has
   * the session's causal dependencies. All waiting requests share a check, so that they do not burden a slow
   * node with more connections.
   */
  async monitorHealth(node: Node, request: Scope, isNeeded = () => true, initialDelay = 0): Promise<void> {
    const { cluster } = this.identity;
    for (let delay = initialDelay; ; delay = 0) {
      await sleep(delay + HEALTH_CHECK_TIME, request.signal);
      if (request.signal.aborted || !isNeeded()) return;
      if (cluster && cluster !== this.identity.cluster) {
        request.end(new Error("the cluster was replaced")); // the new one would pass the checks
        return;
      }
      node.healthCheck ??= this.fetchPath(node, "/healthz", HEALTH_CHECK_TIME).finally(() => delete node.healthCheck);
      await node.healthCheck.catch(() => {
        if (isNeeded()) request.end(new Error("the node stopped responding"));
      });
    }
  }

  discoverIfDue(): void {
    const failed = this.#configError !== "" || this.#all.some((node) => node.avoidUntil > this.#lastDiscovery);
    const age = now() - this.#lastDiscovery;
    const interval = this.#all.some((node) => node.lagging) ? LAG_CHECK_INTERVAL : DISCOVERY_INTERVAL;
    if (age <= (failed ? DISCOVERY_RETRY_INTERVAL : interval)) return;
    this.#lastDiscovery = Infinity;
    const done = this.#runDiscovery().finally(() => {
      this.#lastDiscovery = now();
      this.#discovery = this.#multiRegion = undefined;
    });
    const wait = age === Infinity ? Infinity : age > DISCOVERY_STALE ? REDISCOVERY_WAIT : 0;
    this.#discovery = { done, awaitedUntil: now() + wait };
  }

  /** Waits for up to `ms` for a discovery that may find more nodes: the first one, or briefly one after a pause. */
  async awaitDiscovery(ms: number, signal: AbortSignal): Promise<void> {
    const discovery = this.#discovery;
    if (!discovery || discovery.awaitedUntil <= now()) return;
    const scope = new Scope(signal, Math.min(ms, discovery.awaitedUntil - now()));
    await abortable(discovery.done, scope.signal).catch(() => undefined);
    scope.end();
  }

  /** Discovers the members that are reachable at their own address, and measures their latency. */
  async #runDiscovery(): Promise<void> {
    const known = this.#all;
    this.identity.beginDiscovery();
    let found = await this.#fetchStatuses(known);
    const outcome = this.identity.endDiscovery();
    if (outcome === "conflict") {
      this.#configError = "the nodes belong to different clusters; list only the nodes of one cluster";
      return;
    }
    this.#configError = "";
    if (outcome === "moved") found = await this.#fetchStatuses(known); // its statuses were discarded as foreign
    const reached = new Set([...found.values()].map((status) => status.address));
    const members = new Map<string, Member>();
    const others: Node[] = [];
    for (const [node, status] of found) {
      for (const member of status.nodes) {
        const { address } = member;
        const base = `${new URL(node.base).protocol}//${address}`;
        const isNew = !reached.has(address) && !members.has(address) && !known.some((n) => n.base === base);
        if (isNew && (this.config.discover ?? true)) others.push(new Node(base));
        members.set(address, member);
      }
    }
    for (const [node, status] of await this.#fetchStatuses(others)) found.set(node, status);
    for (const [node, status] of found) node.member = members.get(status.address);
    // If no node reported members, keep all nodes: any of them may be the first to come back.
    this.#all = [...known, ...others].filter((node) => node.configured || found.has(node) || members.size === 0);
  }

  async #fetchStatuses(nodes: Node[]): Promise<Map<Node, Status>> {
    const found = new Map<Node, Status>();
    await Promise.all(nodes.map(async (node) => {
      const begin = now();
      try {
        const status = await this.fetchStatus(node);
        node.recordLatency(now() - begin);
        if (status?.cluster && Array.isArray(status.nodes)) found.set(node, status);
      } catch {
        node.recordLatency(Infinity);
      }
    }));
    return found;
  }
}
