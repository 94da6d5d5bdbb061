//go:build race || wasm

package invariants

// slow is true under WebAssembly and the race detector.
const slow = true
