package kvsim

// memory holds one value of each type that is asked for.
type memory []any

// stateOf finds the value of a type; at first it is the zero value.
func stateOf[T any](m *memory) *T {
	for _, kept := range *m {
		if value, ok := kept.(*T); ok {
			return value
		}
	}
	value := new(T)
	*m = append(*m, value)
	return value
}

// ofRun is the memory of a rule that lasts as long as the run.
func ofRun[T any](r *run) *T { return stateOf[T](&r.memory) }

// ofProcess is the memory of a rule that ends with the process of a server.
func ofProcess[T any](s *server) *T { return stateOf[T](&s.memory) }

// hotState is the memory of the rules that look at most steps of a process. Fields spare them the search
// of ofProcess, so none of these types is asked for there.
type hotState struct {
	logBefore      logBefore
	holdingsOwed   holdingsOwed
	logTimes       logTimes
	unanswered     unanswered
	timeKept       timeKept
	timeKnown      timeKnown
	comeback       comeback
	presentVoters  presentVoters
	mending        mending
	numbering      numbering
	naps           naps
	readinessAsked readinessAsked
	mail           mail
	sources        sources
	hearing        hearing
}

// put sets an element of a map that may be nil.
func put[M ~map[K]V, K comparable, V any](m *M, key K, value V) {
	if *m == nil {
		*m = make(M)
	}
	(*m)[key] = value
}
