import { compact, fold, MAX_HEADER, merger, TOKEN_HEADER } from "./compact.js";
import { entryOf, keyOf, PREFER_METADATA, type Entry, type ListedEntry } from "./entry.js";
import { checkTokenCluster } from "./identity.js";
import { decode } from "./json.js";
import type { Node } from "./node.js";
import type { Nodes } from "./nodes.js";
import type { WatchOptions } from "./options.js";
import { errorOf, isUntrusted, noReply, readReply, type Reply } from "./request.js";
import { Router } from "./router.js";
import type { Session } from "./session.js";
import { abortable, now, Scope, sleep } from "./time.js";
import { CLUSTER_PREFIX_LEN } from "./token.js";
import type { WatchScope } from "./watch_scope.js";
import { StallMonitor } from "./watch_stall.js";

const FIRST_EVENT_TIMEOUT = 15_000; // ms before the first event; a node may queue a new watcher
const HEARTBEAT_TIMEOUT = 2500; // ms between events, which arrive every second
const DRIFT = 0.001; // an upper bound on the relative difference between clock rates
const SEARCH_TIME = 1000; // ms for which a watch at a node without a quorum searches for a better one
const MIN_SEARCH_PAUSE = 2000; // ms before the next search; it doubles each time
const MAX_SEARCH_PAUSE = 60_000;

/** A batch of changes. Applied as a whole, it leads from one causally consistent state to the next. */
export interface Step<T = unknown> {
  /** If true, discard the previous state: `changes` lists every existing key. */
  all: boolean;
  /** The new entry of each key, or `undefined` if the key was deleted or has expired. */
  changes: Map<string, Entry<T> | undefined>;
}

/** A step as a watch yields it. */
export interface WatchStep<T = unknown> extends Step<T> {
  /** Identifies the state after this step, for `WatchOptions`. Save it together with that state. */
  readonly position: string;
  /** The revision of each change, including deletions, if the node knows it. */
  readonly revisions: Map<string, string | undefined>;
}

interface EventData {
  all?: boolean;
  more?: boolean;
  entries: ListedEntry[];
  "age-ms": number;
  "elapsed-ms": number;
  "causal-metadata": string;
  "no-quorum"?: string[];
}

interface Event<T> {
  all: boolean; // its step has all keys
  noQuorum?: string[]; // the watched shards of which the node sees no quorum
  completes?: Completed<T>; // absent if the next event continues the step
}

interface Completed<T> {
  step: Step<T>;
  revisions: WatchStep["revisions"];
  id: string;
  token: string;
  asOf: number;
}

/** The events from one node. They end with the reason. */
interface Stream<T> {
  node: Node;
  scope: Scope; // ending it closes the stream
  first: IteratorResult<Event<T>, Reply>;
  rest: AsyncIterator<Event<T>, Reply>;
}

/** An async iterable of steps. It resumes at another node if its node fails, and ends when its signal aborts. */
export class Watch<T = unknown> implements AsyncIterable<WatchStep<T>> {
  #lastEventId: string; // the event id of the last complete step
  #consumedId: string; // the same, once the caller has finished that step
  #asOf = -Infinity;
  readonly #stall = new StallMonitor();
  private readonly signal: AbortSignal;

  constructor(
    private readonly nodes: Nodes,
    private readonly session: Session,
    private readonly watched: WatchScope,
    private readonly options: WatchOptions,
  ) {
    this.signal = options.signal ?? new AbortController().signal;
    this.#lastEventId = watched.eventId(options.position ?? "");
    this.#consumedId = this.#lastEventId;
  }

  /** How many milliseconds the steps so far may lag behind the cluster; normally below 2,000. */
  get ageMs(): number {
    return now() - this.#asOf;
  }

  /**
   * The position after the last step from which the iteration has moved on, or "" if there is none yet. Unlike that
   * step's own position, it advances while the iteration waits, so it does not become too old.
   */
  get position(): string {
    return this.watched.position(this.#consumedId);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<WatchStep<T>, void> {
    if (!this.options.onStall) return yield* this.#run();
    const monitoring = new Scope(this.signal);
    void this.#stall.run(this.options.onStall, monitoring.signal);
    try {
      return yield* this.#run();
    } finally {
      monitoring.end();
    }
  }

  #prefersQuorum(): boolean {
    return this.options.consistency !== "available" && !this.nodes.multiRegion;
  }

