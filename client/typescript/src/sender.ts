import { TOKEN_HEADER } from "./compact.js";
import type { RetryState } from "./idempotency.js";
import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import { isResult, isUnsent, isWrite, noReply, outdated, readReply, type Reply, type Request } from "./request.js";
import { abortable, Scope } from "./time.js";

const FIRST_READ_TIMEOUT = 500; // ms that a read waits for its first node; doubles after each slow node
const LONG_POLL_TIMEOUT = 2000; // the same for a long poll, which a node holds for about a second
const NO_SUCH_ROUTE = [403, 404, 405]; // from an old node, or from a proxy that was set up for one
const URL_TOO_LONG = [414, 431];
const MAX_URL = 32 << 10; // bytes; a node needs the rest of its limit for the headers

/** Sends the HTTP requests of one call, and decides how long each may take. */
export class Sender {
  #patience = 1; // the factor for timeouts

  constructor(
    private readonly nodes: Nodes,
    private readonly retry: RetryState,
    private readonly signal: AbortSignal,
    private readonly deadline: number,
  ) {}

  /** Sends a request with tokens that fit its header. A read with `quorum` is linearizable. It never throws. */
  async send(node: Node, request: Request, tokens: string[]): Promise<Reply> {
    const headers = tokens.length > 0 ? { ...request.headers, [TOKEN_HEADER]: tokens.join(",") } : request.headers;
    // A request that waits for a quorum waits while its node is healthy, but any other soon fails over.
    const usual = request.longPoll ? LONG_POLL_TIMEOUT : FIRST_READ_TIMEOUT;
    const timeout = isWrite(request) || request.quorum ? request.attemptTimeout : usual;
    const scope = new Scope(this.signal, timeout && timeout * this.#patience);
    try {
      const full = { ...request, headers };
      const reply = await (isWrite(request) ? this.#write(node, full, scope) : this.#read(node, full, scope));
      if (reply.code === "drop-metadata") {
        const failed = (error: unknown) => ({ ...noReply(error), abandoned: this.signal.aborted });
        return await this.nodes.confirmCluster(node, this.signal).then(() => reply, failed);
      }
      const shard = reply.fields?.["shard-id"];
      if (shard) this.nodes.recordShard(request.key, shard);
      if (scope.timedOut) this.#patience *= 2;
      reply.abandoned = scope.timedOut || this.signal.aborted;
      const isNew = request.since060 || (request.quorum && !isWrite(request));
      return isNew && reply.status === 400 && reply.code === "invalid" ? await this.#explain(node, reply) : reply;
    } finally {
      scope.end();
    }
  }

  async #write(node: Node, { method, body, headers }: Request, scope: Scope): Promise<Reply> {
    const { nodes, retry } = this;
    const { signal } = scope;
    let sent = false;
    let succeeded = false;
    try {
      if (node.unresponsive || node.window === undefined) await nodes.fetchStatus(node, signal);
      const reason = retry.skipReason(node);
      if (reason) return { code: "unavailable", reason };
      const [path, idHeader] = retry.attempt(node, this.deadline);
      if (signal.aborted) throw signal.reason;
      void nodes.monitorHealth(node, scope, undefined, retry.upload); // a health check would queue behind the body
      sent = true;
      const response = await nodes.send(node, path, { method, body, headers: { ...headers, ...idHeader }, signal });
      const reply = await abortable(readReply(response, true), signal);
      succeeded = !reply.code;
      return reply;
    } catch (error) {
      return noReply(error, sent && (signal.aborted || !isUnsent(error))); // an abort's reason may be another's error
    } finally {
      if (sent) retry.recordUpload(succeeded);
    }
  }

  async #read(node: Node, { method, path, getPath, body, headers, quorum }: Request, scope: Scope): Promise<Reply> {
    const { signal } = scope;
    const withOption = (url: string) => (quorum ? `${url}${url.includes("?") ? "&" : "?"}quorum=true` : url);
    try {
      if (signal.aborted) throw signal.reason;
      if (quorum) void this.nodes.monitorHealth(node, scope);
      let response = await this.nodes.send(node, withOption(path), { method, body, headers, signal });
      const isDenied = response.status === 403 && (getPath ?? "").length > MAX_URL; // the GET would hide that
      if (getPath && NO_SUCH_ROUTE.includes(response.status) && !isDenied) {
        await abortable(response.text(), signal); // frees the connection
        response = await this.nodes.send(node, withOption(getPath), { headers, signal });
        if (URL_TOO_LONG.includes(response.status)) return outdated("the keys of the read do not fit in a URL");
      }
      const reply = await abortable(readReply(response, false), signal);
      return quorum && isResult(reply) && !reply.fields?.committed ? outdated("it has no linearizable reads") : reply;
    } catch (error) {
      return noReply(error);
    }
  }

  /** Finds out whether a request was rejected as invalid only because the node's release is too old for it. */
  async #explain(node: Node, reply: Reply): Promise<Reply> {
    await this.nodes.fetchStatus(node, this.signal).catch(() => undefined);
    return node.before060 ? outdated(reply.reason ?? "") : reply;
  }
}
