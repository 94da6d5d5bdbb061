package main

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
)

// write applies the changes of a call with the method that an application would use for them.
func (a *app) write(ctx context.Context, s *store, call *remote.Call, log *attemptLog, reply *remote.Reply) error {
	options := writeOptions(call, reply)
	var returned func(r *remote.Result) // overwrites the fields that the method has returned
	outputs := keyOutputs{}
	var err error
	if c := &call.Changes[0]; len(call.Changes) == 1 && c.Action != oracle.Verify && c.Action != oracle.Acquire {
		returned, err = s.writeKey(ctx, c, slices.Concat(options, keyOptions(c), outputs.options(call, c), a.guard(c)))
	} else {
		returned, err = a.writeParts(ctx, s, call, options, outputs)
	}
	if failure, _ := errors.AsType[*client.Error](err); errors.Is(err, client.NotMet) {
		reply.Results = []remote.Result{{Key: failure.Key, Value: failure.Value, Existed: failure.Value != ""}}
		reply.Results[0].Revision = log.last().Revision
		outputs.fill(&reply.Results[0])
	} else if errors.Is(err, client.Invalid) && strings.Contains(err.Error(), "Cannot return the previous value") {
		last := log.last() // a replay has the current value instead of the large one
		reply.Results = []remote.Result{{Key: last.Key, Value: string(last.Value), Existed: len(last.Value) > 0, Revision: last.Revision}}
		return &client.Error{Code: client.NotMet, Reason: failure.Reason} // to the oracle, the limit is a condition
	} else if err == nil || errors.Is(err, client.TookEffect) {
		reply.Results = log.results(call.Changes)
	}
	for i := 0; err == nil && i < len(reply.Results); i++ {
		returned(&reply.Results[i])
		outputs.fill(&reply.Results[i])
	}
	return err
}

// writeKey applies one change with the method for its action.
func (s *store) writeKey(ctx context.Context, c *oracle.Change, options []client.Option) (returned func(*remote.Result), err error) {
	returned = func(*remote.Result) {}
	var existed bool
	switch value := valueOf(c); c.Action {
	case oracle.Put:
		return returned, s.Put(ctx, c.Key, value, options...)
	case oracle.Insert:
		return returned, s.Insert(ctx, c.Key, value, options...)
	case oracle.Remove:
		return returned, s.Remove(ctx, c.Key, value, options...)
	case oracle.Add:
		sum, err := s.Add(ctx, c.Key, amountOf(c), options...)
		return func(r *remote.Result) { r.Value = strconv.FormatInt(sum, 10) }, err
	case oracle.Touch:
		existed, err = s.Touch(ctx, c.Key, c.TTL, options...)
	default:
		existed, err = s.Delete(ctx, c.Key, options...)
	}
	return func(r *remote.Result) { r.Existed = existed }, err
}

// writeParts applies changes as a transaction, which may acquire a lease.
func (a *app) writeParts(
	ctx context.Context, s *store, call *remote.Call, options []client.Option, outputs keyOutputs,
) (returned func(*remote.Result), err error) {
	changes := call.Changes
	var parts []client.Part
	var acquire *oracle.Change
	for i := range changes {
		switch c := &changes[i]; {
		case c.Action == oracle.Acquire:
			acquire = c
		case c.Action != oracle.Verify || c.If != oracle.IfLease:
			parts = append(parts, partOf(c, append(keyOptions(c), outputs.options(call, c)...)))
		}
		options = append(options, a.guard(&changes[i])...)
	}
	for _, o := range options {
		parts = append(parts, o)
	}
	if acquire != nil {
		method := s.TryAcquire
		if call.Waits {
			method = s.Acquire
		}
		lease, err := method(ctx, acquire.Key, json.RawMessage(acquire.Value), acquire.TTL, parts...)
		if err == nil {
			a.mu.Lock()
			defer a.mu.Unlock()
			a.leases[uint64(lease.FencingToken())] = lease
		}
		return func(*remote.Result) {}, err
	}
	results, err := s.Write(ctx, parts...)
	return func(r *remote.Result) {
		got := results[r.Key]
		if r.Existed, r.Removed, r.Expires = got.Existed, got.Removed > 0, got.Expires; r.Value != "" {
			r.Value = strconv.FormatInt(got.Count, 10)
		}
	}, err
}

