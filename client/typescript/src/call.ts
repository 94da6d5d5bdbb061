import { COMPACT_TIMEOUT, exceeds, fit, fold, MAX_HEADER, MAX_IDLE, merger, TOKEN_HEADER, withTokens } from "./compact.js";
import { pathOf } from "./entry.js";
import { StoreError } from "./errors.js";
import type { Node, Nodes } from "./nodes.js";
import { Once } from "./once.js";
import { errorOf, isDistrusted, isUnsent, noAnswer, readAnswer, type Answer, type Request } from "./request.js";
import type { Session } from "./session.js";
import { now, Scope, sleep } from "./time.js";
import { BRAND, type Token } from "./token.js";

export const FIRST_PAUSE = 50; // bounds of the backoff, in ms, after a round in which all nodes failed
export const LAST_PAUSE = 1000;
const READ_PATIENCE = 500; // ms that a read waits for its first node; doubles after each slow node
const FIRST_ANSWERS = [409, 412, 422]; // these statuses are the result of a write; others concern only one attempt

/** One request with its retry loop: which failures lead to another node, and which end the call. */
export class Call {
  #patience = READ_PATIENCE;
  #node?: Node; // of the latest attempt
  #failure: StoreError;
  readonly #once: Once;
  readonly #attempts: Scope; // ends with the signal, or at the retry deadline

  constructor(
    private readonly nodes: Nodes,
    private readonly session: Session,
    private readonly request: Request,
    private readonly signal: AbortSignal,
  ) {
    this.#failure = new StoreError("unavailable", "the call was over before it began", request.key, "", signal.reason);
    this.#once = new Once(nodes, request);
    this.#attempts = new Scope(signal);
  }

  async run(): Promise<Answer> {
    this.session.calls++;
    try {
      return await this.#askAll();
    } catch (error) {
      if (error === this.#failure) await this.#settle(); // so that it cannot overwrite a later write
      throw error;
    } finally {
      this.#attempts.end();
      if (--this.session.calls === 0) await this.#compact();
    }
  }

  /** Asks a node to merge the tokens left by concurrent calls. On failure the session is unchanged. */
  async #compact(): Promise<void> {
    const { nodes, session, request } = this;
    const tokens = session.texts(nodes.brand);
    const node = this.#node;
    if (!node || !exceeds(tokens, MAX_IDLE)) return;
    const timeout = new Scope(this.signal, COMPACT_TIMEOUT);
    const merged = await fold(tokens, MAX_IDLE, merger(nodes, node, request.scope ?? request.key, timeout.signal));
    timeout.end();
    if (Array.isArray(merged)) session.replace(tokens, ...merged);
  }

