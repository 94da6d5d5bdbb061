import type { ListedResult } from "./change.js";
import { entryOf, keyOf, type Entry, type ListedEntry, type ListedKey } from "./entry.js";
import { StoreError, type Code } from "./errors.js";
import type { Node } from "./nodes.js";

export interface Request {
  method: "GET" | "PUT" | "DELETE" | "POST";
  path: string; // a read has its query here
  key: string; // "" for none; of several, the first
  scope?: string; // if there is no key: a key or prefix that the request needs permission for
  body?: string;
  headers?: Record<string, string>;
  replicas?: string;
  id?: string | boolean; // true: a random one
  needsQuorum?: boolean; // even without an id
}

/** The body of an answer. */
export interface Fields {
  message?: string;
  error?: string;
  code?: string;
  needs?: string;
  key?: ListedKey;
  doesExist?: boolean;
  value?: unknown;
  expires?: string;
  keys?: ListedKey[];
  entries?: ListedEntry[];
  results?: ListedResult[];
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
  status?: number;
  cause?: unknown;
}

export function entryIn<T>({ fields, tag }: Answer, key: string): Entry<T> | undefined {
  return fields?.doesExist ? entryOf({ ...fields, key }, tag) : undefined;
}

export function errorOf(answer: Answer, asked: string, node: Node): StoreError {
  const key = keyOf(answer.fields?.key ?? asked);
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
    return { code: fields.code, reason: fields.error, fields, tag, status };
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

export function isUnsent(error: unknown): boolean {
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
