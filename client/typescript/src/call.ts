import { compact, countFitting, fold, MAX_HEADER, MAX_IDLE, TOKEN_HEADER, withTokens } from "./compact.js";
import { StoreError } from "./errors.js";
import { pathOf } from "./escape.js";
import type { Node, Nodes } from "./nodes.js";
import { RetryState } from "./idempotency.js";
import { errorOf, isUntrusted, isUnsent, isWrite, noReply, readReply, type Reply, type Request } from "./request.js";
import { MAX_DISPLACED, type Session } from "./session.js";
import { abortable, now, Scope, sleep } from "./time.js";
import { CLUSTER_PREFIX_LEN, type Token } from "./token.js";

export const MIN_BACKOFF = 50; // bounds of the backoff, in ms, after a round in which all nodes failed
export const MAX_BACKOFF = 1000;
const FIRST_READ_TIMEOUT = 500; // ms that a read waits for its first node; doubles after each slow node
const LONG_POLL_TIMEOUT = 2000; // the same for a long poll, which a node holds for about a second
const NOT_STARTED = "the call was canceled or timed out before it started";
const FINAL_STATUSES = [409, 412, 422]; // these statuses are the result of a write; others concern only one attempt

export interface CallOptions {
  /**
   * Aborts the call, which then fails with "unknown" if a write is in flight, and otherwise with
   * "unavailable".
   */
  signal?: AbortSignal;
}

/** One request with its retry loop: which failures lead to another node, and which end the call. */
export class Call {
  #readTimeout: number;
  #node?: Node; // of the latest attempt
  #seen: string[]; // what the call depends on
  #failure: StoreError;
  #hasTurn = false; // it counts toward the limit of the queue
  readonly #retry: RetryState;
  readonly #attempts: Scope; // ends with the signal, or at the retry deadline

  constructor(
    private readonly nodes: Nodes,
    private readonly session: Session,
    private readonly request: Request,
    private readonly signal: AbortSignal,
    private readonly deadline: number, // when the signal aborts at the latest
  ) {
    this.#readTimeout = request.longPoll ? LONG_POLL_TIMEOUT : FIRST_READ_TIMEOUT;
    this.#failure = new StoreError("unavailable", NOT_STARTED, request.key);
    this.#seen = session.texts();
    this.#retry = new RetryState(nodes, request);
    this.#attempts = new Scope(signal);
  }

