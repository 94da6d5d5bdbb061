import { TOKEN_HEADER } from "./compact.js";
import type { Store } from "./store.js";

/** Returns a `fetch` that sends a session to another service, and merges the response's session into it. */
export function sessionFetch(session: Store, send: typeof fetch = fetch): typeof fetch {
  return async (input, init) => {
    const headers = new Headers(init?.headers ?? (input instanceof Request ? input.headers : undefined));
    if (session.seen) headers.set(TOKEN_HEADER, session.seen);
    const response = await send(input, { ...init, headers });
    session.merge(response.headers.get(TOKEN_HEADER) ?? "");
    return response;
  };
}

/**
 * Wraps a handler of the Fetch API. Each request gets a session that continues the caller's. The response returns the
 * session to the caller, with all reads and writes before `handle` returned.
 */
export function sessionHandler(
  store: Store, handle: (request: Request, session: Store) => Response | Promise<Response>,
): (request: Request) => Promise<Response> {
  return async (request) => {
    const session = store.session(request.headers.get(TOKEN_HEADER) ?? "");
    const original = await handle(request, session);
    const response = new Response(original.body, original); // the original's headers may be immutable
    if (session.seen) response.headers.set(TOKEN_HEADER, session.seen);
    response.headers.append("Vary", TOKEN_HEADER); // a cached response is valid only for this session state
    return response;
  };
}

/** The part of Node's `ServerResponse` that `requestSession` uses. */
interface NodeResponse {
  getHeader(name: string): unknown;
  setHeader(name: string, value: string): unknown;
  writeHead(...args: never[]): unknown;
}

/**
 * Returns a session that continues the caller's, for a request of `node:http` or Express. The response returns the
 * session to the caller, with all reads and writes before its header is written.
 */
export function requestSession(
  store: Store, request: { headers: Record<string, string | string[] | undefined> }, response: NodeResponse,
): Store {
  const session = store.session(String(request.headers[TOKEN_HEADER.toLowerCase()] ?? ""));
  const writeHead = response.writeHead.bind(response);
  response.writeHead = (...args) => {
    if (session.seen) response.setHeader(TOKEN_HEADER, session.seen);
    response.setHeader("Vary", [response.getHeader("Vary") ?? [], TOKEN_HEADER].flat().join(", "));
    return writeHead(...args);
  };
  return session;
}
