package main

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program/found/foundtest"
)

func TestFound(t *testing.T) {
	foundtest.Check(t, foundtest.Finding{Text: "invalid account key found in cache", Plan: foundtest.Later})
}
