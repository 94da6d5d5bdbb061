package netsim

import (
	"slices"
	"testing"
)

// TestChanceFaults checks that a node is told of a file or connection fault only if it is the target, and only of that
// kind.
func TestChanceFaults(t *testing.T) {
	var got [3][3]bool
	act(t, func(c *Config[string]) {
		c.Schedule = Schedule{
			{Kind: FailSync, Nodes: Nodes(0), For: 2 * Second, Chance: Ratio{1, 1}},
			{Kind: Break, Nodes: Nodes(1), For: 2 * Second, Chance: Ratio{1, 1}},
		}
	}, func(b Boot[string]) *actor {
		return &actor{
			start: func(_ Clock, out *Outbox[string]) { out.WakeAt(Second) },
			wake: func(_ Clock, out *Outbox[string]) {
				got[b.ID] = [3]bool{out.DiskFails(FailSync), out.BreaksConnection(), out.DiskFails(FlipBit)}
			},
		}
	})
	if want := [3][3]bool{{true, false, false}, {false, true, false}}; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestReportActivity checks that an activity is observed, and leaves the digest unchanged.
func TestReportActivity(t *testing.T) {
	boot := func(b Boot[string]) *actor {
		return &actor{start: func(_ Clock, out *Outbox[string]) {
			if b.ID == 1 && out.TracingEnabled() {
				out.ReportActivity("compacts")
			}
		}}
	}
	var seen []string
	observed := act(t, func(c *Config[string]) {
		c.Observe = func(o Observation) { seen = append(seen, o.Kind.String()+" "+o.Text()) }
	}, boot)
	if plain := act(t, defaultConfig, boot); !slices.Contains(seen, "told compacts") || plain.Digest() != observed.Digest() {
		t.Errorf("the observations are %q, and the digests %x and %x", seen, plain.Digest(), observed.Digest())
	}
}
