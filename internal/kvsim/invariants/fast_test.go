//go:build !race && !wasm

package invariants

const slow = false
