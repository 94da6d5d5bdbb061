import { TOKEN_HEADER } from "./compact.js";
import { ClusterClock, TIME_HEADER } from "./deadlines.js";
import { StoreError } from "./errors.js";
import { checkTokenCluster, CLUSTER_HEADER, Identity, OtherCluster } from "./identity.js";
import { hasHost, Node, type Location, type Member, type Status } from "./node.js";
import { Policy, PROBE_TIME, type ProbeResult, type Wait } from "./policy.js";
import { Queue } from "./queue.js";
import { Impatient } from "./request.js";
import { Streams } from "./streams.js";
import { abortable, now, Scope, sleep } from "./time.js";
import { UploadTimer } from "./upload.js";

const NODES_PATH = "/sequitur/nodes";
const READY_PATH = "/readyz";
const CONFIG_RETRY_INTERVAL = 1000; // ms between discoveries while the configured nodes are unusable
const GATEWAY_ERRORS = [502, 504]; // from a proxy that got no response from the node
const DISCOVERY_TIMEOUT = 2000; // for the status request to one node
const DISCOVERY_STALE = 5000; // a node that was unreachable this long ago may be back
const REDISCOVERY_WAIT = 250; // how long a watch waits for the discovery that finds out
const REVIEW_INTERVAL = 50; // how often a slow request consults the policy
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

/** Reports whether a response to READY_PATH looks like that of a node, and not of a proxy. */
function isReadiness({ status, headers }: Response): boolean {
  return (status === 200 || status === 503) && (headers.get("Content-Type") ?? "").startsWith("application/json");
}

/** The nodes that a client knows: their discovery, and the probes that the policy asks for. */
export class Nodes {
  clusterPrefix = ""; // the common prefix of the cluster's tokens, once known
  multiRegion = false; // the replicas of every shard span regions
  readonly identity: Identity;
  readonly queue = new Queue();
  readonly streams = new Streams();
  readonly clock = new ClusterClock();
  readonly uploads = new UploadTimer();
  readonly policy: Policy<Node>;
  readonly #owners = new Map<string, string>();
  readonly #headers: Record<string, string>;
  readonly #fetch: typeof fetch;
  #lastDiscovery = -Infinity; // Infinity while a discovery is running
  #discovery?: { done: Promise<unknown>; awaitedUntil: number }; // the one that is running
  #configError = "";
  #crossOrigin = false; // a browser reaches the nodes through CORS, whose rules may not allow further headers

  constructor(
    bases: string[], secret: string, private readonly config: Location & { discover?: boolean }, send: typeof fetch,
  ) {
    this.policy = new Policy(bases.map((base) => new Node(base, true)));
    for (const node of this.policy.endpoints) {
      node.indirect = bases.length === 1; // until its status shows otherwise
      node.describe(undefined, config);
    }
    this.identity = new Identity(bases);
    this.#headers = secret ? { Authorization: "Bearer " + secret } : {};
    this.#fetch = (url, init) => send(url, init); // a browser's fetch throws if it is called as a method
  }

