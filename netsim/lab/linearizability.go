package lab

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"github.com/sequitur-kv/sequitur/internal/linearize"
)

// linearizabilityBudget is the maximum number of search steps for one partition of a history. It counts work, not time,
// so that the verdict is the same on every computer.
const linearizabilityBudget = 2_000_000

// linearizabilityCheck holds a history to be checked for linearizability: each operation must take effect at one
// instant between its request and its response.
type linearizabilityCheck struct {
	what    string // name of the history, for messages
	clients []string
	model   porcupine.Model
	end     int64 // end time of the run
	// operationsAsOf returns the history as it was known at the given time. Operations pending at that time may take
	// effect at any later time, or never.
	operationsAsOf func(moment int64) []porcupine.Operation
	// pruned is true if operationsAsOf omits the pending operations that cannot matter. Porcupine's own search then
	// usually suffices.
	pruned bool
	// forget makes the outcome of an operation unknown, and returns a function that undoes this.
	forget func(o *porcupine.Operation) (restore func())
}

// verdictAsOf checks the history up to the given time. It returns Undecided if the budget runs out.
func (s *linearizabilityCheck) verdictAsOf(moment int64, budget int) Verdict {
	operations := s.operationsAsOf(moment)
	if s.pruned {
		separated, isStricter := separateCalls(operations)
		verdict := SearchLinearization(s.model, separated, budget)
		if verdict == Holds || verdict == Violated && !isStricter {
			return verdict
		}
		if isStricter && SearchLinearization(s.model, operations, budget) == Violated {
			return Violated
		}
	}
	switch linearize.Check(s.model, operations, s.end, budget) {
	case porcupine.Ok:
		return Holds
	case porcupine.Illegal:
		return Violated
	case porcupine.Unknown:
	}
	return Undecided
}

// separateCalls starts each call a nanosecond later if it starts at the instant at which its client's last call ends.
// Porcupine would take the two as concurrent. isStricter reports whether any call has changed, since it then also follows
// the calls of other clients that end at that instant.
func separateCalls(operations []porcupine.Operation) (separated []porcupine.Operation, isStricter bool) {
	type instant struct {
		client int
		time   int64
	}
	ends := make(map[instant]bool, len(operations))
	for i := range operations {
		if o := &operations[i]; o.Call < o.Return {
			ends[instant{o.ClientId, o.Return}] = true
		}
	}
	separated = operations
	for i := range operations {
		if o := &operations[i]; o.Call < o.Return && ends[instant{o.ClientId, o.Call}] {
			if !isStricter {
				separated = slices.Clone(operations)
				isStricter = true
			}
			separated[i].Call++
		}
	}
	return separated, isStricter
}

