import { entryOf, type Entry, type ListedEntry, type ListedKey } from "./entry.js";
import { StoreError, type Code } from "./errors.js";
import { LOOK_TIME, type Node, type Nodes } from "./nodes.js";
import { BRAND, type Session } from "./session.js";
import { now, Scope, sleep } from "./time.js";

export const TOKEN_HEADER = "X-Causal-Metadata";
export const FIRST_PAUSE = 50; // ms between rounds in which nobody could answer
export const LAST_PAUSE = 1000;
const READ_PATIENCE = 500; // with the first node of a read; it doubles with each one that is too slow
const LATE_AFTER = 2000; // a write that is so long on its way must not be made
const SETTLE_TIME = 1000; // a write that a node has forwarded is made within this time, or never

export interface Request {
  method: "GET" | "PUT" | "DELETE";
  path: string; // with its query
  key: string; // "" for none
  body?: string;
  headers?: Record<string, string>;
  repeatable?: boolean;
}

/** The body of an answer. */
export interface Fields {
  message?: string;
  error?: string;
  code?: string;
  doesExist?: boolean;
  value?: unknown;
  expires?: string;
  keys?: ListedKey[];
  entries?: ListedEntry[];
  next?: string;
  "shard-id"?: string;
  "causal-metadata"?: string;
}

/** What a node said. Without an answer, or with that of a proxy, there are no fields. */
export interface Answer {
  code: string; // "" for a success
  reason?: string;
  fields?: Fields;
  tag?: string;
  cause?: unknown;
}

export function entryIn<T>({ fields, tag }: Answer, key: string): Entry<T> | undefined {
  return fields?.doesExist ? entryOf({ ...fields, key }, tag) : undefined;
}

export function errorOf(answer: Answer, key: string, node: Node): StoreError {
  const codes: Code[] = ["denied", "not-met", "unavailable", "took-effect", "unknown"];
  const code = codes.find((known) => known === answer.code) ?? "invalid";
  const error = new StoreError(code, answer.reason ?? "", key, node.base, answer.cause);
  if (code === "not-met") error.current = entryIn(answer, key);
  return error;
}

export async function readAnswer(response: Response, writes: boolean): Promise<Answer> {
  const { status } = response;
  const tag = response.headers.get("ETag") ?? undefined;
  const text = await response.text();
  let fields: Fields | null = null;
  try {
    fields = JSON.parse(text);
  } catch {
    // The status has to tell.
  }
  if (response.ok && fields?.message && "causal-metadata" in fields) return { code: "", fields, tag };
  if (status >= 400 && fields?.message && fields.error && fields.code) {
    return { code: fields.code, reason: fields.error, fields, tag };
  }
  const reason = `the answer, with status ${status}, is none of a store`;
  if (status === 401 || status === 403) return { code: "denied", reason };
  if (status === 408 || status === 429) return { code: "unavailable", reason };
  if (!response.ok && status < 500) return { code: "invalid", reason };
  return { code: writes ? "unknown" : "unavailable", reason };
}

/** Node says why a fetch failed. Browsers do not, so there each failed write is unknown. */
function causeOf(error: unknown): { code?: string; syscall?: string; message?: string } {
  const cause = (error as { cause?: { errors?: object[] } } | undefined)?.cause;
  return cause?.errors?.[0] ?? cause ?? error ?? {};
}

export function isDistrusted(error: unknown): boolean {
  return /CERT|UNABLE_TO_VERIFY/.test(String(causeOf(error).code));
}

function isUnsent(error: unknown): boolean {
  const { code, syscall } = causeOf(error);
  const unreached = syscall === "connect" || syscall === "getaddrinfo" || code === "UND_ERR_CONNECT_TIMEOUT";
  return unreached || isDistrusted(error);
}

export function noAnswer(cause: unknown, mayBeMade = false): Answer {
  const why = causeOf(cause).message ?? String(cause);
  return mayBeMade
    ? { code: "unknown", reason: "the write may have been made: " + why, cause }
    : { code: "unavailable", reason: "it does not answer: " + why, cause };
}

