import { StoreError } from "./errors.js";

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

export function escape(text: string): string {
  return Array.from(text, (character) => {
    const byte = character.charCodeAt(0) - 0xdc00;
    if (byte >= 0x80 && byte <= 0xff) return "%" + byte.toString(16);
    if (/\p{Surrogate}/u.test(character)) throw new StoreError("invalid", "it has half of a surrogate pair", text);
    return encodeURIComponent(character);
  }).join("");
}

/**
 * Returns the URL path of a key. Slashes are left unescaped, because Apache rejects %2F, unless fetch or a
 * proxy would normalize the path.
 */
export function pathOf(key: string): string {
  if (!key) throw new StoreError("invalid", "the key is empty");
  if (key === "." || key === "..") return "/key-value-store%2F" + key;
  const tidy = !key.split("/").some((part) => ["", ".", ".."].includes(part));
  return "/key-value-store/" + (tidy ? escape(key).replaceAll("%2F", "/") : escape(key));
}
