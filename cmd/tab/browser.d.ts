// Browser APIs that the pages use and TypeScript 4.8 does not declare.

declare class CompressionStream extends TransformStream { constructor(format: string); }
declare class DecompressionStream extends TransformStream { constructor(format: string); }

interface Array<T> { findLast(holds: (value: T) => unknown): T | undefined; }

// The compiled simulator, which cmd/tab writes to module.js.
declare const labModule: { program: string, glue: string };
