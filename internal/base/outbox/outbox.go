// Package outbox holds outgoing messages and responses until the log records that they depend on are durable. kvnode
// and the simulator share it, so that both release them by the same rule.
package outbox

// Queue holds the items that wait for the log, in the order in which they were added.
type Queue[P ~uint64, T any] []Item[P, T]

// Item is a value that may be released once the log is durable up to After.
type Item[P ~uint64, T any] struct {
	After P
	What  T
}

// Add appends an item.
func (q *Queue[P, T]) Add(after P, what T) { *q = append(*q, Item[P, T]{after, what}) }

// Release removes the items that wait for positions up to durable, and calls pass for each. An item may overtake an
// earlier one: positions need not ascend, because a response about old data reveals nothing new. If pass returns
// false, all later items stay queued, and Release returns false if there are any.
func (q *Queue[P, T]) Release(durable P, pass func(*T) bool) bool {
	all, kept := *q, (*q)[:0]
	whole := true
	for i := range all {
		if all[i].After > durable {
			kept = append(kept, all[i])
		} else if !pass(&all[i].What) && i < len(all)-1 {
			kept, whole = append(kept, all[i+1:]...), false
			break
		}
	}
	clear(all[len(kept):])
	*q = kept
	return whole
}
