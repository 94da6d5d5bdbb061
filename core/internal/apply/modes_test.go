package apply_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const key = "k"

// path is one of the ways in which a change reaches a replica.
type path struct {
	Mode apply.Mode
	Kind hidden.Kind // zero for a client's own PUT or DELETE
	ID   string
}

// response is the part of a result that the client sees.
type response struct {
	Lacks   apply.Resource
	Status  wire.Status
	Value   string
	Expires int64 // in milliseconds, since the paths differ in the counters of their timestamps
}

func (p path) allows(change *wire.Change) bool {
	write := wire.Write{ID: p.ID, Changes: []wire.Change{*change}}
	isBare := (change.Action == wire.Put || change.Action == wire.Delete) && !change.KeepTTL && !change.Previous
	return (p.Mode != apply.Plain || !write.NeedsQuorum()) && (p.Kind != 0 || isBare)
}

// send runs a change on the path p. Like a node, it runs a plain write of a guarded key as a command.
func (r *replica) send(p path, change wire.Change) (response, *apply.Result) {
	request := apply.Request{Mode: p.Mode, Key: key, Change: change}
	if p.Kind != 0 {
		request.Step = newStep(p.Kind, key, p.ID, change)
	}
	if p.Kind == hidden.Transact {
		request.Step.Attempt = r.newAttempt(request.Step, key, r.position+1)
	}
	result := r.run(request)
	if result.Verdict == apply.NeedsQuorum {
		request.Mode = apply.Command
		result = r.run(request)
	}
	reply := &result.Reply
	effect := wire.Effect{Status: reply.Status, Value: reply.Value, Expires: reply.Expires}
	if p.Kind != 0 && reply.Value != nil {
		encoded := reply.Value
		if p.Kind == hidden.Transact {
			encoded = hidden.DecisionOf(encoded).Outcome
		}
		outcome, _ := wire.ReadOutcome(encoded)
		effect = outcome.Effects[0]
	}
	return response{Lacks: result.Lacks, Status: effect.Status, Value: string(effect.Value), Expires: effect.Expires.Millis()}, result
}

func (r *replica) get() response {
	got, _ := r.send(path{Mode: apply.QuorumRead}, wire.Change{})
	return got
}

var (
	values   = rapid.SampledFrom([][]byte{[]byte(`1`), []byte(`9007199254740991`), []byte(`[1]`), []byte(`"a long text"`)})
	ids      = rapid.SampledFrom([]string{"", "id", streamID(1, 0), streamID(2, 0), streamID(1, 3), streamID(1, 100)})
	pressure = rapid.SampledFrom([]apply.Pressure{apply.Free, apply.Free, apply.Short, apply.Full})
)

// drawChange returns a valid change. Most need no quorum.
func drawChange(t *rapid.T) wire.Change {
	value := values.Draw(t, "value")
	ttl := rapid.Uint32Range(0, 2).Draw(t, "ttl")
	return rapid.SampledFrom([]wire.Change{
		{Key: key, Action: wire.Put, Value: value, TTL: ttl},
		{Key: key, Action: wire.Delete},
		{Key: key, Action: wire.Add, Amount: 2},
		{Key: key, Action: wire.Amend, Insert: [][]byte{value}},
		{Key: key, Action: wire.Amend, Remove: [][]byte{value}},
		{Key: key, Action: wire.Add, Amount: -1, TTL: ttl},
		{Key: key, Action: wire.Put, Value: value, KeepTTL: true},
		{Key: key, Action: wire.Put, Value: value, TTL: ttl, If: wire.ValueCondition(value)},
		{Key: key, Action: wire.Delete, Previous: true},
		{Key: key, Action: wire.Touch, TTL: ttl + 1},
	}).Draw(t, "change")
}

// pathsFor returns the paths that allow a change with the idempotency key id. The first is a command, and the last a
// transaction.
func pathsFor(change *wire.Change, id string) []path {
	paths := []path{{apply.Command, hidden.Apply, id}, {apply.Plain, hidden.Apply, id}}
	if id == "" {
		paths = append(paths, path{Mode: apply.Command}, path{Mode: apply.Plain})
	}
	paths = append(paths, path{apply.Command, hidden.Transact, id})
	return slices.DeleteFunc(paths, func(p path) bool { return !p.allows(change) })
}

