//go:build cgo

package main

// pebbleUsesGoHeap is whether the garbage collector knows about Pebble's memtables and block cache.
const pebbleUsesGoHeap = false