  async *#run(): AsyncGenerator<WatchStep<T>, void> {
    let route = new Router(this.nodes, "");
    for (;;) {
      const configError = this.nodes.checkConfig();
      if (configError) throw configError;
      route.startRound(this.#prefersQuorum() ? "quorum" : "any");
      let untrusted = true;
      for (let node of route) {
        if (this.signal.aborted) return;
        const before = this.#asOf;
        const began = now();
        let end: Stream<T> | Reply = await this.#open(node, FIRST_EVENT_TIMEOUT);
        while ("rest" in end) {
          node = end.node;
          end = yield* this.#follow(end);
        }
        const progressed = this.#asOf !== before;
        if (end.cause && !(progressed && this.signal.aborted)) route.recordFailure(node, "unanswered", began);
        if (this.signal.aborted) return;
        untrusted &&= isUntrusted(end.cause);
        if (end.code !== "unavailable" || (untrusted && !route.peek())) throw errorOf(end, "", node);
        this.#stall.recordFailure(node.base, end.reason ?? "", end.fields !== undefined);
        route.recordFailure(node, "rejected", began);
        if (progressed) {
          route = new Router(this.nodes, ""); // start over, with the shortest pause
          break;
        }
      }
      await sleep(route.backoff(), this.signal);
    }
  }

