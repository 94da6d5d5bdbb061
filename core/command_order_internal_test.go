package core

import (
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/hidden"
)

// Each entry has room for one command, and a new Commit arrives before each. Only the first may overtake.
func TestCommitsDoNotStarveOtherCommands(t *testing.T) {
	q := &commandQueue{replicaState: &replicaState{nodeEnv: &nodeEnv{}}, queued: &callList{}}
	enqueue := func(step *hidden.Step) *call {
		c := &call{}
		c.state = callAwaitingVotes
		c.step = step
		q.queued.add(c)
		return c
	}
	write := enqueue(nil)
	var evaluated []*call
	for range 10 {
		q.mono += time.Millisecond
		enqueue(&hidden.Step{Kind: hidden.Commit})
		waiting := q.inTurn()
		evaluated = append(evaluated, waiting[0])
		q.queued.remove(waiting[0])
		for _, c := range waiting[1:] {
			q.postpone(c)
		}
	}
	if got := slices.Index(evaluated, write); got != 1 {
		t.Errorf("the write is in entry %d, want 1", got)
	}
}
