// These tests need a caller that can abort a call, or options that the shared tests cannot express.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import test from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Store } from "sequitur-kv";

const node = process.env.STORE_NODE;
const store = new Store(node);

// Returns a client whose first transaction is applied, and whose caller then aborts instead of getting the response.
function abortedClient() {
  const end = new AbortController();
  const ids = [];
  const send = async (url, init) => {
    const response = await fetch(url, init);
    if (init.method !== "POST" || url.includes("/key-value-store/")) return response;
    ids.push(init.headers["Idempotency-Key"]);
    end.abort();
    return response;
  };
  return { client: new Store(node, { fetch: send }), signal: end.signal, ids };
}

async function until(holds) {
  for (let i = 0; i < 200 && !(await holds()); i++) await sleep(50);
  assert.ok(await holds());
}

for (const method of ["tryAcquire", "acquire"]) {
  test(`an aborted ${method} releases the lease, and applies its changes once`, async () => {
    const { client, signal } = abortedClient();
    const changes = [{ key: `${method}/count`, add: 1 }];
    await assert.rejects(client[method](method, "ada", { ttl: 600, signal, changes }), { code: "unknown" });
    await until(async () => (await store.get(method)) === undefined);
    assert.equal(await store.get(`${method}/count`), 1);
  });
}

test("the release after an aborted tryAcquire does not wait for a request that hangs", async () => {
  const end = new AbortController();
  let posts = 0;
  const send = async (url, init) => {
    if (init.method === "POST" && ++posts === 2) return new Promise(() => {});
    const response = await fetch(url, init);
    if (init.method === "POST") end.abort();
    return response;
  };
  const client = new Store(node, { fetch: send, timeoutMs: 1900 }); // too short to fail over
  const acquired = client.tryAcquire("hung", "ada", { ttl: 600, signal: end.signal });
  await assert.rejects(acquired, { code: "unknown" });
  await until(async () => (await store.get("hung")) === undefined);
});

test("an aborted tryAcquire leaves the lease of another client with the same holder", async () => {
  const lease = await store.tryAcquire("shared", "ada", { ttl: 600 });
  try {
    const { client, signal, ids } = abortedClient();
    await assert.rejects(client.tryAcquire("shared", "ada", { ttl: 600, signal }), { code: "unknown" });
    await until(() => ids.length > 1);
    await sleep(200);
    await store.write([lease.holding]);
  } finally {
    await lease.release();
  }
});

test("a write is not retried after a suspension that has outlasted its idempotency key", async (t) => {
  const wall = Date.now;
  let posts = 0;
  const send = async (url, init) => {
    const response = await fetch(url, init);
    if (init.method !== "POST" || ++posts > 1) return response;
    t.mock.method(Date, "now", () => wall() + 3_600_000);
    throw new TypeError("the response is lost");
  };
  await assert.rejects(new Store(node, { fetch: send }).add("suspended", 1), { code: "unknown" });
  assert.equal(posts, 1);
});

test("the stream of an aborted call is not reused", async () => {
  const { client, signal, ids } = abortedClient();
  await assert.rejects(client.add("streams", 1, { signal }), { code: "unknown" });
  await client.add("streams", 1);
  await client.session().add("streams", 1);
  const [aborted, first, second] = ids.map((id) => id.match(/^sequitur-auto-s\.([0-9a-f]{32}-\d+)\.(\d+)$/).slice(1));
  assert.notEqual(first[0], aborted[0]);
  assert.equal(second[0], first[0]);
  assert.ok(BigInt(second[1]) > BigInt(first[1]));
});

// Copies of a process have the same state in these generators. Older runtimes cannot load node:fs without an import.
for (const [runtime, setUp] of [["this runtime", ""], ["an older runtime", "delete process.getBuiltinModule;"]]) {
  test(`processes with the same generators have different idempotency keys in ${runtime}`, () => {
    const program = `
      ${setUp}
      Math.random = () => 0.5;
      if (globalThis.crypto) globalThis.crypto.getRandomValues = (words) => words.fill(7);
      const { Store } = await import("sequitur-kv");
      const send = (url, init) => {
        if (init.method === "PUT") console.log(init.headers["Idempotency-Key"]);
        return fetch(url, init);
      };
      await new Store("${node}", { fetch: send, discover: false }).put("copied", 1);
      process.exit();`;
    const options = { cwd: new URL(".", import.meta.url), encoding: "utf8" };
    const run = () => execFileSync(process.execPath, ["--input-type=module", "-e", program], options).split(/[.\n]/);
    const [[, name, number], [, otherName, otherNumber]] = [run(), run()];
    assert.notEqual(name, otherName);
    assert.notEqual(number, otherNumber);
  });
}

