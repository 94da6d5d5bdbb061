package netsim

import (
	"cmp"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// TestQueueAgainstSorting compares the queue with a stably sorted list.
func TestQueueAgainstSorting(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q eventQueue
		var model []queueEntry
		t.Repeat(map[string]func(*rapid.T){
			"push": func(t *rapid.T) {
				for range rapid.IntRange(1, maxSoon).Draw(t, "count") {
					at := Time(rapid.IntRange(0, 20).Draw(t, "at")) * soonWithin / 8
					slot := int32(len(model))
					q.push(at, slot)
					model = append(model, queueEntry{at, normalPriority | q.sequence, slot})
				}
				slices.SortStableFunc(model, func(a, b queueEntry) int { return cmp.Compare(a.at, b.at) })
			},
			"push urgent": func(t *rapid.T) {
				added := queueEntry{at: Time(rapid.IntRange(0, 20).Draw(t, "at")) * soonWithin / 8, slot: int32(len(model))}
				q.pushUrgent(added.at, added.slot)
				added.sequence = q.sequence
				place := 0 // after the urgent entries with the same time
				for place < len(model) && (model[place].at < added.at || model[place].at == added.at && model[place].sequence < normalPriority) {
					place++
				}
				model = slices.Insert(model, place, added)
			},
			"pop": func(t *rapid.T) {
				got, ok := q.peek()
				if ok != (len(model) > 0) {
					t.Fatalf("next is %v with %d entries", ok, len(model))
				}
				if !ok {
					return
				}
				if got != model[0] {
					t.Fatalf("next is %v, want %v", got, model[0])
				}
				q.pop(got)
				model = model[1:]
			},
			"remove": func(t *rapid.T) {
				if len(q.all()) == 0 {
					return
				}
				place := rapid.IntRange(0, len(q.all())-1).Draw(t, "place")
				removed := q.all()[place]
				q.remove(place)
				model = slices.DeleteFunc(model, func(e queueEntry) bool { return e == removed })
			},
		})
	})
}
