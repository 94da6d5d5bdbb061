// Where a client sends a request, how long it waits, and when it retries. This module does no IO and reads no clock.
// Times are in milliseconds. The rules are in docs/store/failover.md, and client/internal/policy/testdata/scenarios.txt
// tests them in all three clients.

export const MIN_BACKOFF = 50; // bounds of the pause between two rounds
export const MAX_BACKOFF = 1000;
export const PROBE_TIME = 1000; // a probe's timeout, the least time between two, and a request's wait before the first
const NO_QUORUM_PENALTY = 5000; // how long a report of a missing quorum holds
const FAILURE_PENALTY = 2000; // how long other endpoints are preferred after a failure
const MAX_FRESHER_ATTEMPTS = 12; // how often a watch tries an indirect endpoint, which may lead to several nodes
const NEAR_MARGIN = 1; // how much slower than twice the nearest an endpoint may be, and count as near
const LEADER_MARGIN = 10; // the same for a leader
const MAX_SILENCE = 30_000; // after this time a request leaves a hung node, even if no other responds
const PROBED_OTHERS = 2; // how many alternatives a waiting request probes
const RETRY_BURST = 256; // the size of the retry budget
const RETRY_INTERVAL = 20; // the time in which the budget regains one retry

export type Goal = "any" | "quorum" | "leader" | "fresher"; // fresher: a watch is at a node without a quorum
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
  goal: Goal = "any";

  tried: Endpoint[] = [];
  #backoff = 0;

  /** Returns the next pause. After it, the call needs `Policy.takeRetry` for a new round, or else pauses again. */
  backoff(): number {
    this.#backoff = Math.min(Math.max(MIN_BACKOFF, 2 * this.#backoff), MAX_BACKOFF);
    return this.#backoff;
  }

  newRound(): void {
    this.tried = [];
  }
}

/** A request in flight. */
export interface Wait<E> {
  at: E;
  since: number; // when it should have arrived
  patience: number; // after this time it may leave even a node that passes its probes
  keyed?: boolean; // it is a command with an idempotency key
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

  /** Records a failed attempt. */
  failed(now: number, route: Route, e: E, failure: Failure, took: number): void {
    switch (failure) {
      case "no-quorum":
        e.noQuorumAt.set(route.shard, now);
        break;
      case "rejected":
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
    const untried = this.endpoints.filter((e) => !route.tried.includes(e));
    if (route.goal !== "fresher") return this.#best(now, route, untried);
    const promising = untried.filter((e) => e.health === "responsive" && !e.lacksQuorum(now, route.shard));
    const repeatable = this.endpoints.filter((e) => {
      const attempts = route.tried.filter((tried) => tried === e).length;
      return e.indirect && e.health !== "down" && attempts > 0 && attempts < MAX_FRESHER_ATTEMPTS;
    });
    return this.#best(now, route, promising) ?? this.#best(now, route, repeatable);
  }

  /** Returns the endpoints that the caller must now probe. Call it at the start of a round, and after a failure. */
  dueProbes(now: number): E[] {
    const suspects = this.endpoints.filter((e) => e.health === "silent" || e.hasFailed(now) || e.lacksQuorum(now, ""));
    return beginProbes(now, suspects.filter((e) => e.health !== "down")); // the others are left to the discovery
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
    const isolated = wait.keyed && siblings.some((e) => resultOf(e) === "ready");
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
