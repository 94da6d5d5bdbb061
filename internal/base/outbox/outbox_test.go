package outbox

import (
	"slices"
	"testing"
)

func TestRelease(t *testing.T) {
	var q Queue[uint64, string]
	for i, what := range []string{"a", "b", "c", "d", "e"} {
		q.Add([]uint64{3, 1, 2, 5, 1}[i], what)
	}
	var passed []string
	until := func(last string) func(*string) bool {
		return func(what *string) bool { passed = append(passed, *what); return *what != last }
	}
	for _, step := range []struct {
		durable uint64
		last    string // pass returns false for this item
		passed  []string
		left    int
		whole   bool
	}{
		{durable: 0, passed: nil, left: 5, whole: true},
		{durable: 2, last: "b", passed: []string{"b"}, left: 4},                   // c and e are also ready
		{durable: 2, last: "e", passed: []string{"c", "e"}, left: 2, whole: true}, // nothing follows e
		{durable: 3, last: "a", passed: []string{"a"}, left: 1},
		{durable: 9, passed: []string{"d"}, left: 0, whole: true},
	} {
		passed = nil
		if whole := q.Release(step.durable, until(step.last)); whole != step.whole || !slices.Equal(passed, step.passed) || len(q) != step.left {
			t.Errorf("durable up to %d: %q passed, whole %t, %d left; want %+v", step.durable, passed, whole, len(q), step)
		}
	}
}
