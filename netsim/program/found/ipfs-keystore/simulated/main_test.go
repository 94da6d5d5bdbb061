package main

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program/found/foundtest"
)

func TestFound(t *testing.T) {
	foundtest.Check(t, foundtest.Finding{Text: "cannot be read", Plan: foundtest.Later})
}
