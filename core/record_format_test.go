package core_test

import (
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// format returns the format number of a node's records.
func (n *node) format() (format byte) {
	for _, record := range slices.Concat(n.log...) {
		if string(record.Key) == "a" {
			format = record.Value[0]
		}
	}
	return format
}

// A new cluster uses all formats from the start, so earlier releases must reject its records.
func TestFormatOfNewCluster(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	for _, name := range c.names {
		if got := c.nodes[name].format(); got != 8 {
			t.Errorf("the records of %s have format %d, want 8", name, got)
		}
	}
}

// A node of a cluster of release 0.5.0 can be rolled back until all members are upgraded.
func TestFormatOfPreviousRelease(t *testing.T) {
	c := newClusterOfRelease(t, release.V050)
	c.wantReplayed(increment([]string{"n"}, "id", "ada"), false)
	for _, want := range []byte{6, 8} {
		for _, name := range c.names {
			if got := c.nodes[name].format(); got != want {
				t.Errorf("the records of %s have format %d, want %d", name, got, want)
			}
		}
		clear(c.cut)
		c.advance(5 * time.Second)
	}
}

// Until its cluster is upgraded, a node persists the lowest format number that its records need, so that it can still
// be rolled back.
func TestFormatsBeforeUpgrade(t *testing.T) {
	c := newOldCluster(t)
	for _, name := range c.names {
		c.crash(name)
		for _, record := range slices.Concat(c.nodes[name].log...) {
			if string(record.Key) == "a" {
				record.Value[0] = 1 // as release 0.4.0 would have left it
			}
		}
		c.restart(name)
	}
	want := func(format byte) {
		t.Helper()
		c.advance(5 * time.Second)
		for _, name := range c.names {
			if got := c.nodes[name].format(); got != format {
				t.Errorf("the records of %s have format %d, want %d", name, got, format)
			}
		}
	}
	c.put("n1", "x", "1", "")
	want(1)
	c.do("n1", core.Request{Op: wire.OpDelete, Key: "x"})
	want(2)
	c.do("n1", core.Request{Op: wire.OpPut, Key: "x", Value: []byte("1"), TTL: 60})
	want(3)
	add := wire.Write{Changes: []wire.Change{{Key: "n", Action: wire.Add, Amount: 1}}}
	c.do("n1", core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &add)})
	want(5)
	clear(c.cut)
	want(8)
}
