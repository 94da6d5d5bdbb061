// Runs the scenarios in the file $SCENARIOS, whose head describes the commands.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";
import { Node } from "./node_modules/sequitur-kv/dist/node.js";
import { parseNodeUrl } from "./node_modules/sequitur-kv/dist/nodes.js";
import { Endpoint, Policy, Route } from "./node_modules/sequitur-kv/dist/policy.js";

const show = (output) => [output ?? []].flat().map((item) => item.name ?? item).join(" ");

function newCommands() {
  const policy = new Policy([]);
  const named = (name) => policy.endpoints.find((e) => e.name === name);
  let now = 0;
  let route;
  let wait;
  function* round() {
    for (let e = policy.next(now, route); e; e = policy.next(now, route)) {
      route.tried.push(e);
      yield e;
    }
  }
  return {
    endpoints(...names) {
      const create = (name, i) => Object.assign(new Endpoint(i / names.length), { name, shard: "1", latency: 1 });
      policy.endpoints = names.map(create);
    },
    set(name, fact, value = true) {
      const field = fact.replace(/-(.)/, (_, letter) => letter.toUpperCase());
      named(name)[field] = fact === "latency" ? Number(value) : value;
    },
    sleep(ms) {
      now += Number(ms);
    },
    heard: (name, what = "") => policy.heard(named(name), what === "lagging", what.replace("lagging", "")),
    served: (ms) => policy.served(Number(ms)),
    call(goal, shard) {
      route = Object.assign(new Route(), { goal, shard: shard.replace("?", "") });
    },
    next: () => round().next().value,
    rest: () => [...round()],
    refuse() {
      for (const e of round()) policy.failed(now, route, e, "no-quorum", 0);
      return route.tried.length;
    },
    fail: (name, failure, ms = 0) => policy.failed(now, route, named(name), failure, Number(ms)),
    pause() {
      route.newRound();
      return route.backoff();
    },
    probes: () => policy.dueProbes(now),
    probed: (name, result) => named(name).probed(now, result),
    send(name, limit, ...flags) {
      const patience = limit === "command" ? policy.commandPatience : Number(limit) || Infinity;
      wait = { at: named(name), since: now, patience };
      for (const flag of flags) wait[flag] = true;
    },
    review: () => policy.review(now, wait),
    drain() {
      let count = 0;
      while (policy.takeRetry(now)) count++;
      return count;
    },
    discovery: () => policy.discoveryInterval(now),
  };
}

for (const text of readFileSync(process.env.SCENARIOS, "utf8").split("\nscenario ").slice(1)) {
  const [title, ...lines] = text.trim().split("\n");
  test(title, () => {
    const commands = newCommands();
    for (const [i, line] of lines.entries()) {
      const [command, want = ""] = line.split(" -> ");
      const [name, ...args] = command.split(" ");
      const got = show(commands[name](...args));
      assert.equal(got, want, `step ${i + 1}, ${command}: got "${got}", want "${want}"`);
    }
  });
}

test("a node on the default port of its scheme is not a load balancer", () => {
  for (const [configured, address, indirect] of [
    ["https://n1:443", "n1:443", false],
    ["n1:80", "n1:80", false],
    ["n1:8080", "n1:8080", false],
    ["https://n1:443", "n1:80", true],
    ["https://n2:443", "n1:443", true],
  ]) {
    const node = new Node(parseNodeUrl(configured));
    node.recordStatus(200, { address });
    assert.equal(node.indirect, indirect, `${address} at ${configured}`);
  }
});
