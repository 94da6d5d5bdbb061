package flaky

import (
	"cmp"
	"slices"
	"sync"

	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
)

// searchJob is the unfinished search of one test.
type searchJob struct {
	test   *testReport
	search *gotest.DelaySearch
	steps  int
}

// rank orders the jobs that have had the same number of steps, the most suspicious test first.
func (j *searchJob) rank() int {
	switch {
	case j.test.Native == actionFail:
		return 0
	case j.search.StartsGoroutines():
		return 1
	}
	return 2
}

// searchQueue hands out jobs breadth-first, so that a time limit cuts off only the later rounds of each search. It is
// safe for concurrent use.
type searchQueue struct {
	mutex sync.Mutex
	jobs  []*searchJob
}

func (q *searchQueue) push(j *searchJob) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	at, _ := slices.BinarySearchFunc(q.jobs, j, func(queued, added *searchJob) int {
		return cmp.Or(queued.steps-added.steps, queued.rank()-added.rank(), -1) // after its equals
	})
	q.jobs = slices.Insert(q.jobs, at, j)
}

// pop returns nil if the queue is empty.
func (q *searchQueue) pop() (j *searchJob) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if len(q.jobs) > 0 {
		j, q.jobs = q.jobs[0], q.jobs[1:]
	}
	return j
}
