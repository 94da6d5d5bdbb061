import type { ListedResult } from "./change.js";
import { TIME_HEADER } from "./deadlines.js";
import { entryOf, keyOf, type Entry, type ListedEntry, type ListedKey } from "./entry.js";
import { StoreError, type Code } from "./errors.js";
import { OtherCluster } from "./identity.js";
import { decode } from "./json.js";
import type { Node } from "./node.js";

export interface Request {
  method: "GET" | "PUT" | "DELETE" | "POST";
  path: string; // for a read, includes the query
  key: string; // "" if there is none; the first key if there are several
  smallestKey?: string; // of a transaction; its slot keeps the idempotency record
  smallestCounter?: string; // takes the place of smallestKey on a stream with an end
  scope?: string; // if there is no key: a key or prefix that the request needs permission for
  body?: string;
  headers?: Record<string, string>;
  replicas?: string;
  id?: string | boolean; // the idempotency key; true: a random one
  needsQuorum?: boolean; // the caller's method needs one with every setting
  strong?: boolean; // the setting is not "available"
  longPoll?: boolean; // it waits for a lease, and writes nothing
  reads?: boolean; // it is a read, although it is a POST
  attemptTimeout?: number; // ms; replaces a command's usual patience, and doubles each time
  /** Called if the write ends as unknown. For `ms` more milliseconds, a retry with `id` reveals its outcome. */
  onUnknown?: (id: string, ms: number) => void;
}

export const isRead = ({ method, reads = false }: Request): boolean => method === "GET" || reads;
export const isWrite = (request: Request): boolean => !isRead(request) && !request.longPoll;

/** Reports whether a request is a command or a linearizable read. Otherwise it is causal. */
export function usesQuorum(request: Request): boolean {
  return Boolean(request.strong || (request.needsQuorum && isWrite(request)));
}

/** Returns the end of the error message for a request that has found no quorum. */
export function quorumAdvice(request: Request): string {
  if (request.needsQuorum) return "";
  if (request.strong) return '; for a causal call, which needs no quorum, use consistency: "available"';
  return isWrite(request) ? "; the key takes only commands, which need a quorum" : "";
}

/** The JSON body of a response. */
export interface Fields {
  message?: string;
  error?: string;
  code?: string;
  needs?: string;
  key?: ListedKey;
  doesExist?: boolean;
  value?: unknown;
  expires?: string;
  revision?: string; // from the header, or of the change that failed
  prefixes?: ListedKey[];
  keys?: ListedKey[];
  entries?: ListedEntry[];
  results?: ListedResult[];
  committed?: boolean;
  next?: string;
  torn?: boolean;
  ready?: boolean;
  ticket?: string;
  "shard-id"?: string;
  "causal-metadata"?: string;
}

/** The decoded response of a node. It has no `fields` if there was no response, or only one from a proxy. */
export interface Reply {
  code: string; // "" on success
  reason?: string;
  fields?: Fields;
  tag?: string;
  status?: number;
  cause?: unknown;
  late?: boolean; // the write came after its deadline
}

/** The cause of a reply for which the client has stopped waiting, although the node may be healthy. */
export class Impatient extends Error {}

/** Reports whether a reply is a success, or says that its key does not exist. */
export function isResult({ code, fields }: Reply): boolean {
  return !code || (code === "not-found" && fields?.doesExist === false);
}

export function entryIn<T>({ fields, tag }: Reply, key: string): Entry<T> | undefined {
  return fields?.doesExist ? entryOf({ tag, ...fields, key }) : undefined;
}

export function errorOf(reply: Reply, requestKey: string, node?: Node): StoreError {
  const key = keyOf(reply.fields?.key ?? requestKey);
  const codes: Code[] = ["denied", "not-met", "unavailable", "took-effect", "unknown"];
  const code = codes.find((known) => known === reply.code) ?? "invalid";
  const error = new StoreError(code, String(reply.reason ?? ""), key, node?.base, reply.cause);
  if (code === "not-met") error.current = entryIn(reply, key);
  return error;
}

export async function readReply(response: Response, writes: boolean): Promise<Reply> {
  const { status } = response;
  const tag = response.headers.get("ETag") ?? undefined;
  const text = await response.text();
  let fields: Fields | null = null;
  try {
    fields = decode(text);
  } catch {
    // Not JSON, so classify the response by its status.
  }
  if (fields?.torn) { // only a node of 0.7.0 returns such a page unasked
    return { code: "unavailable", reason: "the page is torn: a replica lags, or its keys change too fast", fields: {} };
  }
  if (fields?.message) fields.revision ??= response.headers.get("Sequitur-Revision") ?? undefined;
  if (response.ok && fields?.ticket !== undefined) return { code: "", fields };
  if (response.ok && fields?.message && "causal-metadata" in fields) return { code: "", fields, tag };
  if (status >= 400 && fields?.message && fields.error && fields.code) {
    const late = fields.code === "unknown" && response.headers.has(TIME_HEADER);
    return { code: fields.code, reason: fields.error, fields, tag, status, late };
  }
  const reason = `the response with HTTP status ${status} is not from a Sequitur node; check the address and any proxy`;
  if (status === 401 || status === 403) return { code: "denied", reason };
  if (status === 408 || status === 429) return { code: "unavailable", reason };
  if (!response.ok && status < 500) return { code: "invalid", reason };
  return { code: writes ? "unknown" : "unavailable", reason };
}

/**
 * Returns why a fetch failed. Node.js reports a cause; browsers do not, so there every failed write is
 * unknown.
 */
function causeOf(error: unknown): { code?: string; syscall?: string; message?: string } {
  const cause = (error as { cause?: { errors?: object[] } } | undefined)?.cause;
  return cause?.errors?.[0] ?? cause ?? error ?? {};
}

export function isUntrusted(error: unknown): boolean {
  return /CERT|UNABLE_TO_VERIFY/.test(String(causeOf(error).code));
}

export function isUnsent(error: unknown): boolean {
  const { code, syscall } = causeOf(error);
  const unreached = syscall === "connect" || syscall === "getaddrinfo" || code === "UND_ERR_CONNECT_TIMEOUT";
  return unreached || isUntrusted(error) || error instanceof OtherCluster;
}

export function noReply(cause: unknown, maybeApplied = false): Reply {
  const why = causeOf(cause).message ?? String(cause);
  return maybeApplied
    ? { code: "unknown", reason: "the write may have been applied: " + why, cause }
    : { code: "unavailable", reason: "no response from the node: " + why, cause };
}
