import { compact, MAX_IDLE } from "./compact.js";
import { Detour } from "./detour.js";
import { hasCode, StoreError } from "./errors.js";
import { TokenExchange } from "./exchange.js";
import { RetryState } from "./idempotency.js";
import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import { QuorumSearch } from "./quorum.js";
import { errorOf, isRead, isResult, isUntrusted, isWrite, noReply, type Reply, type Request } from "./request.js";
import { Sender } from "./sender.js";
import type { Session } from "./session.js";
import { now, Scope, sleep } from "./time.js";

export const MIN_BACKOFF = 50; // bounds of the backoff, in ms, after a round in which all nodes failed
export const MAX_BACKOFF = 1000;
const FRESHER_READ_TIME = 500; // ms for which a read with a result starts requests to nodes that may have a quorum
const NOT_STARTED = "the call was canceled or timed out before it started";
const FINAL_STATUSES = [409, 412, 422]; // these statuses are the result of a write; others concern only one attempt

/** Runs one request until it has a result, or `timeout` ms have passed. `onFallback` is as in `Config`. */
export async function call(
  nodes: Nodes, session: Session, request: Request, signal: AbortSignal | undefined, timeout: number,
  onFallback?: (key: string) => void,
): Promise<Reply> {
  const scope = new Scope(signal, timeout);
  const deadline = now() + timeout;
  session.calls++;
  const running = new Call(nodes, session, request, scope.signal, deadline);
  try {
    return await running.run();
  } finally {
    if (--session.calls === 0 && running.node) { // merge the tokens left by concurrent calls
      await compact(nodes, running.node, session, request.scope ?? request.key, MAX_IDLE, scope.signal);
    }
    scope.end();
    if (running.degraded && request.consistency === "default") onFallback?.(request.key);
  }
}

/** One request with its retry loop: which failures lead to another node, which to a fallback, and which end it. */
class Call {
  node?: Node; // of the latest attempt
  degraded = false; // an attempt was or may have been applied without a quorum, although it would have preferred one
  #failure: StoreError;
  #failureHasCause = false; // #failure names what the cluster lacks
  #detour: Node | undefined; // if set, it comes first in each round
  #hasTurn = false; // it counts toward the limit of the queue
  #linearizable: boolean; // it is a read, and its attempts have quorum=true
  #hopeless = false; // no failure in this round can go away by itself
  readonly #retry: RetryState;
  readonly #tokens: TokenExchange;
  readonly #attempts: Scope; // ends with the signal, or at the retry deadline

