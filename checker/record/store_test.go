package record_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"strconv"
	"sync"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/linear"
	"github.com/sequitur-kv/sequitur/checker/record"
)

type entry struct{ value, revision string }

// store serves one request at a time. It rejects some, and some time out before or after taking effect.
type store struct {
	defect string

	mu       sync.Mutex
	random   *rand.Rand
	now, old map[string]entry
	revision int
}

func (s *store) do(request func()) error {
	runtime.Gosched()
	defer runtime.Gosched()
	s.mu.Lock()
	defer s.mu.Unlock()
	switch s.random.IntN(40) {
	case 0:
		if s.defect == "does what it refuses" {
			request()
		}
		return errRefused
	case 1:
		return errTimeout
	case 2:
		request()
		return errTimeout
	case 3:
		s.old = maps.Clone(s.now)
	}
	request()
	return nil
}

func (s *store) get(key string) entry {
	if s.defect == "reads a stale copy" && s.random.IntN(4) == 0 {
		return s.old[key]
	}
	return s.now[key]
}

func (s *store) put(key, value string) string {
	s.revision++
	if s.defect != "loses writes" || s.random.IntN(4) > 0 {
		s.now[key] = entry{value, "r" + strconv.Itoa(s.revision)}
	}
	return "r" + strconv.Itoa(s.revision)
}

// client uses the store at random, with values that no other request has.
func client(s *store, session *record.Session, number uint64, versions, transactions bool) {
	random := rand.New(rand.NewPCG(number, 1))
	versioned := func(q *record.Request, revision string) *record.Request {
		if versions {
			q.Version(revision)
		}
		return q
	}
	for i := range 100 {
		key, value := strconv.Itoa(random.IntN(3)), fmt.Sprint(number, "-", i)
		var got entry
		switch choice := random.IntN(3); {
		case transactions:
			tx, other := session.Begin(), strconv.Itoa(random.IntN(3))
			err := s.do(func() {
				got = s.get(key)
				_, _ = tx.Read(key).Got(got.value, nil)
				s.put(other, value)
				_ = tx.Write(other, value).Done(nil)
			})
			_ = tx.Commit(err)
		case choice == 0:
			q := session.Write(key, value)
			err := s.do(func() { got.revision = s.put(key, value) })
			_ = versioned(q, got.revision).Done(err)
		default:
			q := session.Read(key)
			err := s.do(func() { got = s.get(key) })
			if err == nil && got.value == "" {
				err = errNotFound
			}
			_, _ = versioned(q, got.revision).Got(got.value, err)
			if choice == 1 && !versions && (err == nil || errors.Is(err, errNotFound)) {
				q, swapped := session.Swap(key, got.value, value), false
				err := s.do(func() {
					if swapped = s.now[key].value == got.value; swapped {
						s.put(key, value)
					}
				})
				_, _ = q.Swapped(swapped, err)
			}
		}
	}
}

// TestStores records clients that run at the same time. The history of the correct store has to be
// linearizable, which it is only if the recorded times and outcomes are true.
func TestStores(t *testing.T) {
	for _, defect := range []string{"none", "reads a stale copy", "loses writes", "does what it refuses"} {
		for _, use := range []string{"values", "versions", "transactions"} {
			s := &store{defect: defect, random: rand.New(rand.NewPCG(1, 2)), now: map[string]entry{}}
			rec := &record.Recorder{Failed: is(errRefused), Absent: is(errNotFound), Versions: use == "versions"}
			var clients sync.WaitGroup
			for n := range uint64(12) {
				turn := func() { client(s, rec.Session(fmt.Sprint("c", n)), n, rec.Versions, use == "transactions") }
				if clients.Go(turn); n%4 == 3 {
					rec.History() // concurrently with the clients, for the race detector
					clients.Wait()
				}
			}
			levels, want := []checker.Level{checker.CausalConvergence}, checker.Violated
			if defect == "none" {
				levels, want = append(levels, checker.Linearizable), checker.Holds
			}
			h := rec.History()
			report, err := checker.Judge(h, checker.Options{Levels: levels, Linearizer: linear.Judge})
			if err != nil || report.Status() != want || len(h.Operations) < 1200 {
				t.Errorf("defect %q, with %s: %v of %d operations, want %v; %v", defect, use, report.Status(), len(h.Operations), want, err)
				_ = report.Explain(t.Output(), h)
			}
		}
	}
}
