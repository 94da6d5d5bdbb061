package noderules

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = define(harness.RequestsRules, harness.Rule{
	Name: "reply.answers_an_open_request", Spec: 30, At: harness.AtReply, Severity: harness.SeverityGuard,
	Description: "Each request gets at most one response, from the node that received it.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		f := r.CallOf(o.Response.ID)
		if f == nil {
			return fmt.Errorf("%s responded to request number %d, which no client sent", r.Names[o.Server.Index], o.Response.ID)
		}
		if !f.Delivered || f.Server != o.Server.Index || f.Replies != 0 {
			return fmt.Errorf("%s responded to %s, which is not pending at that node", r.Names[o.Server.Index], r.NameOf(f))
		}
		return nil
	},
})

var _ = define(harness.RequestsRules, harness.Rule{
	Name: "answer.needs_nobody_else", Spec: 2, At: harness.AtWait,
	Description: "An owner responds immediately if it has all writes on which the request depends. A write may wait " +
		"after a restart or a pause, or while the disk is full. A step that has resumed its share of the waiting " +
		"requests may leave the others to the next step, for which it must set its timer to the present. " +
		"A read of a cold value may wait for the node's disk, or for a sibling if the disk has failed to deliver it. " +
		"After a start, a request other than a PUT may wait for the members' clocks if its key has expired by the node's own.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s, request, need := o.Server, o.Call.Request, &o.Call.Need
		if request.Op == wire.OpGet && awaitsValue(s, o.Call) || awaitsClocks(s, o.Call) {
			return nil
		}
		c, slot := s.Machine.Configuration(), shard.SlotOf(request.Key)
		justResumed := s.Waits.Awake != 0 && s.Waits.Now < s.Waits.Awake+s.Settings.HeartbeatInterval/4
		full := c != nil && s.Machine.IsMemberDiskFull(c.MemberOf(s.Life)) // also true if the disk hangs
		full = full || forwardsForLowDisk(s, request)
		writes := request.Op.Writes() && (full || justResumed || s.Waits.Now < s.Waits.First+s.Settings.HeartbeatInterval)
		mayMeetIntent := r.Known.Posted[request.Key] && (request.Op != wire.OpGet || len(need.Vector) > 0)
		mayBeGuarded := r.Known.Conditional[request.Key] && request.Op.Writes()
		if c == nil || s.Stopping.Asked || !request.Op.AppliesToKey() || mayMeetIntent || mayBeGuarded ||
			request.If.Asked || request.Quorum || request.Copies != core.CopiesOne || writes || need.Epoch > c.Epoch {
			return nil
		}
		if s.Waits.Wake <= s.Waits.Now && s.Machine.IsRequestQueued(o.Call.ID) {
			return nil
		}
		if _, lacks := c.Missing(slot, s.Machine.Applied().At(slot), need.Vector); !lacks && harness.HoldsSlotAtStage(c, s.Life, slot, view.Serving) {
			return fmt.Errorf("%s delays %s, although it owns %s and has all writes on which the request depends", r.Names[s.Index], r.NameOf(o.Call), request.Key)
		}
		return nil
	},
})

// expiredRequests holds the requests whose key had expired by the clock of a process while they were waiting there.
type expiredRequests map[*harness.Call]bool

// awaitsClocks reports whether a request may be waiting for the members' clocks. The node notices the timeout of that
// wait at its next heartbeat (§17).
func awaitsClocks(s *harness.Server, c *harness.Call) bool {
	began := max(s.Waits.First, s.Waits.Awake)
	hasTimedOut := s.Waits.Now > began+s.Settings.SuspectAfter+s.Settings.HeartbeatInterval
	if c.Request.Op == wire.OpPut || hasTimedOut || s.Run.IsReady(s) {
		return false
	}
	expired := harness.ProcessState[expiredRequests](s)
	if v := s.Machine.Lookup(c.Request.Key); v != nil && v.ExpiredBy(hlc.At(s.Input.Wall)) {
		harness.SetMapEntry(expired, c, true)
	}
	return (*expired)[c]
}

// forwardsForLowDisk reports whether an owner may leave a write to another one, because its disk is low on space. It
// must delete a key itself, unless it may have dropped the value (§3).
func forwardsForLowDisk(s *harness.Server, request *shell.Request) bool {
	if request.Op != wire.OpDelete || s.Input.Disk == core.DiskFree {
		return s.Input.Disk != core.DiskFree
	}
	v := s.Machine.Lookup(request.Key)
	return s.Input.Disk == core.DiskScarce && (v == nil || v.Deleted)
}

