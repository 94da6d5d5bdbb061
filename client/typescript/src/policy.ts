// Where a client sends a request, how long it waits, and when it retries. This module does no IO and reads no clock.
// Times are in milliseconds. The rules are in docs/store/failover.md, and client/internal/policy/testdata/scenarios.txt
// tests them in all three clients.

export const MIN_BACKOFF = 50; // bounds of the pause between two rounds
export const MAX_BACKOFF = 1000;
export const PROBE_TIME = 1000; // a probe's timeout, the least time between two, and a request's wait before the first
export const NO_QUORUM_PENALTY = 5000; // how long a report of a missing quorum holds
const FAILURE_PENALTY = 2000; // how long other endpoints are preferred after a failure
const MAX_REFUSALS = 12; // how often an indirect endpoint must refuse a call before it counts as having no quorum
const MIN_REFUSALS = 3; // the same for NO_QUORUM_PENALTY after that
const REFUSAL_AGE = 1000; // an older refusal does not count in a new round
const NEAR_MARGIN = 1; // how much slower than twice the nearest an endpoint may be, and count as near
const LEADER_MARGIN = 10; // the same for a leader
const MAX_SILENCE = 30_000; // after this time a request leaves a hung node, even if no other responds
const PROBED_OTHERS = 2; // how many alternatives a waiting request probes
const DETOUR_WAIT = 500; // how long after a first refusal calls wait for the probes of other replicas
const RETRY_BURST = 256; // the size of the retry budget
const RETRY_INTERVAL = 20; // the time in which the budget regains one retry

export type Goal = "any" | "quorum" | "leader" | "fresher"; // fresher: a read has a result from a node without a quorum
export type Failure = "no-quorum" | "rejected" | "unanswered" | "unreachable";
export type ProbeResult = "missed" | "foreign" | "unready" | "isolated" | "ready";

const isResponse = (result?: ProbeResult) => result === "unready" || result === "isolated" || result === "ready";

/** An address at which the client reaches the cluster. The caller sets the first group of fields. */
export class Endpoint {
  name = ""; // the address by which the members know its node
  shard = "";
  indirect = false; // it is not its node's own address, so each connection may reach another node
  otherRegion = false; // the client has a region, and the node is not known to be in it
  otherZone = false; // the same for the zone
  latency = Infinity; // of the last discovery

  health: "responsive" | "silent" | "down" = "responsive"; // a silent endpoint may be merely slow
  lagging = false;
  failedAt = -Infinity;
  readonly noQuorumAt = new Map<string, number>(); // its last report, by shard or ""
  noQuorumSince = -Infinity; // the first of its current reports
  searchedAt = -Infinity; // when it last refused one call MAX_REFUSALS times
  probing = false;
  probeBegan = -Infinity;
  probeEnded = -Infinity;
  probe?: ProbeResult;

  /** `rank`, from 0 to below 1, spreads clients over equally good endpoints. */
  constructor(readonly rank: number) {}

  /** Records that a discovery could not reach it. */
  markDown(): void {
    this.health = "down";
    this.latency = Infinity;
  }

  probed(now: number, result: ProbeResult): void {
    if (result === "isolated" && !this.lacksQuorum(now, "")) this.noQuorumSince = now;
    this.probing = false;
    this.probeEnded = now;
    this.probe = result;
    if (isResponse(result)) this.health = "responsive";
    else if (this.health !== "down") this.health = "silent";
  }

  hasFailed(now: number): boolean {
    return now - this.failedAt < FAILURE_PENALTY;
  }

  /** Reports whether it is assumed to have no quorum of a shard, or of some shard if `shard` is "". */
  lacksQuorum(now: number, shard: string): boolean {
    for (const [id, at] of this.noQuorumAt) {
      if ((!shard || shard === id) && now - at < NO_QUORUM_PENALTY) return true;
    }
    return this.probe === "isolated" && (!shard || shard === this.shard);
  }
}

/** The state of one call, which tries each endpoint once in a round. The caller keeps the first group current. */
export class Route {
  shard = ""; // of the first key
  severalKeys = false; // other shards may be involved too
  goal: Goal = "any";
  mayFallBack = false;
  first?: Endpoint; // it comes first while it is responsive

