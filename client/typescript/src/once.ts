import type { Node, Nodes } from "./nodes.js";
import type { Answer, Request } from "./request.js";
import { now } from "./time.js";

const LATE_AFTER = 2000; // a write that is in transit for more ms must not be applied
const SETTLE_TIME = 1000; // a write that a node has forwarded is applied within this time, or never
const ALONE_WINDOW = 60_000; // the longest that the idempotency key of a write with w=1 is kept
const GONE_AFTER = 10_000; // retries stop after the quorum has been missing for this long
const IDLESS_TIME = 5000; // how long writes omit idempotency keys after an old member was reported

function randomId(): string {
  const words = new Uint32Array(4).map(() => Math.random() * 2 ** 32); // Node 18 has no global crypto
  return (globalThis.crypto?.getRandomValues(words) ?? words).join("-");
}

/** Tracks the attempts of one write: which of them carry its idempotency key, and when retries stop. */
export class Once {
  doubt = false; // an earlier attempt may have been applied
  end = Infinity; // retries stop at this time
  settled = -Infinity; // after this time, no earlier attempt can still be applied
  alone = false; // the last attempt had an idempotency key and w=1
  #id: string;
  #window = 0; // how long the last attempt's idempotency key is kept; 0 if it had none
  #sent = 0; // when the last attempt was sent
  #hoped = Infinity; // when a quorum last seemed available, once maybeApplied is set

  constructor(private readonly nodes: Nodes, private readonly request: Request) {
    this.#id = request.id === true ? randomId() : request.id || "";
  }

  /** Whether the cluster may already know the idempotency key, from an attempt or from the caller. */
  get #bound(): boolean {
    return this.doubt || typeof this.request.id === "string";
  }

  /** Returns why the write must not be sent to `node`, or "" if it may be. */
  objection(node: Node): string {
    if (node.earlier && (this.#bound || this.request.method === "POST")) {
      return "it runs a release before 0.4.0, which knows no such write; update it";
    }
    return this.#bound && !(this.#id && node.window) ? "it tells of no window for repetitions" : "";
  }

  /** Returns the path and the extra headers of the next attempt. */
  attempt(node: Node): [string, Record<string, string>] {
    const { method, path, needsQuorum, replicas } = this.request;
    this.#sent = now();
    const simple = method !== "POST" && !this.#bound;
    const idless = !this.#id || (simple && this.#sent < this.nodes.idless);
    this.#window = idless ? 0 : node.window ?? 0;
    this.alone = simple && this.#window > 0 && !needsQuorum && !replicas;
    const query = new URLSearchParams(this.alone ? { w: "1" } : replicas ? { w: replicas } : {});
    if (node.clock !== undefined) query.set("until", new Date(this.#sent + node.clock + 1000 + LATE_AFTER).toISOString());
    return [`${path}?${query}`, this.#window ? { "Idempotency-Key": this.#id } : {}];
  }

  /** Reports whether the write was rejected only for its idempotency key, and can be resent without it. */
  dropsId({ fields }: Answer): boolean {
    if (!this.#window || this.#bound) return false;
    if (fields?.needs === "release" && this.request.method !== "POST") this.nodes.idless = now() + IDLESS_TIME;
    else if (fields?.needs === "quorum" && !this.request.needsQuorum) this.#id = "";
    else return false;
    return true;
  }

  /** Records an attempt that ended as unavailable or unknown. */
  failed({ code, fields }: Answer): void {
    if (code === "unknown") {
      const arrived = fields && !this.alone;
      this.settled = Math.max(now(), arrived ? 0 : this.#sent + 1000 + LATE_AFTER) + SETTLE_TIME;
      // The other half of the window allows for a retry that waits in the cluster.
      const window = this.alone ? Math.min(this.#window, ALONE_WINDOW) : this.#window;
      this.end = Math.min(this.end, this.#sent + window / 2);
      this.#hoped = Math.min(this.#hoped, now());
      this.doubt = true;
    } else if (this.doubt && fields && fields.needs !== "quorum") {
      this.#hoped = now();
    }
  }

  /** Reports whether all nodes have been unresponsive or without a quorum for too long. */
  isHopeless(): boolean {
    return now() - this.#hoped > GONE_AFTER;
  }
}
