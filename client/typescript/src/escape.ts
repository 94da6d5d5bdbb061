import type { ListedKey } from "./entry.js";
import { StoreError } from "./errors.js";

/** The path of listings, watches and transactions. */
export const KEYS_PATH = "/key-value-store-keys";

export function escape(text: string): string {
  return Array.from(text, (character) => {
    const byte = character.charCodeAt(0) - 0xdc00;
    if (byte >= 0x80 && byte <= 0xff) return "%" + byte.toString(16);
    if (/\p{Surrogate}/u.test(character)) {
      throw new StoreError("invalid", "the key must not contain an unpaired surrogate", text);
    }
    return encodeURIComponent(character);
  }).join("");
}

/** Returns a key in the form for a request body. A JSON string cannot hold bytes that are not UTF-8. */
export function bodyKey(key: string): ListedKey {
  return /[^\0-\x7f]/.test(key) ? { url: escape(key) } : key;
}

/**
 * Returns the URL path of a key. Slashes are left unescaped, because Apache rejects %2F, unless fetch or a
 * proxy would normalize the path.
 */
export function pathOf(key: string): string {
  if (!key) throw new StoreError("invalid", "the key must not be empty");
  if (key === "." || key === "..") return "/key-value-store%2F" + key;
  const tidy = !key.split("/").some((part) => ["", ".", ".."].includes(part));
  return "/key-value-store/" + (tidy ? escape(key).replaceAll("%2F", "/") : escape(key));
}

/** Returns the bytes of a key, as a string with one character for each. */
export function bytesOf(key: string): string {
  const unescape = (_: string, hex: string) => String.fromCharCode(parseInt(hex, 16));
  return String(key).replace(/[^\0-\x7f]+/g, (text) => escape(text).replace(/%(..)/g, unescape));
}

/** Sorts entries by the bytes of their keys, as a listing does. JavaScript itself compares UTF-16 code units. */
export function inByteOrder<T extends { key: string }>(entries: readonly T[]): T[] {
  const keyed = entries.map((entry) => [bytesOf(entry.key), entry] as const);
  return keyed.sort(([a], [b]) => (a < b ? -1 : 1)).map(([, entry]) => entry);
}
