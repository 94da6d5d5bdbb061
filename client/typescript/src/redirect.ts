const MAX_REDIRECTS = 20;
const REDIRECT_STATUSES = [301, 302, 303, 307, 308];
const BODY_HEADERS = ["Content-Encoding", "Content-Language", "Content-Length", "Content-Location", "Content-Type"];
const ORIGIN_HEADERS = ["Authorization", "Proxy-Authorization", "Cookie", "Host"]; // must not reach another origin

/** Reports whether this is a browser, which hides redirects from scripts, as it does cookies. */
function hidesRedirects(): boolean {
  return !new Request("http://localhost/", { headers: { Cookie: "a=b" } }).headers.has("Cookie");
}

/**
 * Returns a `fetch` that follows redirects itself, by the rules of the Fetch standard, so that each request and each
 * response passes through `send`.
 */
export function followRedirects(send: typeof fetch): typeof fetch {
  if (hidesRedirects()) return send;
  return async (input, given) => {
    const init = given ?? {};
    const request = input instanceof Request ? input : undefined;
    // The integrity check would be applied to the body of the redirect.
    if ((init.redirect ?? request?.redirect ?? "follow") !== "follow" || (init.integrity ?? request?.integrity)) {
      return send(input, init);
    }
    const headers = new Headers(init.headers ?? request?.headers);
    let url = request?.url ?? String(input);
    let method = init.method ?? request?.method ?? "GET";
    let body = init.body ?? (request?.body ? request.clone() : undefined); // sending a Request consumes its body
    let response = await send(input, { ...init, redirect: "manual" });
    for (let count = 0; ; count++) {
      const { status } = response;
      const location = response.headers.get("Location");
      if (!REDIRECT_STATUSES.includes(status) || location === null) {
        return count > 0 ? Object.defineProperty(response, "redirected", { value: true }) : response;
      }
      response.body?.cancel().catch(() => undefined); // frees the connection
      const from = new URL(response.url || url);
      const to = new URL(escapeBytes(location), from);
      if (count === MAX_REDIRECTS) throw new TypeError(`fetch failed: more than ${MAX_REDIRECTS} redirects`);
      if (!/^https?:$/.test(to.protocol)) throw new TypeError(`fetch failed: a redirect to a ${to.protocol} URL`);
      if (to.origin !== from.origin) for (const name of ORIGIN_HEADERS) headers.delete(name);
      if (status === 303 ? !/^(GET|HEAD)$/i.test(method) : status < 303 && /^POST$/i.test(method)) {
        [method, body] = ["GET", undefined];
        for (const name of BODY_HEADERS) headers.delete(name);
      }
      if (body instanceof Request) body = await body.arrayBuffer();
      if (Symbol.asyncIterator in Object(body)) throw new TypeError("fetch failed: a redirect cannot resend a stream");
      url = to.href;
      const signal = init.signal ?? request?.signal;
      response = await send(url, { ...init, method, headers, body, signal, redirect: "manual" });
    }
  };
}

/** Escapes the bytes above 127 in a header. Some servers send a Location as raw UTF-8. */
function escapeBytes(header: string): string {
  return header.replace(/[\x80-\xff]/g, (byte) => "%" + byte.charCodeAt(0).toString(16).toUpperCase());
}