  async run(): Promise<Reply> {
    const { nodes, session, request, signal } = this;
    session.calls++;
    this.#hasTurn = !session.skipsQueue && (await nodes.queue.enter(signal));
    try {
      if (signal.aborted) throw new StoreError("unavailable", NOT_STARTED, request.key, "", signal.reason);
      return await this.#tryAllNodes();
    } catch (error) {
      if (error === this.#failure) await this.#waitSettled(); // so that it cannot overwrite a later write
      throw error;
    } finally {
      this.#attempts.end();
      this.#endTurn();
      if (--session.calls === 0 && this.#node) { // merge the tokens left by concurrent calls
        await compact(nodes, this.#node, session, request.scope ?? request.key, MAX_IDLE, signal);
      }
    }
  }

  async #tryAllNodes(): Promise<Reply> {
    for (let backoff = MIN_BACKOFF; ; backoff = Math.min(2 * backoff, MAX_BACKOFF)) {
      let untrusted = true;
      for (const node of this.#orderNodes()) {
        if (this.signal.aborted || now() >= this.#retry.deadline) throw this.#failure;
        let reply = await this.#tryNode(node);
        if (this.#retry.retryWithoutId(reply)) reply = await this.#tryNode(node);
        if (await this.#isFinal(node, reply)) return reply;
        untrusted &&= isUntrusted(reply.cause);
      }
      if (untrusted || this.#retry.shouldGiveUp()) throw this.#failure; // retrying cannot help
      this.#endTurn(); // retries for an unavailable shard must not hold up calls for the others
      await sleep(backoff, this.#attempts.signal);
    }
  }

  #orderNodes(): Node[] {
    try {
      return this.nodes.order(this.request.key);
    } catch (error) {
      throw this.#retry.maybeApplied ? this.#failure : error; // "invalid" would claim that the write was not applied
    }
  }

  #endTurn(): void {
    if (this.#hasTurn) this.nodes.queue.leave();
    this.#hasTurn = false;
  }

  /** Reports whether `reply` is the result of the call. Throws if the call must not be retried. */
  async #isFinal(node: Node, reply: Reply): Promise<boolean> {
    const { code, fields, status = 0 } = reply;
    const retry = this.#retry;
    if (!code || (code === "not-found" && fields?.doesExist === false)) return true;
    const error = errorOf(reply, this.request.key, node);
    if (code === "took-effect" || FINAL_STATUSES.includes(status)) throw error;
    // Once a write may have been applied, its error stays unknown. The call's own timeout explains nothing.
    const timedOut = code === "unavailable" && reply.cause && now() >= this.deadline;
    if (!(retry.maybeApplied || (timedOut && this.#failure.node))) this.#failure = error;
    if (code !== "unavailable" && code !== "unknown") throw this.#failure;
    if (this.request.longPoll && this.signal.aborted) return false; // the end of a wait is not the node's fault
    node.recordFailure(!fields);
    retry.recordFailure(reply);
    if (code === "unknown") this.#attempts.limit(Math.max(retry.deadline - now(), 0));
    if (code === "unknown" && retry.singleReplica) await this.#waitSettled(); // no deduplication until then
    return false;
  }

  async #waitSettled(): Promise<void> {
    if (this.#retry.settledAt > now()) await sleep(this.#retry.settledAt - now(), this.signal);
  }

  /** Sends the request with the session's tokens, omitting any that the cluster rejects. */
  async #tryNode(node: Node): Promise<Reply> {
    const { nodes, session, request } = this;
    const seen = this.#seen.filter((text) => text.startsWith(nodes.clusterPrefix));
    const first = await this.#sendWithTokens(node, request, seen);
    if (first.code !== "drop-metadata") return first;
    // The request was not applied. Find the valid tokens by sending a read with each one alone.
    const { clusterPrefix } = nodes;
    nodes.clusterPrefix = "";
    const good: string[] = [];
    const path = request.method === "GET" ? request.path : pathOf(request.key);
    const bad: Token[] = [];
    const pending = new Set(session.tokens());
    const { displaced } = session;
    for (const token of pending) {
      const { code } = await this.#sendWithTokens(node, { method: "GET", path, key: request.key }, [token.text]);
      if (code === "drop-metadata" || code === "denied") {
        bad.push(token);
        for (const other of displaced.get(token.clusterPrefix) ?? []) pending.add(other);
      } else {
        good.push(token.text);
      }
    }
    const own = bad.filter((token) => [clusterPrefix, nodes.clusterPrefix].includes(token.clusterPrefix));
    session.reject(own); // keep other clusters' tokens
    this.#seen = session.texts();
    if (own.some((token) => token.components.size > 0 && displaced.get(token.clusterPrefix)?.length === MAX_DISPLACED)) {
      const reason = "an imported token is corrupt, and the session may have lost valid ones";
      return { code: "invalid", reason };
    }
    const reply = await this.#sendWithTokens(node, request, good);
    return reply.code === "drop-metadata" ? { ...reply, code: "unavailable" } : reply; // a read missed a bad token
  }

  /** Sends a request with any number of tokens, and adds the response's token to the session. */
  async #sendWithTokens(node: Node, request: Request, seen: string[]): Promise<Reply> {
    let reply: Reply;
    if (request.method === "GET") {
      // Merging with the read itself needs no other shard and no other permission.
      const folded = await fold(seen, MAX_HEADER, (batch) => this.#send(node, request, batch));
      if (!Array.isArray(folded)) return folded;
      reply = await this.#send(node, request, folded);
    } else if (countFitting(seen, MAX_HEADER) < seen.length) {
      reply = await this.#send(node, withTokens(request, seen), []);
    } else {
      reply = await this.#send(node, request, seen);
    }
    const token = reply.fields?.["causal-metadata"];
    if (token) {
      this.session.replace(seen, token);
      this.nodes.clusterPrefix = token.slice(0, CLUSTER_PREFIX_LEN);
    }
    return reply;
  }

  async #send(node: Node, request: Request, seen: string[]): Promise<Reply> {
    this.#node = node;
    const { method, body, key } = request;
    const writes = isWrite(request);
    let headers = seen.length > 0 ? { ...request.headers, [TOKEN_HEADER]: seen.join(",") } : request.headers;
    // A write waits while its node is healthy, but a read soon fails over.
    const scope = new Scope(this.#attempts.signal, writes ? undefined : this.#readTimeout);
    let { path } = request;
    let sent = false;
    let succeeded = false;
    try {
      if (writes) {
        if (node.unresponsive || node.window === undefined) await this.nodes.fetchStatus(node, scope.signal);
        const reason = this.#retry.skipReason(node);
        if (reason) return { code: "unavailable", reason };
        const [withQuery, idHeader] = this.#retry.attempt(node, this.deadline);
        path = withQuery;
        headers = { ...headers, ...idHeader };
      }
      if (scope.signal.aborted) throw scope.signal.reason;
      // A health check would queue behind the body.
      if (writes) void this.nodes.monitorHealth(node, scope, undefined, this.#retry.upload);
      sent = true;
      const response = await this.nodes.send(node, path, { method, body, headers, signal: scope.signal });
      const reply = await abortable(readReply(response, writes), scope.signal);
      const shard = reply.fields?.["shard-id"];
      if (shard) this.nodes.recordShard(key, shard);
      succeeded = !reply.code;
      return reply;
    } catch (error) {
      if (scope.timedOut) this.#readTimeout *= 2;
      // The reason for an abort may be the error of another request.
      return noReply(error, writes && sent && (scope.signal.aborted || !isUnsent(error)));
    } finally {
      if (writes && sent) this.#retry.recordUpload(succeeded);
      scope.end();
    }
  }
}