  tried: Endpoint[] = [];
  rejected: Endpoint[] = [];
  refused: { by: Endpoint; at: number; stale: boolean }[] = [];
  #backoff = 0;

  refusals(e: Endpoint): number {
    return this.refused.filter(({ by }) => by === e).length;
  }

  /** Like `refusals`, but omits those on old connections, which may all lead to the same node. */
  freshRefusals(e: Endpoint): number {
    return this.refused.filter(({ by, stale }) => by === e && !stale).length;
  }

  /** Returns the next pause. After it, the call needs `Policy.takeRetry` for a new round, or else pauses again. */
  backoff(): number {
    this.#backoff = Math.min(Math.max(MIN_BACKOFF, 2 * this.#backoff), MAX_BACKOFF);
    return this.#backoff;
  }

  newRound(now: number): void {
    this.tried = [];
    this.rejected = [];
    // The refusals of an indirect endpoint add up while they continue, because other failures may interrupt them.
    const continuing = this.refused.filter((f) => f.by.indirect && now - f.at < NO_QUORUM_PENALTY).map((f) => f.by);
    this.refused = this.refused.filter(({ by, at }) => continuing.includes(by) || now - at < REFUSAL_AGE);
  }

  /** Starts a round that needs no quorum. A later search for one starts from the beginning. */
  fallBack(): void {
    this.newRound(Infinity);
  }

  /** Reports whether `e` has refused the call often enough to show that it leads to no quorum. */
  isRuledOut(now: number, e: Endpoint): boolean {
    const searched = now - e.searchedAt < NO_QUORUM_PENALTY;
    if (!e.indirect || (searched && this.goal === "fresher")) return this.refusals(e) > 0;
    return this.freshRefusals(e) >= (searched ? MIN_REFUSALS : MAX_REFUSALS);
  }

  /** Reports whether `e` has refused each attempt, but a new connection to it may reach a node with a quorum. */
  shouldRepeat(now: number, e: Endpoint): boolean {
    const attempts = this.tried.filter((tried) => tried === e).length;
    return attempts > 0 && this.refusals(e) >= attempts && !this.isRuledOut(now, e);
  }
}

/** A request in flight. */
export interface Wait<E> {
  at: E;
  since: number; // when it should have arrived
  patience: number; // after this time it may leave even a node that passes its probes
  keyed?: boolean; // it is a write with an idempotency key
  plain?: boolean; // that write needs no quorum, so other nodes may not recognize its retry
  urgent?: boolean; // it renews a lease, so it needs no retry from the budget, and suspects its connection sooner
  missedAt?: number; // when its endpoint was last seen to miss a probe
}

/** What a client has learned from all its calls. */
export class Policy<E extends Endpoint> {
  readonly #leaders = new Map<string, string>(); // by shard, the name of its leader
  #latency = 0; // the moving average of the response time
  #lastFailure = -Infinity;
  #refilledAt = -Infinity; // when the retry budget is full again

  constructor(public endpoints: E[]) {}

