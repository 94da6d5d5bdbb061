package draw

import (
	"maps"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

const (
	maxSteps   = 200 // maximum operations of a witness that are shown
	extraLines = 2   // sessions beyond the witness's, for writes that were read
	fewSteps   = 5   // up to this length, two neighbours per side are shown instead of one
)

// operationSelection is the set of operations that a picture shows, as indices into the history.
type operationSelection struct {
	history checker.History
	steps   []int        // the witness; checker.None is the initial state
	chosen  map[int]bool //
	shown   []int        // the chosen ones, in ascending order
	source  map[int]int  // by read: the write that it returned, where only one fits
	group   map[int]int  // by operation in a transaction: an id for that transaction
	skipped map[int]int  // by operation: how many of its session are left out just before it
}

// selectOperations selects the operations to show: the witness, its neighbours in the same sessions, and the writes
// that any of these have read.
func selectOperations(h checker.History, steps []int) *operationSelection {
	s := &operationSelection{
		history: h, steps: steps, chosen: make(map[int]bool),
		source: make(map[int]int), group: make(map[int]int), skipped: make(map[int]int),
	}
	for _, i := range steps {
		s.chosen[i] = true
	}
	s.addAdjacentSessionOperations()
	s.addSourceWrites()
	s.shown = s.sortedIndices()
	s.findTransactionsAndOmittedOperations()
	return s
}

func (s *operationSelection) sortedIndices() []int {
	return slices.Sorted(maps.Keys(s.chosen)) //nolint:forbidigo // they are sorted at once
}

// operations returns the indices of the selected operations in ascending order, without the initial state.
func (s *operationSelection) operations() []int {
	return slices.DeleteFunc(s.sortedIndices(), func(i int) bool { return i == checker.None })
}

// sessions returns the sessions of the chosen operations.
func (s *operationSelection) sessions() map[int]bool {
	sessions := make(map[int]bool)
	for _, i := range s.operations() {
		sessions[s.history.Operations[i].Session] = true
	}
	return sessions
}

func (s *operationSelection) addAdjacentSessionOperations() {
	reach := 1
	if len(s.steps) <= fewSteps {
		reach = 2
	}
	sessions, own := s.sessions(), make(map[int][]int)
	for i := range s.history.Operations {
		if session := s.history.Operations[i].Session; sessions[session] {
			own[session] = append(own[session], i)
		}
	}
	for _, i := range s.operations() {
		line := own[s.history.Operations[i].Session]
		at, _ := slices.BinarySearch(line, i)
		for _, neighbour := range line[max(0, at-reach):min(len(line), at+reach+1)] {
			s.chosen[neighbour] = true
		}
	}
}

type keyVersion struct{ key, name string }

// versionRead returns the version that an operation read, if any.
func versionRead(op *checker.Operation) (keyVersion, bool) {
	v := keyVersion{key: op.Key}
	switch {
	case op.Outcome != checker.Acknowledged:
	case op.Kind == checker.Read:
		v.name = op.Version
	case op.Kind == checker.Swap:
		v.name = op.Expected
	case op.Kind == checker.ReadList:
		for element := range op.List.All() {
			v.name = element
		}
	}
	return v, v.name != ""
}

// addSourceWrites selects the writes that the selected reads returned, starting with the reads of the witness. It adds
// at most extraLines sessions.
func (s *operationSelection) addSourceWrites() {
	writes, reads := make(map[keyVersion][]int), s.operations()
	for _, i := range reads {
		if v, ok := versionRead(&s.history.Operations[i]); ok {
			writes[v] = nil
		}
	}
	for i := range s.history.Operations {
		if op := &s.history.Operations[i]; op.Kind.Writes() && op.Outcome != checker.Unmet {
			v := keyVersion{op.Key, op.Version}
			if fitting, wanted := writes[v]; wanted && len(fitting) < 2 {
				writes[v] = append(fitting, i)
			}
		}
	}
	sessions := s.sessions()
	mostLines := len(sessions) + extraLines
	for _, read := range slices.Concat(s.steps, reads) {
		if read == checker.None {
			continue
		}
		v, _ := versionRead(&s.history.Operations[read])
		if len(writes[v]) != 1 || writes[v][0] == read {
			continue
		}
		write := writes[v][0]
		if session := s.history.Operations[write].Session; sessions[session] || len(sessions) < mostLines {
			sessions[session], s.chosen[write], s.source[read] = true, true, write
		}
	}
}

// findTransactionsAndOmittedOperations finds the transactions of the chosen operations, and the number of omitted
// operations between them.
func (s *operationSelection) findTransactionsAndOmittedOperations() {
	type line struct{ skipped, transaction, group int }
	sessions, lines := s.sessions(), make(map[int]line)
	for i := range s.history.Operations {
		op := &s.history.Operations[i]
		if !sessions[op.Session] {
			continue
		}
		l := lines[op.Session]
		if op.Transaction != l.transaction {
			l.transaction, l.group = op.Transaction, i+1
		}
		if l.skipped++; s.chosen[i] {
			s.skipped[i], l.skipped = l.skipped-1, 0
			if op.Transaction != 0 {
				s.group[i] = l.group
			}
		}
		lines[op.Session] = l
	}
}
