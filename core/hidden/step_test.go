package hidden_test

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// steps returns a step of each kind.
func steps() []*hidden.Step {
	id := hidden.IDOf("a", "retry")
	attempt := hidden.Attempt{Decision: hidden.DecisionKey("a", id), Time: 1 << 60, Nonce: 1<<63 + 1, Life: 3, Arbiter: hidden.ByLog}
	changes := []wire.Change{{Key: "a", Action: wire.Put, Value: []byte("1"), TTL: 9}, {Key: "b", Action: wire.Add, Amount: -2}}
	return []*hidden.Step{
		{Kind: hidden.Apply, Change: changes[0], ID: id, Print: 1<<32 - 1},
		{Kind: hidden.Apply, Change: changes[0], ID: hidden.ClientIDOf("ada", "a", "retry"), OldID: id, Print: 1<<32 - 1, Digest: hidden.DigestOf(changes), Brief: true},
		{Kind: hidden.Decide, Proposal: hidden.Decision{Attempt: attempt, Digest: hidden.DigestOf(changes), Brief: true}},
		{Kind: hidden.Transact, Changes: changes, Attempt: attempt, Brief: true},
		{Kind: hidden.Prepare, Change: changes[1], Attempt: attempt, Waits: true},
		{Kind: hidden.Decide, Proposal: hidden.Decision{
			Final: true, Fence: 4, Verdict: hidden.Committed, Attempt: attempt, Print: 5, Outcome: []byte{0}, Keys: []string{"a", "b"},
			Context: causal.Context{Epoch: 2, Clock: 6, Vector: causal.Vector{{Replica: 4, Seq: 1e9 + 1}}},
		}},
		{Kind: hidden.Settle, Attempt: attempt, At: 7, Here: true},
		{Kind: hidden.Finish},
		{
			Kind: hidden.Commit, Changes: changes, Attempt: attempt, ID: id, Print: 5, Applied: causal.Vector{{Replica: 2, Seq: 9}},
			Proposal: hidden.Decision{Keys: []string{"c"}, Large: true, Outcome: wire.AppendOutcome(nil, &wire.Outcome{Effects: []wire.Effect{{Status: wire.StatusCreated}}})},
		},
		{Kind: hidden.Apply, Change: changes[0], ID: id, Sender: hidden.Sender{Credential: 1, Home: "a", Key: "retry"}},
		{Kind: hidden.Decide, Proposal: hidden.Decision{Attempt: attempt}, Sender: hidden.Sender{Credential: 1 << 63, Name: "ada", Home: "a", Key: "retry"}},
		{Kind: hidden.Transact, Changes: changes, Attempt: attempt, ID: id, Print: 5},
		{Kind: hidden.Apply, Change: changes[0], ID: id, Brief: true, KnowsStreams: true},
		{Kind: hidden.Transact, Changes: changes, Attempt: attempt, ID: id, KnowsStreams: true, Call: hidden.StreamCall{Stream: id, Number: 300}},
		{Kind: hidden.Decide, Proposal: hidden.Decision{Attempt: attempt}, ID: id, KnowsStreams: true, Call: hidden.StreamCall{Stream: id, Number: 1}},
		{Kind: hidden.Lock, Changes: changes, Attempt: attempt, Waits: true},
		{Kind: hidden.Resolve, Keys: []string{"a", "b"}, Attempt: attempt, At: 7},
		{Kind: hidden.Read, Keys: []string{"a", "b"}, Query: hidden.Query{Epoch: 2, Bytes: 300, Hold: 5, Renews: true}},
		{Kind: hidden.Read, Query: hidden.Query{Epoch: 2, Prefix: "p", After: "p1"}},
		{Kind: hidden.Read, Query: hidden.Query{Epoch: 2, End: "p9"}},
	}
}

func TestStepRoundTrip(t *testing.T) {
	for _, step := range steps() {
		data := step.Encode()
		got, err := hidden.ReadStep(data)
		if diff := cmp.Diff(step, got, cmpopts.EquateEmpty()); err != nil || diff != "" {
			t.Errorf("kind %d: %v (-encoded +decoded):\n%s", step.Kind, err, diff)
		}
		for end := range data {
			if _, err := hidden.ReadStep(data[:end]); err == nil {
				t.Errorf("kind %d: the first %d of %d bytes are accepted", step.Kind, end, len(data))
			}
		}
		if _, err := hidden.ReadStep(append(data, 0)); err == nil {
			t.Errorf("kind %d: one byte more is accepted", step.Kind)
		}
	}
}

// FuzzStep checks that any accepted input is canonical.
func FuzzStep(f *testing.F) {
	for _, step := range steps() {
		f.Add(step.Encode())
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if step, err := hidden.ReadStep(data); err == nil && !bytes.Equal(step.Encode(), data) {
			t.Fatalf("%x is written as %x", data, step.Encode())
		}
	})
}