  constructor(
    private readonly nodes: Nodes,
    private readonly session: Session,
    private readonly request: Request,
    private readonly signal: AbortSignal,
    private readonly deadline: number, // when the signal aborts at the latest
  ) {
    const { consistency, current = false } = request;
    this.#linearizable = isRead(request) && (consistency === "strong" || (consistency === "default" && current));
    this.#failure = new StoreError("unavailable", NOT_STARTED, request.key);
    this.#retry = new RetryState(nodes, request);
    this.#attempts = new Scope(signal);
    const sender = new Sender(nodes, this.#retry, this.#attempts.signal, deadline);
    this.#tokens = new TokenExchange(nodes, session, (...args) => sender.send(...args));
  }

  async run(): Promise<Reply> {
    const { nodes, session, request, signal } = this;
    let definite = true;
    this.#hasTurn = !session.skipsQueue && (await nodes.queue.enter(signal));
    try {
      if (signal.aborted) throw new StoreError("unavailable", NOT_STARTED, request.key, "", signal.reason);
      this.#retry.begin();
      if (nodes.hasDetours) await this.#takeDetour(nodes.order(request.key)[0]);
      return await this.#tryRounds();
    } catch (error) {
      definite = !signal.aborted && !hasCode(error, "unknown");
      if (error === this.#failure) await this.#waitSettled(); // so that it cannot overwrite a later write
      throw error;
    } finally {
      this.#retry.end(definite);
      this.#attempts.end();
      this.#endTurn();
    }
  }

  async #tryRounds(): Promise<Reply> {
    for (let backoff = MIN_BACKOFF; ; backoff = Math.min(2 * backoff, MAX_BACKOFF)) {
      this.#hopeless = true;
      const reply = await this.#tryRound();
      if (reply) return reply;
      if (this.#hopeless || this.#retry.shouldGiveUp()) throw this.#failure; // retrying cannot help
      this.#endTurn(); // retries for an unavailable shard must not hold up calls for the others
      await sleep(backoff, this.#attempts.signal);
    }
  }

  /** Tries each node once, and falls back as soon as all that could have a quorum have refused. */
  async #tryRound(): Promise<Reply | undefined> {
    const { nodes, request } = this;
    const search = new QuorumSearch(nodes, request);
    const failed = new Set<Node>(); // for another reason than a refusal
    for (;;) {
      const { refused } = search;
      const searching = refused.length > 0 && this.#mayFallBack();
      let node: Node | undefined;
      if (searching) {
        await search.dismissUnready(failed, this.signal);
        if (search.candidates().length === 0) await nodes.awaitDiscovery((this.deadline - now()) / 2, this.signal);
        const candidates = search.candidates();
        if (candidates.length === 0) return this.#fallBack(refused);
        node = candidates.find((candidate) => !failed.has(candidate));
      }
      node ??= [this.#detour, ...nodes.order(request.key, this.#seeksQuorum(), this.#seeksLeader())]
        .find((n) => n && !failed.has(n) && !refused.includes(n));
      if (!node) return undefined;
      const reply = await this.#attempt(node, searching && !refused.includes(node));
      if (!reply) continue;
      if (await this.#isFinal(node, reply)) return this.#accept(await this.#findFresher(node, reply));
      if (this.#isRefusal(reply)) search.recordRefusal(node, reply);
      else failed.add(node);
    }
  }

  /** Reports whether the call stays with the nearest node only to avoid the latency of other regions. */
  #mayTakeDetour(): boolean {
    const { consistency, key, severalKeys, needsQuorum, quorum, longPoll, plain, id } = this.request;
    const excluded = severalKeys || needsQuorum || quorum || longPoll || plain || typeof id === "string";
    return consistency === "default" && key !== "" && !excluded && !this.#linearizable && this.nodes.spansRegions(key);
  }

  /** Prefers the alternative to a node if there is one that can serve the call, and reports whether it did. */
  async #takeDetour(from?: Node): Promise<boolean> {
    if (this.#detour || !this.#mayTakeDetour()) return false;
    const timeout = (this.deadline - now()) / 2; // the rest is for the nearest node
    this.#detour = await from?.detour?.targetFor(this.session, this.request.key, this.signal, timeout);
    return this.#detour !== undefined;
  }

  /** Looks for an alternative if a reply shows that a node has no quorum. Reports whether a command must go there. */
  async #seekDetour(node: Node, reply: Reply): Promise<boolean> {
    const refused = this.#isRefusal(reply);
    if (!(refused || reply.noQuorum) || !this.#mayTakeDetour()) return false;
    const detour = (node.detour ??= new Detour(this.nodes, node));
    if (!refused) return false;
    await detour.awaitFirstCheck(this.signal);
    return this.#takeDetour(node);
  }

  #seeksQuorum(): boolean {
    const { consistency, needsQuorum, quorum, longPoll, plain } = this.request;
    return Boolean(needsQuorum || quorum || longPoll) || (consistency !== "available" && !plain);
  }

  /** Reports whether the next attempt is a command or a linearizable read. */
  #seeksLeader(): boolean {
    const { key, consistency, needsQuorum, quorum } = this.request;
    if (!isWrite(this.request)) return this.#linearizable;
    if (needsQuorum || quorum || consistency === "strong") return true;
    return this.#seeksQuorum() && !this.nodes.spansRegions(key);
  }

  #isRefusal({ code, fields }: Reply): boolean {
    const needs = code === "unavailable" && fields?.needs;
    return needs === "quorum" || (needs === "release" && this.#linearizable);
  }

  #mayFallBack(): boolean {
    if (isWrite(this.request)) return this.#retry.mayFallBack;
    return this.#linearizable && this.request.consistency === "default";
  }

  /** Continues a read as a causal one, or sends a write as a plain one. The next round asks for a command again. */
  async #fallBack(refused: Node[]): Promise<Reply | undefined> {
    if (this.#linearizable) {
      this.#linearizable = false;
      return this.#tryRound();
    }
    await this.#waitSettled();
    for (const node of refused) {
      if (!this.#retry.mayFallBack) break;
      this.#retry.fallingBack = true;
      const reply = await this.#attempt(node);
      if (reply && await this.#isFinal(node, reply)) return reply;
      this.#retry.fallingBack = false; // only now, or the reply would count as that of a probe
    }
    return undefined;
  }

  /** If a causal read was served without a quorum, briefly tries to get a result from a node that has one. */
  async #findFresher(first: Node, lastResort: Reply): Promise<Reply> {
    const { key, consistency } = this.request;
    if (!lastResort.noQuorum || consistency !== "default" || this.nodes.spansRegions(key)) return lastResort;
    const search = new QuorumSearch(this.nodes, this.request);
    search.recordRefusal(first, lastResort);
    const failed = new Set<Node>();
    for (const end = now() + FRESHER_READ_TIME; now() < end && !this.signal.aborted; ) {
      const node = search.promising().find((candidate) => !failed.has(candidate));
      if (!node) break;
      const reply = await this.#tokens.send(node, this.request);
      if (isResult(reply) && !reply.noQuorum) return reply;
      if (isResult(reply)) {
        search.recordRefusal(node, reply);
      } else {
        failed.add(node);
        node.recordFailure(!reply.fields, reply.abandoned);
      }
    }
    return lastResort;
  }

  #accept(reply: Reply): Reply {
    if (reply.noQuorum) this.#tokens.accept(reply);
    return reply;
  }

