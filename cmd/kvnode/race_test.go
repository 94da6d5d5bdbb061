//go:build race

package main

// When the tests run with the race detector, build kvnode with it too.
func init() { buildFlags = append(buildFlags, "-race") }
