package lab

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Access is a client's read or write of a register, such as a key of a store.
type Access struct {
	Key   string
	Value string // the value written or read; "" means no value
	Write bool
	// The field If is true for a conditional write (compare-and-set), which takes effect only if the register holds the
	// value in Expects. An empty Expects means that the register must have no value.
	If      bool
	Expects string
	// Condition, if not nil, decides which current values a conditional write may replace. Expects is then ignored.
	Condition Condition

	Client            int
	Operation         int // index in Case.Operations, plus one
	Node              string
	Unknown           bool // the outcome is unknown
	Invoked, Returned netsim.Time
}

// Condition is the precondition of a conditional write: it decides which current values the write may replace. "" means
// no value.
type Condition interface {
	Holds(value string) bool
	String() string // describes the matching values
}

// conditionAccepts reports whether a conditional write takes effect on a register that holds value.
func (a *Access) conditionAccepts(value string) bool {
	if a.Condition != nil {
		return a.Condition.Holds(value)
	}
	return a.Expects == value
}

// Registers returns a Judge that checks that each key is a linearizable register: a read returns the last value
// written. The access function returns a call's key and value, and whether it is a write. It may also set Unknown; the
// other fields are filled in. It is not called for rejected calls.
func Registers(access func(c *Call) Access) Judge {
	return func(h *History) *Failure {
		accesses := make([]Access, 0, len(h.Calls))
		for i := range h.Calls {
			c := &h.Calls[i]
			if c.outcome() == Rejected {
				continue
			}
			a := access(c)
			a.Client, a.Operation, a.Node, a.Invoked, a.Returned = c.Client, c.Operation, c.Node, c.Invoked, c.Returned
			a.Unknown = a.Unknown || c.outcome() == Unknown
			accesses = append(accesses, a)
		}
		return CheckRegisters(accesses, h.Clients, h.End)
	}
}

// CheckRegisters checks the accesses of a run and returns nil if each key is linearizable.
func CheckRegisters(history []Access, clients []string, end netsim.Time) *Failure {
	var undecided *Failure
	for _, s := range splitByKey(history, clients, end) {
		f, culprit := s.check()
		if f == nil {
			continue
		}
		if f.Kind != KindUndecided {
			if culprit != nil {
				f.Operation = culprit.Input.(*Access).Operation
				f.relateLater(func() []int { return s.registerWitness(culprit, history) })
			}
			return f
		}
		undecided = f
	}
	return undecided
}

// splitByKey splits a history into one linearizability check per key.
func splitByKey(history []Access, clients []string, end netsim.Time) (all []linearizabilityCheck) {
	byKey := slices.Clone(history)
	slices.SortStableFunc(byKey, func(a, b Access) int { return cmp.Compare(a.Key, b.Key) })
	for first := 0; first < len(byKey); {
		next := first
		for next < len(byKey) && byKey[next].Key == byKey[first].Key {
			next++
		}
		part := byKey[first:next]
		all = append(all, linearizabilityCheck{
			what: describeKeyHistory(part[0].Key), clients: clients, model: registerModel(), end: int64(end), pruned: true,
			operationsAsOf: func(moment int64) []porcupine.Operation { return accessesAsOf(part, netsim.Time(moment), end) },
			forget: func(o *porcupine.Operation) func() {
				a := o.Input.(*Access)
				a.Unknown = true
				return func() { a.Unknown = false }
			},
		})
		first = next
	}
	return all
}

func describeKeyHistory(key string) string {
	if key == "" {
		return "the history"
	}
	return "the history of " + key
}

// accessesAsOf returns the history of one key as of the given time.
func accessesAsOf(part []Access, moment, end netsim.Time) (known []porcupine.Operation) {
	for i := range part {
		a := &part[i]
		open := a.Unknown || a.Returned > moment
		if a.Invoked > moment || open && !a.Write {
			continue
		}
		if open && a.Value != "" && !wasValueObserved(part, a.Value, moment) {
			continue // it can be ordered last, so it would only enlarge the search
		}
		o := porcupine.Operation{ClientId: a.Client, Input: a, Call: int64(a.Invoked), Output: a.Value, Return: int64(a.Returned)}
		if open {
			o.Return = int64(end) + 1
		}
		known = append(known, o)
	}
	return known
}

// wasValueObserved reports whether, by the given moment, a completed read returned value or a conditional write could
// have replaced it.
func wasValueObserved(part []Access, value string, moment netsim.Time) bool {
	return slices.ContainsFunc(part, func(a Access) bool {
		if a.If && a.conditionAccepts(value) && a.Invoked <= moment {
			return true
		}
		return !a.Write && !a.Unknown && a.Value == value && a.Returned <= moment
	})
}

// registerModel returns the Porcupine model of one key. "" means no value.
func registerModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, output any) (bool, any) {
			a := input.(*Access)
			switch {
			case !a.Write:
				return output == state, state
			case a.If && !a.conditionAccepts(state.(string)):
				return a.Unknown, state // valid only if the write was not acknowledged
			}
			return true, a.Value
		},
		DescribeOperation: func(input, output any) string {
			a := input.(*Access)
			switch {
			case !a.Write:
				return fmt.Sprintf("get %s at %s: %s", a.Key, a.Node, valueOrNothing(output.(string)))
			case a.Value == "":
				return fmt.Sprintf("delete %s at %s%s", a.Key, a.Node, describeCondition(a))
			}
			return fmt.Sprintf("put %s %s at %s%s", a.Key, a.Value, a.Node, describeCondition(a))
		},
		DescribeState: func(state any) string { return valueOrNothing(state.(string)) },
	}
}

// describeCondition describes the condition of a write.
func describeCondition(a *Access) string {
	if !a.If {
		return ""
	}
	if a.Condition != nil {
		return " if it holds " + a.Condition.String()
	}
	return " if it holds " + valueOrNothing(a.Expects)
}

func valueOrNothing(value string) string {
	if value == "" {
		return "nothing"
	}
	return value
}

// DrawRegisters writes Porcupine's HTML visualization of a history, annotated with the faults that had an effect. It
// takes the node names from names.
func DrawRegisters(w io.Writer, history []Access, end netsim.Time, faults []netsim.FaultReport, names []string) error {
	var decided []porcupine.Operation
	for _, s := range splitByKey(history, nil, end) {
		if part := s.operationsAsOf(s.end); SearchLinearization(s.model, part, linearizabilityBudget) != Undecided { // omit keys that exceed the search budget
			decided = append(decided, part...)
		}
	}
	model := registerModel()
	model.Partition = func(history []porcupine.Operation) (parts [][]porcupine.Operation) {
		for i, o := range history { // the history is grouped by key
			if i == 0 || o.Input.(*Access).Key != history[i-1].Input.(*Access).Key {
				parts = append(parts, nil)
			}
			parts[len(parts)-1] = append(parts[len(parts)-1], o)
		}
		return parts
	}
	_, info := porcupine.CheckOperationsVerbose(model, decided, 0)
	var annotations []porcupine.Annotation
	for i := range faults {
		f := &faults[i]
		if f.Touched == 0 {
			continue
		}
		annotations = append(annotations, porcupine.Annotation{
			Tag: "fault: " + f.Fault.Kind.String(), Start: int64(f.Began), End: int64(max(f.Ended, f.Began)),
			Description: f.Fault.Kind.String(), Details: DescribeFault(f, names), BackgroundColor: "#f6d5c4",
		})
	}
	info.AddAnnotations(annotations)
	return porcupine.Visualize(model, info, w)
}
