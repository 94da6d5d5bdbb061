import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import type { Reply, Request } from "./request.js";

const SINGLE_ADDRESS_TRIES = 3; // the only address may be a load balancer, which picks another node each time

/** Looks for a node with a quorum. A call falls back to a weaker request only after all candidates have refused. */
export class QuorumSearch {
  readonly #refusals = new Map<Node, number>();
  readonly #ready = new Map<Node, boolean>(); // of nodes that have failed for another reason
  #shard = ""; // the one that lacks a quorum; "" if unknown

  constructor(private readonly nodes: Nodes, private readonly request: Request) {}

  /** The nodes that have refused, in that order. */
  get refused(): Node[] {
    return [...this.#refusals.keys()];
  }

  /** Records that a node sees no quorum, or that its release cannot serve the request. */
  recordRefusal(node: Node, { fields }: Reply): void {
    const { key, severalKeys } = this.request;
    this.#shard = severalKeys ? "" : fields?.["shard-id"] ?? this.nodes.shardOf(key);
    this.#refusals.set(node, (this.#refusals.get(node) ?? 0) + 1);
    if (this.#isSettled(node) && fields?.needs !== "release") node.recordQuorum(this.#shard, false);
  }

  /**
   * Asks the candidates that have failed for another reason whether they have a quorum. One that is only busy rules out
   * the fallback, but one that is still loading its data, or has been deleted, must not.
   */
  async dismissUnready(failed: ReadonlySet<Node>, signal: AbortSignal): Promise<void> {
    for (const node of this.candidates()) {
      if (failed.has(node) && !this.#ready.has(node)) this.#ready.set(node, await this.nodes.hasQuorum(node, signal));
    }
  }

  /** Returns the nodes that may still have a quorum: the reachable replicas, or without any, all reachable nodes. */
  candidates(): Node[] {
    const all = this.nodes.order(this.request.key, true);
    const reachable = all.filter((node) => !node.unreachable && this.#ready.get(node) !== false);
    const isReplica = (node: Node) => this.#shard !== "" && node.member?.["shard-id"] === this.#shard;
    const relevant = reachable.some(isReplica) ? reachable.filter((n) => isReplica(n) || !n.member) : reachable;
    return relevant.filter((node) => !this.#isSettled(node));
  }

  /** Like `candidates`, but trusts what other calls have just found. A read that has a result asks only these. */
  promising(): Node[] {
    return this.candidates().filter((node) => !node.unresponsive && !node.lacksQuorum(this.#shard, true));
  }

  #isSettled(node: Node): boolean {
    return (this.#refusals.get(node) ?? 0) >= (this.nodes.count === 1 ? SINGLE_ADDRESS_TRIES : 1);
  }
}
