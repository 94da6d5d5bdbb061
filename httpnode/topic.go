package httpnode

// topic is what some of those who watch have in common: how their keys begin. A moment wakes nobody whose keys it leaves alone.
type topic struct {
	prefix   string
	watchers int           // by so many
	updates  []int         // numbers of those that concern it and are kept
	oldest   int           // who goes on from an earlier moment than this has missed something
	more     chan struct{} // closed when there is another moment, or none will come
}

func (t *topic) wake() {
	close(t.more)
	t.more = make(chan struct{})
}

// topicsOf returns the topics that a moment concerns.
func (h *hub) topicsOf(m *update) (topics []*topic) {
	seen := make(map[*topic]bool)
	for i := range m.entries {
		key := m.entries[i].Key
		for n := range len(key) + 1 {
			if t := h.topics[string(key[:n])]; t != nil && !seen[t] {
				seen[t] = true
				topics = append(topics, t)
			}
		}
	}
	return topics
}
