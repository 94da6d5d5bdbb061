import { fieldsOf, needsQuorum, revisionFor, seconds, tagFor, type Change } from "./change.js";
import { StoreError } from "./errors.js";
import { inByteOrder, KEYS_PATH, pathOf } from "./escape.js";
import { encode } from "./json.js";
import type { Consistency, PutOptions, WriteOptions } from "./options.js";
import type { Request } from "./request.js";

export function putRequest(key: string, value: unknown, options: PutOptions, consistency: Consistency): Request {
  const request = deleteRequest(key, options, consistency);
  const ttl = options.ttl === undefined ? "" : `,"ttl":${seconds(options.ttl)}`;
  return { ...request, method: "PUT", body: `{"value":${encode(key, value)}${ttl}}` };
}

export function deleteRequest(key: string, options: PutOptions, consistency: Consistency): Request {
  const [{ ifAbsent, ifMatch }] = splitConditions(key, options);
  const headers: Record<string, string> = ifMatch === undefined ? {} : { "If-Match": header("tag", ifMatch) };
  if (ifAbsent) headers["If-None-Match"] = "*";
  const needsQuorum = ifAbsent || ifMatch !== undefined;
  return { method: "DELETE", path: pathOf(key), key, headers, needsQuorum, ...common(key, options, consistency) };
}

export function transactionRequest(
  changes: readonly Change[], options: WriteOptions, consistency: Consistency,
): Request {
  if (!changes[0]) throw new StoreError("invalid", "a write must have at least one change");
  const { key } = changes[0];
  const fields = changes.map(fieldsOf);
  const request: Request = {
    method: "POST", path: KEYS_PATH, key, severalKeys: changes.length > 1, body: encode(key, { changes: fields }),
    needsQuorum: needsQuorum(fields),
    smallestCounter: inByteOrder(changes.filter((change) => typeof change.add === "number"))[0]?.key,
    smallestKey: inByteOrder(changes)[0]?.key, headers: { Prefer: "revisions" }, ...common(key, options, consistency),
  };
  if (request.needsQuorum || request.quorum) return request;
  const merges = !changes.every((change) => "value" in change || change.delete); // it changes a counter or a set
  if (consistency === "available" && !options.id) {
    request.id = false;
    if (!merges) request.replicas ??= "1"; // otherwise it would use a quorum if there is one
  }
  request.plain ||= merges && request.id === false;
  return request;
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

function common(key: string, options: WriteOptions, consistency: Consistency): Partial<Request> {
  const { quorum, replicas } = options;
  if (consistency === "strong" && String(replicas) === "1") {
    throw new StoreError("invalid", 'a write with the consistency "strong" needs a quorum, got replicas: 1', key);
  }
  const plain = replicas === "local" || String(replicas) === "1";
  return { id: idOf(options), quorum: quorum || consistency === "strong", replicas, plain };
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
