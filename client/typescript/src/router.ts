import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import { Route, type Failure, type Goal } from "./policy.js";
import { now, sleep } from "./time.js";

const POLL_INTERVAL = 10; // ms between looks at a probe in flight

/** Connects one call or watch to the policy. It supplies the clock, and does the waiting. */
export class Router extends Route {
  constructor(private readonly nodes: Nodes, private readonly key: string, private readonly signal: AbortSignal) {
    super();
  }

  /** Starts a round, and any discovery and probes that are due. */
  startRound(goal: Goal): void {
    this.goal = goal;
    this.shard = this.nodes.shardOf(this.key);
    this.newRound(now());
    this.nodes.discoverIfDue();
    this.nodes.startProbes(this.nodes.policy.dueProbes(now()));
  }

  /** Returns the node for the next attempt, or undefined at the end of the round. */
  peek(): Node | undefined {
    return this.nodes.policy.next(now(), this);
  }

  /** Yields the remaining nodes of the round, and counts each as tried. */
  *[Symbol.iterator](): Iterator<Node> {
    for (let node = this.peek(); node; node = this.peek()) {
      this.tried.push(node);
      yield node;
    }
  }

  recordFailure(node: Node, failure: Failure, began: number, stale = false): void {
    this.shard = this.nodes.shardOf(this.key); // the response may have revealed it
    this.nodes.policy.failed(now(), this, node, failure, now() - began, stale);
    this.nodes.startProbes(this.nodes.policy.dueProbes(now()));
  }

  /** Reports whether every reachable replica has shown that it has no quorum. It waits up to `ms` for a discovery. */
  async noQuorumReachable(ms: number): Promise<boolean> {
    const search = () => this.nodes.policy.search(now(), this);
    if (search() !== "possible") await this.nodes.awaitDiscovery(ms, this.signal);
    return (await this.#settled(search)) === "exhausted";
  }

  /** Returns a replica with a quorum if `from` has none. With `wait`, it waits briefly for the probes. */
  async detour(from: Node, wait: boolean): Promise<Node | undefined> {
    const find = () => this.nodes.policy.detour(now(), this, from);
    const to = wait ? await this.#settled(find) : find();
    return to === "pending" ? undefined : to;
  }

  async #settled<T>(decide: () => T): Promise<T> {
    while (decide() === "pending" && !this.signal.aborted) await sleep(POLL_INTERVAL, this.signal);
    return decide();
  }
}
