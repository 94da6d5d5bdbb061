import { countFitting, fold, MAX_HEADER, withTokens } from "./compact.js";
import { pathOf } from "./escape.js";
import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import { isRead, type Reply, type Request } from "./request.js";
import { MAX_DISPLACED, type Session } from "./session.js";
import { CLUSTER_PREFIX_LEN, type Token } from "./token.js";

/** Sends one HTTP request with a list of tokens that fits its header. */
type Send = (node: Node, request: Request, tokens: string[]) => Promise<Reply>;

/** Exchanges the tokens of one call: sends those that it depends on, and adds the response's to the session. */
export class TokenExchange {
  #seen: string[]; // what the call depends on

  constructor(private readonly nodes: Nodes, private readonly session: Session, private readonly transmit: Send) {
    this.#seen = session.texts();
  }

  /** Sends a request with the call's tokens, omitting any that the cluster rejects. */
  async send(node: Node, request: Request): Promise<Reply> {
    const { nodes, session } = this;
    const seen = this.#seen.filter((text) => text.startsWith(nodes.clusterPrefix));
    const first = await this.#sendWithTokens(node, request, seen);
    if (first.code !== "drop-metadata") return first;
    // The request was not applied. Find the valid tokens by sending a read with each one alone.
    const { clusterPrefix } = nodes;
    nodes.clusterPrefix = "";
    const good: string[] = [];
    const read: Request = isRead(request) ? request : { method: "GET", path: pathOf(request.key), key: request.key };
    const bad: Token[] = [];
    const pending = new Set(session.tokens());
    const { displaced } = session;
    for (const token of pending) {
      const { code } = await this.#sendWithTokens(node, read, [token.text]);
      if (code === "drop-metadata" || code === "denied") {
        bad.push(token);
        for (const other of displaced.get(token.clusterPrefix) ?? []) pending.add(other);
      } else {
        good.push(token.text);
      }
    }
    const own = bad.filter((token) => [clusterPrefix, nodes.clusterPrefix].includes(token.clusterPrefix));
    session.reject(own); // keep other clusters' tokens
    this.#seen = session.texts();
    if (own.some((token) => token.components.size > 0 && displaced.get(token.clusterPrefix)?.length === MAX_DISPLACED)) {
      const reason = "an imported token is corrupt, and the session may have lost valid ones";
      return { code: "invalid", reason };
    }
    const reply = await this.#sendWithTokens(node, request, good);
    return reply.code === "drop-metadata" ? { ...reply, code: "unavailable" } : reply; // a read missed a bad token
  }

  /** Sends a request with any number of tokens, and adds the response's token to the session. */
  async #sendWithTokens(node: Node, request: Request, seen: string[]): Promise<Reply> {
    let reply: Reply;
    if (isRead(request)) {
      // Merging with the read itself needs no other shard and no other permission.
      const folded = await fold(seen, MAX_HEADER, (batch) => this.transmit(node, request, batch));
      if (!Array.isArray(folded)) return folded;
      reply = await this.transmit(node, request, folded);
    } else if (countFitting(seen, MAX_HEADER) < seen.length) {
      reply = await this.transmit(node, withTokens(request, seen), []);
    } else {
      reply = await this.transmit(node, request, seen);
    }
    const token = reply.fields?.["causal-metadata"];
    if (token) {
      this.session.replace(seen, token);
      this.nodes.clusterPrefix = token.slice(0, CLUSTER_PREFIX_LEN);
    }
    return reply;
  }
}
