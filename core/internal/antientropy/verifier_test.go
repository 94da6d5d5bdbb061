package antientropy

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var pace = Config{Period: time.Hour, Keys: 200, Pause: time.Millisecond, Retry: time.Second}

// comparison runs the verifier of mine against theirs, which is member 0.
type comparison struct {
	*Verifier
	mine, theirs *Replica
	now          time.Duration
}

func newComparison(mine, theirs *Replica, slots shard.Set) *comparison {
	c := &comparison{Verifier: New(pace, 0), mine: mine, theirs: theirs}
	c.SetSiblings(0, []Sibling{{Slots: slots}})
	return c
}

// request advances the time to the next request, and returns it.
func (c *comparison) request() *wire.Checksums {
	c.now = max(c.now, c.passes[0].due)
	return c.Requests(c.now, c.mine, func(int) bool { return true })[0].Body
}

// answer delivers a response with at most one version, applies its repairs, and returns their number.
func (c *comparison) answer(request *wire.Checksums) int {
	repairs := c.Receive(c.now, c.mine, 0, Respond(c.theirs.Store, request, pace.Keys/4, 1))
	for _, v := range repairs {
		c.mine.Store.Overwrite(v, 1)
	}
	return len(repairs)
}

// Whichever versions two replicas have lost, and whichever messages are lost or repeated, one pass of each gives both
// the newest version that either had.
func TestPassesConverge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		keys := rapid.IntRange(1, 30).Draw(t, "keys")
		var left, right, want []*store.Version
		for i, old := range writes(keys) {
			ages := []*store.Version{nil, old, write(keys+i+1, old.Key, rapid.SampledFrom([]string{"2", ""}).Draw(t, "value"))}
			l := rapid.IntRange(0, 2).Draw(t, "left")
			r := rapid.IntRange(0, 2).Draw(t, "right")
			left = append(left, ages[l])
			right = append(right, ages[r])
			if l+r > 0 {
				want = append(want, ages[max(l, r)])
			}
		}
		a := newReplica(2*keys, left...)
		b := newReplica(2*keys, right...)
		for _, c := range []*comparison{newComparison(a, b, allSlots), newComparison(b, a, allSlots)} {
			for step := 0; c.Finished() == 0; step++ {
				request := c.request()
				for range rapid.SampledFrom([]int{1, 1, 0, 2}).Draw(t, "copies") {
					c.answer(request)
				}
				if err := c.Check(); err != nil || step > 10_000 {
					t.Fatalf("the pass is unfinished after %d requests: %v", step, err)
				}
			}
			for _, v := range want {
				if got, _ := c.mine.Store.Lookup(v.Key); got == nil || got.Dot != v.Dot {
					t.Fatalf("%s is %+v, want %+v", v.Key, got, v)
				}
			}
		}
	})
}

func TestRequestIsRepeatedWithBackoff(t *testing.T) {
	c := newComparison(newReplica(1), newReplica(1), slotOf("k"))
	first := c.request()
	var seconds []float64
	for range 5 {
		c.request()
		seconds = append(seconds, (c.now - pace.Period).Seconds())
	}
	if want := []float64{1, 3, 7, 15, 23}; !slices.Equal(seconds, want) {
		t.Errorf("repeated after %v seconds, want %v", seconds, want)
	}
	c.answer(first)
	if c.Finished() != 1 || c.passes[0].due != c.now+pace.Period {
		t.Errorf("after a slow response, %d passes have finished, and the next is due in %v", c.Finished(), c.passes[0].due-c.now)
	}
}

func TestRepairCausesAnotherPass(t *testing.T) {
	c := newComparison(newReplica(1), newReplica(1, write(1, "k", "1")), slotOf("k"))
	abandoned := c.request()
	c.Restart()
	first := c.request()
	if c.answer(abandoned) != 0 || c.answer(first) != 1 {
		t.Fatal("want a repair from the response to the current pass only")
	}
	c.SetSiblings(c.now, []Sibling{{Slots: slotOf("k")}})
	second := c.request()
	if first.Suspect || !second.Suspect || !c.IsUrgent() || c.Finished() != 0 {
		t.Errorf("after a repair and a new epoch, the pass is %+v; want an urgent one that alerts the sibling", c.passes[0])
	}
	c.answer(second)
	if c.IsUrgent() || c.Finished() != 1 {
		t.Error("a pass without repairs did not end the comparison")
	}
}

func TestPassWaitsForEarlierWrites(t *testing.T) {
	latest := write(2, "k", "2")
	c := newComparison(newReplica(1, write(1, "k", "1")), newReplica(2, latest), slotOf("k"))
	if c.answer(c.request()) != 0 || c.Finished() != 0 {
		t.Fatal("the pass did not wait for replication")
	}
	c.mine = newReplica(2, latest)
	c.theirs = newReplica(3, write(3, "k", "3"))
	if c.answer(c.request()) != 0 || c.Finished() != 1 {
		t.Error("the pass did not skip a write from after its start")
	}
}

func TestRecheckLetsThePassFinish(t *testing.T) {
	const keys = 1000
	r := newReplica(keys, writes(keys)...)
	c := newComparison(r, r, allSlots)
	for c.passes[0].left == allSlots {
		c.answer(c.request())
	}
	if pause := c.NextWakeTime(c.now+pace.Period) - c.now; pause != routineSlowdown*pace.Pause {
		t.Errorf("a periodic pass pauses for %v, want %v", pause, routineSlowdown*pace.Pause)
	}
	c.Recheck()
	if p := c.Progress()[0]; p.Left == 0 || p.Left == p.Slots {
		t.Fatalf("the progress is %+v, want an urgent pass that has not started over", p)
	}
	for c.passes[0].left != allSlots {
		c.answer(c.request())
	}
	if !c.IsUrgent() || c.Finished() != 0 {
		t.Error("no urgent pass follows")
	}
}
