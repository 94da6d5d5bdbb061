import { fieldsOf, needsQuorum, revisionFor, seconds, tagFor, type Change } from "./change.js";
import { StoreError } from "./errors.js";
import { inByteOrder, KEYS_PATH, pathOf } from "./escape.js";
import { encode } from "./json.js";
import type { PutOptions, WriteOptions } from "./options.js";
import type { Request } from "./request.js";

export function putRequest(key: string, value: unknown, options: PutOptions): Request {
  const request = deleteRequest(key, options);
  const ttl = options.ttl === undefined ? "" : `,"ttl":${seconds(options.ttl)}`;
  return { ...request, method: "PUT", body: `{"value":${encode(key, value)}${ttl}}` };
}

export function deleteRequest(key: string, options: PutOptions): Request {
  const [{ ifAbsent, ifMatch }] = splitConditions(key, options);
  const headers: Record<string, string> = ifMatch === undefined ? {} : { "If-Match": header("tag", ifMatch) };
  if (ifAbsent) headers["If-None-Match"] = "*";
  return { method: "DELETE", path: pathOf(key), key, headers, ...common(options, ifAbsent || ifMatch !== undefined) };
}

export function transactionRequest(changes: readonly Change[], options: WriteOptions): Request {
  if (!changes[0]) throw new StoreError("invalid", "a write must have at least one change");
  const { key } = changes[0];
  const fields = changes.map(fieldsOf);
  return {
    method: "POST", path: KEYS_PATH, key, body: encode(key, { changes: fields }), headers: { Prefer: "revisions" },
    smallestCounter: inByteOrder(changes.filter((change) => typeof change.add === "number"))[0]?.key,
    smallestKey: inByteOrder(changes)[0]?.key, ...common(options, needsQuorum(fields)),
  };
}

/** Separates the conditions of a write of one key from its other options. */
export function splitConditions(key: string, options: PutOptions): [Partial<Change>, WriteOptions] {
  const { ifAbsent, id, quorum, replicas, signal, consistency } = options;
  const ifMatch = tagFor(key, options);
  const ifRevision = revisionFor(key, options);
  const conditions: Partial<Change> = { ifAbsent };
  if (ifMatch !== undefined) conditions.ifMatch = ifMatch;
  if (ifRevision !== undefined) conditions.ifRevision = ifRevision;
  return [conditions, { id, quorum, replicas, signal, consistency }];
}

function common(options: WriteOptions, conditional: boolean): Partial<Request> {
  const { quorum, replicas } = options;
  const id = idOf(options);
  return { id, replicas, needsQuorum: conditional || quorum || typeof id === "string" };
}

function idOf({ id = true }: WriteOptions): string | boolean {
  if (typeof id === "boolean" || (typeof id === "string" && header("id", id).trim())) return id;
  throw new StoreError("invalid", `the id must be a non-empty string, or false for none, got ${JSON.stringify(id)}`);
}

/** Returns `text` if it can be sent in a header. */
export function header(name: string, text: string): string {
  if (/[^ -~]/.test(text)) throw new StoreError("invalid", `the ${name} must contain only printable ASCII characters`);
  return text;
}
