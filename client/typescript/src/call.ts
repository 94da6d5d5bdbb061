import { compact, MAX_IDLE } from "./compact.js";
import { hasCode, StoreError } from "./errors.js";
import { TokenExchange } from "./exchange.js";
import { RetryState } from "./idempotency.js";
import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import type { Failure, Goal } from "./policy.js";
import {
  errorOf, Impatient, isResult, isUntrusted, quorumAdvice, usesQuorum, type Reply, type Request,
} from "./request.js";
import { Router } from "./router.js";
import { Sender } from "./sender.js";
import type { Session } from "./session.js";
import { now, Scope, sleep } from "./time.js";

const NOT_STARTED = "the call was canceled or timed out before it started";
const FINAL_STATUSES = [409, 412, 422]; // these statuses are the result of a write; others concern only one attempt

/** Runs one request until it has a result, or `timeout` ms have passed. */
export async function call(
  nodes: Nodes, session: Session, request: Request, signal: AbortSignal | undefined, timeout: number,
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
  }
}

/** One request with its retry loop: which failures lead to another node, and which end it. */
class Call {
  node?: Node; // of the latest attempt
  #failure: Reply = { code: "unavailable", reason: NOT_STARTED }; // best explains the lack of a result
  #failedAt?: Node;
  #refused = false; // a node has reported that it has no quorum
  #hasTurn = false; // it counts toward the limit of the queue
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
    this.#route = new Router(nodes, request.key);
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
      const unknown = hasCode(error, "unknown");
      definite = !signal.aborted && !unknown;
      const unsettled = this.#retry.settledAt - now();
      if (unknown && unsettled > 0) await sleep(unsettled, signal); // so that it cannot overwrite a later write
      throw error;
    } finally {
      this.#retry.end(definite);
      this.#attempts.end();
      this.#endTurn();
    }
  }

  async #tryRounds(): Promise<Reply> {
    this.#route.startRound(this.#goal());
    for (;;) {
      this.#hopeless = true;
      for (const node of this.#route) {
        const reply = await this.#attempt(node);
        if (this.#isFinal(node, reply)) return reply;
      }
      this.#retry.endRound();
      if (this.#hopeless || this.#retry.shouldGiveUp()) throw this.#error(); // retrying cannot help
      this.#endTurn(); // retries for an unavailable shard must not hold up calls for the others
      do {
        await sleep(this.#route.backoff(), this.#attempts.signal);
        this.#checkProgress();
      } while (!this.session.skipsQueue && !this.nodes.policy.takeRetry(now())); // other calls must not end a lease
      this.#route.startRound(this.#goal());
    }
  }

  #goal(): Goal {
    if (usesQuorum(this.request)) return "leader";
    return this.request.longPoll ? "quorum" : "any";
  }

  /**
   * Sends the request to one node. A load balancer may choose another node for a new connection, but fetch cannot close
   * the idle ones. So after a refusal, which closes one, the request is resent at once while more may remain.
   */
  async #attempt(node: Node): Promise<Reply> {
    for (;;) {
      this.#checkProgress();
      this.node = node;
      const began = now();
      const reply = await this.#tokens.send(node, this.request);
      const failure = this.#failureOf(reply);
      if (failure) this.#route.recordFailure(node, failure, began);
      else if (!this.request.longPoll && !reply.fields?.needs) this.nodes.policy.served(now() - began);
      const refused = failure === "no-quorum" && reply.code === "unavailable";
      this.#refused ||= refused;
      if (refused && node.dropConnection()) this.#recordError(node, reply);
      else if (!this.#retry.leaveSharedStream(reply)) return reply;
    }
  }

  #failureOf({ code, fields, cause }: Reply): Failure | undefined {
    if (fields?.needs === "quorum") return "no-quorum";
    if (code !== "unavailable" && code !== "unknown") return undefined;
    if (fields) return "rejected";
    if (!this.#attempts.signal.aborted) return cause instanceof Impatient ? "unanswered" : "unreachable";
    return this.request.longPoll ? undefined : "unanswered"; // the end of a wait is not the node's fault
  }

  /** Throws if there must be no further attempt. */
  #checkProgress(): void {
    const configError = this.nodes.checkConfig();
    // After a possible write, "invalid" would claim that it was not applied.
    if (configError) throw this.#retry.maybeApplied ? this.#error() : configError;
    const expired = this.#attempts.signal.aborted || now() >= this.#retry.deadline;
    if (expired || this.#retry.clusterWasReplaced) throw this.#error();
  }

  #endTurn(): void {
    if (this.#hasTurn) this.nodes.queue.leave();
    this.#hasTurn = false;
  }

  /** Reports whether `reply` is the result of the call. Throws if the call must not be retried. */
  #isFinal(node: Node, reply: Reply): boolean {
    const { code, status = 0 } = reply;
    const retry = this.#retry;
    if (isResult(reply)) return true;
    if (retry.maybeApplied && retry.isOvertaken(reply)) throw this.#error(); // the earlier attempt's record may be gone
    if (status === 422) retry.discardStream(); // the cluster has seen a later key of the stream
    if (code === "took-effect" || FINAL_STATUSES.includes(status)) throw errorOf(reply, this.request.key, node);
    this.#recordError(node, reply);
    if (code !== "unavailable" && code !== "unknown") throw this.#error();
    this.#hopeless &&= isUntrusted(reply.cause);
    retry.recordFailure(reply);
    if (code === "unknown") this.#attempts.limit(Math.max(retry.deadline - now(), 0));
    return false;
  }

  /** Keeps the reply that best explains why the call has not succeeded. */
  #recordError(node: Node, reply: Reply): void {
    if (this.#retry.maybeApplied) return; // the error stays unknown
    // Neither the call's own timeout nor a dead node explains as much as an earlier response.
    const timedOut = now() >= this.deadline && this.#failedAt !== undefined;
    if (reply.code === "unavailable" && reply.cause && (timedOut || this.#failure.fields?.needs)) return;
    this.#failure = reply;
    this.#failedAt = node;
  }

  /** Returns the error with which the call gives up. */
  #error(): StoreError {
    const { code, reason = "" } = this.#failure;
    const advice = this.#refused && (code === "unavailable" || code === "unknown") ? quorumAdvice(this.request) : "";
    return errorOf({ ...this.#failure, reason: reason + advice }, this.request.key, this.#failedAt);
  }
}
