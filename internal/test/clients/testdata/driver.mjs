// Takes lines of [client, command, arguments…], and answers {"result": …} or {"error": code}.
import { createInterface } from "node:readline";
import { Store, StoreError } from "sequitur-kv";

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

const commands = {
  open(n, nodes, { timeout, secret, discover }) {
    const origins = (reached[n] = new Set());
    const noting = async (url, init) => {
      if (bursting && url.endsWith("/healthz")) return fetch("data:,"); // on a busy machine it would time out
      const response = await fetch(url, init);
      origins.add(new URL(url).origin);
      return response;
    };
    // Node has the authority from NODE_EXTRA_CA_CERTS.
    stores[n] = new Store(nodes, { secret, discover, timeoutMs: timeout && timeout * 1000, fetch: noting });
  },
  together: async (n, ...list) => void (await Promise.all(list.map((command) => run(n, ...command)))),
  burst(n, ...list) {
    bursting = true;
    return commands.together(n, ...list).finally(() => (bursting = false));
  },
  session: (n, name, seen) => void (stores[name] = stores[n].session(seen)),
  reached: (n) => reached[n].size,
  seen: (n) => stores[n].seen,
  merge: (n, seen) => stores[n].merge(seen),
  get: (n, key) => stores[n].get(key).then((value) => (value === undefined ? "absent" : value)),
  entry: async (n, key) => shown(await stores[n].getEntry(key)),
  tag: async (n, key) => (await stores[n].getEntry(key)).tag,
  put: async (n, key, value, options) => Boolean(await stores[n].put(key, value, options)),
  "put NaN": (n, key) => stores[n].put(key, [NaN]),
  delete: (n, key, options) => stores[n].delete(key, options),
  update: (n, key, more) => stores[n].update(key, (old = 0) => old + more),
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
  read: async (n, keys) => Object.fromEntries([...(await stores[n].read(keys))].map(([key, entry]) => [key, entry.value])),
  "try acquire": async (n, key, holder, ttl) => (leases[n] = await stores[n].tryAcquire(key, holder, { ttl })).number,
  acquire: async (n, key, holder, ttl, wait) =>
    (leases[n] = await stores[n].acquire(key, holder, { ttl, waitMs: wait * 1000 })).number,
  "write holding": (n, changes) => write(n, changes, leases[n].holding),
  ended: (n) => leases[n].signal.aborted,
  release: (n) => leases[n].release(),
  keys: (n, prefix) => all(stores[n].keys(prefix)),
  entries: async (n, prefix) => (await all(stores[n].entries(prefix))).map(shown),
  watch(n, prefix) {
    const end = new AbortController();
    const watch = stores[n].watch(prefix, { signal: end.signal });
    watches[n] = { end, watch, steps: watch[Symbol.asyncIterator]() };
  },
  async step(n) {
    const { value: told } = await watches[n].steps.next();
    const changes = [...(told?.changes ?? [])].map(([key, entry]) => [key, entry ? entry.value : "deleted"]);
    return told && { all: told.all, changes: Object.fromEntries(changes) };
  },
  fresh: (n) => watches[n].watch.ageMs < 2000,
  unwatch: (n) => watches[n].end.abort(),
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
  console.log(JSON.stringify(answer));
}