  /** Yields the steps of a stream. Returns the stream with which to continue, or the reason why this one ended. */
  async *#follow({ node, scope, first, rest }: Stream<T>): AsyncGenerator<WatchStep<T>, Stream<T> | Reply> {
    let pause = 0;
    let searched = -Infinity;
    try {
      for (let next = first; ; next = await rest.next()) {
        if (next.done) return next.value;
        const { noQuorum, completes } = next.value;
        if (!noQuorum) {
          pause = 0;
        } else if (now() - searched >= pause && this.#prefersQuorum()) {
          // The event stays out of the session for now, because it may have writes that other nodes cannot get.
          const better = await this.#findQuorum(node);
          if (better) return better;
          searched = now();
          pause = Math.min(Math.max(MIN_SEARCH_PAUSE, 2 * pause), MAX_SEARCH_PAUSE);
        }
        if (!completes || this.signal.aborted) continue;
        this.#stall.recordEvent(node.base, noQuorum, completes.asOf);
        yield* this.#deliver(node, completes);
      }
    } finally {
      scope.end();
    }
  }

  /** Returns a stream from a node that has the quorum that `from` lacks, or undefined if none begins in time. */
  async #findQuorum(from: Node): Promise<Stream<T> | undefined> {
    const began = now();
    const search = new Router(this.nodes, "");
    search.startRound("fresher");
    search.tried.push(from);
    search.recordFailure(from, "no-quorum", began);
    if (!search.peek()) await this.nodes.awaitDiscovery(SEARCH_TIME / 2, this.signal); // the client may be new
    for (const node of search) {
      const left = began + SEARCH_TIME - now();
      if (left <= 0) break;
      const stream = await this.#open(node, left);
      const { first } = stream;
      if (!first.done && !first.value.noQuorum) return stream;
      stream.scope.end();
      // Another failure is not held against the node, which may be waiting for a write that only `from` has.
      if (first.done) continue;
      search.recordFailure(node, "no-quorum", began);
      // An attempt on an old connection does not count, because all of those may lead to the same node.
      if (search.tried.indexOf(node) < search.tried.length - 1 && node.dropConnection()) search.tried.pop();
    }
    return undefined;
  }

  /** Yields a step, unless it is only a heartbeat, and advances the position. */
  async *#deliver(node: Node, completed: Completed<T>): AsyncGenerator<WatchStep<T>, void> {
    const { step, revisions, id, token, asOf } = completed;
    const hasChanges = step.all || step.changes.size > 0;
    if (hasChanges || this.#asOf === -Infinity) { // the first event covers the state at a saved position
      this.session.replace([], token); // it need not cover the previous event's clock
      this.nodes.clusterPrefix = token.slice(0, CLUSTER_PREFIX_LEN);
      await compact(this.nodes, node, this.session, this.watched.request.scope ?? "", MAX_HEADER, this.signal);
    }
    this.#asOf = asOf;
    this.#lastEventId = id;
    this.nodes.discoverIfDue();
    // These are not enumerable, so that programs can compare steps.
    const hidden = { position: { value: this.watched.position(id) }, revisions: { value: revisions } };
    if (hasChanges) yield Object.defineProperties(step, hidden) as WatchStep<T>;
    this.#consumedId = id;
  }

  /** Returns a stream once it has its first event or has ended. It waits for at most `timeout` ms of silence. */
  async #open(node: Node, timeout: number): Promise<Stream<T>> {
    // A running watch resumes without its session, which may depend on unreachable writes of other keys. It needs the
    // session only if it has to start over.
    if (this.#asOf > -Infinity) {
      const stream = await this.#openWith(node, [], timeout);
      if (stream.first.done || !stream.first.value.all) return stream;
      stream.scope.end();
    }
    return this.#openWith(node, this.session.texts(), timeout);
  }

  async #openWith(node: Node, tokens: string[], timeout: number): Promise<Stream<T>> {
    const scope = new Scope(this.signal, timeout);
    const rest = this.#listen(node, tokens, scope, timeout);
    return { node, scope, first: await rest.next(), rest };
  }

  async *#listen(node: Node, tokens: string[], scope: Scope, timeout: number): AsyncGenerator<Event<T>, Reply> {
    const { method, path, body, scope: readable = "" } = this.watched.request;
    const headers: Record<string, string> = { Accept: "text/event-stream", ...PREFER_METADATA };
    if (this.#lastEventId) headers["Last-Event-ID"] = this.#lastEventId;
    if (body) headers["Content-Type"] = "application/json";
    let hasHeartbeat = false;
    let idleTimeout = timeout;
    void this.nodes.supervise({ at: node, since: now(), patience: Infinity }, scope, () => !hasHeartbeat);
    try {
      const seen = await fold(tokens, MAX_HEADER, merger(this.nodes, node, readable, scope.signal));
      if (!Array.isArray(seen)) return seen;
      headers[TOKEN_HEADER] = seen.join(",");
      const response = await this.nodes.send(node, path, { method, headers, body, signal: scope.signal });
      if (response.status !== 200 || !response.body) {
        const reply = await abortable(readReply(response, false), scope.signal);
        if (reply.code === "drop-metadata") await this.nodes.confirmCluster(node, scope.signal);
        return reply;
      }
      for await (const event of this.#read(lines(response.body, scope, () => idleTimeout))) {
        hasHeartbeat ||= event.completes !== undefined;
        idleTimeout = hasHeartbeat ? HEARTBEAT_TIMEOUT : FIRST_EVENT_TIMEOUT;
        yield event;
      }
      return { code: "unavailable", reason: "the node closed the watch stream" };
    } catch (error) {
      return noReply(error);
    }
  }

  async *#read(stream: AsyncIterable<string>): AsyncGenerator<Event<T>, void> {
    let step: Step<T> = { all: false, changes: new Map() };
    let revisions: WatchStep["revisions"] = new Map();
    let id = "";
    let began = Infinity;
    let elapsed = 0;
    for await (const line of stream) {
      if (this.signal.aborted) return;
      if (line.startsWith("id:")) id = line.slice("id:".length).trim();
      if (!line.startsWith("data:")) continue;
      const event = decode<EventData>(line.slice("data:".length));
      checkTokenCluster(event["causal-metadata"] ?? "", this.nodes.identity.cluster);
      if (event.all) step = { all: true, changes: new Map() };
      if (step.changes.size === 0) revisions = new Map();
      for (const change of event.entries) {
        step.changes.set(keyOf(change.key), change.deleted ? undefined : entryOf(change));
        revisions.set(keyOf(change.key), change.revision);
      }
      const noQuorum = event["no-quorum"];
      if (event.more) {
        yield { all: step.all, noQuorum };
        continue;
      }
      // The earliest start time that any event implies shows how long later events were delayed.
      began = Math.min(began + (event["elapsed-ms"] - elapsed) * DRIFT, now() - event["elapsed-ms"]);
      elapsed = event["elapsed-ms"];
      const token = event["causal-metadata"];
      if (typeof token !== "string") throw new Error("the watch stream is not from a Sequitur node");
      const completes = { step, revisions, id: id || token, token, asOf: began + elapsed - event["age-ms"] };
      yield { all: step.all, noQuorum, completes };
      step = { all: false, changes: new Map() };
      id = "";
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
