import { keyOf, PREFER_METADATA } from "./entry.js";
import { StoreError } from "./errors.js";
import { bodyKey, escape, inByteOrder, KEYS_PATH } from "./escape.js";
import type { ListOptions } from "./options.js";
import type { Fields, Reply, Request } from "./request.js";

const READ_PATH = "/key-value-store-read";
const MAX_QUERY = 4000; // bytes; half of nginx's default limit for a line
const MAX_PAGE = 10_000; // the largest limit that a node accepts

/** Returns the request that reads several keys, of which there must be at least one. */
export function readRequest(keys: readonly string[]): Request {
  const distinct = [...new Set(keys)];
  const query = distinct.map((key) => "key=" + escape(key)).join("&");
  const get: Request = {
    method: "GET", path: `${KEYS_PATH}?${query}`, key: "", scope: keys[0], headers: PREFER_METADATA,
  };
  if (query.length <= MAX_QUERY) return get;
  const body = JSON.stringify({ keys: distinct.map(bodyKey) });
  return { ...get, method: "POST", path: READ_PATH, body, reads: true };
}

/** Merges the child prefixes of a page into its keys or entries. */
export function withPrefixes<T extends string | { key: string }>(
  items: T[], { prefixes }: Fields, { reverse }: ListOptions,
): (T | string)[] {
  if (!prefixes) return items;
  const nameOf = (item: string | { key: string }) => (typeof item === "string" ? item : item.key);
  const named = [...items, ...prefixes.map(keyOf)].map((item) => ({ key: nameOf(item), item }));
  const sorted = inByteOrder(named).map(({ item }) => item);
  return reverse ? sorted.reverse() : sorted;
}

/** Yields the pages of a listing, with or without values. */
export async function* listPages(
  send: (request: Request) => Promise<Reply>, prefix: string, values: boolean, options: ListOptions,
  delimiter?: string,
): AsyncGenerator<Fields, void> {
  const { after, end, reverse, limit = Infinity } = options;
  if (limit !== Infinity && !(Number.isInteger(limit) && limit > 0)) {
    throw new StoreError("invalid", `limit must be a positive integer, got ${limit}`);
  }
  if (end !== undefined && (typeof end !== "string" || !end)) {
    throw new StoreError("invalid", `end must be a non-empty string, got ${JSON.stringify(end)}`);
  }
  if (after && typeof after !== "string") {
    throw new StoreError("invalid", `after must be a string, got ${JSON.stringify(after)}`);
  }
  if (delimiter !== undefined && (typeof delimiter !== "string" || !delimiter)) {
    throw new StoreError("invalid", `delimiter must be a non-empty string, got ${JSON.stringify(delimiter)}`);
  }
  const range = [`prefix=${escape(prefix)}`, end && `end=${escape(end)}`, reverse && "reverse=true"];
  let query = [...range, after && `after=${escape(after)}`, values && "values=true"];
  if (delimiter) query.push(`delimiter=${escape(delimiter)}`);
  for (let left = limit; left > 0; ) {
    const path = `${KEYS_PATH}?${[...query, left < MAX_PAGE && `limit=${left}`].filter(Boolean).join("&")}`;
    const request: Request = { method: "GET", path, key: "", scope: prefix, headers: PREFER_METADATA };
    const page = (await send(request)).fields ?? {};
    left -= (page.entries ?? page.keys ?? []).length + (page.prefixes?.length ?? 0);
    yield page;
    if (!page.next) return;
    // Each page has its own limit, and its call decides whether it is linearizable.
    query = page.next.slice(page.next.indexOf("?") + 1).split("&").filter((part) => !/^(limit|quorum)=/.test(part));
  }
}
