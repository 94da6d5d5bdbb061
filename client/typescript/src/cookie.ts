// The cookies are those of the Go client and of the nodes (internal/base/cookie). A cookie is named after its token, so
// concurrent responses cannot overwrite each other's. A response deletes the cookies that its own tokens supersede.

const NAME_PREFIX = "sequitur-";
const NAME_SUFFIX_LEN = 11; // the end of a token encodes its MAC, so it differs between tokens
const MAX_VALUE = 4000; // browsers keep 4,096 bytes of a cookie; a longer token continues in further ones
const MAX_DELETED = 32; // per response; nginx rejects a response with more than 4 KiB of headers

const nameOf = (token: string) => NAME_PREFIX + token.slice(-NAME_SUFFIX_LEN);

/** Returns the tokens in a Cookie header. Other cookies and damaged ones are ignored. */
export function tokensInCookies(header: string): string[] {
  const cookies = new Map<string, string>();
  for (const [, name = "", value = ""] of header.matchAll(/(?:^|;)\s*(sequitur-[\w.-]+)=([\w-]+)/g)) {
    cookies.set(name, value);
  }
  return [...cookies].flatMap(([name, first]) => {
    let token = first;
    for (let part = 1; token.length === part * MAX_VALUE; part++) token += cookies.get(`${name}.${part}`) ?? "";
    return name === nameOf(token) ? [token] : [];
  });
}

/** Returns the Set-Cookie headers that store `tokens`, and delete the `received` tokens, which they must cover. */
export function replaceCookies(tokens: string[], received: string[], secure: boolean): string[] {
  const attributes = "; Path=/; HttpOnly; SameSite=Lax" + (secure ? "; Secure" : "");
  const added = tokens.filter((token) => !received.includes(token));
  const covered = received.filter((token) => !tokens.includes(token));
  const first = Math.floor(Math.random() * covered.length); // so that concurrent responses delete different ones
  const deleted = [...covered.slice(first), ...covered.slice(0, first)].slice(0, MAX_DELETED);
  return [
    ...added.flatMap(cookiesOf).map(([name, value]) => `${name}=${value}${attributes}`),
    ...deleted.flatMap(cookiesOf).map(([name]) => `${name}=; Path=/; Max-Age=0`),
  ];
}

function cookiesOf(token: string): [name: string, value: string][] {
  return Array.from({ length: Math.ceil(token.length / MAX_VALUE) }, (_, part) => [
    nameOf(token) + (part > 0 ? `.${part}` : ""), token.slice(part * MAX_VALUE, (part + 1) * MAX_VALUE),
  ]);
}
