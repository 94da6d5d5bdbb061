package harness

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

// RunState returns rule state that lasts for the whole run.
func RunState[T any](r *Run) *T { return stateOf[T](&r.memory) }

// ProcessState returns rule state that lasts as long as a server's process.
func ProcessState[T any](s *Server) *T { return stateOf[T](&s.memory) }

// SetMapEntry sets a map element, allocating the map if it is nil.
func SetMapEntry[M ~map[K]V, K comparable, V any](m *M, key K, value V) {
	if *m == nil {
		*m = make(M)
	}
	(*m)[key] = value
}
