import { fromJson } from "./bytes.js";

/** A key with its value. A byte of a key that is not UTF-8 appears as U+DC80 to U+DCFF. */
export interface Entry<T = unknown> {
  key: string;
  value: T;
  expires?: Date;
  /** The ETag of the value, for `ifMatch`. It may be absent if a proxy drops headers. */
  tag?: string;
  /** Identifies the write, for `ifRevision`. It is not enumerable. */
  revision?: string;
}

/** A page of a listing. */
export interface Page<T = unknown> {
  entries: Entry<T>[];
  /** Always false, because the client retries a torn page. */
  torn: boolean;
}

export const PREFER_METADATA = { Prefer: "tags, revisions" }; // adds both to the entries of a listing or a watch

export type ListedKey = string | { url: string };

export interface ListedEntry {
  key: ListedKey;
  value?: unknown;
  expires?: string;
  tag?: string;
  revision?: string;
  deleted?: boolean;
}

const ESCAPED_CHARACTER = /%[CD].%[89AB].|%E.(%[89AB].){2}|%F.(%[89AB].){3}|%../g;

export function keyOf(listed: ListedKey): string {
  if (typeof listed === "string") return listed;
  return listed.url.replace(ESCAPED_CHARACTER, (bytes) => {
    try {
      return decodeURIComponent(bytes);
    } catch {
      return bytes.replace(/%(..)/g, (_, hex: string) => String.fromCharCode(0xdc00 + parseInt(hex, 16)));
    }
  });
}

export function entryOf<T>({ key, value, expires, tag, revision }: ListedEntry): Entry<T> {
  const entry: Entry<T> = { key: keyOf(key), value: fromJson(value) as T };
  if (expires) entry.expires = new Date(expires);
  if (tag) entry.tag = tag;
  return withRevision(entry, revision);
}

/** Sets the revision of an entry or a result. It is not enumerable, so that programs can compare those. */
export function withRevision<T extends { revision?: string }>(target: T, value?: string): T {
  return value ? Object.defineProperty(target, "revision", { value, writable: true, configurable: true }) : target;
}

export function pageOf<T>({ entries = [] }: { entries?: ListedEntry[] }): Page<T> {
  return { entries: entries.map((entry) => entryOf<T>(entry)), torn: false };
}