// check checks the whole history and returns nil if it is linearizable. Otherwise culprit is the operation with the
// first response that no linearization explains, or nil if the search budget runs out before it is found.
func (s *linearizabilityCheck) check() (f *Failure, culprit *porcupine.Operation) {
	switch s.verdictAsOf(s.end, linearizabilityBudget) {
	case Holds:
		return nil, nil
	case Undecided:
		return &Failure{Kind: KindUndecided, Name: "linearizability", Explanation: fmt.Sprintf(
			"linearizability is undecided: checking %s takes more than %d steps; use fewer requests or clients, partition the model, or mark rejections with Clients.Outcome", s.what, linearizabilityBudget)}, nil
	case Violated:
	}
	f = &Failure{Kind: KindLinearizability, Name: "linearizability"}
	answered := s.answeredAsOf(s.end)
	first, _ := slices.BinarySearchFunc(answered, Violated, func(o porcupine.Operation, _ Verdict) int {
		if s.verdictAsOf(o.Return, linearizabilityBudget) == Violated {
			return 0
		}
		return -1
	})
	if first == len(answered) {
		f.Explanation = s.what + " is not linearizable"
		return f, nil
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s is not linearizable: no order of the operations explains these results\n", s.what)
	for i := range answered[max(0, first-5) : first+1] {
		o := &answered[max(0, first-5)+i]
		fmt.Fprintf(&b, "\n    %.3f to %.3f s   %s   %s", float64(o.Call)/1e9, float64(o.Return)/1e9,
			s.clients[o.ClientId], s.describeOperation(o))
	}
	b.WriteString("   <- first impossible result")
	f.Explanation = b.String()
	return f, &answered[first]
}

// answeredAsOf returns the operations that had a response by the given time, in the order of their responses.
func (s *linearizabilityCheck) answeredAsOf(moment int64) []porcupine.Operation {
	answered := slices.DeleteFunc(s.operationsAsOf(moment), func(o porcupine.Operation) bool { return o.Return > s.end })
	slices.SortStableFunc(answered, func(a, b porcupine.Operation) int { return cmp.Compare(a.Return, b.Return) })
	return answered
}

func (s *linearizabilityCheck) describeOperation(o *porcupine.Operation) string {
	if s.model.DescribeOperation == nil {
		return fmt.Sprintf("%v: %v", o.Input, o.Output)
	}
	return s.model.DescribeOperation(o.Input, o.Output)
}

// Linearizable returns a Judge that checks linearizability against a sequential model. The model's inputs are
// requests and its outputs are responses. It never sees a rejected call. A call with an unknown outcome may take effect
// at any time after its request, or never. Its output is nil, which the model must accept as matching any result.
//
// The search has a fixed budget of steps for each part from Model.Partition. If that runs out, the failure has the kind
// KindUndecided, and the history may or may not be linearizable.
//
// The calls of one client are ordered even if one begins at the instant at which another ends. If the model has no
// Equal and its initial state cannot be compared with ==, states are compared with reflect.DeepEqual.
func Linearizable(model porcupine.Model) Judge {
	if model.Equal == nil && model.Init != nil && !reflect.ValueOf(model.Init()).Comparable() {
		model.Equal = reflect.DeepEqual
	}
	if model.Equal != nil && model.Hash == nil {
		model.Hash = hashByReflection
	}
	return func(h *History) *Failure {
		calls := make([]porcupine.Operation, 0, len(h.Calls))
		for i := range h.Calls {
			c := &h.Calls[i]
			o := porcupine.Operation{ClientId: c.Client, Input: c.Request, Call: int64(c.Invoked), Output: c.Answer, Return: int64(c.Returned)}
			switch c.outcome() {
			case Rejected:
				continue
			case Unknown:
				o.Output, o.Return = nil, int64(h.End)+1
			case Succeeded:
			}
			calls = append(calls, o)
		}
		parts := [][]porcupine.Operation{calls}
		if model.Partition != nil {
			parts = model.Partition(calls)
		}
		var undecided *Failure
		for _, part := range parts {
			s := linearizabilityCheck{what: "the history", clients: h.Clients, model: model, end: int64(h.End)}
			s.operationsAsOf = func(moment int64) []porcupine.Operation { return truncateHistory(part, moment, s.end) }
			s.forget = func(o *porcupine.Operation) func() {
				i := slices.IndexFunc(part, func(other porcupine.Operation) bool { return isSameCall(&other, o) })
				part[i].Output, part[i].Return = nil, s.end+1
				return func() { part[i] = *o }
			}
			f, culprit := s.check()
			if culprit != nil {
				f.relateLater(func() (numbers []int) {
					for _, o := range s.witness(culprit) {
						numbers = append(numbers, h.operationNumber(&o))
					}
					return numbers
				})
			}
			if f != nil && f.Kind != KindUndecided {
				f.Operation = h.operationNumber(culprit)
				return f
			}
			undecided = cmp.Or(undecided, f)
		}
		return undecided
	}
}

// truncateHistory returns a history as of the given time. It omits operations that start later, and marks those that
// end later as having no response.
func truncateHistory(history []porcupine.Operation, moment, end int64) (known []porcupine.Operation) {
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

// operationNumber returns the position of o in Case.Operations, counted from 1, or zero if o is nil.
func (h *History) operationNumber(o *porcupine.Operation) int {
	if o == nil {
		return 0
	}
	i := slices.IndexFunc(h.Calls, func(c Call) bool { return c.Client == o.ClientId && int64(c.Invoked) == o.Call })
	return h.Calls[i].Operation
}
