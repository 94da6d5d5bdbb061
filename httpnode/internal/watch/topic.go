package watch

// topic groups the watchers of one key prefix, so that a write wakes only the watchers whose prefix matches
// its key.
type topic struct {
	prefix   string
	watchers int           // number of watchers of the prefix
	updates  []int         // sequence numbers of the hub's buffered updates that match the prefix
	oldest   int           // lowest sequence number from which a watcher can resume without a gap
	more     chan struct{} // closed on the next update, or when the hub stops
}

func (t *topic) wakeWatchers() {
	close(t.more)
	t.more = make(chan struct{})
}

// watchersOfChangedPrefixes returns the groups of watchers whose prefix matches at least one key in u.
func (h *Hub) watchersOfChangedPrefixes(u *update) (topics []*topic) {
	seen := make(map[*topic]bool)
	for i := range u.entries {
		key := u.entries[i].Key
		for n := range len(key) + 1 {
			if t := h.topics[string(key[:n])]; t != nil && !seen[t] {
				seen[t] = true
				topics = append(topics, t)
			}
		}
	}
	return topics
}