test("an unknown option is invalid, and the message names the valid ones", async () => {
  await store.put("options", 1, { ttl: 60, keepTtl: true, ifAbsent: true, unset: undefined });
  await store.update("options", (n) => n + 1, { ttl: 60 });
  for (const [call, message] of [
    [() => store.put("options", 0, { ifabsent: true }), /"ifabsent", only .*ifAbsent/],
    [() => store.put("options", 0, { expiry: 1 }), /"expiry", only .*ttl/],
    [() => store.add("options", -9, { minimum: 0 }), /"minimum", only .*min, max/],
    [() => store.acquire("options", "ada", { ttl: 60, wait: 1 }), /"wait", only .*waitMs/],
    [() => store.keys("options", { start: "a" }).next(), /"start", only .*after/],
    [() => store.get("options", { quorum: true }), /"quorum", only signal, consistency/],
    [async () => new Store(node, { timeout: 1 }), /"timeout", only .*timeoutMs/],
  ]) {
    await assert.rejects(call, { code: "invalid", message });
  }
  assert.equal(await store.get("options"), 2);
});

test("conflicts end at the timeout", async () => {
  const client = new Store(node, { timeoutMs: 2000 });
  const interfere = (key, result) => async () => {
    await store.add(key, 1);
    return result;
  };
  const calls = [client.update("busy/1", interfere("busy/1", -1)), client.transact(["busy/2"], interfere("busy/2", []))];
  await Promise.all(calls.map((call) => assert.rejects(call, { code: "unavailable", message: /kept changing/ })));
});

test("a write finds the quorum although many open connections lead to an isolated node", async () => {
  const connections = 40;
  let stale = 0;
  const send = async (url, init) => {
    if (init.method !== "PUT" || stale-- <= 0) return fetch(url.replace("127.0.0.1:1", node), init);
    const body = { error: "refused", code: "unavailable", needs: "quorum", message: "Error in PUT" };
    return new globalThis.Response(JSON.stringify(body), { status: 503 });
  };
  // With a pause before each attempt, the write would time out.
  const client = new Store("127.0.0.1:1", { fetch: send, discover: false, timeoutMs: 10_000 });
  await Promise.all(Array.from({ length: connections }, () => client.get("pool")));
  stale = connections;
  await client.put("pool", 1);
});

test("invalid options are rejected", async () => {
  assert.throws(() => new Store(node, { consistency: "linearizable" }), { code: "invalid", message: /"linearizable"/ });
  await store.put("options/a", 1);
  const consistency = "Strong";
  for (const call of [
    () => store.get("options/a", { consistency }),
    () => store.put("options/a", 2, { consistency }),
    () => store.transact(["options/a"], () => [], { consistency }),
    () => store.put("options/a", 2, { keepTtl: true, ifValue: 0 }),
    () => store.put("options/a", 2, { keepTtl: true, ifMatch: undefined }),
    () => store.touch("options/a"),
    () => store.deletePrefix(),
    () => store.deletePrefix("options/", { id: "own" }),
    () => store.deletePrefix("options/", { ifMatch: "*" }),
    ...[{ after: "options/b" }, { end: "options/a" }, { limit: 1 }].map((o) => () => store.deletePrefix("options/", o)),
    ...[0, -1, 1.5, NaN].map((limit) => () => store.keys("", { limit }).next()),
  ]) {
    await assert.rejects(call, { code: "invalid" }, String(call));
  }
  assert.equal(await store.get("options/a"), 1);
});

for (const [type, namesCluster] of [["basic", true], ["cors", false]]) {
  test(`after a response of type ${type}, a write ${namesCluster ? "names" : "omits"} the cluster`, async () => {
    let headers;
    const send = async (url, init) => {
      if (init.method === "PUT") ({ headers } = init);
      return Object.defineProperty(await fetch(url, init), "type", { value: type });
    };
    await new Store(node, { fetch: send }).put(`origin/${type}`, 1);
    assert.equal("Sequitur-Cluster" in headers, namesCluster);
  });
}
