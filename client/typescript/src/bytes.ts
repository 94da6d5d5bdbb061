import { StoreError } from "./errors.js";

const DEFAULT_TYPE = "application/octet-stream";
const CONTENT_TYPE = /^[ -~]{0,255}$/;
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;
const MAX_ARGUMENTS = 8192; // of one call; engines have a limit

const matches = (pattern: RegExp, text: unknown): text is string => typeof text === "string" && pattern.test(text);

/**
 * A binary value with a content type, such as a file of up to 1 MiB. Reads return one for any value that was stored as
 * bytes. Inside an object or an array, it is read back as the result of `toJSON`.
 */
export class Bytes {
  readonly data: Uint8Array;
  readonly contentType: string;

  /** `data` is not copied. */
  constructor(data: ArrayBufferView | ArrayBuffer, contentType = DEFAULT_TYPE) {
    if (typeof data?.byteLength !== "number") {
      throw new StoreError("invalid", `the data must be a Uint8Array or an ArrayBuffer, got ${typeof data}`);
    }
    if (!matches(CONTENT_TYPE, contentType)) {
      const got = JSON.stringify(String(contentType).slice(0, 100));
      throw new StoreError("invalid", `the content type must have at most 255 printable ASCII characters, got ${got}`);
    }
    this.data = ArrayBuffer.isView(data)
      ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
      : new Uint8Array(data);
    this.contentType = contentType || DEFAULT_TYPE;
  }

  /** Returns the form that the value has in listings, watches and exports. */
  toJSON(): { $bytes: string; "content-type": string } {
    let binary = "";
    for (let i = 0; i < this.data.length; i += MAX_ARGUMENTS) {
      binary += Reflect.apply(String.fromCharCode, null, this.data.subarray(i, i + MAX_ARGUMENTS));
    }
    return { $bytes: btoa(binary), "content-type": this.contentType };
  }
}

/** Returns `Bytes` if `value` is their JSON form, and otherwise `value`. */
export function fromJson(value: unknown): unknown {
  if (typeof value !== "object" || value === null || !("$bytes" in value)) return value;
  const { $bytes: text, "content-type": contentType } = value as Record<string, unknown>;
  if (!matches(BASE64, text) || text.length % 4 !== 0) return value;
  if (!matches(CONTENT_TYPE, contentType) || Object.keys(value).length !== 2) return value;
  const binary = atob(text);
  return new Bytes(new Uint8Array(binary.length).map((_, i) => binary.charCodeAt(i)), contentType);
}
