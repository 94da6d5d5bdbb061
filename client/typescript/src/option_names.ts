import { StoreError } from "./errors.js";
import type { AddOptions, Config, DirectoryOptions, LeaseOptions, PutOptions, WatchOptions } from "./options.js";

type Name = keyof (AddOptions & Config & DirectoryOptions & LeaseOptions & PutOptions & WatchOptions) | "waitMs";

const call = ["signal", "consistency"] as const;
const list = [...call, "after", "end", "limit", "reverse"] as const;
const write = [...call, "replicas", "id", "quorum"] as const;

/** The options of each kind of method. */
export const OPTIONS = {
  config: ["consistency", "secret", "timeoutMs", "discover", "region", "zone", "fetch"],
  call,
  write,
  list,
  directory: [...list, "delimiter"],
  watch: [...call, "position", "onStall"],
  delete: [...write, "ifMatch", "ifAbsent", "ifRevision"],
  put: [...write, "ifMatch", "ifAbsent", "ifRevision", "ttl", "keepTtl"],
  add: [...write, "min", "max", "ttl", "refresh"],
  set: [...write, "ttl", "refresh"],
  update: [...call, "ttl", "keepTtl"],
  lease: [...call, "ttl", "changes", "waitMs"],
} as const;

const MAX_WARNINGS = 100;
const warned = new Set<string>();

/** Warns once about each option that a method does not have. An error would break programs that pass extra fields. */
export function warnOfUnknown(options: object, known: readonly Name[]): void {
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || known.includes(name as Name) || warned.has(name) || warned.size >= MAX_WARNINGS) continue;
    warned.add(name);
    console.warn(`sequitur-kv: ignoring the option ${JSON.stringify(name)}, which is not one of ${known.join(", ")}`);
  }
}

/** Like `warnOfUnknown`, but rejects what looks like a condition. Ignoring it would make the write unconditional. */
export function checkWriteOptions(key: string, options: object, known: readonly Name[]): void {
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || !/^if/i.test(name) || known.includes(name as Name)) continue;
    const meant = known.find((option) => option.toLowerCase() === name.toLowerCase().replace(/[-_]/g, ""));
    const advice = meant ? `use ${meant}` : "set the condition on a change of write";
    throw new StoreError("invalid", `this call has no option ${name}; ${advice}`, key);
  }
  warnOfUnknown(options, known);
}