  /** The patience for a command that is safe to retry. It allows for an election. */
  get commandPatience(): number {
    return Math.max(4000, 10 * this.#latency);
  }

  /** The time within which a healthy node nearly always responds. */
  get usualTime(): number {
    return 4 * this.#latency + 30;
  }

  /** Records a response of any kind, and the leader that it names. */
  heard(e: E, lagging: boolean, leader: string): void {
    e.health = "responsive";
    e.lagging = lagging;
    if (leader) this.#leaders.set(e.shard, leader);
  }

  /** Records that a request got its result. That earns one retry. */
  served(took: number): void {
    this.#latency += (took - this.#latency) / 8;
    this.#refilledAt -= RETRY_INTERVAL;
  }

  /** Records a failed attempt. `stale` marks a refusal that may have arrived on an old connection. */
  failed(now: number, route: Route, e: E, failure: Failure, took: number, stale = false): void {
    switch (failure) {
      case "no-quorum":
        if (!e.lacksQuorum(now, "")) e.noQuorumSince = now;
        e.noQuorumAt.set(route.shard, now);
        route.refused.push({ by: e, at: now, stale });
        if (route.freshRefusals(e) === MAX_REFUSALS) e.searchedAt = now;
        break;
      case "rejected":
        route.rejected.push(e);
        e.failedAt = now;
        break;
      case "unanswered":
        if (e.health !== "down") e.health = "silent";
        if (took < this.usualTime) return; // probably the caller's haste, so any response restores it
        e.failedAt = now;
        break;
      default:
        e.health = "down";
        e.failedAt = now;
    }
    this.#lastFailure = now;
  }

  /** Takes one retry from the budget, and reports whether there was one. */
  takeRetry(now: number): boolean {
    if (this.#refilledAt - now > (RETRY_BURST - 1) * RETRY_INTERVAL) return false;
    this.#refilledAt = Math.max(this.#refilledAt, now) + RETRY_INTERVAL;
    return true;
  }

  /** Returns the time from the discovery that ended at `last` to the next one. */
  discoveryInterval(last: number): number {
    if (last < this.#lastFailure + FAILURE_PENALTY) return 1000;
    return this.endpoints.some((e) => e.lagging) ? 5000 : 30_000;
  }

  /** Returns the endpoint for the next attempt, or undefined at the end of the round. */
  next(now: number, route: Route): E | undefined {
    const untried = (e: E) => !route.tried.includes(e);
    const fresher = route.goal === "fresher";
    if (fresher || (route.mayFallBack && route.refused.length > 0)) {
      const replicas = this.#reachableReplicas(route);
      const promising = (e: E) => !fresher || (e.health === "responsive" && !e.lacksQuorum(now, route.shard));
      const found = this.#best(now, route, replicas.filter(untried).filter(promising)) ??
        this.#best(now, route, replicas.filter((e) => route.shouldRepeat(now, e)));
      if (found || fresher) return found;
    }
    return this.#best(now, route, this.endpoints.filter(untried));
  }

  /** Returns the state of a call's search for a quorum. If it is pending, a probe in flight will decide. */
  search(now: number, route: Route): "possible" | "pending" | "exhausted" {
    // Another failure at an indirect endpoint concerns only one of its nodes.
    if (route.refused.some(({ by }) => !route.isRuledOut(now, by))) return "possible";
    const left = this.#reachableReplicas(route).filter((e) => !route.isRuledOut(now, e));
    // A busy node is worth waiting for, but not one that is starting or was deleted.
    const mayHaveQuorum = (e: E) => !route.rejected.includes(e) || (e.probe === "ready" && !e.probing);
    if (route.refused.length === 0 || left.some(mayHaveQuorum)) return "possible";
    return left.some((e) => e.probing) ? "pending" : "exhausted";
  }

  /** Returns the endpoints that the caller must now probe. Call it at the start of a round, and after a failure. */
  dueProbes(now: number): E[] {
    return beginProbes(now, this.endpoints.flatMap((e) => {
      if (e.health === "down") return []; // it is left to the discovery
      if (e.lacksQuorum(now, "")) return [e, ...this.#siblings(e)];
      return e.health === "silent" || e.hasFailed(now) ? [e] : [];
    }));
  }

  /** Returns a replica that has shown a quorum if `from` has none, or "pending" if a probe is worth waiting for. */
  detour(now: number, route: Route, from: E): E | "pending" | undefined {
    if (!from.lacksQuorum(now, route.shard)) return undefined;
    const siblings = this.#siblings(from);
    const ready = siblings.filter((e) => e.probe === "ready" && from.noQuorumSince - e.probeEnded < PROBE_TIME);
    const pending = siblings.some((e) => e.probing) && now - from.noQuorumSince < DETOUR_WAIT;
    return this.#best(now, route, ready) ?? (pending ? "pending" : undefined);
  }

  /** Returns the failure with which to abandon a waiting request, or else the endpoints to probe. */
  review(now: number, wait: Wait<E>): "unreachable" | "unanswered" | E[] {
    const waited = now - wait.since;
    const overdue = waited >= wait.patience;
    if (waited < PROBE_TIME && !overdue) return [];
    const resultOf = (e: E) => (e.probeEnded > Math.max(wait.since, now - 2 * PROBE_TIME) ? e.probe : undefined);
    const others = this.endpoints.filter((e) => e !== wait.at);
    const otherResponds = others.some((e) => isResponse(resultOf(e)));
    const own = resultOf(wait.at);
    if (own === "foreign" || (own === "missed" && (otherResponds || waited >= MAX_SILENCE))) return "unreachable";
    if (own === "missed") wait.missedAt = now;

    const siblings = own === "isolated" || own === "unready" ? this.#siblings(wait.at) : [];
    const isolated = wait.keyed && !wait.plain && siblings.some((e) => resultOf(e) === "ready");
    const stuck = isResponse(own) && this.#suspectsConnection(now, wait);
    if ((isolated || stuck || (overdue && otherResponds)) && (wait.urgent || this.takeRetry(now))) return "unanswered";
    // Unresponsive endpoints take turns, so that the first to return is found.
    const turn = (e: E) => (e.health === "responsive" ? -Infinity : e.probeEnded);
    others.sort((a, b) => turn(a) - turn(b) || 0);
    return beginProbes(now, [wait.at, ...others.slice(0, PROBED_OTHERS), ...siblings]);
  }

  /** Reports whether a request should get a new connection to an endpoint that passes its probes. */
  #suspectsConnection(now: number, { at, since, patience, keyed = false, urgent, missedAt = now }: Wait<E>): boolean {
    const waited = now - since;
    const repeatable = keyed || patience < Infinity;
    if (repeatable && now - missedAt >= PROBE_TIME) return true; // the node is back, but does not respond to the request
    if (at.indirect) return waited >= patience || (keyed && waited >= 2 * this.commandPatience); // its node may hang
    return waited >= patience && (urgent || waited >= this.commandPatience);
  }

  #best(now: number, route: Route, eligible: E[]): E | undefined {
    const near = 2 * Math.min(...this.endpoints.map((e) => e.latency));
    const leader = route.goal === "leader" ? this.#leaderOf(route.shard) : undefined;
    const costs = eligible.map((e) => [
      e.health === "down",
      e.health === "silent",
      e !== route.first,
      route.goal !== "any" && e.lacksQuorum(now, route.shard),
      e.hasFailed(now),
      e.lagging,
      e.otherRegion,
      !route.shard || e.shard !== route.shard,
      e.otherZone,
      e.name !== leader || e.latency > near + LEADER_MARGIN,
      e.latency > near + NEAR_MARGIN,
    ].reduce((sum, drawback) => 2 * sum + +drawback, 0) + e.rank);
    return eligible[costs.indexOf(Math.min(...costs))];
  }

  /** Returns the name of a shard's presumed leader. An unknown shard has one only if there is no other shard. */
  #leaderOf(shard: string): string | undefined {
    const shards = new Set(shard ? [shard] : this.endpoints.map((e) => e.shard).filter(Boolean));
    return shards.size === 1 ? this.#leaders.get([...shards][0] ?? "") : undefined;
  }

  /** Returns the reachable replicas of the call's shard or, if none is known, all reachable endpoints. */
  #reachableReplicas({ shard, severalKeys }: Route): E[] {
    const reachable = this.endpoints.filter((e) => e.health !== "down");
    if (!shard || severalKeys || reachable.every((e) => e.shard !== shard)) return reachable;
    return reachable.filter((e) => e.shard === shard || !e.shard); // an isolated node does not list the others
  }

  #siblings(of: E): E[] {
    return this.endpoints.filter((e) => e !== of && (!of.shard || e.shard === of.shard) && e.health !== "down");
  }
}

function beginProbes<E extends Endpoint>(now: number, endpoints: E[]): E[] {
  const begun = [...new Set(endpoints)].filter((e) => !e.probing && now - e.probeBegan >= PROBE_TIME);
  for (const e of begun) {
    e.probing = true;
    e.probeBegan = now;
  }
  return begun;
}
