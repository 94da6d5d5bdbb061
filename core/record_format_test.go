package core_test

import (
	"slices"
	"testing"
	"time"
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

// Releases before 0.8.0 must reject the records.
func TestFormatOfNewCluster(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	for _, name := range c.names {
		if got := c.nodes[name].format(); got != 9 {
			t.Errorf("the records of %s have format %d, want 9", name, got)
		}
	}
}
