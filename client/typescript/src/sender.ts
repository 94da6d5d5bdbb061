import { TOKEN_HEADER } from "./compact.js";
import type { RetryState } from "./idempotency.js";
import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import { Impatient, isResult, isUnsent, isWrite, noReply, readReply, type Reply, type Request } from "./request.js";
import { abortable, now, Scope } from "./time.js";

const READ_PATIENCE = 500; // ms that a read waits for its first node; doubles after each slow node
const LONG_POLL_PATIENCE = 2000; // the same for a long poll, which a node holds for about a second
const NOT_CONFIRMED = "no quorum has confirmed the read; check that no proxy drops the parameter quorum";

/** Sends the HTTP requests of one call, and decides how long each may take. */
export class Sender {
  #slowAttempts = 0; // how many it has abandoned at nodes that may be healthy

  constructor(
    private readonly nodes: Nodes,
    private readonly retry: RetryState,
    private readonly signal: AbortSignal,
    private readonly deadline: number,
  ) {}

  /** Sends a request with tokens that fit its header. It never throws. */
  async send(node: Node, request: Request, tokens: string[]): Promise<Reply> {
    const headers = tokens.length > 0 ? { ...request.headers, [TOKEN_HEADER]: tokens.join(",") } : request.headers;
    const scope = new Scope(this.signal);
    try {
      const full = { ...request, headers };
      const reply = await (isWrite(request) ? this.#write(node, full, scope) : this.#read(node, full, scope));
      if (reply.code === "drop-metadata") {
        return await this.nodes.confirmCluster(node, this.signal).then(() => reply, noReply);
      }
      const shard = reply.fields?.["shard-id"];
      if (shard) this.nodes.recordShard(request.key, shard);
      if (reply.cause instanceof Impatient) this.#slowAttempts++;
      return reply;
    } finally {
      scope.end();
    }
  }

  #patience(request: Request): number {
    const factor = 2 ** this.#slowAttempts;
    const { commandPatience, usualTime } = this.nodes.policy;
    if (request.longPoll) return factor * LONG_POLL_PATIENCE;
    if (!isWrite(request)) return factor * (request.strong ? commandPatience : Math.max(READ_PATIENCE, usualTime));
    if (request.attemptTimeout) return factor * request.attemptTimeout;
    // A command leaves a slow node only once, since it may be slow at any node.
    const mayLeave = this.retry.keyed && !request.replicas && this.#slowAttempts === 0;
    return mayLeave ? commandPatience : Infinity;
  }

  async #write(node: Node, request: Request, scope: Scope): Promise<Reply> {
    const { method, body, headers } = request;
    const { nodes, retry } = this;
    const { signal } = scope;
    const urgency = request.attemptTimeout ? { urgent: true, patience: this.#patience(request) } : {};
    let sent = false;
    let succeeded = false;
    try {
      if (node.health !== "responsive" || node.window === undefined) await nodes.fetchStatus(node, signal, urgency);
      const reason = retry.skipReason(node);
      if (reason) return { code: "unavailable", reason };
      const [path, idHeader] = retry.attempt(node, this.deadline);
      if (signal.aborted) throw signal.reason;
      const since = now() + retry.upload; // an earlier probe would queue behind the body
      const patience = this.#patience(request);
      void nodes.supervise({ at: node, since, patience, keyed: retry.keyed, ...urgency }, scope);
      sent = true;
      const response = await nodes.send(node, path, { method, body, headers: { ...headers, ...idHeader }, signal });
      const reply = await abortable(readReply(response, true), signal);
      succeeded = !reply.code;
      return reply.late ? retry.handleLateAttempt(reply) : reply;
    } catch (error) {
      return noReply(error, sent && (signal.aborted || !isUnsent(error))); // an abort's reason may be another's error
    } finally {
      if (sent) retry.recordUpload(succeeded);
    }
  }

  async #read(node: Node, request: Request, scope: Scope): Promise<Reply> {
    const { method, path, body, headers, strong } = request;
    const { signal } = scope;
    const url = strong ? `${path}${path.includes("?") ? "&" : "?"}quorum=true` : path;
    try {
      if (signal.aborted) throw signal.reason;
      void this.nodes.supervise({ at: node, since: now(), patience: this.#patience(request) }, scope);
      const response = await this.nodes.send(node, url, { method, body, headers, signal });
      const reply = await abortable(readReply(response, false), signal);
      const unconfirmed = strong && isResult(reply) && !reply.fields?.committed;
      return unconfirmed ? { code: "unavailable", reason: NOT_CONFIRMED } : reply;
    } catch (error) {
      return noReply(error);
    }
  }
}
