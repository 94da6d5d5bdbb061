import { compact, MAX_IDLE } from "./compact.js";
import { canServe } from "./detour.js";
import { hasCode, StoreError } from "./errors.js";
import { TokenExchange } from "./exchange.js";
import { RetryState } from "./idempotency.js";
import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import { NO_QUORUM_PENALTY, type Failure, type Goal } from "./policy.js";
import {
  errorOf, Impatient, isRead, isResult, isUntrusted, isWrite, noReply, type Reply, type Request,
} from "./request.js";
import { Router } from "./router.js";
import { Sender } from "./sender.js";
import type { Session } from "./session.js";
import { now, Scope, sleep } from "./time.js";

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
  #hasTurn = false; // it counts toward the limit of the queue
  #linearizable: boolean; // it is a read, and its attempts have quorum=true
  #hopeless = false; // no failure in this round can go away by itself
  readonly #route: Router;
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
    this.#route = new Router(nodes, request.key, signal);
    this.#route.severalKeys = request.severalKeys ?? false;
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
    this.#route.startRound(this.#goal());
    await this.#takeDetour();
    for (;;) {
      this.#hopeless = true;
      const reply = await this.#tryRound();
      if (reply) return reply;
      this.#retry.endRound();
      if (this.#hopeless || this.#retry.shouldGiveUp()) throw this.#failure; // retrying cannot help
      this.#endTurn(); // retries for an unavailable shard must not hold up calls for the others
      do {
        await sleep(this.#route.backoff(), this.#attempts.signal);
        this.#checkProgress();
      } while (!this.session.skipsQueue && !this.nodes.policy.takeRetry(now())); // other calls must not end a lease
      this.#route.startRound(this.#goal());
    }
  }

  /** Tries each node once, and falls back as soon as all that could have a quorum have refused. */
  async #tryRound(): Promise<Reply | undefined> {
    const route = this.#route;
    for (const node of route) {
      const searching = route.mayFallBack && route.refused.length > 0;
      const reply = await this.#attempt(node, searching && route.refusals(node) === 0);
      if (!reply) continue;
      if (await this.#isFinal(node, reply)) return this.#accept(await this.#findFresher(reply));
      route.mayFallBack = this.#mayFallBack();
      if (route.mayFallBack && await route.noQuorumReachable((this.deadline - now()) / 2)) return this.#fallBack();
    }
    return undefined;
  }

  /** Reports whether a write that stays in its region was refused, but may find a quorum at the same address. */
  #shouldRepeat(node: Node, reply: Reply): boolean {
    const { consistency, key, needsQuorum, quorum, id } = this.request;
    if (reply.fields?.needs !== "quorum" || !isWrite(this.request) || consistency !== "default") return false;
    const mustBeCommand = needsQuorum || quorum || typeof id === "string" || this.#retry.maybeApplied;
    return !mustBeCommand && this.nodes.spansRegions(key) && !this.#route.isRuledOut(now(), node);
  }

  /** Reports whether the call stays with the nearest node only to avoid the latency of other regions. */
  #mayTakeDetour(): boolean {
    const { consistency, key, severalKeys, needsQuorum, quorum, longPoll, plain, id } = this.request;
    const excluded = severalKeys || needsQuorum || quorum || longPoll || plain || typeof id === "string";
    return consistency === "default" && key !== "" && !excluded && !this.#linearizable && this.nodes.spansRegions(key);
  }

  /** Prefers another replica if the nearest has no quorum and the other can serve the call, and reports that. */
  async #takeDetour(refusedBy?: Node): Promise<boolean> {
    const { nodes, session, request, signal } = this;
    const route = this.#route;
    if (route.first || now() < session.strandedUntil || !this.#mayTakeDetour()) return false;
    const from = refusedBy ?? route.peek();
    const to = from && await route.detour(from, refusedBy !== undefined);
    if (!to) return false;
    const timeout = (this.deadline - now()) / 2; // the rest is for the nearest node
    if (!await canServe(nodes, to, session, request.key, signal, timeout)) {
      session.strandedUntil = now() + NO_QUORUM_PENALTY;
      return false;
    }
    route.first = to;
    route.newRound(now());
    return true;
  }

  #goal(): Goal {
    const { key, consistency, needsQuorum, quorum, longPoll, plain } = this.request;
    if (longPoll) return "quorum";
    if (this.#linearizable || needsQuorum || quorum || consistency === "strong") return "leader";
    if (consistency === "available" || plain || this.nodes.spansRegions(key)) return "any";
    return isWrite(this.request) ? "leader" : "quorum";
  }

  #mayFallBack(): boolean {
    if (isWrite(this.request)) return this.#retry.mayFallBack;
    return this.#linearizable && this.request.consistency === "default";
  }

  /** Continues a read as a causal one, or sends a write as a plain one. The next round asks for a command again. */
  async #fallBack(): Promise<Reply | undefined> {
    this.#route.goal = "any";
    this.#route.fallBack();
    if (this.#linearizable) {
      this.#linearizable = false;
      return this.#tryRound();
    }
    await this.#waitSettled();
    for (const node of this.#route) {
      if (!this.#retry.mayFallBack) break;
      this.#retry.fallingBack = true;
      const reply = await this.#attempt(node);
      if (reply && await this.#isFinal(node, reply)) return reply;
      this.#retry.fallingBack = false; // only now, or the reply would count as that of a probe
    }
    return undefined;
  }

  /** If a causal read was served without a quorum, briefly tries to get a result from a node that has one. */
  async #findFresher(lastResort: Reply): Promise<Reply> {
    const { key, consistency } = this.request;
    if (!lastResort.noQuorum || consistency !== "default" || this.nodes.spansRegions(key)) return lastResort;
    const end = now() + FRESHER_READ_TIME;
    this.#route.goal = "fresher";
    for (const node of this.#route) {
      if (now() >= end || this.signal.aborted) break;
      // A node without a quorum refuses a linearizable read and closes the connection, so a balancer chooses again.
      this.#linearizable = this.#route.refusals(node) > 0;
      const reply = await this.#send(node);
      if (isResult(reply) && !reply.noQuorum) return reply;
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
      const began = now();
      try {
        await this.nodes.fetchStatus(node, this.#attempts.signal);
        if (node.health === "down") throw new Error("a proxy cannot reach it");
      } catch (error) {
        return this.#record(node, noReply(error), began);
      }
    }
    let reply = await this.#send(node);
    while (this.#retry.leaveSharedStream(reply) || this.#shouldRepeat(node, reply)) reply = await this.#send(node);
    if (reply.fields?.needs === "quorum" && await this.#takeDetour(node)) return undefined;
    return this.#retry.retryWithoutId(reply) ? this.#send(node) : reply;
  }

  async #send(node: Node): Promise<Reply> {
    const began = now();
    const request = this.#linearizable ? { ...this.request, quorum: true } : this.request;
    return this.#record(node, await this.#tokens.send(node, request), began);
  }

  /** Tells the policy the outcome of an attempt, and returns it. */
  #record(node: Node, reply: Reply, began: number): Reply {
    const failure = this.#failureOf(reply);
    const stale = reply.fields?.needs === "quorum" && node.dropConnection();
    if (failure) this.#route.recordFailure(node, failure, began, stale);
    else if (!this.request.longPoll && !reply.fields?.needs) this.nodes.policy.served(now() - began);
    return reply;
  }

  #failureOf({ code, fields, noQuorum, cause }: Reply): Failure | undefined {
    if (fields?.needs === "quorum" || (noQuorum && this.request.consistency !== "available")) return "no-quorum";
    if (code !== "unavailable" && code !== "unknown") return undefined;
    if (fields) return "rejected";
    if (!this.#attempts.signal.aborted) return cause instanceof Impatient ? "unanswered" : "unreachable";
    return this.request.longPoll ? undefined : "unanswered"; // the end of a wait is not the node's fault
  }

  /** Throws if there must be no further attempt. */
  #checkProgress(): void {
    const configError = this.nodes.checkConfig();
    // After a possible write, "invalid" would claim that it was not applied.
    if (configError) throw this.#retry.maybeApplied ? this.#failure : configError;
    const expired = this.#attempts.signal.aborted || now() >= this.#retry.deadline;
    if (expired || this.#retry.clusterWasReplaced) throw this.#failure;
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
    if (isResult(reply)) return true;
    const error = errorOf(reply, this.request.key, node);
    if (retry.maybeApplied && retry.isOvertaken(reply)) throw this.#failure; // the earlier attempt's record may be gone
    if (status === 422) retry.discardStream(); // the cluster has seen a later key of the stream
    if (code === "took-effect" || FINAL_STATUSES.includes(status)) throw error;
    this.#recordError(error, reply);
    if (code !== "unavailable" && code !== "unknown") throw this.#failure;
    this.#hopeless &&= isUntrusted(reply.cause);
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
