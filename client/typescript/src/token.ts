/** The number of leading characters that all tokens of one cluster share. */
export const CLUSTER_PREFIX_LEN = 12;

const HEADER = 9; // bytes before the numbers of a token
const MAC = 8; // bytes after them

export class Token {
  #components?: Map<string, bigint>;

  /** An imported token did not come from a node, so it may be corrupt. */
  constructor(readonly text: string, readonly imported: boolean) {}

  get clusterPrefix(): string {
    return this.text.slice(0, CLUSTER_PREFIX_LEN);
  }

  /** The numbers in the token, by cluster and id. Nodes merge tokens by taking each maximum. */
  get components(): Map<string, bigint> {
    return (this.#components ??= new Map(decode(this.text).map(([id, value]) => [this.clusterPrefix + id, value])));
  }
}

function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (c) => c.charCodeAt(0));
}

/** Returns the cluster id in a token of format 1 (SPEC §6), and "" for any other text. */
export function clusterOfToken(text: string): string {
  const prefix = text.slice(0, CLUSTER_PREFIX_LEN);
  if (prefix.length < CLUSTER_PREFIX_LEN || /[^\w-]/.test(prefix)) return "";
  const [format, ...id] = bytesOf(prefix);
  return format === 1 ? id.map((byte) => byte.toString(16).padStart(2, "0")).join("") : "";
}

/** Returns the components of a token in format 1 (SPEC §6), and none for any other text. */
function decode(text: string): [id: string, value: bigint][] {
  if (text.length % 4 === 1) return [];
  const raw = bytesOf(text);
  const numbers: bigint[] = []; // a clock exceeds 2⁵³
  let number = 0n;
  let shift = 0n;
  for (const byte of raw.subarray(HEADER, -MAC)) {
    number |= BigInt(byte & 0x7f) << shift;
    shift += 7n;
    if (byte < 0x80) {
      numbers.push(number);
      number = shift = 0n;
    } else if (shift >= 64n) {
      return [];
    }
  }
  const [epoch = 0n, clock = 0n, count = -1n, ...dots] = numbers;
  if (raw[0] !== 1 || shift > 0n || BigInt(dots.length) !== 2n * count) return [];
  const components: [string, bigint][] = [["epoch", epoch], ["clock", clock]];
  let replica = 0n;
  for (const [i, value] of dots.entries()) {
    if (i % 2 === 0) replica += value;
    else components.push([String(replica), value]);
  }
  return components;
}

/**
 * Removes every token that the remaining tokens of its cluster cover together. Each remaining token is
 * the only one with the maximum of some component, so at most one per replica remains, plus two.
 * Tokens that cannot be decoded always remain.
 */
export function prune(tokens: Token[]): Token[] {
  if (tokens.length < 2) return tokens;
  const maxima = new Map<string, { value: bigint; holders: number }>();
  for (const token of tokens) {
    for (const [key, value] of token.components) {
      const maximum = maxima.get(key);
      if (!maximum || value > maximum.value) maxima.set(key, { value, holders: 1 });
      else if (value === maximum.value) maximum.holders++;
    }
  }
  const kept: Token[] = [];
  for (const token of tokens) {
    const held = [...token.components].flatMap(([key, value]) => {
      const maximum = maxima.get(key);
      return maximum?.value === value ? [maximum] : [];
    });
    if (token.components.size > 0 && held.every(({ holders }) => holders > 1)) {
      for (const maximum of held) maximum.holders--;
    } else {
      kept.push(token);
    }
  }
  return kept;
}
