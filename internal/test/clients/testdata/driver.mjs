// Takes lines of [client, command, arguments…], and answers {"result": …} or {"error": code}.
/* global Request, Response */
import { once } from "node:events";
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import { Bytes, requestSession, sessionFetch, sessionHandler, Store, StoreError } from "sequitur-kv";
import { balances, openAccounts, transfer } from "./examples/typescript/bank.mjs";
import { drain, submit } from "./examples/typescript/job_queue.mjs";
import { allow } from "./examples/typescript/rate_limiter.mjs";

const stores = {};
const watches = {};
const leases = {};
const reached = {}; // the nodes that have answered
let bursting = false;

const shown = (entry) => entry && { key: entry.key, value: entry.value, expires: entry.expires > new Date(0) };

async function all(items) {
  const list = [];
  for await (const item of items) list.push(item);
  return list;
}

async function write(n, changes, ...more) {
  const results = await stores[n].write([...changes, ...more]);
  return results.map(({ key, existed, value = null }) => ({ key, existed, value }));
}

// Starts a service behind each kind of middleware. It counts a visit, and responds with the session that it was given.
async function serve(n, options) {
  const visit = (session, seen = session.seen) => session.add("visits", 1).then(() => seen);
  const handle = sessionHandler(stores[n], async (_, session) => new Response(await visit(session)), options);
  const server = createServer(async (request, response) => {
    if (request.url === "/node") return response.end(await visit(requestSession(stores[n], request, response, options)));
    const result = await handle(new Request("http://127.0.0.1/", { headers: request.headers }));
    return response.writeHead(200, [...result.headers]).end(await result.text());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return ["node", "fetch"].map((path) => `http://127.0.0.1:${server.address().port}/${path}`);
}

const refusal = new Error("refused");

function refuse() {
  throw refusal;
}

function refused(error) {
  if (error !== refusal) throw error;
  return "refused";
}

const commands = {
  open(n, nodes, { timeout, ...config }) {
    const origins = (reached[n] = new Set());
    const noting = async (url, init) => {
      if (bursting && /(ready|health)z$/.test(url)) return fetch("data:,"); // on a busy machine it would time out
      const response = await fetch(url, init);
      origins.add(new URL(url).origin);
      return response;
    };
    // Node has the authority from NODE_EXTRA_CA_CERTS.
    stores[n] = new Store(nodes, { ...config, authority: undefined, timeoutMs: timeout && timeout * 1000, fetch: noting });
  },
  together: (n, ...list) => Promise.all(list.map((command) => run(n, ...command))),
  burst(n, ...list) {
    bursting = true;
    return commands.together(n, ...list).finally(() => (bursting = false));
  },
  session(n, name, seen) {
    stores[name] = stores[n].session(seen);
  },
  reached: (n) => reached[n].size,
  seen: (n) => stores[n].seen,
  merge: (n, seen) => stores[n].merge(seen),
  get: (n, key, options) => stores[n].get(key, options).then((value) => (value === undefined ? "absent" : value)),
  entry: async (n, key) => shown(await stores[n].getEntry(key)),
  expiry: async (n, key) => ((await stores[n].getEntry(key))?.expires ?? 0) / 1000,
  tag: async (n, key) => (await stores[n].getEntry(key)).tag,
  put: async (n, key, value, options) => Boolean(await stores[n].put(key, value, options)),
  "abort put"(_, key) {
    const end = new AbortController();
    const send = async (url, { method }) => {
      if (method !== "PUT") return new Response("{}");
      end.abort(new TypeError("fetch failed", { cause: { syscall: "connect" } }));
      return new Promise(() => {});
    };
    return new Store("node.invalid:1", { discover: false, fetch: send }).put(key, 1, { id: false, signal: end.signal });
  },
  "put NaN": (n, key) => stores[n].put(key, [NaN]),
  delete: (n, key, options) => stores[n].delete(key, options),
  "delete prefix": (n, prefix, options) => stores[n].deletePrefix(prefix, options),
  touch: (n, key, ttl, options) => stores[n].touch(key, ttl, options),
  update: (n, key, more, options) => stores[n].update(key, (old = 0) => old + more, options),
  "increment existing": (n, key, options) => stores[n].update(key, (old = refuse()) => old + 1, options).catch(refused),
  publish(n, from, to, options) {
    const decide = (read) => [{ key: to, value: (read.get(from) ?? refuse()).value }, { key: from, delete: true }];
    return stores[n].transact([from], decide, options).then(() => "published", refused);
  },
  "update away": async (n, key) => (await stores[n].update(key, () => undefined)) === undefined,
  add: (n, key, amount, options) => stores[n].add(key, amount, options),
  insert: (n, key, element, options) => stores[n].insert(key, element, options),
  remove: (n, key, element, options) => stores[n].remove(key, element, options),
  write,
  committed: async (n, changes, options) => (await stores[n].write(changes, options)).map((r) => r.committed ?? null),
  async "as read"(n, key, how) {
    const ifMatch = (await stores[n].read([key])).get(key).tag;
    if (how === "write") await stores[n].write([{ key, value: "stale", ifMatch }]);
    else if (how === "put") await stores[n].put(key, "stale", { ifMatch });
    else await stores[n].delete(key, { ifMatch });
  },
  "write no JSON"(n, key, field, kind) {
    const value = { nothing: undefined, function: () => 1 }[kind];
    return write(n, [{ key, ifMatch: "*", [field]: ["insert", "remove"].includes(field) ? [value] : value }]);
  },
  read: async (n, keys, options) =>
    Object.fromEntries([...(await stores[n].read(keys, options))].map(([key, entry]) => [key, entry.value])),
  removed: async (n, changes) => (await stores[n].write(changes)).map((r) => r.removed),
  sum: (n, key, keys, more = []) =>
    stores[n].transact(keys, (read) => [{ key, value: [...read.values()].reduce((s, e) => s + e.value, 0) }, ...more]),
  async "listed tags"(n, key) {
    const maps = [await stores[n].read([key]), (await watches[n].steps.next()).value.changes];
    return [...(await all(stores[n].entries(key))), ...maps.map((map) => map.get(key))].map((entry) => entry.tag);
  },
  async revisions(n, key) {
    const read = [await stores[n].getEntry(key), (await stores[n].read([key])).get(key)];
    return [...(await all(stores[n].entries(key))), ...read].map((entry) => entry.revision);
  },
  "write revision": (n, change) =>
    stores[n].write([change]).then(([result]) => result.revision, (error) => `not met at ${error.current.revision}`),
  "step revision": async (n, key) => (await watches[n].steps.next()).value.revisions.get(key),
  swap: (n, key, value) => stores[n].write([{ key, value, previous: true }]).then(([{ previous = "absent" }]) => previous),
  take: (n, key, options) => stores[n].take(key, options).then((value = "absent") => value),
  "put bytes"(n, how, key, text, contentType) {
    const value = new Bytes(Buffer.from(text, "hex"), contentType); // a small Buffer is a view of a larger one
    return how === "put" ? stores[n].put(key, value) : stores[n].write([{ key, value }]);
  },
  async "get bytes"(n, how, key) {
    const value = how === "read" ? (await stores[n].read([key])).get(key).value : await stores[n][how](key);
    return [Buffer.from(value.data).toString("hex"), value.contentType];
  },
  names: (n, prefix, options) => all(stores[n].keys(prefix, options)),
  directory: async (n, prefix, options) =>
    (await all(stores[n].directory(prefix, options))).map((child) => (typeof child === "string" ? child : shown(child))),
  "try acquire": async (n, key, holder, ttl, changes) =>
    (leases[n] = await stores[n].tryAcquire(key, holder, { ttl, changes })).number,
  acquire: async (n, key, holder, ttl, wait, changes) =>
    (leases[n] = await stores[n].acquire(key, holder, { ttl, waitMs: wait * 1000, changes })).number,
  async "take turn"(n, key) {
    const lease = await stores[n].acquire(key, "worker", { ttl: 60 });
    await lease.release();
    return lease.number;
  },
  "write holding": (n, changes) => write(n, changes, leases[n].holding),
  ended: (n) => leases[n].signal.aborted,
  release: (n, changes) => leases[n].release({ changes }),
  keys: (n, prefix, options) => all(stores[n].keys(prefix, options)),
  entries: async (n, prefix, options) => (await all(stores[n].entries(prefix, options))).map(shown),
  watch(n, watched, options) {
    const end = new AbortController();
    const stalls = [];
    const onStall = (stall) => stalls.push(stall?.message ?? "recovered");
    const watch = stores[n].watch(watched, { ...options, signal: end.signal, onStall });
    watches[n] = { end, watch, stalls, steps: watch[Symbol.asyncIterator]() };
  },
  async step(n) {
    const { value: told } = await watches[n].steps.next();
    const changes = [...(told?.changes ?? [])].map(([key, entry]) => [key, entry ? entry.value : "deleted"]);
    return told && { all: told.all, changes: Object.fromEntries(changes) };
  },
  "step position": async (n) => (await watches[n].steps.next()).value.position,
  position: (n) => watches[n].watch.position,
  stalls: (n) => watches[n].stalls.splice(0),
  fresh: (n) => watches[n].watch.ageMs < 2000,
  close: (n) => stores[n].close(),
  unwatch: (n) => watches[n].end.abort(),
  snapshot: async (n, prefix) => (await stores[n].snapshot(prefix)).map(shown),
  serve: (n) => serve(n),
  "serve cookies": (n) => serve(n, { cookies: true }),
  call: async (n, url) => (await sessionFetch(stores[n])(url)).text(),
  "open accounts": (n, amounts) => openAccounts(stores[n], amounts),
  transfer: (n, ...rest) => transfer(stores[n], ...rest),
  balances: (n) => balances(stores[n]),
  submit: (n, job) => submit(stores[n], job),
  drain: (n, ttl) => drain(stores[n], "worker", ttl, async (job) => [{ key: "finished/" + job, add: 1 }]),
  allow: async (n, limit, window) => Object.values(await allow(stores[n], "ada", limit, window)),
};

const run = async (name, command, ...rest) => commands[command](name, ...rest);

for await (const line of createInterface({ input: process.stdin })) {
  const answer = await run(...JSON.parse(line)).then(
    (result) => ({ result: result ?? null }),
    (error) => {
      if (!(error instanceof StoreError)) throw error;
      return { error: error.code, text: error.message, result: shown(error.current) ?? null };
    },
  );
  console.log(JSON.stringify(answer, (_, part) => (typeof part === "bigint" ? String(part) : part)));
}
