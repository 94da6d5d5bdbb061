import { StoreError } from "./errors.js";
import { randomWords } from "./random.js";

// Before Node 22, JSON can neither read nor write the digits of a number. So a large integer passes through it as a
// string with a random prefix.
let marker: string | undefined;
const integerMarker = () => (marker ??= `${randomWords(4).join("_")}_`);

const LONG_NUMBER = /[:,[]\s*-?\d{16}/;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Parses a response. An integer whose digits a number would not keep becomes a bigint. */
export function decode<T>(text: string): T {
  if (!LONG_NUMBER.test(text)) return JSON.parse(text);
  const prefix = integerMarker();
  const isRounded = (token: string) => /^-?\d{16,}$/.test(token) && String(Number(token)) !== token;
  const marked = text.replace(STRING_OR_NUMBER, (token) => (isRounded(token) ? `"${prefix}${token}"` : token));
  const isMarked = (part: unknown): part is string => typeof part === "string" && part.startsWith(prefix);
  // A reviver would recurse, and nodes up to release 0.7.0 stored values of up to 10,000 levels.
  const root: { value: T } = { value: JSON.parse(marked) };
  const containers: Record<string, unknown>[] = [root];
  for (const container of containers) {
    for (const [name, part] of Object.entries(container)) {
      if (isMarked(part)) container[name] = BigInt(part.slice(prefix.length));
      else if (part && typeof part === "object") containers.push(part as Record<string, unknown>);
    }
  }
  return root.value;
}

/** Returns a value as JSON. Fails with "invalid" if that would lose data at any depth. */
export function encode(key: string, value: unknown): string {
  try {
    const text: string | undefined = JSON.stringify(value, rejectLoss);
    if (text === undefined) throw new TypeError(`unsupported type ${typeof value}`);
    return marker ? text.replace(new RegExp(`"${marker}(-?\\d+)"`, "g"), "$1") : text;
  } catch (error) {
    throw new StoreError("invalid", `cannot encode the value as JSON: ${error}`, key, "", error);
  }
}

/** Rejects a value that JSON.stringify would omit from an object, or replace by null in an array. */
export function rejectOmitted(key: string, name: string, value: unknown): void {
  if (["undefined", "function", "symbol"].includes(typeof value)) {
    throw new StoreError("invalid", `cannot encode ${name} as JSON: unsupported type ${typeof value}`, key);
  }
  if (typeof (value as { toJSON?: unknown } | null)?.toJSON === "function") encode(key, value);
}

/** A replacer for JSON.stringify, which has already applied any `toJSON` method to `part`. */
function rejectLoss(this: Record<string, unknown>, name: string, part: unknown): unknown {
  if (typeof part === "bigint") return integerMarker() + part;
  const lost = describeLoss(this, name, part);
  if (lost) throw new TypeError(name ? `${lost} (at ${JSON.stringify(name)})` : lost);
  return part;
}

/** Describes how the member `name` of `parent` would be lost, or returns "" if it would not. */
function describeLoss(parent: Record<string, unknown>, name: string, part: unknown): string {
  if (typeof part === "number") return Number.isFinite(part) ? "" : `${part} would become null`;
  if (typeof part === "symbol") return "unsupported type symbol";
  if (typeof part === "function") return Array.isArray(parent) ? "unsupported type function" : ""; // else a method
  if (part === null) return typeOf(parent[name]) === "Date" ? "an invalid Date would become null" : "";
  if (typeof part !== "object" || Array.isArray(part)) return "";
  const type = typeOf(part);
  if (type === "Number") return describeLoss(parent, name, Number(part));
  if (type === "String" || type === "Boolean" || !hidesContent(part, type)) return "";
  const shown = type === "Object" ? part.constructor?.name : type;
  return `the content of this ${shown} would be lost; convert it to an array, a string or a plain object`;
}

/** Unlike `instanceof`, this also recognizes objects from another realm, such as a test's sandbox. */
function typeOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

/** Instances of these types can have enumerable properties, but their content is elsewhere. */
const OPAQUE_TYPES = /^(Map|Set|WeakMap|WeakSet|(Shared)?ArrayBuffer|DataView|Blob|File|Error|RegExp|Promise)$/;

/** Reports whether an object keeps its content outside its enumerable properties, which are all that JSON has. */
function hidesContent(object: object, type: string): boolean {
  if (OPAQUE_TYPES.test(type)) return true;
  if (ArrayBuffer.isView(object)) return false; // the elements of a typed array are enumerable, and it may have none
  if (Object.keys(object).length > 0) return false;
  return type !== "Object" || Symbol.iterator in object || Symbol.asyncIterator in object || inheritsGetter(object);
}

/** Reports whether the class of an object has a getter, as one with private fields does. */
function inheritsGetter(object: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(object);
  if (!prototype) return false;
  const properties = Object.entries(Object.getOwnPropertyDescriptors(prototype));
  return properties.some(([name, { get }]) => get && name !== "__proto__") || inheritsGetter(prototype);
}
