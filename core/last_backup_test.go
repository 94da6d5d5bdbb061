package core_test

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func (c *cluster) reportBackup(name string, entry view.Entry) core.RequestID {
	return c.do(name, core.Request{Op: wire.OpBackedUp, Value: view.AppendEntry(nil, entry)})
}

// TestLastBackup checks that the time reaches all members without a new epoch, even those that do not vote.
func TestLastBackup(t *testing.T) {
	c := newCountingCluster(t, 3, 6, 0)
	epoch := c.nodes["n1"].machine.Configuration().Epoch
	for _, step := range []struct {
		entry view.BackedUp
		want  hlc.Time
	}{
		{view.BackedUp{Time: 5}, 5},
		{view.BackedUp{Time: 900, Instead: 5}, 900},
		{view.BackedUp{Time: 5}, 900},             // a late copy
		{view.BackedUp{Time: 7, Instead: 900}, 7}, // the clocks were ahead
	} {
		c.wantResponse(c.reportBackup("n9", step.entry), wire.StatusAnswered, "")
		c.advance(time.Second)
		for name, n := range c.nodes {
			if got := n.machine.Configuration(); got.LastBackup != step.want || got.Epoch != epoch {
				t.Errorf("after %+v, %s has %d in epoch %d, want %d in epoch %d", step.entry, name, got.LastBackup, got.Epoch, step.want, epoch)
			}
		}
	}
	c.wantResponse(c.reportBackup("n1", view.Declare{ReplicaCount: 1}), wire.StatusInvalid, "")
}

func TestLastBackupWaitsForUpgrade(t *testing.T) {
	c := newReplacingCluster(t, 3, 0, func(config *core.Config) { config.MaxRelease = release.V060 })
	c.wantResponse(c.reportBackup("n1", view.BackedUp{Time: 5}), wire.StatusTooOld, "upgrade")
}
