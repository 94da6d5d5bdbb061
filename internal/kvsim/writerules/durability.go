package writerules

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "order.answer_waits_for_what_it_tells", Spec: 3, At: harness.AtReply,
	Description: "A response waits until its version and its configuration are durable. This is checked on the " +
		"records of each step, so it needs no crash.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s, response := o.Server, o.Response
		request := o.Call.Request
		if err := checkWaitsForConfiguration(s, response.After, 0); err != nil {
			return err
		}
		if own := !o.Call.Forwarded; own && request.Op == wire.OpKeyCount && response.Status == wire.StatusAnswered {
			return checkWaitsForEarlierRecords(s, response.After, "its key count")
		}
		own := r.Known.Replica(response.Dot.Replica)
		confirmed := request.Copies != core.CopiesOne && own != nil && own.Life != s.Life // the owner responded in an earlier step
		if response.Dot == (causal.Dot{}) || isRelayingReplyAbout(r, response.Dot) || o.Call.TombstoneDropped || confirmed ||
			request.Op == wire.OpChange && r.Known.Replied[response.Dot] { // a coordinator may respond in a later step
			return nil
		}
		return checkWaitsForVersion(s, r, response.After, response.Dot)
	},
})

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "order.message_waits_for_what_it_tells", Spec: 3, Scenario: "membership", At: harness.AtSend,
	Description: "A message waits until all state that it reveals about its sender is durable.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		for i := range r.Output.Sends {
			send := &r.Output.Sends[i]
			if i > 0 && differOnlyInReceiver(&r.Output.Sends[i-1], send) {
				continue
			}
			if err := checkMessageWaitsForSync(o.Server, r, send.After, send.Message); err != nil {
				return fmt.Errorf("%s sends a message of type %s to %s too early: %w", r.Names[o.Server.Index], reflect.TypeOf(send.Message.Body).Elem().Name(), send.To, err)
			}
		}
		return nil
	},
})

// differOnlyInReceiver reports whether two messages are equal except for their receivers. It returns false for replies,
// whose check depends on the receiver.
func differOnlyInReceiver(a, b *core.OutgoingMessage) bool {
	redirected := *a.Message
	redirected.To = b.Message.To
	_, isReply := b.Message.Body.(*wire.Reply)
	return redirected == *b.Message && a.After == b.After && !isReply
}

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "memory.short_makes_no_values", Spec: 3, At: harness.AtNewWrite | harness.AtImport,
	Description: "A node that is low on memory or disk space writes no value for a client.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		known := harness.RunState[knownContent](r)
		defer known.addWrite(o)
		if o.Server.Input.Memory == core.MemoryFree && o.Server.Input.Disk == core.DiskFree || o.NewWrite.Deleted || isPartOfLargerWrite(o) { // it must still finish transactions
			return nil
		}
		if v := o.Accepted.Made; v != nil && (v.TTL != 0 || isSet(o.NewWrite.Value)) && known.has(v.Key, o.NewWrite.Value) {
			return nil // it may be a renewal, a touch or a removal from a set
		}
		if c := o.NewWrite.Call; c != nil && c.Request.TTL != 0 && slices.Equal(c.Request.If.Tags, []wire.Tag{wire.TagOf(c.Request.Value)}) && !c.Request.If.Not {
			return nil // the renewal of a lease replaces a value with itself
		}
		return fmt.Errorf("%s is low on space but wrote a value of %s", r.Names[o.Server.Index], o.NewWrite.Key)
	},
})

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "loss.has_a_cause", Spec: 13, Scenario: "membership", At: harness.AtSettled, Severity: harness.SeverityGuard, NeedsHonestDisk: true,
	Description: "The cluster gives up a write that a client has seen only if faults or removals have destroyed every durable copy of it.",
	Check: func(r *harness.Run, _ *harness.Observation) error {
		for dot, w := range r.Known.AllWrites {
			if w.Told && r.Known.IsWriteLost(dot) && (!w.WasDestroyed || !r.MayHaveLostWrites()) {
				return fmt.Errorf("the cluster has given up the write %s of %s, although no fault or removal destroyed all its copies", dot, w.Key)
			}
		}
		return nil
	},
})
