package workload

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
)

// encode returns the request that httpnode would pass to the machine for a call. write identifies the client.
func encode(call *oracle.Call, planned *Request, write wire.Write) *shell.Request {
	r := &shell.Request{}
	r.Quorum = planned.Quorum && call.Changes == nil
	r.Copies = map[string]core.WriteConcern{
		"local":    core.CopiesLocal,
		"majority": core.CopiesMajority,
		"all":      core.CopiesAll,
	}[planned.Concern]
	switch {
	case planned.Kind == Wait:
		change := wire.Change{Key: LeaseKey, Action: wire.Wait, Ticket: planned.ticket}
		if planned.leaves {
			change.Action = wire.Leave
		}
		r.Op = wire.OpChange
		r.Value = wire.AppendWrite(nil, &wire.Write{Changes: []wire.Change{change}})
	case planned.Kind == Reshard:
		r.Op = wire.OpReshard
		r.Count = planned.Shards
	case planned.Kind == List, planned.Kind == Watch, planned.Kind == Snapshot:
		r.Op = wire.OpList
		r.Query = planned.query()
		r.Snapshot = planned.Kind == Snapshot
	case len(call.Keys) > 1:
		r.Op = wire.OpList
		r.Query = page.Query{Keys: call.Keys, Limit: len(call.Keys), Values: true}
	case len(call.Keys) == 1:
		r.Op = wire.OpGet
		r.Key = call.Keys[0]
	default:
		write.ID = call.ID
		write.Alone = !call.RequireQuorum
		for i := range call.Changes {
			write.Changes = append(write.Changes, encodeChange(&call.Changes[i]))
		}
		c := &write.Changes[0]
		hasOptions := c.Lease != 0 || c.KeepTTL || oracle.UsesRevisions(call.Changes)
		if planned.Concern == "" && planned.isPlain() {
			r.Copies = core.CopiesDefault
		}
		switch single := planned.Kind == Write && planned.ID == "" && !planned.Quorum && len(write.Changes) == 1 && !hasOptions; {
		case single && c.Action == wire.Put:
			r.Op = wire.OpPut
			r.Key = c.Key
			r.Value = c.Value
			r.TTL = c.TTL
			r.If = c.If
		case single && c.Action == wire.Delete:
			r.Op = wire.OpDelete
			r.Key = c.Key
			r.If = c.If
		default:
			for i, c := range call.Changes {
				if c.If == oracle.IfValue && c.Action != oracle.Delete { // with if-value instead of if-match
					write.Changes[i].If = wire.ValueCondition(respell(c.Expected))
				}
			}
			r.Op = wire.OpChange
			r.Value = wire.AppendWrite(nil, &write)
		}
	}
	return r
}

func encodeChange(c *oracle.Change) wire.Change {
	change := wire.Change{Key: c.Key, TTL: uint32(c.TTL / time.Second), Refresh: c.Refresh, KeepTTL: c.KeepTTL, Previous: c.Previous}
	switch value := []byte(c.Value); c.Action {
	case oracle.Verify:
		change.Action = wire.Check
	case oracle.Put:
		change.Action = wire.Put
		change.Value = value
	case oracle.Delete:
		change.Action = wire.Delete
	case oracle.Add:
		change.Action = wire.Add
		change.Amount, _ = strconv.ParseInt(c.Value, 10, 64)
		if c.Max != 0 {
			change.Bounds = &wire.Bounds{Min: -wire.MaxCount, Max: c.Max}
		}
	case oracle.Insert:
		change.Action = wire.Amend
		change.Insert = [][]byte{value}
	case oracle.Remove:
		change.Action = wire.Amend
		change.Remove = [][]byte{respell(c.Value)}
	case oracle.Touch:
		change.Action = wire.Touch
	case oracle.Acquire:
		change.Action = wire.Acquire
		change.Value = value
	}
	switch c.If {
	case oracle.Always:
	case oracle.IfAbsent, oracle.IfPresent:
		change.If = wire.Condition{Asked: true, Not: c.If == oracle.IfAbsent}
	case oracle.IfValue:
		change.If = wire.Condition{Asked: true, Tags: []wire.Tag{wire.TagOf([]byte(c.Expected))}}
	case oracle.IfRevision:
		change.Revision = hlc.Time(c.Revision)
	case oracle.IfLease:
		change.Lease = oracle.FencingToken(c.Expected)
	}
	return change
}

