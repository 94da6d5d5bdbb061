// The middleware must carry a session through redirects and in cookies, and change nothing else.
/* global ReadableStream, Request, Response */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, get } from "node:http";
import test from "node:test";
import { requestSession, sessionFetch, sessionHandler, Store } from "sequitur-kv";

const TOKEN_HEADER = "x-causal-metadata";
const store = new Store(process.env.STORE_NODE);

async function serve(t, handle) {
  const server = createServer(handle);
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

async function textOf(stream) {
  let text = "";
  for await (const chunk of stream) text += chunk;
  return text;
}

// Unlike fetch in Node 18, this keeps the Set-Cookie headers apart.
async function rawGet(url, headers = {}) {
  const [response] = await once(get(url, { headers }), "response");
  return { headers: response.headers, message: response.statusMessage, text: await textOf(response) };
}

// Redirects /STATUS?to=URL, and otherwise describes the request.
async function redirectOrEcho(request, response) {
  const { pathname, searchParams } = new URL(request.url, "http://127.0.0.1");
  const body = await textOf(request);
  const status = Number(pathname.slice(1));
  if (status) return response.writeHead(status, { Location: searchParams.get("to") ?? request.url }).end("moved");
  const { authorization, cookie, "content-type": type, "x-own": own } = request.headers;
  return response.end(JSON.stringify({ url: request.url, method: request.method, body, authorization, cookie, type, own }));
}

test("the request after a redirect has the session of the redirect", async (t) => {
  const url = await serve(t, async (request, response) => {
    const session = requestSession(store, request, response);
    if (request.url === "/done") return response.end(request.headers[TOKEN_HEADER]);
    await session.put("redirected", 1);
    written = session.seen;
    return response.writeHead(Number(request.url.slice(1)), { Location: "/done" }).end();
  });
  let written;
  for (const status of [301, 302, 303, 307, 308]) {
    const response = await sessionFetch(store.session())(`${url}/${status}`, { method: "POST" });
    assert.equal(await response.text(), written);
  }
});

test("redirects are followed as by fetch", async (t) => {
  const [url, other] = [await serve(t, redirectOrEcho), await serve(t, redirectOrEcho)];
  const headers = { "Authorization": "Bearer a", "Cookie": "a=1", "Content-Type": "text/x-tea", "X-Own": "1" };
  const outcome = async (send, ...args) => {
    const response = await send(...args).catch((error) => error.name);
    return typeof response === "string" ? response : [response.status, response.url, response.redirected, await response.text()];
  };
  const compare = async (makeArgs) =>
    assert.deepEqual(await outcome(sessionFetch(store), ...makeArgs()), await outcome(fetch, ...makeArgs()));
  for (const status of [300, 301, 302, 303, 307, 308]) {
    for (const method of ["GET", "HEAD", "POST", "PUT"]) {
      for (const to of ["/echo", other + "/echo", "/307?to=echo"]) {
        const from = `${url}/${status}?to=${encodeURIComponent(to)}`;
        const init = { method, headers, body: method.startsWith("P") ? "tea" : undefined };
        await compare(() => [from, init]);
        await compare(() => [new Request(from, init)]);
      }
    }
  }
  for (const redirect of ["manual", "error"]) await compare(() => [new URL(`${url}/302?to=/echo`), { redirect }]);
  await compare(() => [`${url}/302`]); // a loop
  await compare(() => [`${url}/302?to=data:,tea`]);
  const stream = () => new ReadableStream({ start: (controller) => controller.close() });
  for (const path of ["/303?to=/echo", "/307?to=/echo"]) {
    await compare(() => [url + path, { method: "POST", body: stream(), duplex: "half" }]);
  }
});

test("the signal of a Request applies after a redirect", async (t) => {
  const end = new AbortController();
  const url = await serve(t, (request, response) => (request.url === "/hang" ? end.abort() : redirectOrEcho(request, response)));
  const request = new Request(`${url}/302?to=/hang`, { signal: end.signal });
  await assert.rejects(sessionFetch(store)(request), { name: "AbortError" });
  assert.ok(request.signal.aborted);
});

test("Vary is one line", async (t) => {
  const cases = [
    [[], "X-Causal-Metadata, Cookie"],
    [["", " ,"], "X-Causal-Metadata, Cookie"],
    [["Accept,Origin", "cookie", "accept"], "Accept, Origin, cookie, X-Causal-Metadata"],
    [["Accept", "*"], "*"],
  ];
  for (const [lines, want] of cases) {
    const pairs = lines.map((line) => ["vary", line]);
    const url = await serve(t, (request, response) => {
      if (request.url === "/before") response.setHeader("VARY", lines);
      requestSession(store, request, response, { cookies: true });
      if (request.url === "/after") response.setHeader("Vary", lines);
      response.writeHead(200, request.url === "/head" ? pairs : []).end();
    });
    for (const path of ["/before", "/after", "/head"]) {
      const [response] = await once(get(url + path), "response");
      const sent = response.resume().rawHeaders.filter((_, i, all) => i % 2 === 1 && /^vary$/i.test(all[i - 1]));
      assert.deepEqual(sent, [want], path);
    }
    const handler = sessionHandler(store, () => new Response("", { headers: pairs }), { cookies: true });
    assert.equal((await handler(new Request(url))).headers.get("Vary"), want);
  }
});

test("every form of writeHead keeps the headers of the handler and of the session", async (t) => {
  const pairs = [["Set-Cookie", "a=1"], ["Vary", "Accept"], ["set-cookie", "b=2"]];
  const object = { "Set-Cookie": ["a=1", "b=2"], "Vary": "Accept" };
  const forms = {
    pairs: (response) => response.writeHead(200, pairs),
    flat: (response) => response.writeHead(200, pairs.flat()),
    object: (response) => response.writeHead(200, object),
    message: (response) => response.writeHead(200, "Fine", pairs),
    noMessage: (response) => response.writeHead(200, undefined, object),
    override: (response) => response.setHeader("Set-Cookie", "c=3").writeHead(200, object),
    implicit: (response) => response.setHeader("Set-Cookie", ["a=1", "b=2"]).setHeader("Vary", "Accept"),
  };
  await store.put("k", 1);
  for (const cookies of [false, true]) {
    for (const [name, form] of Object.entries(forms)) {
      const url = await serve(t, (request, response) => {
        requestSession(store, request, response, { cookies });
        form(response).end();
      });
      const { headers, message } = await rawGet(url, { [TOKEN_HEADER]: store.seen });
      const ours = cookies ? [`sequitur-${store.seen.slice(-11)}=${store.seen}; Path=/; HttpOnly; SameSite=Lax`] : [];
      assert.deepEqual(headers["set-cookie"], ["a=1", "b=2", ...ours], name);
      assert.equal(headers.vary, "Accept, X-Causal-Metadata" + (cookies ? ", Cookie" : ""), name);
      assert.equal(headers[TOKEN_HEADER], store.seen, name);
      assert.equal(message, name === "message" ? "Fine" : "OK");
    }
  }
});

test("a fetch handler keeps its cookies, and the session of a redirect that it returns or throws", async () => {
  const own = [["Set-Cookie", "a=1"], ["Set-Cookie", "b=2"]];
  const responders = {
    returned: () => Response.redirect("https://127.0.0.1/done", 303),
    thrown: () => Promise.reject(Response.redirect("https://127.0.0.1/done", 303)),
    cookies: () => new Response(null, { status: 303, headers: own }),
  };
  for (const [name, respond] of Object.entries(responders)) {
    const handle = sessionHandler(store, (_, session) => session.put("k", 1).then(respond), { cookies: true });
    const { status, headers } = await handle(new Request("https://127.0.0.1/")).catch((thrown) => thrown);
    const token = headers.get(TOKEN_HEADER);
    const ours = `sequitur-${token.slice(-11)}=${token}; Path=/; HttpOnly; SameSite=Lax; Secure`;
    assert.deepEqual([status, headers.get("Set-Cookie")], [303, (name === "cookies" ? "a=1, b=2, " : "") + ours], name);
  }
});

// Like the Go service, it responds with the session that it was given.
function serveCookies(t) {
  return serve(t, (request, response) => response.end(requestSession(store, request, response, { cookies: true }).seen));
}

const cookieHeader = (setCookies) => setCookies.map((line) => line.split(";")[0]).join("; ");

test("cookies are those of the Go middleware", async (t) => {
  const [ours, theirs] = [await serveCookies(t), process.env.GO_SERVICE];
  const compare = async (headers) => {
    const [got, want] = [await rawGet(ours, headers), await rawGet(theirs, headers)];
    assert.deepEqual([got.text, got.headers["set-cookie"]], [want.text, want.headers["set-cookie"]]);
    return got;
  };
  const newToken = async () => {
    await store.put("k", 1);
    return store.seen;
  };
  const older = await newToken();
  for (const token of [older, ...[3999, 4000, 4001, 8000].map((length) => "end-of-the-token".padStart(length, "x"))]) {
    for (const scheme of ["http", "HTTPS, http"]) {
      const { headers } = await compare({ [TOKEN_HEADER]: token, "X-Forwarded-Proto": scheme });
      const Cookie = `a=1; ${cookieHeader(headers["set-cookie"].reverse())}; sequitur-session=cookie`;
      const { text, headers: second } = await compare({ Cookie });
      assert.deepEqual([text, second["set-cookie"]], [token, undefined]);
      assert.equal((await compare({ Cookie: Cookie.replace("sequitur-", "sequitur-x") })).text, "");
    }
  }
  const Cookie = cookieHeader((await compare({ [TOKEN_HEADER]: older })).headers["set-cookie"]);
  const { headers } = await compare({ Cookie, [TOKEN_HEADER]: await newToken() });
  assert.equal(headers["set-cookie"][1], `sequitur-${older.slice(-11)}=; Path=/; Max-Age=0`);
});

test("a response deletes at most 32 cookies", async (t) => {
  const cookies = [];
  for (let i = 0; i < 50; i++) {
    await store.put("k", i);
    cookies.push(`sequitur-${store.seen.slice(-11)}=${store.seen}`);
  }
  const { text, headers } = await rawGet(await serveCookies(t), { Cookie: cookies.join("; ") });
  assert.equal(text, store.seen);
  assert.equal(new Set(headers["set-cookie"].filter((line) => line.endsWith("Max-Age=0"))).size, 32);
});
