package core

import "time"

// contacts are whom this node asks for its store, or for news of it, beside the members that it knows.
type contacts struct {
	challenge uint64 // of the last question to the members
	reached   bool   // a member of the store has been heard of since this boot

	hosts   []string // members of the store that this node is to join
	callers []string // who called while this node belongs to no store, the latest one last

	strangers  []stranger
	formers    []former      // members of before, which may not know
	nextSearch time.Duration // when one of them may be asked
}
