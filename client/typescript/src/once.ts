import type { Node, Nodes } from "./nodes.js";
import type { Answer, Request } from "./request.js";
import { now } from "./time.js";

const LATE_AFTER = 2000; // a write that is so many ms on its way must not be made
const SETTLE_TIME = 1000; // a write that a node has forwarded is made within this time, or never
const ALONE_WINDOW = 60_000; // the store keeps the id of a write with w=1 no longer
const GONE_AFTER = 10_000; // a quorum that is missed for so long is gone
const IDLESS_TIME = 5000; // writes go without ids after a member of an earlier release has refused one

function randomId(): string {
  const words = new Uint32Array(4).map(() => Math.random() * 2 ** 32); // Node 18 has no global crypto
  return (globalThis.crypto?.getRandomValues(words) ?? words).join("-");
}

/** The attempts of one write: which of them have its id, and for how long it is repeated. */
export class Once {
  doubt = false; // an attempt may have been made
  end = Infinity; // of the repetitions
  settled = -Infinity; // by then each attempt is made, or never will be
  alone = false; // the last attempt had the id and w=1
  #id: string;
  #window = 0; // for which the id of the last attempt is kept; 0: it had none
  #sent = 0; // when the last attempt was
  #hoped = Infinity; // when a quorum last seemed to be there, once there is doubt

  constructor(private readonly nodes: Nodes, private readonly request: Request) {
    this.#id = request.id === true ? randomId() : request.id || "";
  }

  /** The write may be known by its id. The caller may have sent an own id before. */
  get #bound(): boolean {
    return this.doubt || typeof this.request.id === "string";
  }

  /** Says why a node must not get the write; "" if it may. */
  objection(node: Node): string {
    if (node.earlier && (this.#bound || this.request.method === "POST")) {
      return "it runs a release before 0.4.0, which knows no such write; update it";
    }
    return this.#bound && !(this.#id && node.window) ? "it tells of no window for repetitions" : "";
  }

  /** Returns the path and the further headers of the next attempt. */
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

  /** Tells whether the write was refused for its id alone, and goes on without it. */
  dropsId({ fields }: Answer): boolean {
    if (!this.#window || this.#bound) return false;
    if (fields?.needs === "release" && this.request.method !== "POST") this.nodes.idless = now() + IDLESS_TIME;
    else if (fields?.needs === "quorum" && !this.request.needsQuorum) this.#id = "";
    else return false;
    return true;
  }

  /** Notes an attempt that ended as unavailable or unknown. */
  failed({ code, fields }: Answer): void {
    if (code === "unknown") {
      const arrived = fields && !this.alone;
      this.settled = Math.max(now(), arrived ? 0 : this.#sent + 1000 + LATE_AFTER) + SETTLE_TIME;
      // The other half of the window is left for a repetition that waits in the store.
      const window = this.alone ? Math.min(this.#window, ALONE_WINDOW) : this.#window;
      this.end = Math.min(this.end, this.#sent + window / 2);
      this.#hoped = Math.min(this.#hoped, now());
      this.doubt = true;
    } else if (this.doubt && fields && fields.needs !== "quorum") {
      this.#hoped = now();
    }
  }

  /** Tells whether all nodes have long been silent, or without a quorum. */
  isHopeless(): boolean {
    return now() - this.#hoped > GONE_AFTER;
  }
}
