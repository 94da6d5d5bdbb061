package httpnode

// prefixWatchers groups the watchers of one key prefix, so that a write wakes only the watchers whose prefix matches
// its key.
type prefixWatchers struct {
	prefix   string
	watchers int           // number of watchers of the prefix
	updates  []int         // sequence numbers of the broadcaster's buffered updates that match the prefix
	oldest   int           // lowest sequence number from which a watcher can resume without a gap
	more     chan struct{} // closed on the next update, or when the broadcaster stops
}

func (t *prefixWatchers) wakeWatchers() {
	close(t.more)
	t.more = make(chan struct{})
}

// watchersOfChangedPrefixes returns the groups of watchers whose prefix matches at least one key in update.
func (wb *watchBroadcaster) watchersOfChangedPrefixes(update *watchUpdate) (topics []*prefixWatchers) {
	seen := make(map[*prefixWatchers]bool)
	for i := range update.entries {
		key := update.entries[i].Key
		for n := range len(key) + 1 {
			if t := wb.topics[string(key[:n])]; t != nil && !seen[t] {
				seen[t] = true
				topics = append(topics, t)
			}
		}
	}
	return topics
}