/** A request on its way to an answer: which failure leads to another node, and which ends it. */
export class Call {
  #patience = READ_PATIENCE;
  #sent = 0; // when the last request was
  #failure: StoreError;

  constructor(
    private readonly nodes: Nodes,
    private readonly session: Session,
    private readonly request: Request,
    private readonly signal: AbortSignal,
  ) {
    this.#failure = new StoreError("unavailable", "the call was over before it began", request.key, "", signal.reason);
  }

  async run(): Promise<Answer> {
    for (let pause = FIRST_PAUSE; ; pause = Math.min(2 * pause, LAST_PAUSE)) {
      let distrusted = true;
      for (const node of this.nodes.order(this.request.key)) {
        if (this.signal.aborted) throw this.#failure;
        const answer = await this.#askInSession(node);
        if (await this.#isFinal(node, answer)) return answer;
        distrusted &&= isDistrusted(answer.cause);
      }
      if (distrusted) throw this.#failure; // waiting does not help
      await sleep(pause, this.signal);
    }
  }

  /** Tells whether an answer is the result. Throws if no other node may be asked. */
  async #isFinal(node: Node, answer: Answer): Promise<boolean> {
    const { code, fields } = answer;
    if (!code || (code === "not-found" && fields?.doesExist === false)) return true;
    // A write that may have been made stays one, whatever its repetition is told.
    if (code === "took-effect" || this.#failure.code !== "unknown") {
      this.#failure = errorOf(answer, this.request.key, node);
    }
    if (code !== "unavailable" && code !== "unknown") throw this.#failure;
    node.failed(!fields);
    if (code === "unknown") {
      // Wait until the write is made or never will be, so it cannot undo a later one.
      const onItsWay = fields ? 0 : this.#sent + 1000 + LATE_AFTER - now();
      await sleep(Math.max(onItsWay, 0) + SETTLE_TIME, this.signal);
      if (!this.request.repeatable) throw this.#failure;
    }
    return false;
  }

  /** Asks with the tokens of the session, without those that the store cannot read. */
  async #askInSession(node: Node): Promise<Answer> {
    const { nodes, session, request } = this;
    const first = await this.#ask(node, request, session.tokens(nodes.brand));
    if (first.code !== "drop-metadata") return first;
    // Nothing was done. A read with each token alone shows which of them still count.
    const { brand } = nodes;
    nodes.brand = "";
    const good: string[] = [];
    for (const token of session.tokens()) {
      const { code } = await this.#ask(node, { method: "GET", path: request.path, key: request.key }, [token]);
      if (code !== "drop-metadata" && code !== "denied") good.push(token);
      else if (token.slice(0, BRAND) === brand) session.replace([token], ""); // other stores need theirs
    }
    const answer = await this.#ask(node, request, good);
    return answer.code === "drop-metadata" ? { ...answer, code: "unavailable" } : answer; // one of the reads has failed
  }

  async #ask(node: Node, request: Request, seen: string[]): Promise<Answer> {
    const { method, body, key } = request;
    const writes = method !== "GET";
    const headers = seen.length > 0 ? { ...request.headers, [TOKEN_HEADER]: seen.join(",") } : request.headers;
    // A write waits as long as its node lives. A read soon tries another node.
    const scope = new Scope(this.signal, writes ? undefined : this.#patience);
    let { path } = request;
    let sent = false;
    try {
      if (writes && (node.silent || !node.met)) await this.nodes.greet(node, "/healthz", LOOK_TIME, scope.signal);
      if (writes && node.clock !== undefined) {
        const late = new Date(now() + node.clock + 1000 + LATE_AFTER);
        path += `${path.includes("?") ? "&" : "?"}until=${late.toISOString()}`;
      }
      if (scope.signal.aborted) throw scope.signal.reason;
      if (writes) void this.nodes.attend(node, scope);
      this.#sent = now();
      sent = true;
      const response = await this.nodes.send(node, path, { method, body, headers, signal: scope.signal });
      const answer = await readAnswer(response, writes);
      const { "causal-metadata": token, "shard-id": shard } = answer.fields ?? {};
      if (token) {
        this.session.replace(seen, token);
        this.nodes.brand = token.slice(0, BRAND);
      }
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
