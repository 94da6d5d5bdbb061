package main

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program/found/foundtest"
)

func TestFound(t *testing.T) {
	foundtest.Check(t, foundtest.Finding{Text: "not linearizable", Plan: foundtest.Power(foundtest.Registers())})
}
