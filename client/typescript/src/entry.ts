/** A key with its value. A byte of a key that is not UTF-8 appears as U+DC80 to U+DCFF. */
export interface Entry<T = unknown> {
  key: string;
  value: T;
  expires?: Date;
  /** The ETag of the value, for `ifMatch`. `read`, `entries` and `watch` omit it, which `ifMatch` rejects. */
  tag?: string;
}

export type ListedKey = string | { url: string };

export interface ListedEntry {
  key: ListedKey;
  value?: unknown;
  expires?: string;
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

export function entryOf<T>({ key, value, expires }: ListedEntry, tag?: string): Entry<T> {
  const entry: Entry<T> = { key: keyOf(key), value: value as T };
  if (expires) entry.expires = new Date(expires);
  if (tag) entry.tag = tag;
  return entry;
}
