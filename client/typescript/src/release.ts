import { DEADLINE_HEADER } from "./deadlines.js";
import type { Nodes } from "./nodes.js";
import { Router } from "./router.js";
import { abortable, Scope } from "./time.js";

const RELEASE_PATH = "/sequitur/release";
const RELEASE_TIMEOUT = 1000;
const MAX_RELEASES = 1024; // in one request

/** Releases the records of the idle streams. If that fails, they expire at the ends of their streams. */
export async function releaseStreams(nodes: Nodes): Promise<void> {
  const { time } = nodes.clock;
  const idle = nodes.streams.removeAll().filter((s) => s.deadline > 0 && s.end > Math.max(time, s.deadline));
  const scope = new Scope(undefined, RELEASE_TIMEOUT);
  while (idle.length > 0) {
    const batch = idle.splice(0, MAX_RELEASES);
    const deadline = Math.max(...batch.map((s) => s.deadline));
    const streams = batch.map((s) => ({ key: s.lastKey, slot: s.slot, checksum: String(s.checksum) }));
    await send(nodes, JSON.stringify({ streams }), deadline, scope.signal);
  }
  scope.end();
}

/** Tries each node once, until one has accepted the release. */
async function send(nodes: Nodes, body: string, deadline: number, signal: AbortSignal): Promise<void> {
  for (const node of new Router(nodes, "")) {
    if (signal.aborted) return;
    try {
      const headers = { "Content-Type": "application/json", [DEADLINE_HEADER]: String(deadline) };
      const response = await nodes.send(node, RELEASE_PATH, { method: "POST", headers, body, signal });
      await abortable(response.text(), signal); // frees the connection
      if (response.status < 500) return;
    } catch {
      // Try the next node.
    }
  }
}
