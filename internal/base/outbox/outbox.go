// Package outbox holds outgoing messages and responses until the log records that they depend on are durable. kvnode
// and the simulator share it, so that both release them by the same rule.
package outbox

// Queue holds items until the log is durable up to their positions, in the order in which they were added. P is the
// type of a log position.
type Queue[P ~uint64, T any] []Item[P, T]

// Item is a value that may be released once the log is durable up to After.
type Item[P ~uint64, T any] struct {
	After P
	What  T
}

// Add queues a value, which is released once the log is durable up to the given position.
func (q *Queue[P, T]) Add(after P, value T) { *q = append(*q, Item[P, T]{after, value}) }

// Release removes the items whose log position After is at most durable, and calls deliver for each. The positions in
// the queue need not be sorted, so an item may be released before one that was added earlier. That is safe, because it
// depends only on data that is already durable. If deliver returns false, all later items stay queued, and Release
// returns false if there are any.
func (q *Queue[P, T]) Release(durable P, deliver func(*T) bool) bool {
	all, kept := *q, (*q)[:0]
	whole := true
	for i := range all {
		if all[i].After > durable {
			kept = append(kept, all[i])
		} else if !deliver(&all[i].What) && i < len(all)-1 {
			kept, whole = append(kept, all[i+1:]...), false
			break
		}
	}
	clear(all[len(kept):])
	*q = kept
	return whole
}