// event is a write, and the time after it.
type event struct {
	Path    path
	Change  wire.Change
	Seconds int64
	Sweeps  bool
}

func drawHistory(t *rapid.T, ids *rapid.Generator[string]) []event {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) event {
		change := drawChange(t)
		return event{
			Path:    rapid.SampledFrom(pathsFor(&change, ids.Draw(t, "id"))).Draw(t, "path"),
			Change:  change,
			Seconds: rapid.Int64Range(0, 3).Draw(t, "seconds"),
			Sweeps:  rapid.Bool().Draw(t, "sweeps"),
		}
	}), 0, 5).Draw(t, "history")
}

func (r *replica) play(history []event) *replica {
	for _, e := range history {
		r.send(e.Path, e.Change)
		r.millis += 1000 * e.Seconds
		if e.Sweeps {
			r.sweep()
		}
	}
	return r
}

// plainException returns the response to a plain write if a rule makes it differ from that to the command. Such a
// plain write leaves the key as it was before.
func plainException(change *wire.Change, memory apply.Pressure, before, command response) (_ response, ok bool) {
	switch {
	case change.IsUpdate() && before.Expires != 0: // only commands update a key that expires
		return response{Status: wire.StatusUnfit, Value: before.Value, Expires: before.Expires}, true
	case change.IsUpdate() && memory == apply.Full && command.Status == wire.StatusReplaced: // full replicas drop even a smaller set
		return response{Lacks: apply.Memory}, true
	}
	return command, false
}

// Whatever the key's history, a change has the same response and effect on every path that allows it.
func TestPathsAgree(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		history := drawHistory(t, ids)
		for range 8 {
			comparePaths(t, history)
		}
	})
}

func comparePaths(t *rapid.T, history []event) {
	change := drawChange(t)
	id := ids.Draw(t, "id")
	memory := pressure.Draw(t, "memory")
	records := pressure.Draw(t, "records")
	try := func(p path) (got, after response) {
		r := newReplica().play(history)
		r.input.Memory = memory
		r.input.Records = records
		got, _ = r.send(p, change)
		return got, r.get()
	}
	initial := newReplica().play(history)
	before := initial.get()
	current, _ := initial.store.Lookup(key)
	isGuarded := before.Status == wire.StatusFound && current.IsGuarded()
	paths := pathsFor(&change, id)
	command, afterCommand := try(paths[0])
	isUsed := id != "" && slices.ContainsFunc(history, func(e event) bool { return e.Path.ID == id })
	for _, p := range paths[1:] {
		if p.Kind == hidden.Transact && isUsed { // a record is replayed only to its own kind of write
			continue
		}
		want, wantAfter := command, afterCommand
		if exception, ok := plainException(&change, memory, before, command); ok && p.Mode == apply.Plain && !isGuarded {
			want, wantAfter = exception, before
		}
		got, after := try(p)
		if got != want || after != wantAfter {
			t.Fatalf("%+v responds %+v and leaves %+v, want %+v and %+v", p, got, after, want, wantAfter)
		}
	}
}

// A retry gets the first response and writes nothing, whatever has happened to the key and the node since.
func TestRetryGetsFirstResponse(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newReplica().play(drawHistory(t, ids))
		change := drawChange(t)
		id := rapid.SampledFrom([]string{"id", streamID(2, 0), streamID(1, 100)}).Draw(t, "id")
		paths := pathsFor(&change, id)
		first := rapid.SampledFrom(paths).Draw(t, "first")
		want, _ := r.send(first, change)

		r.play(drawHistory(t, rapid.Just("")))
		r.input.Memory = pressure.Draw(t, "memory")
		r.input.Records = pressure.Draw(t, "records")
		for _, p := range paths {
			if p.Kind != first.Kind {
				continue
			}
			got, result := r.send(p, change)
			if got != want || len(result.Writes) > 0 {
				t.Fatalf("the retry %+v responds %+v with %d writes, want %+v and none", p, got, len(result.Writes), want)
			}
		}
	})
}
