// Random numbers that differ between processes that resume from one memory snapshot. The generators behind Math.random
// and, in Node.js, behind crypto have their state in memory, so all such processes would get the same numbers.

/** The part of `node:fs` that is used here. */
interface FileSystem {
  openSync(path: string, flags: string): number;
  readSync(file: number, buffer: Uint32Array): number;
}

/** The globals of runtimes other than browsers. */
interface Runtime {
  Deno?: unknown;
  process?: { platform?: string; getBuiltinModule?(name: string): unknown };
}

type Fill = (words: Uint32Array) => void;

let fill: Fill | undefined;

/** Returns `count` random words of 32 bits. `count` must be at least 2. */
export function randomWords(count: number): Uint32Array {
  const words = new Uint32Array(count);
  fill ??= openKernelSource() ?? fillFromMemory;
  fill(words);
  return words;
}

/** Returns a function that reads from the kernel's generator, if the runtime allows that. */
function openKernelSource(): Fill | undefined {
  const { Deno, process } = globalThis as Runtime;
  if (Deno || process?.platform === "win32") return undefined; // Deno would ask the user for permission
  try {
    const fs = process?.getBuiltinModule?.("node:fs") as FileSystem | undefined; // an import would break bundlers
    if (!fs) return undefined;
    const file = fs.openSync("/dev/urandom", "r");
    return (words) => void fs.readSync(file, words);
  } catch {
    return undefined;
  }
}

/** Uses the runtime's generator, and mixes in the clocks, which are all that distinguishes copies of the process. */
function fillFromMemory(words: Uint32Array): void {
  words.set(words.map(() => Math.random() * 2 ** 32)); // Node 18 has no global crypto
  globalThis.crypto?.getRandomValues(words);
  const clocks = [Date.now(), performance.now() * 1e6]; // in milliseconds and nanoseconds
  words.set(words.map((word, i) => word ^ (clocks[i] ?? 0)));
}
