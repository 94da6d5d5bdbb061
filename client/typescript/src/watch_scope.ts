import { StoreError } from "./errors.js";
import { bytesOf, escape, KEYS_PATH } from "./escape.js";
import { readRequest } from "./listing.js";
import type { Request } from "./request.js";

const WATCH_PATH = "/key-value-store-watch";

/** The prefix or the keys of a watch, and the positions that belong to them. */
export class WatchScope {
  readonly request: Request;
  readonly #checksum: number;

  constructor(watched: string | readonly string[]) {
    if (watched instanceof Set) throw new StoreError("invalid", "the keys of a watch must be an array, got a Set");
    if (!Array.isArray(watched)) {
      const prefix = watched as string;
      this.request = { method: "GET", path: `${KEYS_PATH}?prefix=${escape(prefix)}&pulse=1`, key: "", scope: prefix };
      this.#checksum = crc32("prefix:" + bytesOf(prefix));
      return;
    }
    if (watched.length === 0 || watched.some((key) => typeof key !== "string" || !key)) {
      throw new StoreError("invalid", "a watch needs at least one key, and each must be a non-empty string");
    }
    const read = readRequest(watched);
    this.request = { ...read, path: read.body ? WATCH_PATH + "?pulse=1" : read.path + "&pulse=1" };
    this.#checksum = crc32([...new Set(watched.map(bytesOf))].sort().map((key) => `${key.length}:${key}`).join(""));
  }

  /** Returns the position after an event. It begins with a checksum of the scope and the id, as in all clients. */
  position(eventId: string): string {
    return eventId && `${crc32("\n" + eventId, this.#checksum).toString(16).padStart(8, "0")}.${eventId}`;
  }

  /** Returns the event id in a position, or "" if the position is damaged or belongs to another scope. */
  eventId(position: string): string {
    if (typeof position !== "string") throw new StoreError("invalid", "position must be a string");
    const id = position.slice(position.indexOf(".") + 1);
    return this.position(id) === position ? id : "";
  }
}

/** Continues a CRC-32 (IEEE) with a string that has one character for each byte. */
function crc32(bytes: string, previous = 0): number {
  let crc = ~previous;
  for (const byte of bytes) {
    crc ^= byte.charCodeAt(0);
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  return ~crc >>> 0;
}
