//go:build !js && !wasip1

package stack

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/kvsim/faults"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
	"github.com/sequitur-kv/sequitur/netsim"
)

// The oracle gets one call for each call of the client, however many requests that has sent, so the client's retries
// must not apply a write twice. Further calls, with unknown outcomes, stand only for the client's documented side
// effects.

// history returns the history for the oracle, and for each of its calls the one that it comes from.
func (r *run) history() (h *oracle.History, origins []*call) {
	h = &oracle.History{ClockErrors: faults.ClockErrors(r.faults, r.nodes), GuardsFrom: r.guardsFrom().Duration()}
	type derived struct {
		oracle.Call
		origin *call
	}
	var all []derived
	sessions := r.sessions
	for _, c := range r.calls {
		if c.reply == nil || c.Method == remote.Run { // only the follower can still be waiting
			continue
		}
		main := c.forOracle()
		if c.Changes == nil && (main.Status != oracle.OK || c.reply.Unchanged && !c.final) {
			continue
		}
		// A step of a watch may be older than the call that takes it, and a watch gets no event for a lost write.
		main.QuorumUp = c.Method != remote.Follow && r.wasUndisturbed(c.invoked-recoveryTime, c.returned)
		main.Final = c.final && (c.Method != remote.Follow || !slices.ContainsFunc(r.calls, func(c *call) bool { return r.lostAt(c) != 0 }))
		main.LostAt, main.Unlogged = r.lostAt(c).Duration(), c.reachedNoNode()
		for i, extra := range c.sideEffects(&main) {
			// An earlier invocation only allows more.
			extra.Invoked, extra.Returned = main.Invoked-time.Duration(2*i+2), main.Invoked-time.Duration(2*i+1)
			extra.Session, sessions = sessions, sessions+1
			all = append(all, derived{extra, c})
		}
		if acquisition(c.Changes) != nil && main.Status == oracle.Unknown && len(c.Changes) == 1 {
			main.Session, sessions = sessions, sessions+1 // the client repeats it in a new session
		}
		all = append(all, derived{main, c})
	}
	slices.SortStableFunc(all, func(a, b derived) int { return cmp.Compare(a.Invoked, b.Invoked) })
	for i := range all {
		h.Calls, origins = append(h.Calls, all[i].Call), append(origins, all[i].origin)
	}
	return h, origins
}

// guardsFrom returns the time from which commands guard their keys, which the nodes of the last release do not do.
func (r *run) guardsFrom() netsim.Time {
	switch {
	case r.procedure != upgrade:
		return 0
	case r.operator.endedAt == 0:
		return r.End
	}
	return max(r.operator.endedAt, r.ChaosEnd) + recoveryTime
}

// sideEffects returns the writes that the client may have made besides main, each in a new session.
func (c *call) sideEffects(main *oracle.Call) (all []oracle.Call) {
	lease := acquisition(c.Changes)
	if lease == nil {
		return nil
	}
	// Conditions are compared by holder, so the fencing token does not matter.
	change := oracle.Change{Key: lease.Key, If: oracle.IfValue, Expected: fmt.Sprintf(`{"number":0,"holder":%s}`, lease.Value)}
	release := change
	release.Action = oracle.Delete
	for range c.abandonedAcquisitions() {
		all = append(all,
			oracle.Call{Name: c.name + " (an earlier acquisition)", Changes: c.Changes, Majority: main.Majority, RequireQuorum: true},
			oracle.Call{Name: c.name + " (in the background)", Changes: []oracle.Change{release}})
	}
	switch {
	case c.reply.Code == client.Unknown: // it releases a lease that it may have acquired
		change = release
	case c.reply.Code == "" && (c.returned-c.invoked).Duration() > lease.TTL/2: // it renews a lease that arrives late
		change.Action, change.Value, change.TTL = oracle.Put, change.Expected, lease.TTL
	default:
		return all
	}
	return append(all, oracle.Call{Name: c.name + " (in the background)", Changes: []oracle.Change{change}})
}

// abandonedAcquisitions returns how often a call of Acquire has started over after an unknown outcome. It does so only if
// it changes no other key. Each acquisition has its own idempotency key.
func (c *call) abandonedAcquisitions() int {
	if !c.Waits || len(c.Changes) > 1 {
		return 0
	}
	unknown := map[string]bool{}
	for i, a := range c.reply.Attempts {
		switch {
		case a.Method != http.MethodPost:
		case a.Status == 0 || a.Code == string(client.Unknown):
			unknown[cmp.Or(a.ID, fmt.Sprint(i))] = true
		case a.Status < http.StatusMultipleChoices || a.Code == string(client.NotMet):
			delete(unknown, a.ID)
		}
	}
	if c.reply.Code == client.Unknown { // the call itself stands for the last one
		return max(0, len(unknown)-1)
	}
	return len(unknown)
}

// isCommand reports whether the client has promised that a write is a command, or has reported so.
func (c *call) isCommand() bool {
	return c.Consistency != client.Available || c.NeedQuorum || c.ID != "" || oracle.NeedsQuorum(c.Changes) || c.reply.Committed
}

// isPlain reports whether the call is a write that may have been applied without a quorum.
func (c *call) isPlain() bool {
	return c.Changes != nil && c.reply != nil && !c.isCommand() && c.reply.Code != client.Unavailable
}

// reachedNoNode reports whether the call is a write for which the client could not connect to any node.
func (c *call) reachedNoNode() bool {
	mayHaveArrived := func(a remote.Attempt) bool { return a.Status != 0 || !strings.HasPrefix(a.Error, "dial ") }
	return c.Changes != nil && !slices.ContainsFunc(c.reply.Attempts, mayHaveArrived)
}