  /**
   * Sends the request to one node. With `check`, a write first confirms that the node is reachable: sent to a
   * dead one, it would have an unknown outcome, which can rule out the fallback. It returns undefined if the node has
   * refused a command, and the call continues with a detour.
   */
  async #attempt(node: Node, check = false): Promise<Reply | undefined> {
    this.#checkProgress();
    this.node = node;
    if (check && isWrite(this.request)) {
      try {
        await this.nodes.fetchStatus(node, this.#attempts.signal);
        if (node.unreachable) throw new Error("a proxy cannot reach it");
      } catch (error) {
        return { ...noReply(error), abandoned: this.#attempts.signal.aborted };
      }
    }
    const request = this.#linearizable ? { ...this.request, quorum: true } : this.request;
    let reply = await this.#tokens.send(node, request);
    if (this.#retry.leaveSharedStream(reply)) reply = await this.#tokens.send(node, request);
    if (await this.#seekDetour(node, reply)) return undefined;
    return this.#retry.retryWithLess(node, reply) ? this.#tokens.send(node, request) : reply;
  }

  /** Throws if there must be no further attempt. */
  #checkProgress(): void {
    const configError = this.nodes.checkConfig();
    // After a possible write, "invalid" would claim that it was not applied.
    if (configError) throw this.#retry.maybeApplied ? this.#failure : configError;
    if (this.signal.aborted || now() >= this.#retry.deadline || this.#retry.clusterWasReplaced) throw this.#failure;
  }

  #endTurn(): void {
    if (this.#hasTurn) this.nodes.queue.leave();
    this.#hasTurn = false;
  }

  /** Reports whether `reply` is the result of the call. Throws if the call must not be retried. */
  async #isFinal(node: Node, reply: Reply): Promise<boolean> {
    const { code, fields, status = 0 } = reply;
    const retry = this.#retry;
    if (retry.probing && code !== "unavailable" && code !== "unknown") throw this.#failure; // there is a quorum
    const applied = isResult(reply) || code === "took-effect" || code === "unknown";
    this.degraded ||= applied && retry.fellBack && !fields?.committed;
    if (isResult(reply)) {
      const sawQuorum = isRead(this.request) ? !reply.noQuorum : fields?.committed;
      if (sawQuorum) node.recordQuorum(fields?.["shard-id"] ?? "", true);
      return true;
    }
    const error = errorOf(reply, this.request.key, node);
    if (retry.maybeApplied && retry.isOvertaken(reply)) throw this.#failure; // the earlier attempt's record may be gone
    if (status === 422) retry.discardStream(); // the cluster has seen a later key of the stream
    if (code === "took-effect" || FINAL_STATUSES.includes(status)) throw error;
    this.#recordError(error, reply);
    if (code !== "unavailable" && code !== "unknown") throw this.#failure;
    this.#hopeless &&= isUntrusted(reply.cause) || reply.outdated === true;
    if (this.request.longPoll && this.signal.aborted) return false; // the end of a wait is not the node's fault
    // An old node is healthy, and still the best for other calls.
    if (!(this.#linearizable && fields?.needs === "release")) node.recordFailure(!fields, reply.abandoned);
    retry.recordFailure(reply);
    if (code === "unknown") this.#attempts.limit(Math.max(retry.deadline - now(), 0));
    if (code === "unknown" && retry.singleReplica) await this.#waitSettled(); // no deduplication until then
    return false;
  }

  /** Keeps the error that best explains why the call has not succeeded. */
  #recordError(error: StoreError, { code, cause, fields }: Reply): void {
    if (this.#retry.maybeApplied) return; // the error stays unknown
    // Neither the call's own timeout nor a dead node explains as much as an earlier response.
    const timedOut = now() >= this.deadline && this.#failure.node !== "";
    if (code === "unavailable" && cause && (timedOut || this.#failureHasCause)) return;
    this.#failure = error;
    this.#failureHasCause = Boolean(fields?.needs);
  }

  async #waitSettled(): Promise<void> {
    if (this.#retry.settledAt > now()) await sleep(this.#retry.settledAt - now(), this.signal);
  }
}