// pageRounds is the number of rounds of queries for changes after which a page gives up (§21).
const pageRounds = 16

// timeForQueries returns the time that a page may spend on the given number of completed queries for changes, and on the
// next one. However many parts its rounds have, it gets no more than one timeout for each round.
func timeForQueries(r *harness.Run, queries int) time.Duration {
	return time.Duration(min(queries, pageRounds)+1) * r.Cluster.Shell.CompletionTimeout.Duration()
}

// pageWaitsForDisk reports whether a request is for a page of which a slow disk has delayed a part.
func pageWaitsForDisk(r *harness.Run, s *harness.Server, c *harness.Call) bool {
	return s.Pages.DependsOnDisk(c.ID) && r.ExemptAt(harness.SlowDisk, c.Invoked, netsim.Nodes(s.ID()))
}

var _ = define(harness.RequestsRules, harness.Rule{
	Name: "wait.ends_in_time", Spec: 7, Scenario: "listing", At: harness.AtBusy,
	Description: "A node responds to a request before its timeout, and sets its timer to fire by then. " +
		"A page gets more time for each query for changes, but only for the first 16. A watch's wait for a change and its page each count as one request.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		w := &o.Server.Waits
		w.Open = slices.DeleteFunc(w.Open, func(request harness.WaitingRequest) bool { return request.Call.Replies > 0 })
		for _, request := range w.Open {
			limit, bounded := requestTimeout(&o.Server.Settings, request.Call.Request.Op)
			if request.Call.Request.Copies != core.CopiesOne {
				limit += o.Server.Settings.ForwardTimeout
			}
			since := cmp.Or(o.Server.Pages.WaitEnded(request.Call.ID).Duration(), request.Since)
			if queries, at := o.Server.Pages.Progress(request.Call.ID); queries > 0 {
				// The limit applies from the last response of a shard, but the page as a whole is bounded too.
				if whole := limit + timeForQueries(r, queries); since+whole < at.Duration()+limit {
					limit = whole
				} else {
					since = at.Duration()
				}
			}
			end := since + limit + w.Slept - request.Slept
			if bounded && (w.Now > end || w.Wake > end) && !pageWaitsForDisk(r, o.Server, request.Call) {
				return fmt.Errorf("%s waits at %s for %s without a response, but the limit is %s", r.NameOf(request.Call),
					r.Names[o.Server.Index], harness.FormatSeconds(netsim.Time(max(w.Now, w.Wake)-since)), harness.FormatSeconds(netsim.Time(limit)))
			}
		}
		return nil
	},
})

// ExecutedForwards holds the counters of the forwarded requests that a process has recorded as executed, by record key.
type ExecutedForwards map[string]uint64

var _ = define(harness.RequestsRules, harness.Rule{
	Name: "forward.stays_marked", Spec: 9, At: harness.AtRecord,
	Description: "The record of an executed forwarded request never overwrites the record of a later one.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		for record := range harness.PointersTo(r.Output.Records) {
			if record.Key[0] != harness.RecordExecuted {
				continue
			}
			executed, counter := harness.ProcessState[ExecutedForwards](o.Server), (&harness.UnsyncedRecord{Value: record.Value}).DecodeForwardCounter()
			if before := (*executed)[string(record.Key)]; counter < before {
				return fmt.Errorf("%s recorded the forwarded request with counter %d as executed, overwriting the later counter %d, whose request may run again after a crash",
					r.Names[o.Server.Index], counter, before)
			}
			harness.SetMapEntry(executed, string(record.Key), counter)
		}
		return nil
	},
})

// requestTimeout returns how long a request may wait at a node: for an owner to accept it, for its dependencies, and
// for the reply. An admin request waits to be decided and then to complete. The second result is false if there is no
// bound, as for a reshard, whose state transfer can take any time.
func requestTimeout(c *core.Config, op core.Op) (time.Duration, bool) {
	switch {
	case op == wire.OpReshard:
		return 0, false
	case op.IsAdministrative():
		return c.AdministrationWait + c.ReshardPatience + c.HeartbeatInterval/2, true // the node polls for completion at this interval
	case op == wire.OpList: // the last part is requested within shell.PageTimeout
		return shell.PageTimeout.Duration() + c.DependencyWait + 2*c.ForwardTimeout, true
	default:
		return c.DependencyWait + 2*c.ForwardTimeout, true
	}
}
