import { bytesOf } from "./escape.js";

const SLOT_BITS = 10n;
const P1 = 0x9e3779b185ebca87n;
const P2 = 0xc2b2ae3d27d4eb4fn;
const P3 = 0x165667b19e3779f9n;
const P4 = 0x85ebca77c2b2ae63n;
const P5 = 0x27d4eb2f165667c5n;
const STRIPE = 32; // bytes: one word for each lane
const LANES = [[P1 + P2, 1n], [P2, 7n], [0n, 12n], [-P1, 18n]] as const; // the initial value and the final rotation

/** Returns the slot of a key, which is the 10 highest bits of its XXH64 hash with seed 0. */
export function slotOf(key: string): number {
  const bytes = bytesOf(key);
  const size = bytes.length;
  const data = new DataView(new ArrayBuffer(size));
  for (let i = 0; i < size; i++) data.setUint8(i, bytes.charCodeAt(i));
  let at = size - (size % STRIPE);
  let state = (at > 0 ? hashStripes(data, at) : P5) + BigInt(size);
  for (; at + 8 <= size; at += 8) state = rotate(state ^ mix(0n, data.getBigUint64(at, true)), 27n) * P1 + P4;
  for (; at + 4 <= size; at += 4) state = rotate(state ^ (BigInt(data.getUint32(at, true)) * P1), 23n) * P2 + P3;
  for (; at < size; at++) state = rotate(state ^ (BigInt(data.getUint8(at)) * P5), 11n) * P1;
  state = wrap(state);
  state = wrap((state ^ (state >> 33n)) * P2);
  state = wrap((state ^ (state >> 29n)) * P3);
  return Number(state >> (64n - SLOT_BITS)); // the last step of XXH64 changes only the low bits
}

function hashStripes(data: DataView, end: number): bigint {
  let sum = 0n;
  const lanes = LANES.map(([initial, rotation], i) => {
    let lane: bigint = initial;
    for (let at = 8 * i; at < end; at += STRIPE) lane = mix(lane, data.getBigUint64(at, true));
    sum += rotate(lane, rotation);
    return lane;
  });
  return lanes.reduce((state, lane) => (state ^ mix(0n, lane)) * P1 + P4, sum);
}

const wrap = (value: bigint) => BigInt.asUintN(64, value);

const mix = (lane: bigint, word: bigint) => rotate(lane + word * P2, 31n) * P1;

/** Rotates the low 64 bits of `value` to the left. Higher bits are dropped here, so callers need not wrap. */
function rotate(value: bigint, bits: bigint): bigint {
  const low = wrap(value);
  return wrap(low << bits) | (low >> (64n - bits));
}
