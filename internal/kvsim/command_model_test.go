package kvsim

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
)

// counters is the state of a store that runs one command at a time. An absent key has no entry.
type counters map[string]string

// areLinearizable reports whether the writes among calls, which must all be commands on counters, can be put into one
// order that respects real time and explains their results. The attempts of an operation take effect at most once.
func areLinearizable(calls []oracle.Call) bool {
	var history []porcupine.Operation
	began, indexOf := make(map[string]int64), make(map[string]int)
	for i := range calls {
		c := &calls[i]
		if c.Changes == nil || c.Status == oracle.Rejected {
			continue
		}
		if _, seen := began[c.Name]; !seen {
			began[c.Name], indexOf[c.Name], history = int64(c.Invoked), len(history), append(history, porcupine.Operation{})
		}
		// A command with an unknown outcome may take effect at any later time. After all others, nobody would notice.
		o := porcupine.Operation{Input: c, Call: began[c.Name], Return: math.MaxInt64}
		if c.Status.Definite() {
			o.Return = int64(c.Returned)
		}
		history[indexOf[c.Name]] = o
	}
	return porcupine.CheckOperations(porcupine.Model{
		Init:  func() any { return counters{} },
		Step:  func(state, call, _ any) (bool, any) { return state.(counters).step(call.(*oracle.Call)) },
		Equal: func(a, b any) bool { return maps.Equal(a.(counters), b.(counters)) },
	}, history)
}

// step returns the state after a command, and reports whether its response is the right one.
func (s counters) step(c *oracle.Call) (ok bool, next counters) {
	isUnknown := !c.Status.Definite()
	if slices.ContainsFunc(c.Changes, s.violates) {
		return isUnknown || c.Status == oracle.Failed && c.Results[0].Value == s[c.Results[0].Key], s
	}
	if c.Status == oracle.Failed {
		return false, s
	}
	ok, next = true, maps.Clone(s)
	for i, change := range c.Changes {
		old, existed := s[change.Key]
		switch change.Action {
		case oracle.Put:
			next[change.Key] = change.Value
		case oracle.Delete:
			delete(next, change.Key)
		case oracle.Add:
			sum, _ := strconv.ParseInt(old, 10, 64) // zero for an absent key
			amount, _ := strconv.ParseInt(change.Value, 10, 64)
			next[change.Key] = strconv.FormatInt(sum+amount, 10)
			ok = ok && (isUnknown || c.Results[i].Value == next[change.Key])
		default:
		}
		ok = ok && (isUnknown || c.Results[i].Existed == existed)
	}
	return ok, next
}

// violates reports whether the condition of a change fails.
func (s counters) violates(c oracle.Change) bool {
	value, exists := s[c.Key]
	return c.If == oracle.IfAbsent && exists || c.If == oracle.IfPresent && !exists || c.If == oracle.IfValue && value != c.Expected
}

func TestCommandModel(t *testing.T) {
	// add returns an addition of 1 to n0 that takes one unit of time.
	add := func(name string, at oracle.Time, status oracle.Status, sum string) oracle.Call {
		return oracle.Call{
			Name: name, Invoked: at, Returned: at + 1, Status: status, Changes: []oracle.Change{{Key: "n0", Action: oracle.Add, Value: "1"}},
			Results: []oracle.Result{{Key: "n0", Value: sum, Existed: sum != "1"}},
		}
	}
	for name, test := range map[string]struct {
		calls []oracle.Call
		want  bool
	}{
		"in order":                {[]oracle.Call{add("a", 0, oracle.OK, "1"), add("b", 2, oracle.OK, "2")}, true},
		"against real time":       {[]oracle.Call{add("a", 0, oracle.OK, "2"), add("b", 2, oracle.OK, "1")}, false},
		"lost update":             {[]oracle.Call{add("a", 0, oracle.OK, "1"), add("b", 0, oracle.OK, "1")}, false},
		"unknown, applied":        {[]oracle.Call{add("a", 0, oracle.Unknown, ""), add("b", 2, oracle.OK, "2")}, true},
		"unknown, not applied":    {[]oracle.Call{add("a", 0, oracle.Unknown, ""), add("b", 2, oracle.OK, "1")}, true},
		"rejected, but applied":   {[]oracle.Call{add("a", 0, oracle.Rejected, ""), add("b", 2, oracle.OK, "2")}, false},
		"retry applied twice":     {[]oracle.Call{add("a", 0, oracle.Unknown, ""), add("a", 2, oracle.OK, "2")}, false},
		"failure without a cause": {[]oracle.Call{add("a", 0, oracle.Failed, "")}, false},
	} {
		if got := areLinearizable(test.calls); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}
