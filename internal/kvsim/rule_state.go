package kvsim

// memory holds the private state of rules: at most one value of each type.
type memory []any

// stateOf returns the value of type T in m, creating a zero value on first use.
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

// ofRun returns rule state that lasts for the whole run.
func ofRun[T any](r *run) *T { return stateOf[T](&r.memory) }

// ofProcess returns rule state that lasts as long as a server's process.
func ofProcess[T any](s *server) *T { return stateOf[T](&s.memory) }

// hotState holds the per-process state of rules that run on most steps. Fields avoid the linear search of ofProcess,
// which must not be used with these types.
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

// put sets a map element, allocating the map if it is nil.
func put[M ~map[K]V, K comparable, V any](m *M, key K, value V) {
	if *m == nil {
		*m = make(M)
	}
	(*m)[key] = value
}
