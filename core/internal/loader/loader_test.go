package loader

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestWaitsShareARead(t *testing.T) {
	r := newRig(t, roomy)
	canceled := r.start(Point, "a")
	other := r.start(Scan, "a", "a")
	r.wantInFlight(1, 0)
	r.Release(canceled.wait)
	r.serveDisk()
	r.want(canceled, "")
	r.want(other, "done")
	r.wantIdle()
}

func TestReadsStartInTheSameStep(t *testing.T) {
	for class := range classes {
		r := newRig(t, roomy)
		r.start(class, "a")
		r.wantInFlight(1, 0)
	}
}

func TestWorkThatNeedsMoreKeepsItsPlace(t *testing.T) {
	r := newRig(t, 1)
	first := r.start(Point, "a")
	second := r.start(Point, "d")
	first.keys = []string{"a", "b", "c"}
	for range first.keys {
		r.wantInFlight(1, 0)
		r.takeRead(0)()
	}
	r.want(first, "done")
	r.want(second, "")
	r.serveDisk()
	r.want(second, "done")
	r.wantIdle()
}

func TestScansDoNotDelayPointReads(t *testing.T) {
	r := newRig(t, 1)
	r.start(Scan, "a", "b")
	r.start(Scan, "c")
	point := r.start(Point, "b")
	r.takeRead(1)()
	r.want(point, "done")
}

func TestPinsOfCommandsDoNotDelayPointReads(t *testing.T) {
	r := newRig(t, 1)
	v, _ := r.store.Lookup("a")
	r.Need(v)
	r.Await(nil, Command, func() {}) // it continues to wait for its log
	point := r.start(Point, "b")
	r.serveDisk()
	r.want(point, "done")
}

func TestOutdatedReadIsNoDamage(t *testing.T) {
	r := newRig(t, roomy, 1)
	r.Release(r.start(Point, "a").wait)
	r.put("a", 1)
	deliver := r.takeRead(0)
	r.put("a", 0) // cold again, with the size and hash for which the read began
	w := r.start(Point, "a")
	deliver()
	if r.Stats().Damaged != 0 {
		t.Error("the record counts as damaged")
	}
	r.wantInFlight(1, 0)
	r.serveDisk()
	r.want(w, "done")
	r.wantIdle()
}

func TestReadsOfAnEarlierLoaderAreIgnored(t *testing.T) {
	r := newRig(t, roomy)
	r.start(Point, "a")
	r.Loader = New(r.config, r.store, r, r.Loader)
	var got []string
	r.LoadRecords([][]byte{[]byte("b")}, func(values [][]byte) { got = append(got, string(values[0])) })
	r.serveDisk()
	if !slices.Equal(got, []string{string(r.written["b"])}) {
		t.Errorf("loaded %q, want the value of b", got)
	}
}

func TestDamagedValueComesFromASibling(t *testing.T) {
	for _, damaged := range [][]byte{nil, valueOf("a", 9)} {
		r := newRig(t, 1, 1, 2, 3)
		r.disk["a"] = damaged
		w := r.start(Point, "a")
		r.serveDisk()
		r.reply(1, valueOf("a", 8))
		r.reply(2, nil)
		r.want(w, "")
		r.reply(3, r.written["a"])
		r.want(w, "done")
		r.wantIdle()
	}
}

func TestWaitEndsWhenReplicationBringsTheSiblingsVersion(t *testing.T) {
	r := newRig(t, 1, 1)
	delete(r.disk, "a")
	w := r.start(Point, "a")
	r.serveDisk()
	r.reply(1, valueOf("a", 1))
	r.wantInFlight(0, 0)
	r.put("a", 1)
	r.sleep(patience)
	r.want(w, "done")
	r.wantIdle()
}

func TestOnlyTheFirstRequestWaitsForADifferingSibling(t *testing.T) {
	r := newRig(t, 1, 1)
	delete(r.disk, "a")
	first := r.start(Point, "a")
	r.serveDisk()
	for range timeout / patience {
		r.want(first, "")
		r.reply(1, valueOf("a", 1))
		r.sleep(patience)
	}
	r.want(first, "unreadable a")
	second := r.start(Point, "a")
	r.serveDisk()
	r.reply(1, valueOf("a", 1))
	r.want(second, "unreadable a")
}

func TestDiskIsReadAgainWhileASiblingDiffers(t *testing.T) {
	r := newRig(t, 1, 1)
	delete(r.disk, "a")
	w := r.start(Point, "a")
	r.serveDisk()
	r.reply(1, valueOf("a", 1))
	r.disk["a"] = r.written["a"]
	r.sleep(patience)
	r.serveDisk()
	r.want(w, "done")
	r.wantIdle()
}

func TestRefusingSiblingIsAskedAgainWhileAnotherDiffers(t *testing.T) {
	r := newRig(t, 1, 1, 2)
	delete(r.disk, "a")
	w := r.start(Point, "a")
	r.serveDisk()
	r.reply(1, nil)
	r.reply(2, valueOf("a", 1))
	r.wantInFlight(0, 0)
	r.sleep(patience)
	r.reply(1, r.written["a"])
	r.want(w, "done")
}

