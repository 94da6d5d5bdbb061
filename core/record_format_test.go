package core_test

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestFormats checks that a node persists the lowest format number that its records need. An older release then
// rejects records that it would misread, and reads all others.
func TestFormats(t *testing.T) {
	put := core.Request{Op: wire.OpPut, Key: "x", Value: []byte("1")}
	expires, created := put, put
	expires.TTL = 60
	created.If = core.Condition{Asked: true, Not: true}
	for name, test := range map[string]struct {
		keeps    bool
		requests []core.Request
		format   byte
	}{
		"plain":       {true, []core.Request{put, {Op: wire.OpDelete, Key: "x"}}, 1},
		"collected":   {false, []core.Request{put, {Op: wire.OpDelete, Key: "x"}}, 2},
		"expires":     {true, []core.Request{expires}, 3},
		"conditional": {true, []core.Request{created, expires}, 4},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3, 1, func(config *core.Config) { config.KeepTombstones = test.keeps })
			c.advance(3 * time.Second)
			for _, r := range test.requests {
				c.do("n1", r)
				c.advance(5 * time.Second)
			}
			for _, name := range c.names {
				format := byte(0)
				for _, unit := range c.nodes[name].log {
					for _, record := range unit {
						if string(record.Key) == "a" {
							format = record.Value[0]
						}
					}
				}
				if format != test.format {
					t.Errorf("the records of %s have format %d, want %d", name, format, test.format)
				}
			}
		})
	}
}