func partOf(c *oracle.Change, options []client.Option) client.Part {
	switch value := valueOf(c); c.Action {
	case oracle.Put:
		return client.Put(c.Key, value, options...)
	case oracle.Delete:
		return client.Delete(c.Key, options...)
	case oracle.Add:
		return client.Add(c.Key, amountOf(c), options...)
	case oracle.Insert:
		return client.Insert(c.Key, value, options...)
	case oracle.Remove:
		return client.Remove(c.Key, value, options...)
	case oracle.Touch:
		return client.Touch(c.Key, c.TTL, options...)
	default:
		return client.Check(c.Key, options[0])
	}
}

func amountOf(c *oracle.Change) int64 {
	n, err := strconv.ParseInt(c.Value, 10, 64)
	must(err)
	return n
}

// writeOptions returns the options that apply to the whole write.
func writeOptions(call *remote.Call, reply *remote.Reply) []client.Option {
	options := []client.Option{client.Committed(&reply.Committed)}
	options = appendIf(options, call.ID != "", client.IdempotencyKey(call.ID))
	options = appendIf(options, call.WithoutID, client.WithoutIdempotencyKey())
	options = appendIf(options, call.Concern == "majority", client.WaitForMajority())
	options = appendIf(options, call.Concern == "all", client.WaitForAllReplicas())
	return appendIf(options, call.NeedQuorum, client.RequireQuorum())
}

// keyOptions returns the options of one change. They depend only on the change, so that a repeated write is the same.
func keyOptions(c *oracle.Change) (options []client.Option) {
	expected := client.Entry{Value: json.RawMessage(c.Expected)}
	byTag := len(c.Expected)%2 == 0
	options = appendIf(options, c.If == oracle.IfAbsent, client.IfAbsent())
	options = appendIf(options, c.If == oracle.IfPresent, client.IfExists())
	options = appendIf(options, c.If == oracle.IfValue && byTag, client.IfMatch(expected.Tag()))
	options = appendIf(options, c.If == oracle.IfValue && !byTag, client.IfValue(expected.Value))
	options = appendIf(options, c.If == oracle.IfRevision, client.IfRevision(client.Revision(strconv.FormatUint(c.Revision, 10))))
	options = appendIf(options, c.TTL != 0 && !c.Refresh, client.TTL(c.TTL))
	options = appendIf(options, c.Refresh, client.SlidingTTL(c.TTL))
	options = appendIf(options, c.KeepTTL, client.KeepTTL())
	return appendIf(options, c.Max != 0, client.AtMost(c.Max))
}

// guard returns the option for a change that is conditional on a lease, which an earlier call must have acquired.
func (a *app) guard(c *oracle.Change) []client.Option {
	if c.If != oracle.IfLease {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return []client.Option{client.Holding(a.leases[oracle.FencingToken(c.Expected)])}
}

func appendIf(options []client.Option, condition bool, o client.Option) []client.Option {
	if condition {
		return append(options, o)
	}
	return options
}

// results returns the effect of each change, from the response to a write that was applied. It returns nil if the
// response does not say whether the key existed.
func (l *attemptLog) results(changes []oracle.Change) (results []remote.Result) {
	l.mu.Lock()
	defer l.mu.Unlock()
	effects := l.lastWrite.Results
	if single := l.lastWrite.effect; effects == nil && l.lastWrite.Code != string(client.TookEffect) {
		single.Key, single.Existed = changes[0].Key, l.lastWrite.Replaced || l.lastWrite.DoesExist
		effects = []effect{single}
	}
	for _, c := range changes {
		i := slices.IndexFunc(effects, func(e effect) bool { return e.Key == c.Key })
		if i < 0 {
			return nil
		}
		e := &effects[i]
		results = append(results, remote.Result{
			Key: c.Key, Value: string(e.Value), Existed: e.Existed, Removed: e.Removed > 0, Expires: e.Expires,
			Previous: string(e.Previous), Revision: e.Revision,
		})
	}
	return results
}
