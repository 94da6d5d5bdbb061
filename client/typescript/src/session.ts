import { CLUSTER_PREFIX_LEN, prune, Token } from "./token.js";

export const MAX_DISPLACED = 64; // tokens per cluster

const isToken = (text: string) => text.length > CLUSTER_PREFIX_LEN && /^[\w-]+$/.test(text);

/**
 * A set of tokens that together cover everything a caller has read and written. The token of a response
 * replaces those of its request. Concurrent responses each add one, and `prune` removes those that
 * become redundant.
 */
export class Session {
  /** The number of calls in flight or queued. */
  calls = 0;
  /** Its calls renew a lease, and do not count toward the limit of calls in flight. */
  skipsQueue = false;
  /** The latest tokens that were pruned in favor of imported ones, by cluster prefix. */
  displaced: ReadonlyMap<string, Token[]> = new Map();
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
    this.#update(new Set(tokens.map(({ text }) => text)), [], true);
  }

  #update(gone: Set<string>, added: Token[], restore = false): void {
    const displaced = [...this.displaced.values()].flat().filter(({ text }) => !gone.has(text));
    const distinct = new Map(this.#tokens.filter(({ text }) => !gone.has(text)).map((token) => [token.text, token]));
    for (const token of restore ? [...displaced, ...added] : added) {
      if (!distinct.has(token.text)) distinct.set(token.text, token);
    }
    this.#tokens = prune([...distinct.values()]);
    const dropped = new Map([...displaced, ...distinct.values()].map((token) => [token.text, token]));
    for (const { text } of this.#tokens) dropped.delete(text);
    const unverified = this.#tokens.filter(({ imported, components }) => imported && components.size > 0);
    this.displaced = new Map([...new Set(unverified.map((token) => token.clusterPrefix))].map((prefix) => [
      prefix, [...dropped.values()].filter((token) => token.clusterPrefix === prefix).slice(-MAX_DISPLACED),
    ]));
  }
}
