//go:build race || wasm

package checker

// slow is true if the tests run under WebAssembly or the race detector.
const slow = true
