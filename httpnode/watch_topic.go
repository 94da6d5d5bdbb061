package httpnode

// topic groups the watchers of one key prefix. An update wakes only the topics whose keys it affects.
type topic struct {
	prefix   string
	watchers int           // current number
	updates  []int         // numbers of the buffered updates that affect it
	oldest   int           // resuming from an update before this one would miss events
	more     chan struct{} // closed on the next update, or when the hub stops
}

func (t *topic) wake() {
	close(t.more)
	t.more = make(chan struct{})
}

// topicsOf returns the topics that an update affects.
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
