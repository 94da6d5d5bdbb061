import { CLUSTER_PREFIX_LEN, prune, Token } from "./token.js";

const isToken = (text: string) => text.length > CLUSTER_PREFIX_LEN && /^[\w-]+$/.test(text);

/**
 * A set of tokens that together cover everything a caller has read and written. The token of a response
 * replaces those of its request. Concurrent responses each add one, and `prune` removes those that
 * become redundant.
 */
export class Session {
  /** The number of calls in flight. */
  calls = 0;
  #tokens: Token[] = [];

  tokens(clusterPrefix = ""): Token[] {
    return this.#tokens.filter(({ text }) => text.startsWith(clusterPrefix));
  }

  texts(clusterPrefix = ""): string[] {
    return this.tokens(clusterPrefix).map(({ text }) => text);
  }

  /** Adds a comma-separated list of tokens. Text that cannot be a token is skipped. */
  merge(seen: string): void {
    const texts = seen.split(/[,\s]+/).filter(isToken);
    this.#update(new Set(), texts.map((text) => new Token(text, true)));
  }

  /** Adds tokens that a node returned, and removes the tokens that they cover. */
  replace(covered: string[], ...texts: string[]): void {
    if (!texts.every(isToken)) return;
    this.#update(new Set([...covered, ...texts]), texts.map((text) => new Token(text, false)));
  }

  /** Removes tokens that the cluster has rejected, and restores those that they displaced. */
  reject(tokens: Token[]): void {
    const gone = new Set(tokens.map(({ text }) => text));
    this.#update(gone, tokens.flatMap(({ displaced }) => displaced).filter(({ text }) => !gone.has(text)));
  }

  #update(gone: Set<string>, added: Token[]): void {
    const distinct = new Map(this.#tokens.filter(({ text }) => !gone.has(text)).map((token) => [token.text, token]));
    for (const token of added) {
      const known = distinct.get(token.text);
      if (!known) distinct.set(token.text, token);
      else if (known !== token && known.imported) for (const other of token.displaced) known.displaced.push(other);
    }
    this.#tokens = prune([...distinct.values()]);
  }
}