// lastResponse returns the last attempt that got a response, or the zero value.
func (c *call) lastResponse() remote.Attempt {
	for _, a := range slices.Backward(c.reply.Attempts) {
		if a.Status != 0 && a.Method == c.reply.Attempts[0].Method {
			return a
		}
	}
	return remote.Attempt{}
}

// status returns the outcome of a call that has returned.
func (c *call) status() oracle.Status {
	switch c.reply.Code {
	case "":
		return oracle.OK
	case client.TookEffect:
		return oracle.Unconfirmed
	case client.NotMet:
		return oracle.Failed
	case client.Unknown:
		return oracle.Unknown
	default:
		if c.ID != "" && c.lastResponse().Status == http.StatusUnprocessableEntity {
			return oracle.Reused
		}
		return oracle.Rejected
	}
}

// forOracle converts a call that has returned, without the facts about the faults.
func (c *call) forOracle() oracle.Call {
	o := oracle.Call{Name: c.name, Session: c.Session, Invoked: c.invoked.Duration(), Returned: c.returned.Duration(), Status: c.status()}
	o.ExpectsRevisions = c.Revisions && c.returnsRevisions()
	if c.Changes == nil {
		c.convertRead(&o)
		return o
	}
	o.Changes = c.Changes
	o.ID = c.ID
	o.Majority = c.Concern != ""
	o.RequireQuorum = c.isCommand()
	if o.Status == oracle.Unconfirmed && c.reply.Results == nil { // the oracle needs to know whether the key existed
		o.Status = oracle.Unknown
	}
	if !o.Status.Definite() {
		return o
	}
	o.Replayed = c.lastResponse().Replayed
	o.Commit = oracle.NotCommitted
	if c.reply.Committed {
		o.Commit = oracle.Committed
	}
	for i, got := range c.reply.Results {
		result := oracle.Result{Key: got.Key, Value: got.Value, Existed: got.Existed, Removed: got.Removed, Previous: got.Previous}
		result.Revision = numberOf(got.Revision)
		change := &c.Changes[i]
		isUpdate := slices.Contains([]oracle.Action{oracle.Add, oracle.Insert, oracle.Remove, oracle.Touch}, change.Action)
		if (isUpdate || change.KeepTTL) && !got.Expires.IsZero() {
			result.Expires = sinceStart(got.Expires).Duration()
		}
		o.Results = append(o.Results, result)
	}
	return o
}

func sinceStart(t time.Time) netsim.Time { return netsim.Time(t.UnixNano() - netsim.DefaultEpoch) }

func (c *call) convertRead(o *oracle.Call) {
	strong := c.Consistency != client.Available
	entries := c.reply.Entries
	o.Strong = strong && c.Method == remote.Read
	o.Torn = c.reply.Torn
	o.Barrier = strong && c.Method == remote.List || c.Method == remote.Backup && !c.reply.Stale
	o.Keys = c.Keys
	if c.Method != remote.Read {
		listing := workload.Request{After: c.Range.After, End: c.Range.End, Reversed: c.Range.Reverse, Delimiter: c.Delimiter}
		o.Keys = listing.ListedKeys()
		o.Delimiter = c.Delimiter
	}
	if c.Range.Limit > 0 && len(entries) >= c.Range.Limit {
		o.EndPageAt(entries[c.Range.Limit-1].Key, c.Range.Reverse)
	}
	var page []oracle.Result
	for _, e := range entries {
		page = append(page, oracle.Result{Key: e.Key, Value: e.Value, Revision: numberOf(e.Revision)})
	}
	o.SetPage(page)
}

// returnsRevisions reports whether the client can return the revisions of all results. A lasting watch may still have
// events from before the upgrade, and checks and acquisitions take no such option.
func (c *call) returnsRevisions() bool {
	takesOption := func(c oracle.Change) bool { return c.Action != oracle.Verify && c.Action != oracle.Acquire }
	return c.Method != remote.Backup && c.Method != remote.Follow && (c.Changes == nil || slices.ContainsFunc(c.Changes, takesOption))
}

func numberOf(r client.Revision) uint64 {
	n, _ := strconv.ParseUint(string(r), 10, 64) // zero if there is none
	return n
}

// diskLosses returns the times at which a disk was destroyed or switched off permanently.
func (r *run) diskLosses() (times []netsim.Time) {
	for i := range r.faults {
		if f := &r.faults[i]; f.Touched > 0 && f.Effect.Kind == netsim.Wipe {
			times = append(times, f.Began)
		}
	}
	if dead := r.operator.replaced; dead != nil {
		times = append(times, dead.from)
	}
	slices.Sort(times)
	return times
}

// lostAt returns the time from which the guarantees permit losing a write, or zero. Generated runs lose at most one
// disk, which no command and no write that a majority has acknowledged depends on.
func (r *run) lostAt(c *call) netsim.Time {
	for _, at := range r.diskLosses() {
		if at >= c.invoked && r.mayBeOnOneDisk(c, at) && (c.Concern == "" || c.reply.Code != "") {
			return at
		}
	}
	return 0
}

// mayBeOnOneDisk reports whether c is a plain write that may not have been replicated by the given time.
func (r *run) mayBeOnOneDisk(c *call, at netsim.Time) bool {
	replicatedAt := c.returned + second
	return c.isPlain() && (c.reply.Code != "" || at < replicatedAt || !r.wasUndisturbed(c.invoked-recoveryTime, replicatedAt))
}
