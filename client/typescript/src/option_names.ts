import type { AddOptions, Config, LeaseOptions, ListOptions, PutOptions } from "./options.js";

type Name = keyof (AddOptions & Config & LeaseOptions & ListOptions & PutOptions) | "waitMs";

const call = ["signal", "consistency"] as const;
const write = [...call, "replicas", "id", "quorum"] as const;

/** The options of each kind of method. */
export const OPTIONS = {
  config: ["consistency", "onFallback", "secret", "timeoutMs", "discover", "region", "zone", "fetch"],
  call,
  write,
  list: [...call, "after", "end", "limit", "reverse"],
  delete: [...write, "ifMatch"],
  put: [...write, "ifMatch", "ifAbsent", "ttl", "keepTtl"],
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
