package noderules

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// PeerClock records whether a peer has sent its clock to a process.
type PeerClock struct{ Received bool }

var _ = define(harness.ExpiryRules, harness.Rule{
	Name: "write.waits_for_the_time", Spec: 17, At: harness.AtNewWrite,
	Description: "A node that has just started or joined makes no write until another member has confirmed its " +
		"clock, or half a heartbeat interval has passed.",
	Updates: harness.StateUpdates{harness.AtReceiveWork: func(r *harness.Run, o *harness.Observation) {
		if _, ok := harness.ReceivedBody[*wire.Notice](r); ok {
			harness.ProcessState[PeerClock](o.Server).Received = true
		}
	}},
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		if harness.ProcessState[PeerClock](s).Received || s.Adopted == nil ||
			s.Elapsed(s.Times.Entered) >= netsim.Time(s.Settings.HeartbeatInterval)/2 {
			return nil
		}
		for i := range s.Adopted.Members {
			if life := s.Adopted.Members[i].Life; life != 0 && life != s.Life && s.Machine.IsMemberUp(i) {
				return fmt.Errorf("%s made a write before any member had confirmed its clock, although %s is up", r.Names[s.Index], s.Adopted.Members[i].Address)
			}
		}
		return nil
	},
})

var _ = define(harness.ExpiryRules, harness.Rule{
	Name: "read.waits_for_the_time", Spec: 17, At: harness.AtReply,
	Description: "A node that has just started returns no value of its own that has expired by its clock, until " +
		"another member has sent its clock, or the wait for the members' clocks has timed out.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s, response := o.Server, o.Response
		if response.Status != wire.StatusFound || response.Expires == 0 || harness.ProcessState[PeerClock](s).Received {
			return nil
		}
		_, isRelayed := harness.ReceivedBody[*wire.Reply](r)
		hasTimedOut := s.Elapsed(s.Times.Entered) >= netsim.Time(s.Settings.SuspectAfter)
		if late := s.Input.Wall - response.Expires.Millis(); late > 0 && !isRelayed && !hasTimedOut {
			return fmt.Errorf("%s responded to %s with a value that expired %d ms ago, before any member had sent its clock",
				r.Names[s.Index], r.NameOf(o.Call), late)
		}
		return nil
	},
})

var _ = define(harness.ExpiryRules, harness.Rule{
	Name: "copy.begins_at_the_watermark", Spec: 18, Scenario: "collecting", At: harness.AtSendTransfer,
	Description: "Before a state transfer begins, the receiver knows the watermark up to which the source has " +
		"collected tombstones.",
	Only: func(s *harness.Cluster) bool { return !s.Core.KeepTombstones },
	Check: func(r *harness.Run, o *harness.Observation) error {
		pull, ok := harness.ReceivedBody[*wire.Pull](r)
		if !ok {
			return nil
		}
		from, own := r.Servers[r.Known.ServerOf(r.Received.From)], o.Server.Machine.TombstoneWatermark()
		if pull.Cursor != 0 || pull.Boot != 0 || from == nil || from.Life != r.Received.From || o.Server.Adopted == nil ||
			pull.Full && from.Machine.TombstoneWatermark().Clock >= own.Clock || !pull.Full && !requestsCollectedWrites(o.Server.Adopted, pull, own.Vector) {
			return nil
		}
		if pull.Full && pull.Watermark >= own.Clock && r.Impact.DiskLied && r.ExemptAt(harness.DiskHasLied, 0, netsim.Nodes(from.ID())) {
			return nil // an earlier process knew the watermark and sent the pull; this one drops the response
		}
		for send := range harness.SentBodies[*wire.State](r) {
			if send.Message.To == from.Life {
				return fmt.Errorf("%s receives a state transfer from %s without knowing that the source has collected tombstones up to %s",
					r.Names[from.Index], r.Names[o.Server.Index], own.Clock)
			}
		}
		return nil
	},
})

// requestsCollectedWrites reports whether a pull requests writes below the watermark. All members had reported having
// those writes, so their tombstones may have been collected.
func requestsCollectedWrites(c *view.Configuration, pull *wire.Pull, vector causal.Vector) bool {
	return slices.ContainsFunc(vector, func(dot causal.Dot) bool {
		a := c.Assignment(dot.Replica)
		return a != nil && !a.Fixed && a.Slots.Intersects(&pull.Slots) && !pull.Have.Covers(dot)
	})
}
