import { TOKEN_HEADER } from "./compact.js";
import { replaceCookies, tokensInCookies } from "./cookie.js";
import { followRedirects } from "./redirect.js";
import type { Store } from "./store.js";

export interface MiddlewareOptions {
  /**
   * Also keeps the session in cookies, so that browsers need no further support. Services in Go and Python use the same
   * cookies. They are `Secure` if the request came over TLS; behind a proxy, `X-Forwarded-Proto` determines this.
   */
  cookies?: boolean;
}

/**
 * Returns a `fetch` that sends a session to another service, and merges the response's session into it.
 *
 * The session is also carried through redirects. A browser does not allow that, so a service that redirects browsers
 * needs the option `cookies`.
 */
export function sessionFetch(session: Store, send: typeof fetch = fetch): typeof fetch {
  return followRedirects(async (input, init) => {
    const headers = new Headers(init?.headers ?? (input instanceof Request ? input.headers : undefined));
    if (session.seen) headers.set(TOKEN_HEADER, session.seen);
    const response = await send(input, { ...init, headers });
    session.merge(response.headers.get(TOKEN_HEADER) ?? "");
    return response;
  });
}

/** The session of one request that a service handles. */
class ServedSession {
  readonly store: Store;
  readonly #cookieTokens?: string[]; // undefined without the option cookies
  readonly #secure: boolean;

  constructor(store: Store, header: (name: string) => string, tls: boolean, { cookies }: MiddlewareOptions) {
    if (cookies) this.#cookieTokens = tokensInCookies(header("cookie"));
    this.store = store.session([header(TOKEN_HEADER.toLowerCase()), ...(this.#cookieTokens ?? [])].join(","));
    const scheme = header("x-forwarded-proto");
    this.#secure = scheme ? /^https\s*(,|$)/i.test(scheme) : tls;
  }

  /** Adds the session to the headers of a response, and keeps the handler's own. */
  respond(headers: Pick<Headers, "get" | "set" | "append">): void {
    const { seen } = this.store;
    if (seen) headers.set(TOKEN_HEADER, seen);
    const varies = this.#cookieTokens ? [TOKEN_HEADER, "Cookie"] : [TOKEN_HEADER];
    headers.set("Vary", mergeVary(headers.get("Vary") ?? "", varies)); // a cached response is only for this session
    if (!this.#cookieTokens) return;
    for (const cookie of replaceCookies(seen ? seen.split(",") : [], this.#cookieTokens, this.#secure)) {
      headers.append("Set-Cookie", cookie);
    }
  }
}

/**
 * Adds field names to a Vary header. The result must be its only line, because some caches obey only the last. For the
 * same caches, "*" must stand alone.
 */
function mergeVary(own: string, added: string[]): string {
  const names = new Map<string, string>(); // by their spelling in lower case
  for (const field of [...own.split(","), ...added]) {
    const name = field.trim();
    if (name && !names.has(name.toLowerCase())) names.set(name.toLowerCase(), name);
  }
  return names.has("*") ? "*" : [...names.values()].join(", ");
}

/**
 * Wraps a handler of the Fetch API. Each request gets a session that continues the caller's. The response returns the
 * session to the caller, with all reads and writes before `handle` returned.
 */
export function sessionHandler(
  store: Store, handle: (request: Request, session: Store) => Response | Promise<Response>,
  options: MiddlewareOptions = {},
): (request: Request) => Promise<Response> {
  return async (request) => {
    const header = (name: string) => request.headers.get(name) ?? "";
    const session = new ServedSession(store, header, request.url.startsWith("https:"), options);
    const withSession = (original: Response) => {
      if (original.status < 200) return original; // an upgrade or a network error cannot be copied
      const response = new Response(original.body, original); // the original's headers may be immutable
      session.respond(response.headers);
      return response;
    };
    try {
      return withSession(await handle(request, session.store));
    } catch (thrown) {
      throw thrown instanceof Response ? withSession(thrown) : thrown; // some frameworks throw their redirects
    }
  };
}

/** The part of Node's `IncomingMessage` that `requestSession` uses. */
interface NodeRequest {
  headers: Record<string, string | string[] | undefined>;
  socket?: unknown;
}

/** The part of Node's `ServerResponse` that `requestSession` uses. */
interface NodeResponse {
  getHeader(name: string): unknown;
  setHeader(name: string, value: string | string[]): unknown;
  writeHead(...args: never[]): unknown;
}

/**
 * Returns a session that continues the caller's, for a request of `node:http` or Express. The response returns the
 * session to the caller, with all reads and writes before its header is written.
 */
export function requestSession(
  store: Store, request: NodeRequest, response: NodeResponse, options: MiddlewareOptions = {},
): Store {
  const header = (name: string) => [request.headers[name] ?? []].flat().join(name === "cookie" ? "; " : ",");
  const tls = Boolean((request.socket as { encrypted?: boolean } | undefined)?.encrypted);
  const session = new ServedSession(store, header, tls, options);
  const set = (name: string, value: string | string[]) => void response.setHeader(name, value);
  const linesOf = (name: string) => [response.getHeader(name) ?? []].flat() as string[];
  const get = (name: string) => linesOf(name).join(", ");
  const append = (name: string, value: string) => set(name, [...linesOf(name), value]);
  const writeHead = response.writeHead.bind(response) as (...args: unknown[]) => unknown;
  response.writeHead = (status: unknown, ...rest: unknown[]) => {
    // Node would let these headers replace the session's, and would keep only the last of those with the same name.
    const headers = rest.find((arg) => typeof arg === "object" && arg) ?? {};
    for (const [name, value] of groupHeaders(headers)) set(name, value);
    session.respond({ get, set, append });
    return writeHead(status, ...rest.filter((arg) => typeof arg === "string"));
  };
  return session.store;
}

type NodeHeader = [name: string, value: string | string[]];

/** Groups the headers of `writeHead` by name. They are an object, a list of pairs, or a list of names and values. */
function groupHeaders(headers: object): Iterable<NodeHeader> {
  let pairs: NodeHeader[];
  if (!Array.isArray(headers)) pairs = Object.entries(headers);
  else if (Array.isArray(headers[0])) pairs = headers;
  else pairs = headers.flatMap((name, i): NodeHeader[] => (i % 2 === 0 ? [[name, headers[i + 1]]] : []));
  const groups = new Map<string, NodeHeader>();
  for (const [name, value] of pairs) {
    const earlier = groups.get(name.toLowerCase());
    groups.set(name.toLowerCase(), earlier ? [earlier[0], [earlier[1], value].flat()] : [name, value]);
  }
  return groups.values();
}