  /** Returns the error for a call if the last discovery found the configured nodes unusable, and repeats it if due. */
  checkConfig(): StoreError | undefined {
    if (!this.#configError) return undefined;
    this.discoverIfDue();
    return new StoreError("invalid", this.#configError);
  }

  /** Returns the shard of a key, or "" if it is not known. */
  shardOf(key: string): string {
    return this.#owners.get(key) ?? "";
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
    if (this.#crossOrigin && headers.Prefer === "revisions") delete headers.Prefer; // a write must not depend on it
    const request = this.#fetch(node.base + path, { ...init, headers, redirect: "manual" });
    const response = await node.track(abortable(request, init.signal));
    this.#crossOrigin ||= response.type === "cors";
    try {
      if (response.headers.get(CLUSTER_HEADER) === "other") throw new OtherCluster();
      checkTokenCluster(response.headers.get(TOKEN_HEADER) ?? "", cluster);
    } catch (error) {
      response.body?.cancel().catch(() => undefined); // frees the connection
      throw error;
    }
    if (path === READY_PATH && !isReadiness(response)) return response;
    node.recordClock(response);
    if (!this.#crossOrigin) this.clock.update(response.headers.get(TIME_HEADER));
    this.policy.heard(node, response.headers.has("Sequitur-Lagging"), response.headers.get("Sequitur-Leader") ?? "");
    return response;
  }

  /** GETs a path from a node. */
  async #fetchPath(node: Node, path: string, { signal }: Scope): Promise<[response: Response, body: string]> {
    const response = await this.send(node, path, { signal });
    return [response, await abortable(response.text(), signal)];
  }

  /** Fetches a node's status for as long as the policy waits for it. */
  fetchStatus(node: Node, signal: AbortSignal, urgency?: Partial<Wait<Node>>): Promise<Status | undefined> {
    const scope = new Scope(signal);
    void this.supervise({ at: node, since: now(), patience: this.policy.commandPatience, ...urgency }, scope);
    return this.#fetchStatus(node, scope);
  }

  /** Fetches a node's cluster status. A rejection, or a response from something else, has no status fields. */
  async #fetchStatus(node: Node, scope: Scope): Promise<Status | undefined> {
    const [response, text] = await this.#fetchPath(node, NODES_PATH, scope).finally(() => scope.end());
    if (GATEWAY_ERRORS.includes(response.status)) {
      throw new Error(`a proxy cannot reach it (HTTP status ${response.status})`);
    }
    let status: Status | undefined;
    try {
      status = JSON.parse(text);
    } catch {
      // Not JSON, such as the error page of a proxy.
    }
    this.identity.record(node.base, status ?? {});
    if (this.identity.isForeign(node.base)) throw new OtherCluster();
    if (status?.address && status["min-release"] === undefined) { // it would ignore some options of a write
      throw new Error("its status has no min-release; upgrade it to release 0.7.0 or later");
    }
    node.recordStatus(response.status, status);
    const members = status && Array.isArray(status.nodes) ? status.nodes : [];
    const shards = members.map((member) => member["shard-id"]).filter(Boolean);
    if (shards.length > 0) this.multiRegion = shards.every((shard) => status?.["multi-region-shards"]?.includes(shard));
    return status;
  }

  /**
   * Throws unless a node shows that it belongs to the client's cluster, if that is known. Without CLUSTER_HEADER, a
   * node may have rejected a token because the node is foreign, and not the token.
   */
  async confirmCluster(node: Node, signal: AbortSignal): Promise<void> {
    if (!this.identity.cluster) return;
    const status = await this.fetchStatus(node, signal);
    if (!status?.cluster) throw new Error("it does not report its cluster");
  }

  /** Ends the scope of a request if the policy abandons it. */
  async supervise(wait: Wait<Node>, request: Scope, isWaiting = () => true): Promise<void> {
    const { cluster } = this.identity;
    await sleep(wait.since - now() + Math.min(wait.patience, PROBE_TIME), request.signal);
    while (!request.signal.aborted && isWaiting()) {
      const replaced = cluster && cluster !== this.identity.cluster; // the new cluster would pass the probes
      const verdict = replaced ? "unreachable" : this.policy.review(now(), wait);
      if (verdict === "unreachable") request.end(new Error("the node stopped responding"));
      else if (verdict === "unanswered") request.end(new Impatient("the node is much slower than usual"));
      else this.startProbes(verdict);
      await sleep(REVIEW_INTERVAL, request.signal);
    }
  }

  /** Probes nodes in the background, so that the results outlive the call that wanted them. */
  startProbes(nodes: Node[]): void {
    for (const node of nodes) void this.#probe(node).then((result) => node.probed(now(), result));
  }

  async #probe(node: Node): Promise<ProbeResult> {
    const scope = new Scope(undefined, PROBE_TIME);
    try {
      let result = await this.#fetchPath(node, READY_PATH, scope);
      if (!isReadiness(result[0])) result = await this.#fetchPath(node, "/healthz", scope); // a proxy may pass only it
      const [{ status: code }, text] = result;
      if (GATEWAY_ERRORS.includes(code)) return "missed";
      if (text.includes('"warning"')) return "isolated";
      return code === 200 ? "ready" : "unready";
    } catch (error) {
      return error instanceof OtherCluster ? "foreign" : "missed";
    } finally {
      scope.end();
    }
  }

  discoverIfDue(): void {
    const age = now() - this.#lastDiscovery;
    if (age <= (this.#configError ? CONFIG_RETRY_INTERVAL : this.policy.discoveryInterval(this.#lastDiscovery))) return;
    this.#lastDiscovery = Infinity;
    const done = this.#runDiscovery().finally(() => {
      this.#lastDiscovery = now();
      this.#discovery = undefined;
    });
    let wait = 0;
    if (age === Infinity) wait = Infinity; // the first discovery
    else if (age > DISCOVERY_STALE) wait = REDISCOVERY_WAIT;
    this.#discovery = { done, awaitedUntil: now() + wait };
  }

  /** Waits for up to `ms` for a discovery that may find more nodes: the first one, or briefly one after a pause. */
  async awaitDiscovery(ms: number, signal: AbortSignal): Promise<void> {
    this.discoverIfDue();
    const discovery = this.#discovery;
    if (!discovery || discovery.awaitedUntil <= now()) return;
    const scope = new Scope(signal, Math.min(ms, discovery.awaitedUntil - now()));
    await abortable(discovery.done, scope.signal).catch(() => undefined);
    scope.end();
  }

  /** Discovers the members that are reachable at their own address, and measures their latency. */
  async #runDiscovery(): Promise<void> {
    const known = this.policy.endpoints;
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
        const isNew = !reached.has(address) && !members.has(address) && !known.some((n) => hasHost(n.base, address));
        if (isNew && (this.config.discover ?? true)) others.push(new Node(base));
        members.set(address, member);
      }
    }
    for (const [node, status] of await this.#fetchStatuses(others)) found.set(node, status);
    for (const [node, status] of found) node.describe(members.get(status.address), this.config);
    // If no node reported members, keep all nodes: any of them may be the first to come back.
    this.policy.endpoints = [...known, ...others].filter((n) => n.configured || found.has(n) || members.size === 0);
  }

  async #fetchStatuses(nodes: Node[]): Promise<Map<Node, Status>> {
    const found = new Map<Node, Status>();
    await Promise.all(nodes.map(async (node) => {
      const begin = now();
      try {
        const status = await this.#fetchStatus(node, new Scope(undefined, DISCOVERY_TIMEOUT));
        node.recordLatency(begin);
        if (status?.cluster && Array.isArray(status.nodes)) found.set(node, status);
      } catch {
        node.markDown();
      }
    }));
    return found;
  }
}
