import { TOKEN_HEADER } from "./compact.js";
import { pathOf } from "./escape.js";
import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import { isResult, readReply } from "./request.js";
import type { Session } from "./session.js";
import { abortable, Scope } from "./time.js";

const READ_TIMEOUT = 1000; // ms

/**
 * Reports whether a node can replace the nearest one, which has no quorum of a shard that spans regions.
 *
 * A call takes a detour only to a node that is known to have a quorum, and that has the writes of its session. A region
 * that is cut off together with its clients therefore waits for no other region, and a session whose writes only an
 * isolated node has stays there.
 */
export async function canServe(
  nodes: Nodes, node: Node, session: Session, key: string, signal: AbortSignal, timeout: number,
): Promise<boolean> {
  const tokens = session.texts().filter((text) => text.startsWith(nodes.clusterPrefix));
  const headers: Record<string, string> = tokens.length > 0 ? { [TOKEN_HEADER]: tokens.join(",") } : {};
  const scope = new Scope(signal, Math.min(timeout, READ_TIMEOUT));
  try {
    const response = await nodes.send(node, pathOf(key), { headers, signal: scope.signal });
    const reply = await abortable(readReply(response, false), scope.signal);
    return isResult(reply) && !reply.noQuorum;
  } catch {
    return false;
  } finally {
    scope.end();
  }
}
