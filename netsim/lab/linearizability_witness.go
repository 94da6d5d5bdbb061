package lab

import (
	"slices"

	"github.com/anishathalye/porcupine"
)

// Limits of the search for a witness, which repeats the check once for each candidate.
const (
	maxWitnessCandidates = 64
	witnessBudget        = linearizabilityBudget / 20
)

// witness returns the operations whose responses contradict that of the culprit, latest first. It forgets one earlier
// response after another, and keeps those without which the history would be linearizable. A forgotten operation may
// take effect at any time or never, so the remaining ones conflict whatever the others did. The check is unusable
// afterward.
func (s *linearizabilityCheck) witness(culprit *porcupine.Operation) (needed []porcupine.Operation) {
	answered := s.answeredAsOf(culprit.Return)
	for _, o := range slices.Backward(answered[max(0, len(answered)-maxWitnessCandidates):]) {
		if isSameCall(&o, culprit) {
			continue
		}
		restore := s.forget(&o)
		switch s.verdictAsOf(culprit.Return, witnessBudget) {
		case Holds:
			restore()
			needed = append(needed, o)
		case Undecided:
			return needed
		case Violated:
		}
	}
	return needed
}

func isSameCall(a, b *porcupine.Operation) bool {
	return a.ClientId == b.ClientId && a.Call == b.Call && a.Return == b.Return
}

// registerWitness returns the numbers of the operations that conflict with the culprit in the history of one key: the
// witness, and the writes of the values that were read.
func (s *linearizabilityCheck) registerWitness(culprit *porcupine.Operation, history []Access) (numbers []int) {
	involved := append(s.witness(culprit), *culprit)
	for _, o := range involved[:len(involved)-1] {
		numbers = append(numbers, o.Input.(*Access).Operation)
	}
	for _, o := range involved {
		read := o.Input.(*Access)
		if read.Write || read.Value == "" {
			continue
		}
		if i := slices.IndexFunc(history, func(a Access) bool { return a.Write && a.Key == read.Key && a.Value == read.Value }); i >= 0 {
			numbers = append(numbers, history[i].Operation)
		}
	}
	return numbers
}
