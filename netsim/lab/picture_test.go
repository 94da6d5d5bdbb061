package lab

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestRelatedOperations checks that each history check names the write that a read has missed, however many operations
// lie between the two.
func TestRelatedOperations(t *testing.T) {
	h := &History{Clients: []string{"c1"}, End: 1000}
	add := func(a Access, answer string) {
		at := netsim.Time(2 * len(h.Calls))
		h.Calls = append(h.Calls, Call{Operation: len(h.Calls) + 1, Request: a, Answer: answer, Invoked: at, Returned: at + 1})
	}
	add(Access{Write: true, Value: "first"}, "ok")
	add(Access{Write: true, Value: "old"}, "ok")
	add(Access{Write: true, Value: "new"}, "ok")
	for range 8 {
		add(Access{}, "new")
	}
	add(Access{}, "old")
	for name, judge := range map[string]Judge{"Registers": Registers(accessOf), "Causal": Causal(accessOf), "Linearizable": Linearizable(appendLog)} {
		f := judge(h)
		f.resolveRelated(true)
		if f.Operation != len(h.Calls) || f.Related == nil {
			t.Fatalf("%s: %+v", name, f)
		}
		if got := slices.Compact(slices.Sorted(slices.Values(*f.Related))); !slices.Equal(got, []int{2, 3}) {
			t.Errorf("%s: the stale read conflicts with the operations %v, want 2 and 3", name, got)
		}
	}
}

func TestConflictingCalls(t *testing.T) {
	for name, test := range map[string]struct {
		culprit int
		related *[]int
		want    []int
	}{
		"related operations": {culprit: 6, related: &[]int{3, 1, 3}, want: []int{1, 3, 6}},
		"only a culprit":     {culprit: 6, want: []int{6}},
		"no operation":       {want: []int{4, 5, 6}},
	} {
		trace := []TraceEntry{{Text: "a fault"}}
		for operation := 1; operation <= 8; operation++ {
			s := TraceEntry{Call: &TraceCall{Operation: operation, Invoked: netsim.Time(operation)}}
			if operation == test.culprit {
				s.Mark = "violates a rule"
			}
			trace = append(trace, s)
		}
		var got []int
		for _, s := range conflictingCalls(trace, &Failure{Related: test.related}, 6) {
			got = append(got, s.Call.Operation)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
