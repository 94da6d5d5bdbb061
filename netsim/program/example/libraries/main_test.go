package main

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/programtest"
)

// TestLibraries checks that libraries without WebAssembly support work in the simulator.
func TestLibraries(t *testing.T) {
	libraries := programtest.Build(t, ".")
	for _, name := range []string{"pebble", "moss", "fiber", "raft-boltdb", "raft-wal"} {
		t.Run(name, func(t *testing.T) {
			one := libraries.With(name)
			var node *program.Node
			world, err := netsim.New(netsim.Config[program.Message]{
				Seed: 1, Names: []string{"one"}, End: 5 * netsim.Second,
				Boot:   func(b netsim.Boot[program.Message]) netsim.Node[program.Message] { node = one.Boot(b); return node },
				Encode: func(buf []byte, m program.Message) []byte { return append(buf, m.String()...) },
			})
			if err != nil {
				t.Fatal(err)
			}
			defer world.Close()
			if err := world.Run(); err != nil || !slices.Contains(node.Output(), "value <nil>") {
				t.Errorf("%v: %q", err, node.Output())
			}
		})
	}
}
