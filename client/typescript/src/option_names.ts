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

/** Rejects an option that a method does not have. Ignoring it could make a write unconditional, or permanent. */
export function checkOptions(options: object, known: readonly Name[], key = ""): void {
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || known.includes(name as Name)) continue;
    throw new StoreError("invalid", `this call has no option ${JSON.stringify(name)}, only ${known.join(", ")}`, key);
  }
}
