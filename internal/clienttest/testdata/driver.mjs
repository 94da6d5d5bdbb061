// Takes lines of [client, command, arguments…], and answers {"result": …} or {"error": code}.
import { createInterface } from "node:readline";
import { Store, StoreError } from "sequitur-kv";

const stores = {};
const watches = {};

const shown = (entry) => entry && { key: entry.key, value: entry.value, expires: entry.expires > new Date(0) };

async function all(items) {
  const list = [];
  for await (const item of items) list.push(item);
  return list;
}

const commands = {
  open(n, nodes, { timeout, authority, ...config }) {
    // Node has the authority from NODE_EXTRA_CA_CERTS.
    stores[n] = new Store(nodes, { ...config, timeoutMs: timeout && timeout * 1000 });
  },
  together: async (n, ...list) => void (await Promise.all(list.map((command) => run(n, ...command)))),
  session: (n, name, seen) => void (stores[name] = stores[n].session(seen)),
  seen: (n) => stores[n].seen,
  merge: (n, seen) => stores[n].merge(seen),
  get: (n, key) => stores[n].get(key).then((value) => (value === undefined ? "absent" : value)),
  entry: async (n, key) => shown(await stores[n].getEntry(key)),
  tag: async (n, key) => (await stores[n].getEntry(key)).tag,
  put: async (n, key, value, options) => Boolean(await stores[n].put(key, value, options)),
  "put NaN": (n, key) => stores[n].put(key, [NaN]),
  delete: (n, key, options) => stores[n].delete(key, options),
  add: (n, key, more) => stores[n].update(key, (old = 0) => old + more),
  remove: async (n, key) => (await stores[n].update(key, () => undefined)) === undefined,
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