  async #askAll(): Promise<Answer> {
    for (let pause = FIRST_PAUSE; ; pause = Math.min(2 * pause, LAST_PAUSE)) {
      let distrusted = true;
      for (const node of this.nodes.order(this.request.key)) {
        if (this.signal.aborted || now() >= this.#once.end) throw this.#failure;
        let answer = await this.#askInSession(node);
        if (this.#once.dropsId(answer)) answer = await this.#askInSession(node);
        if (await this.#isFinal(node, answer)) return answer;
        distrusted &&= isDistrusted(answer.cause);
      }
      if (distrusted || this.#once.isHopeless()) throw this.#failure; // retrying cannot help
      await sleep(pause, this.#attempts.signal);
    }
  }

  /** Reports whether `reply` is the result of the call. Throws if the call must not be retried. */
  async #isFinal(node: Node, answer: Answer): Promise<boolean> {
    const { code, fields, status = 0 } = answer;
    const once = this.#once;
    if (!code || (code === "not-found" && fields?.doesExist === false)) return true;
    const error = errorOf(answer, this.request.key, node);
    if (code === "took-effect" || FIRST_ANSWERS.includes(status)) throw error;
    if (!once.doubt) this.#failure = error; // once a write may have been applied, its error stays unknown
    if (code !== "unavailable" && code !== "unknown") throw this.#failure;
    node.failed(!fields);
    once.failed(answer);
    if (code === "unknown") this.#attempts.limit(Math.max(once.end - now(), 0));
    if (code === "unknown" && once.alone) await this.#settle(); // no deduplication until then
    return false;
  }

  async #settle(): Promise<void> {
    if (this.#once.settled > now()) await sleep(this.#once.settled - now(), this.signal);
  }

  /** Sends the request with the session's tokens, omitting any that the cluster rejects. */
  async #askInSession(node: Node): Promise<Answer> {
    const { nodes, session, request } = this;
    const first = await this.#ask(node, request, session.texts(nodes.brand));
    if (first.code !== "drop-metadata") return first;
    // The request was not applied. Find the valid tokens by sending a read with each one alone.
    const { brand } = nodes;
    nodes.brand = "";
    const good: string[] = [];
    const path = request.method === "GET" ? request.path : pathOf(request.key);
    const bad: Token[] = [];
    const pending = new Set(session.tokens());
    for (const token of pending) {
      const { code } = await this.#ask(node, { method: "GET", path, key: request.key }, [token.text]);
      if (code === "drop-metadata" || code === "denied") {
        bad.push(token);
        for (const other of token.displaced) pending.add(other);
      } else {
        good.push(token.text);
      }
    }
    session.reject(bad.filter((token) => token.brand === brand)); // keep other clusters' tokens
    const answer = await this.#ask(node, request, good);
    return answer.code === "drop-metadata" ? { ...answer, code: "unavailable" } : answer; // a read missed a bad token
  }

  /** Sends a request with any number of tokens, and adds the response's token to the session. */
  async #ask(node: Node, request: Request, seen: string[]): Promise<Answer> {
    let answer: Answer;
    if (request.method === "GET") {
      // Merging with the read itself needs no other shard and no other permission.
      const folded = await fold(seen, MAX_HEADER, (batch) => this.#send(node, request, batch));
      if (!Array.isArray(folded)) return folded;
      answer = await this.#send(node, request, folded);
    } else if (fit(seen, MAX_HEADER) < seen.length) {
      answer = await this.#send(node, withTokens(request, seen), []);
    } else {
      answer = await this.#send(node, request, seen);
    }
    const token = answer.fields?.["causal-metadata"];
    if (token) {
      this.session.replace(seen, token);
      this.nodes.brand = token.slice(0, BRAND);
    }
    return answer;
  }

  async #send(node: Node, request: Request, seen: string[]): Promise<Answer> {
    this.#node = node;
    const { method, body, key } = request;
    const writes = method !== "GET";
    let headers = seen.length > 0 ? { ...request.headers, [TOKEN_HEADER]: seen.join(",") } : request.headers;
    // A write waits while its node is healthy, but a read soon fails over.
    const scope = new Scope(this.#attempts.signal, writes ? undefined : this.#patience);
    let { path } = request;
    let sent = false;
    try {
      if (writes) {
        if (node.silent || node.window === undefined) await this.nodes.meet(node, scope.signal);
        const reason = this.#once.objection(node);
        if (reason) return { code: "unavailable", reason };
        const [withQuery, idHeader] = this.#once.attempt(node);
        path = withQuery;
        headers = { ...headers, ...idHeader };
      }
      if (scope.signal.aborted) throw scope.signal.reason;
      if (writes) void this.nodes.attend(node, scope);
      sent = true;
      const response = await this.nodes.send(node, path, { method, body, headers, signal: scope.signal });
      const answer = await readAnswer(response, writes);
      const shard = answer.fields?.["shard-id"];
      if (shard) this.nodes.owned(key, shard);
      return answer;
    } catch (error) {
      if (scope.timedOut) this.#patience *= 2;
      return noAnswer(error, writes && sent && !isUnsent(error));
    } finally {
      scope.end();
    }
  }
}
