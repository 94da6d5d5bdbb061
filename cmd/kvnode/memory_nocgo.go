//go:build !cgo

package main

const pebbleUsesGoHeap = true
