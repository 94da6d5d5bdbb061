import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import { Route, type Failure, type Goal } from "./policy.js";
import { now } from "./time.js";

/** Connects one call or watch to the policy. It supplies the clock, and starts the probes. */
export class Router extends Route {
  constructor(private readonly nodes: Nodes, private readonly key: string) {
    super();
  }

  /** Starts a round, and any discovery and probes that are due. */
  startRound(goal: Goal): void {
    this.goal = goal;
    this.shard = this.nodes.shardOf(this.key);
    this.newRound();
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

  recordFailure(node: Node, failure: Failure, began: number): void {
    this.shard = this.nodes.shardOf(this.key); // the response may have revealed it
    this.nodes.policy.failed(now(), this, node, failure, now() - began);
    this.nodes.startProbes(this.nodes.policy.dueProbes(now()));
  }
}
