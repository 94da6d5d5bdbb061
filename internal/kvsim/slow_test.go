//go:build race || wasm

package kvsim

// slow is true under WebAssembly and the race detector.
const slow = true
