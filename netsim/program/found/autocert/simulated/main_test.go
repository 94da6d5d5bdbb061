package main

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program/found/foundtest"
)

func TestFound(t *testing.T) {
	foundtest.Check(t, foundtest.Finding{Module: "golang.org/x/crypto", Text: "invalid account key found in cache", Plan: foundtest.Later})
}
