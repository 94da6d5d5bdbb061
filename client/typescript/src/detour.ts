import { TOKEN_HEADER } from "./compact.js";
import { pathOf } from "./escape.js";
import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import { isResult, readReply } from "./request.js";
import type { Session } from "./session.js";
import { abortable, now, Scope } from "./time.js";

const CHECK_INTERVAL = 1000; // ms between checks, while there are calls
const FIRST_CHECK_WAIT = 500; // how long a refused command waits for the first check
const READ_TIMEOUT = 1000; // for the read that shows whether a node can serve a session
const STRANDED_TIME = 5000; // before a session that the other node could not serve tries it again

/**
 * The alternative to a node without a quorum, in a shard that spans regions. Creating one starts the search.
 *
 * A call takes a detour only to a node that is known to have a quorum, and that has the writes of its session. A region
 * that is cut off together with its clients therefore waits for no other region, and a session whose writes only an
 * isolated node has stays there.
 */
export class Detour {
  #to?: Node; // a replica of the same shard that has a quorum
  #checkedAt = Infinity; // Infinity while a check is running
  readonly #since = now();
  readonly #firstCheck: Promise<void>;
  readonly #strandedAt = new WeakMap<Session, number>();

  constructor(private readonly nodes: Nodes, private readonly from: Node) {
    this.#firstCheck = this.#find();
  }

  async awaitFirstCheck(signal: AbortSignal): Promise<void> {
    const left = this.#since + FIRST_CHECK_WAIT - now();
    if (left <= 0) return;
    const scope = new Scope(signal, left);
    await abortable(this.#firstCheck, scope.signal).catch(() => undefined);
    scope.end();
  }

  /** Returns the node with a quorum, if one is known and shows within `timeout` ms that it can serve the session. */
  async targetFor(session: Session, key: string, signal: AbortSignal, timeout: number): Promise<Node | undefined> {
    if (now() - this.#checkedAt >= CHECK_INTERVAL) void this.#recheck();
    const to = this.#to;
    if (!to || now() - (this.#strandedAt.get(session) ?? -Infinity) < STRANDED_TIME) return undefined;
    if (await this.#canServe(to, session, key, signal, timeout)) return to;
    this.#strandedAt.set(session, now());
    return undefined;
  }

  async #canServe(node: Node, session: Session, key: string, signal: AbortSignal, timeout: number): Promise<boolean> {
    const tokens = session.texts().filter((text) => text.startsWith(this.nodes.clusterPrefix));
    const headers: Record<string, string> = tokens.length > 0 ? { [TOKEN_HEADER]: tokens.join(",") } : {};
    const scope = new Scope(signal, Math.min(timeout, READ_TIMEOUT));
    try {
      const response = await this.nodes.send(node, pathOf(key), { headers, signal: scope.signal });
      const reply = await abortable(readReply(response, false), scope.signal);
      return isResult(reply) && !reply.noQuorum;
    } catch {
      return false;
    } finally {
      scope.end();
    }
  }

  async #recheck(): Promise<void> {
    this.#checkedAt = Infinity;
    if (await this.nodes.hasQuorum(this.from)) this.from.detour = undefined;
    else await this.#find();
  }

  /** Chooses the first replica that reports a quorum, which is likely the nearest. */
  async #find(): Promise<void> {
    const { nodes, from } = this;
    const shard = from.member?.["shard-id"];
    const others = nodes.order().filter((n) => n !== from && !n.unreachable && n.member?.["shard-id"] === shard);
    this.#to = await new Promise<Node | undefined>((resolve) => {
      const checks = others.map(async (node) => (await nodes.hasQuorum(node)) && resolve(node));
      void Promise.all(checks).then(() => resolve(undefined));
    });
    this.#checkedAt = now();
  }
}
