package invariants

// ruleStates holds the private state of rules: at most one value of each type.
type ruleStates []any

// stateOf returns the value of type T in m, creating a zero value on first use.
func stateOf[T any](m *ruleStates) *T {
	for _, kept := range *m {
		if value, ok := kept.(*T); ok {
			return value
		}
	}
	value := new(T)
	*m = append(*m, value)
	return value
}

// runState returns rule state that lasts for the whole run.
func runState[T any](r *run) *T { return stateOf[T](&r.memory) }

// processState returns rule state that lasts as long as a server's process.
func processState[T any](s *server) *T { return stateOf[T](&s.memory) }

// hotRuleState holds the per-process state of rules that run on most steps. Fields avoid the linear search of
// processState, which must not be used with these types.
type hotRuleState struct {
	previousLogStatus previousLogStatus
	receivedPeerClock bool // a peer has sent its clock
	catchUp           catchUp
	verifiedVoters    verifiedVoters
	messageCounts     messageCounts
}

// setMapEntry sets a map element, allocating the map if it is nil.
func setMapEntry[M ~map[K]V, K comparable, V any](m *M, key K, value V) {
	if *m == nil {
		*m = make(M)
	}
	(*m)[key] = value
}