func TestUnreadableKeyIsRetriedSlowly(t *testing.T) {
	r := newRig(t, roomy)
	delete(r.disk, "b")
	failing := r.start(Scan, "a", "b", "c")
	other := r.start(Scan, "a", "c")
	r.serveDisk()
	r.want(failing, "unreadable b")
	r.want(other, "done")
	if r.UnreadableCount() != 1 || !slices.Equal(r.reported, []string{"b"}) {
		t.Errorf("%d keys are unreadable, and %q were reported; want only b", r.UnreadableCount(), r.reported)
	}
	r.siblings = append(r.siblings, 1)
	r.sleep(retry - 1)
	for _, readOnly := range []bool{true, false} {
		r.readOnly = readOnly
		r.wantInFlight(0, 0)
		r.sleep(1)
		r.serveDisk()
		r.reply(1, r.written["b"])
		r.sleep(retry - 1)
	}
	r.wantIdle()
}

func TestHungDisk(t *testing.T) {
	r := newRig(t, 1, 1)
	for i, key := range []string{"a", "a", "b"} {
		w := r.start(Point, key)
		if i == 0 { // only the first request waits for the disk
			r.sleep(patience)
		}
		r.sleep(0)
		r.wantInFlight(map[string]int{"a": 1, "b": 2}[key], 1)
		r.reply(1, r.written[key])
		r.want(w, "done")
	}
	r.siblings = nil
	w := r.start(Point, "c")
	r.sleep(timeout)
	r.want(w, "unreadable c")
	if r.Stats().Damaged != 0 {
		t.Error("a record counts as damaged, although no read has failed")
	}
	r.serveDisk()
	r.wantIdle()
}

func TestReadsPassOneThatHangs(t *testing.T) {
	r := newRig(t, 1)
	r.Release(r.start(Point, "a").wait)
	w := r.start(Point, "b")
	r.wantInFlight(1, 0)
	r.sleep(patience)
	r.wantInFlight(2, 0)
	r.takeRead(1)()
	r.want(w, "done")

	for _, key := range []string{"c", "d", "e"} { // a disk on which all reads hang gets no more of them
		r.start(Point, key)
		r.sleep(timeout)
		r.wantInFlight(2, 0)
	}
	r.serveDisk()
	r.wantIdle()
}

func TestOnlyTheFirstRequestWaitsForAHungRead(t *testing.T) {
	r := newRig(t, 1)
	for _, wait := range []time.Duration{timeout, 0} {
		w := r.start(Point, "a")
		r.sleep(wait)
		r.want(w, "unreadable a")
	}
	r.serveDisk()
	r.wantIdle()
}

func TestPauseIsNoTimeout(t *testing.T) {
	r := newRig(t, 1)
	w := r.start(Point, "a")
	r.now += 2 * timeout
	r.RestartTimeouts()
	r.sleep(timeout - 1)
	r.serveDisk()
	r.want(w, "done")
}

func TestFetchCausesNoFetch(t *testing.T) {
	r := newRig(t, 1, 1)
	admitted := r.start(Sibling, "a")
	queued := r.start(Sibling, "b")
	r.sleep(timeout)
	r.wantInFlight(1, 0)
	r.want(admitted, "unreadable a")
	r.want(queued, "unreadable b")
}

// TestRandomSchedules mixes work, writes, damage and delays. Pins must stay bounded, and once the faults end, all work
// must finish and all records be repaired.
func TestRandomSchedules(t *testing.T) {
	for seed := range uint64(100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			r := newRig(t, []int{1, 4 * valueBytes, roomy}[seed%3], 1, 2)
			r.runRandomly(random)
			for range 50 {
				r.serveDisk()
				for len(r.toSiblings) > 0 {
					r.reply(r.toSiblings[0].sibling, r.written[r.toSiblings[0].key])
				}
				r.sleep(patience / 2)
			}
			r.wantIdle()
		})
	}
}

func (r *rig) runRandomly(random *rand.Rand) {
	anyKey := func() string { return allKeys[random.IntN(len(allKeys))] }
	works := []*work{r.start(Point, "a")}
	for range 200 {
		key := anyKey()
		switch action := random.IntN(12); {
		case action < 3:
			works = append(works, r.start(Class(action), []string{key, anyKey(), anyKey()}[random.IntN(3):]...))
		case action == 3:
			r.Release(works[random.IntN(len(works))].wait)
		case action == 4:
			works[random.IntN(len(works))].keys = []string{key, anyKey()}
		case action == 5:
			r.put(key, random.IntN(2))
		case action == 6:
			delete(r.disk, key)
			r.MarkLost(key)
		case action < 9 && len(r.toDisk) > 0:
			r.takeRead(random.IntN(len(r.toDisk)))()
		case action < 11 && len(r.toSiblings) > 0:
			f := r.toSiblings[0]
			r.reply(f.sibling, [][]byte{nil, valueOf(f.key, 0), valueOf(f.key, 1)}[random.IntN(3)])
		default:
			r.sleep(patience / 2)
		}
		for _, n := range r.lanes {
			if n.pinned > max(r.config.Bytes, 3*valueBytes) || n.reading > max(r.config.Bytes, valueBytes+recordCost) {
				r.t.Fatalf("a lane exceeds the limit of %d bytes: %+v", r.config.Bytes, n)
			}
		}
	}
}
