package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"github.com/sequitur-kv/sequitur/netsim"
)

// linearBudget is how many steps the search may take for one part of a history. It
// counts work, not time, so that a verdict is the same on every machine.
const linearBudget = 2_000_000

// linearHistory is a history that is to be put into an order in which each operation
// takes effect at one moment between its request and its answer.
type linearHistory struct {
	what    string // whose history it is
	clients []string
	model   porcupine.Model
	end     int64 // of the run
	// known is the history as far as it was known at a moment: what was open then may
	// take effect at any time later, or not at all.
	known func(moment int64) []porcupine.Operation
}

// verdict judges the history up to a moment. Undecided means that the budget did
// not suffice.
func (s *linearHistory) verdict(moment int64) Verdict {
	model := s.model
	model.Partition = nil // that has been done
	return Search(model, s.known(moment), linearBudget)
}

// check judges the whole history; nil if there is such an order. The culprit is the
// first answer that no order explains, nil where only pieces of the history are too
// hard for the budget.
func (s *linearHistory) check() (f *Failure, culprit *porcupine.Operation) {
	switch s.verdict(s.end) {
	case Holds:
		return nil, nil
	case Undecided:
		return &Failure{Kind: KindUndecided, Name: "linearizability", Explanation: fmt.Sprintf(
			"linearizability is undecided: %s takes more than %d steps; try another seed, or shorter operations", s.what, linearBudget)}, nil
	case Violated:
	}
	f = &Failure{Kind: KindLinearizability, Name: "linearizability"}
	answered := slices.DeleteFunc(s.known(s.end), func(o porcupine.Operation) bool { return o.Return > s.end })
	slices.SortStableFunc(answered, func(a, b porcupine.Operation) int { return cmp.Compare(a.Return, b.Return) })
	first, _ := slices.BinarySearchFunc(answered, Violated, func(o porcupine.Operation, _ Verdict) int {
		if s.verdict(o.Return) == Violated {
			return 0
		}
		return -1
	})
	if first == len(answered) {
		f.Explanation = s.what + " is not linearizable"
		return f, nil
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s is not linearizable: no order of the operations explains\n", s.what)
	for i := range answered[max(0, first-5) : first+1] {
		o := &answered[max(0, first-5)+i]
		fmt.Fprintf(&b, "\n    %.3f to %.3f s   %s   %s", float64(o.Call)/1e9, float64(o.Return)/1e9,
			s.clients[o.ClientId], s.describe(o))
	}
	b.WriteString("   <- this one")
	f.Explanation = b.String()
	return f, &answered[first]
}

func (s *linearHistory) describe(o *porcupine.Operation) string {
	if s.model.DescribeOperation == nil {
		return fmt.Sprintf("%v: %v", o.Input, o.Output)
	}
	return s.model.DescribeOperation(o.Input, o.Output)
}

// Linearizable judges by a model of one machine that takes one request after the
// other. Inputs are requests, outputs answers; an output that is nil is an answer
// that nobody got, and the model takes any for it.
func Linearizable(model porcupine.Model) Judge {
	return func(h *History) *Failure {
		calls := make([]porcupine.Operation, len(h.Calls))
		for i := range h.Calls {
			c := &h.Calls[i]
			calls[i] = porcupine.Operation{ClientId: c.Client, Input: c.Request, Call: int64(c.Invoked), Output: c.Answer, Return: int64(c.Returned)}
			if c.Answer == nil {
				calls[i].Return = int64(h.End) + 1
			}
		}
		parts := [][]porcupine.Operation{calls}
		if model.Partition != nil {
			parts = model.Partition(calls)
		}
		var undecided *Failure
		for _, part := range parts {
			s := linearHistory{what: "the history", clients: h.Clients, model: model, end: int64(h.End)}
			s.known = func(moment int64) []porcupine.Operation { return knownAt(part, moment, s.end) }
			f, culprit := s.check()
			if f != nil && f.Kind != KindUndecided {
				f.Operation = h.number(culprit)
				return f
			}
			undecided = cmp.Or(undecided, f)
		}
		return undecided
	}
}

// knownAt cuts a history off at a moment.
func knownAt(history []porcupine.Operation, moment, end int64) (known []porcupine.Operation) {
	for _, o := range history {
		if o.Call > moment {
			continue
		}
		if o.Return > moment {
			o.Return, o.Output = end+1, nil
		}
		known = append(known, o)
	}
	return known
}

// number finds the operation of a call.
func (h *History) number(o *porcupine.Operation) int {
	if o == nil {
		return 0
	}
	i := slices.IndexFunc(h.Calls, func(c Call) bool { return c.Client == o.ClientId && int64(c.Invoked) == o.Call })
	return h.Calls[i].Operation
}

// History is what the clients of a run saw.
type History struct {
	Calls   []Call
	Clients []string    // their names
	Healed  netsim.Time // when the last fault was over
	End     netsim.Time
}

// Call is a request and what came of it.
type Call struct {
	Client    int
	Operation int    // in the case, counted from 1
	Node      string // that answered, or was asked last
	Request   any
	Answer    any // nil: nobody knows whether it took effect
	// Invoked and Returned say when; without an answer, when the client gave up.
	Invoked, Returned netsim.Time
}

// Judge says what is wrong with a history; nil: nothing.
type Judge func(h *History) *Failure

// JudgeFunc makes a judge of a function that says what is wrong by an error.
func JudgeFunc(judge func(h *History) error) Judge {
	return func(h *History) *Failure {
		if err := judge(h); err != nil {
			return &Failure{Kind: KindHistory, Name: "history", Explanation: err.Error()}
		}
		return nil
	}
}
