// The client must store the content of a value, or reject it.
/* global Blob, Headers */
import assert from "node:assert/strict";
import test from "node:test";
import { runInNewContext } from "node:vm";
import { Store } from "sequitur-kv";

const store = new Store(process.env.STORE_NODE);

// Its state is in no enumerable property, as with private fields.
const amounts = new WeakMap();
class Money {
  constructor(amount) {
    amounts.set(this, amount);
  }

  get amount() {
    return amounts.get(this);
  }
}

const lossy = {
  "Map": new Map([["tea", 2]]),
  "Map of another realm": runInNewContext("new Map([[1, 2]])"),
  "Map with a property": Object.assign(new Map([[1, 2]]), { limit: 10 }),
  "Set": new Set(["tea"]),
  "WeakSet": new WeakSet(),
  "ArrayBuffer": new ArrayBuffer(1),
  "NaN in a typed array": Float64Array.of(NaN),
  "DataView": new DataView(new ArrayBuffer(1)),
  "Blob": new Blob(["tea"]),
  "Error": Object.assign(new Error("no tea"), { code: 7 }),
  "RegExp": /tea/,
  "Promise": Promise.resolve(1),
  "iterator": [1].values(),
  "Headers": new Headers({ a: "1" }),
  "URLSearchParams": new URLSearchParams("a=1"),
  "hidden state": new Money(5),
  "invalid Date": new Date(NaN),
  "Infinity": Infinity,
  "boxed NaN": Object(NaN),
  "symbol": Symbol("tea"),
  "function in an array": [() => 1],
  "toJSON that returns a Set": { toJSON: () => new Set([1]) },
};

const calls = {
  "put": (key, value) => store.put(key, value),
  "put with keepTtl": (key, value) => store.put(key, value, { keepTtl: true }),
  "update": (key, value) => store.update(key, () => [value]),
  "insert": (key, value) => store.insert(key, value),
  "remove": (key, value) => store.remove(key, value),
  "write": (key, value) => store.write([{ key, value }]),
  "ifValue": (key, ifValue) => store.write([{ key, value: 1, ifValue }]),
  "transact": (key, value) => store.transact([key], () => [{ key, value }]),
  "tryAcquire": (key, holder) => store.tryAcquire(key, holder, { ttl: 1 }).then((lease) => lease.release()),
  "acquire": (key, holder) => store.acquire(key, holder, { ttl: 1 }).then((lease) => lease.release()),
};

const invalid = { code: "invalid", message: /as JSON/ };

for (const [name, call] of Object.entries(calls)) {
  test(`${name} rejects what JSON would lose`, async () => {
    for (const [kind, value] of Object.entries(lossy)) {
      await assert.rejects(call("lossy", value), invalid, kind);
      await assert.rejects(call("lossy", { a: [{ b: value }] }), invalid, `nested ${kind}`);
    }
    assert.equal(await store.get("lossy"), undefined);
  });
}

test("large integers keep their digits", async () => {
  const value = { id: 2n ** 63n - 1n, ids: [-(2n ** 53n) - 1n, 1e20, 0.1], text: '", 9007199254740993', visits: 0 };
  await store.put("large/a", value);
  await store.update("large/a", (old) => ({ ...old, visits: old.visits + 1 }));
  const want = { ...value, visits: 1 };
  assert.deepEqual(await store.get("large/a"), want);
  assert.deepEqual((await store.snapshot("large/"))[0].value, want);
  for await (const { changes } of store.watch("large/")) {
    assert.deepEqual(changes.get("large/a").value, want);
    break;
  }
  const stored = await fetch(`http://${process.env.STORE_NODE}/key-value-store/large/a`);
  assert.match(await stored.text(), /"id":9223372036854775807,"ids":\[-9007199254740993,/);
});

test("the error names the type and the property", async () => {
  await assert.rejects(store.put("lossy", { cart: new Map() }), { message: /this Map .*"cart"/ });
});

test("toJSON cannot remove a field of a change", async () => {
  const nothing = { toJSON: () => undefined };
  for (const change of [{ value: nothing }, { value: 1, ifValue: nothing }, { insert: [nothing] }, { insert: new Set([1]) }]) {
    await assert.rejects(store.write([{ key: "lossy", ...change }]), invalid);
  }
});

test("values that JSON can represent are stored", async () => {
  class Empty {}
  class Tags extends Set {
    toJSON() {
      return [...this];
    }
  }
  const values = [
    {}, [], null, Object.create(null), runInNewContext("({})"), new Empty(), new Tags(["tea"]), new Date(0),
    Buffer.from("tea"), new URL("http://127.0.0.1/"), Object("tea"), Object(1), [undefined],
    { a: undefined, method() {} }, { [Symbol.toStringTag]: "Order", id: 1 }, Object.assign(new Money(1), { cents: 100 }),
  ];
  for (const value of values) {
    await store.put("kept", value);
    assert.deepEqual(await store.get("kept"), JSON.parse(JSON.stringify(value)));
  }
});

test("a revision does not show in comparisons, and a missing one is not a condition", async () => {
  const [result] = await store.write([{ key: "revised", value: 1 }]);
  assert.deepEqual(result, { key: "revised", existed: false, tag: result.tag, committed: true });
  await assert.rejects(store.put("revised", 2, { ifRevision: undefined }), { code: "invalid" });
  await assert.rejects(store.delete("revised", { ifRevision: null }), { code: "invalid" });
  await assert.rejects(store.write([{ key: "revised", value: 2, ifRevision: undefined }]), { code: "invalid" });
  assert.deepEqual(await store.getEntry("revised"), { key: "revised", value: 1, tag: result.tag });
});

test("a typed array is stored as an object with its indexes as names", async () => {
  const arrays = [
    [Uint8Array.of(7, 8), { 0: 7, 1: 8 }],
    [Float32Array.of(0.5), { 0: 0.5 }],
    [Int16Array.of(1, -2, 3).subarray(1, 2), { 0: -2 }],
    [runInNewContext("Uint32Array.of(9)"), { 0: 9 }],
    [new Uint8Array(0), {}],
  ];
  for (const [array, stored] of arrays) {
    await store.put("typed", array);
    assert.deepEqual(await store.get("typed"), stored);
    await store.write([{ key: "typed", value: { nested: [array] }, ifValue: array }]);
    assert.deepEqual(await store.get("typed"), { nested: [stored] });
  }
});
