package checker

import "slices"

// nameSuffix returns the text that follows "violated": a colon and the name of the violation, if it has one. Each level
// has its own name for a non-repeatable read, such as Elle's "internal", so the common name is added.
func (v Verdict) nameSuffix(name string, h History) string {
	switch common := NonRepeatableRead.String(); {
	case name == common || !v.showsNonRepeatableRead(h):
	case name == "":
		name = common
	default:
		name += " (" + common + ")"
	}
	if name == "" {
		return ""
	}
	return ": " + name
}

// showsNonRepeatableRead reports whether a violation's witness has a non-repeatable read that its level forbids.
func (v Verdict) showsNonRepeatableRead(h History) bool {
	forbids := v.Level == PRAM || v.Level.Implies(Causal) || v.Level.Implies(ReadAtomic) || v.Level.Implies(SnapshotIsolation)
	if v.Status != Violated || !forbids {
		return false
	}
	if v.Guarantee == FracturedRead { // the witness may prove the second version by a read of another key
		return h.hasNonRepeatableRead(v.Witness, 1)
	}
	return h.hasNonRepeatableRead(v.Witness, 2)
}

// hasNonRepeatableRead reports whether a transaction reads one key twice and gets different results, without writing it
// in between. At least the given number of those two reads must be in witness.
func (h History) hasNonRepeatableRead(witness []int, atLeast int) bool {
	shown, searched := make(map[int]int), make(map[int]bool)
	for _, i := range witness {
		shown[i] = 1
	}
	for _, start := range witness {
		if start < 0 || start >= len(h.Operations) || searched[start] {
			continue
		}
		reads := make(map[string][]int) // by key: the reads since the transaction last wrote it
		for _, i := range h.transactionOf(start) {
			op := &h.Operations[i]
			if searched[i] = true; op.Kind.Writes() {
				delete(reads, op.Key)
				continue
			}
			if op.Outcome != Acknowledged || shown[i] < atLeast-1 {
				continue
			}
			if slices.ContainsFunc(reads[op.Key], func(earlier int) bool {
				first := &h.Operations[earlier]
				return shown[earlier]+shown[i] >= atLeast && (first.Version != op.Version || first.List != op.List)
			}) {
				return true
			}
			reads[op.Key] = append(reads[op.Key], i)
		}
	}
	return false
}
