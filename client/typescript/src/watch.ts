import { compact, fold, MAX_HEADER, merger, TOKEN_HEADER } from "./compact.js";
import { entryOf, keyOf, PREFER_TAGS, type Entry, type ListedEntry } from "./entry.js";
import { checkTokenCluster } from "./identity.js";
import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import { errorOf, isUntrusted, noReply, readReply, type Reply } from "./request.js";
import { Router } from "./router.js";
import type { Session } from "./session.js";
import { abortable, now, Scope, sleep } from "./time.js";
import { CLUSTER_PREFIX_LEN } from "./token.js";

const FIRST_EVENT_TIMEOUT = 15_000; // ms before the first event; a node may queue a new watcher
const HEARTBEAT_TIMEOUT = 2500; // ms between events, which arrive every second
const DRIFT = 0.001; // an upper bound on the relative difference between clock rates

/** A batch of changes. Applied as a whole, it leads from one causally consistent state to the next. */
export interface Step<T = unknown> {
  /** If true, discard the previous state: `changes` lists every existing key. */
  all: boolean;
  /** The new entry of each key, or `undefined` if the key was deleted or has expired. */
  changes: Map<string, Entry<T> | undefined>;
}

interface Event {
  all?: boolean;
  more?: boolean;
  entries: ListedEntry[];
  "age-ms": number;
  "elapsed-ms": number;
  "causal-metadata": string;
}

/** An async iterable of steps. It resumes at another node if its node fails, and ends when its signal aborts. */
export class Watch<T = unknown> implements AsyncIterable<Step<T>> {
  #lastEventId = ""; // the event id of the last complete step
  #asOf = -Infinity;

  constructor(
    private readonly nodes: Nodes,
    private readonly session: Session,
    private readonly path: string,
    private readonly prefix: string,
    private readonly signal = new AbortController().signal,
    private readonly prefersQuorum = true,
  ) {}

  /** How many milliseconds the steps so far may lag behind the cluster; normally below 2,000. */
  get ageMs(): number {
    return now() - this.#asOf;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Step<T>, void> {
    let route = new Router(this.nodes, "", this.signal);
    for (;;) {
      const configError = this.nodes.checkConfig();
      if (configError) throw configError;
      route.startRound(this.prefersQuorum && !this.nodes.spansRegions("") ? "quorum" : "any");
      let untrusted = true;
      for (const node of route) {
        if (this.signal.aborted) return;
        const before = this.#asOf;
        const began = now();
        const end = yield* this.#listen(node);
        const progressed = this.#asOf !== before;
        if (end.cause && !(progressed && this.signal.aborted)) route.recordFailure(node, "unanswered", began);
        if (this.signal.aborted) return;
        untrusted &&= isUntrusted(end.cause);
        if (end.code !== "unavailable" || (untrusted && !route.peek())) throw errorOf(end, "", node);
        route.recordFailure(node, "rejected", began);
        if (progressed) {
          route = new Router(this.nodes, "", this.signal); // start over, with the shortest pause
          break;
        }
      }
      await sleep(route.backoff(), this.signal);
    }
  }

  /** Yields the steps from one node, and returns the reason why the stream ended. */
  async *#listen(node: Node): AsyncGenerator<Step<T>, Reply> {
    const headers: Record<string, string> = { Accept: "text/event-stream", ...PREFER_TAGS };
    const before = this.#asOf;
    const hasHeartbeat = () => this.#asOf !== before;
    const scope = new Scope(this.signal, FIRST_EVENT_TIMEOUT);
    void this.nodes.supervise({ at: node, since: now(), patience: Infinity }, scope, () => !hasHeartbeat());
    try {
      if (this.#lastEventId) {
        headers["Last-Event-ID"] = this.#lastEventId;
      } else {
        const seen = await fold(this.session.texts(), MAX_HEADER, merger(this.nodes, node, this.prefix, scope.signal));
        if (!Array.isArray(seen)) return seen;
        headers[TOKEN_HEADER] = seen.join(",");
      }
      const response = await this.nodes.send(node, this.path, { headers, signal: scope.signal });
      if (response.status !== 200 || !response.body) {
        const reply = await abortable(readReply(response, false), scope.signal);
        if (reply.code === "drop-metadata") await this.nodes.confirmCluster(node, scope.signal);
        return reply;
      }
      const idleTimeout = () => (hasHeartbeat() ? HEARTBEAT_TIMEOUT : FIRST_EVENT_TIMEOUT);
      yield* this.#read(node, lines(response.body, scope, idleTimeout));
      return { code: "unavailable", reason: "the node closed the watch stream" };
    } catch (error) {
      return noReply(error);
    } finally {
      scope.end();
    }
  }

  async *#read(node: Node, stream: AsyncIterable<string>): AsyncGenerator<Step<T>, void> {
    let step: Step<T> = { all: false, changes: new Map() };
    let id = "";
    let began = Infinity;
    let elapsed = 0;
    for await (const line of stream) {
      if (this.signal.aborted) return;
      if (line.startsWith("id:")) id = line.slice("id:".length).trim();
      if (!line.startsWith("data:")) continue;
      const event: Event = JSON.parse(line.slice("data:".length));
      checkTokenCluster(event["causal-metadata"] ?? "", this.nodes.identity.cluster);
      if (event.all) step = { all: true, changes: new Map() };
      for (const change of event.entries) {
        step.changes.set(keyOf(change.key), change.deleted ? undefined : entryOf(change));
      }
      if (event.more) continue;
      // The earliest start time that any event implies shows how long later events were delayed.
      began = Math.min(began + (event["elapsed-ms"] - elapsed) * DRIFT, now() - event["elapsed-ms"]);
      elapsed = event["elapsed-ms"];
      this.#asOf = began + elapsed - event["age-ms"];
      const token = event["causal-metadata"];
      [this.#lastEventId, id] = [id || token, ""];
      this.nodes.discoverIfDue();
      if (step.all || step.changes.size > 0) {
        this.session.replace([], token); // it need not cover the previous event's clock
        this.nodes.clusterPrefix = token.slice(0, CLUSTER_PREFIX_LEN);
        await compact(this.nodes, node, this.session, this.prefix, MAX_HEADER, this.signal);
        yield step;
        step = { all: false, changes: new Map() };
      }
    }
  }
}

/** Yields complete lines. The idle timeout runs only while waiting for the node, not while the caller works. */
async function* lines(body: ReadableStream<Uint8Array>, scope: Scope, idleTimeout: () => number): AsyncIterable<string> {
  const reader = body.getReader();
  const decoder = new TextDecoder();
  for (let rest = ""; ; ) {
    scope.limit(idleTimeout());
    const { done, value } = await abortable(reader.read(), scope.signal);
    scope.limit();
    if (done) return;
    const parts = decoder.decode(value, { stream: true }).split("\n");
    parts[0] = rest + parts[0];
    rest = parts.pop() ?? "";
    yield* parts;
  }
}
