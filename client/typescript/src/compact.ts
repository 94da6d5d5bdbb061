// Pruning keeps the session of a small cluster far below the limits here. In a large cluster both the
// number and the size of the remaining tokens grow, and a node has to merge them, because only nodes
// can compute a MAC.

import { pathOf } from "./escape.js";
import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import { noReply, readReply, type Reply, type Request } from "./request.js";
import type { Session } from "./session.js";
import { abortable, Scope } from "./time.js";

export const TOKEN_HEADER = "X-Causal-Metadata";
export const MAX_HEADER = 4096; // bytes of tokens in a request header: half of nginx's default limit for a line
export const MAX_IDLE = 1024; // in a session with no call in flight: they fit a response header or cookies
const COMPACT_TIMEOUT = 2000;
const MERGE_SUFFIX = ".sequitur-merge";

type Read = (tokens: string[]) => Promise<Reply>;

/** Returns how many leading tokens fit into a list of at most `limit` bytes. */
export function countFitting(tokens: string[], limit: number): number {
  let left = limit;
  for (const [i, token] of tokens.entries()) {
    if (token.length > left) return i;
    left -= token.length + 1;
  }
  return tokens.length;
}

/** Reports whether a list of tokens is longer than `limit`, and merging could shorten it. */
export function exceeds(tokens: string[], limit: number): boolean {
  return tokens.length > 1 && countFitting(tokens, limit) < tokens.length;
}

/**
 * Shortens a list of tokens to `limit` bytes, or to one token, by a read with each batch of them. The
 * result covers all of `tokens`. If a read fails, it returns the response instead.
 */
export async function fold(tokens: string[], limit: number, read: Read): Promise<string[] | Reply> {
  let left = tokens;
  while (exceeds(left, limit)) {
    const batch = Math.max(2, countFitting(left, MAX_HEADER));
    const reply = await read(left.slice(0, batch));
    if (reply.code && reply.fields?.doesExist === undefined) return reply;
    const merged = reply.fields?.["causal-metadata"];
    if (!merged) return { code: "unavailable", reason: "the response has no causal-metadata" };
    left = [...left.slice(batch), merged];
  }
  return left;
}

/**
 * Returns a read for `fold` that adds no dependency, because its key does not exist. It needs permission
 * to read `scope`, which is a key or a prefix.
 */
export function merger(nodes: Nodes, node: Node, scope: string, signal: AbortSignal): Read {
  return async (tokens) => {
    try {
      const headers = { [TOKEN_HEADER]: tokens.join(",") };
      const response = await nodes.send(node, pathOf(scope + MERGE_SUFFIX), { headers, signal });
      return await abortable(readReply(response, false), signal);
    } catch (error) {
      return noReply(error);
    }
  };
}

/** Asks a node to merge the session's tokens if they exceed `limit`. On failure the session is unchanged. */
export async function compact(
  nodes: Nodes, node: Node, session: Session, scope: string, limit: number, signal: AbortSignal,
): Promise<void> {
  const tokens = session.texts(nodes.clusterPrefix);
  if (!exceeds(tokens, limit)) return;
  const timeout = new Scope(signal, COMPACT_TIMEOUT);
  const merged = await fold(tokens, limit, merger(nodes, node, scope, timeout.signal));
  timeout.end();
  if (Array.isArray(merged)) session.replace(tokens, ...merged);
}

/** Returns a copy of a write with tokens in its body. Unlike `fold`, this needs no permission to read. */
export function withTokens(write: Request, tokens: string[]): Request {
  return { ...write, body: `{"causal-metadata":"${tokens.join(",")}"${write.body ? "," + write.body.slice(1) : "}"}` };
}