// respell returns another JSON text with the same value.
func respell(text string) []byte {
	if _, err := strconv.ParseInt(text, 10, 64); err == nil {
		return []byte(text + ".0")
	}
	return []byte(strings.ReplaceAll(text, "-", `\u002d`))
}

// decode fills in the outcome of a call. It uses only the parts of the response that the HTTP API shows. start is the
// wall time at the start of the run.
func decode(r *shell.Response, request *shell.Request, call *oracle.Call, start time.Time) {
	op := request.Op
	switch call.Status = statusOf(r.Status); {
	case !call.Status.Definite():
	case op == wire.OpList:
		decodePage(r, request, call)
	case op == wire.OpGet:
		call.Results = []oracle.Result{resultOf(call.Keys[0], r.Status, r.Value, revisionOf(r))}
	case op != wire.OpChange:
		call.Results = []oracle.Result{resultOf(call.Changes[0].Key, r.Status, r.Value, revisionOf(r))}
		call.Majority = call.Majority || request.Copies == core.CopiesDefault && !r.Unconfirmed
		if r.Status != wire.StatusNotFound && r.Status != wire.StatusUnmet {
			call.Commit = commitOf(r.Committed)
		}
		if r.Status == wire.StatusUnconfirmed { // the response does not say whether the key existed
			call.Results[0].Existed = call.Changes[0].If != oracle.IfAbsent
			if c := &call.Changes[0]; c.Action == oracle.Delete && c.If == oracle.Always { // it may have found nothing to delete
				call.Status = oracle.Unknown
				call.Results = nil
			}
		}
	default:
		outcome, err := wire.ReadOutcome(r.Value)
		if err != nil {
			panic(fmt.Errorf("decoding the response to %s: %w", call.Name, err))
		}
		call.Replayed = outcome.Repeated
		call.Commit = commitOf(outcome.Committed)
		for i, e := range outcome.Effects {
			if e.Failed() {
				i = outcome.Failed
			}
			result := resultOf(call.Changes[i].Key, e.Status, e.Value, e.Revision)
			if call.Changes[i].Previous && !e.Failed() {
				result.Previous = result.Value
				result.Value = ""
			}
			if call.Changes[i].Action == oracle.Remove && !e.Failed() {
				result.Removed = result.Value == "1"
				result.Value = ""
			}
			change := encodeChange(&call.Changes[i])
			if (change.IsUpdate() || change.KeepsValueOrExpiry()) && !e.Failed() && e.Expires != 0 {
				result.Expires = time.UnixMilli(e.Expires.Millis()).Sub(start)
			}
			call.Results = append(call.Results, result)
		}
	}
}

func commitOf(committed bool) oracle.Commit {
	if committed {
		return oracle.Committed
	}
	return oracle.NotCommitted
}

// revisionOf returns the revision in the response to a GET, PUT or DELETE, or zero.
func revisionOf(r *shell.Response) hlc.Time {
	if r.Status == wire.StatusNotFound || r.Status == wire.StatusUnmet && len(r.Value) == 0 {
		return 0
	}
	return r.Clock
}

// decodeWait is like decode, for a Wait. To the oracle that is a read of no keys, which is rejected until it is ready.
func decodeWait(r *shell.Response, planned *Request, call *oracle.Call) {
	call.Status = oracle.Rejected
	if outcome, _ := wire.ReadOutcome(r.Value); len(outcome.Effects) == 1 {
		if planned.ticket, _ = strconv.ParseUint(string(outcome.Effects[0].Value), 10, 64); outcome.Effects[0].Status == wire.StatusNotFound {
			call.Status = oracle.OK
		}
	}
}

func statusOf(s wire.Status) oracle.Status {
	switch {
	case s.Succeeded():
		return oracle.OK
	case s == wire.StatusUnconfirmed:
		return oracle.Unconfirmed
	case s == wire.StatusUnmet || s == wire.StatusUnfit:
		return oracle.Failed
	case s == wire.StatusUnknown:
		return oracle.Unknown
	case s == wire.StatusReused:
		return oracle.Reused
	default:
		return oracle.Rejected
	}
}

func resultOf(key string, s wire.Status, value []byte, revision hlc.Time) oracle.Result {
	r := oracle.Result{Key: key, Value: string(value), Existed: s != wire.StatusCreated && s != wire.StatusNotFound}
	r.Revision = uint64(revision)
	if statusOf(s) == oracle.Failed {
		r.Existed = r.Value != ""
	}
	return r
}
