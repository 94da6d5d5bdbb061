package clients

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

const (
	accounts, openingBalance = 6, 50
	requestLimit             = 3 // per second
)

// testExamples runs the bank, the job queue and the rate limiter at once. It kills each node in turn while calls are in
// flight, and drops the response to a write at that moment. No call may fail.
func testExamples(t *testing.T, d *driver) {
	store := storetest.Start(t, 6, 2)
	var victims atomic.Pointer[[]*storetest.Node]
	var urls []string
	shards := map[int][]*storetest.Node{}
	for _, node := range store.Nodes {
		f := newFaultProxy(t, node)
		f.set(func(_ int64, w http.ResponseWriter, r *http.Request) {
			if nodes := victims.Load(); r.Method == http.MethodPost && nodes != nil && victims.CompareAndSwap(nodes, nil) {
				recordResponse(node, r)
				for _, victim := range *nodes {
					victim.Kill()
				}
				panic(http.ErrAbortHandler)
			}
			proxyTo(node, w, r)
		})
		urls, shards[node.Shard()] = append(urls, f.url), append(shards[node.Shard()], node)
	}
	a := &applications{remote: d.openPinned("a", 50, urls...), balances: map[string]int64{}, windows: map[int64][]int64{}}
	for i := range accounts {
		a.balances[fmt.Sprint(i)] = openingBalance
	}
	a.do("open accounts", a.balances).succeeds()
	worker, die := context.WithCancel(t.Context())
	_, err := store.Client().TryAcquire(worker, "taken/job/00", "a worker that dies", 2*time.Second)
	die()
	must(t, err)
	for i := range 3 {
		victims.Store(&[]*storetest.Node{shards[1][i], shards[2][i]})
		for range 4 {
			a.runRound()
		}
		store.Heal()
	}

	a.do("balances").returns(a.balances)
	await(t, "the queue is empty", func() bool {
		a.do("drain", 3).succeeds()
		return a.do("keys", "job/").is(list{})
	})
	a.do("snapshot", "finished/").returns(a.finished)
	a.checkWindows()
}

// applications holds the state that the examples must have, according to their results so far.
type applications struct {
	remote
	balances map[string]int64
	finished list              // an entry for each job
	windows  map[int64][]int64 // the remaining quota after each admitted request, by the end of its window in ms
	full     []int64           // the windows that have denied a request
}

func (a *applications) runRound() {
	job := fmt.Sprintf("%02d", len(a.finished))
	a.finished = append(a.finished, entry("finished/"+job, 1, false))
	commands := list{list{"submit", job}, list{"drain", 3}, list{"drain", 3}}
	for range 4 {
		pair := rand.Perm(accounts)
		transfer := list{"transfer", fmt.Sprint(pair[0]), fmt.Sprint(pair[1]), 1 + rand.Int64N(openingBalance)}
		commands = append(commands, transfer, list{"balances"}, list{"allow", requestLimit, 1})
	}
	var results list
	must(a.t, json.Unmarshal(a.do(append(list{"together"}, commands...)...).succeeds().Result, &results))
	for i, got := range results {
		switch command := arguments(commands[i].(list)); {
		case command[0] == "transfer" && got == true:
			a.balances[command.text(1)] -= command[3].(int64)
			a.balances[command.text(2)] += command[3].(int64)
		case command[0] == "balances":
			var sum, least int64
			for _, amount := range got.(object) {
				sum, least = sum+integer(amount), min(least, integer(amount))
			}
			if sum != accounts*openingBalance || least < 0 {
				a.t.Errorf("a snapshot has the balances %v, want the sum %d and no overdraft", got, accounts*openingBalance)
			}
		case command[0] == "allow":
			quota := arguments(got.(list))
			reset, err := time.Parse(time.RFC3339, quota.text(2))
			must(a.t, err)
			if end := reset.UnixMilli(); quota[0] == true {
				a.windows[end] = append(a.windows[end], integer(quota[1]))
			} else {
				a.full = append(a.full, end)
			}
		}
	}
}

// checkWindows checks that windows do not overlap, count each request once, and deny requests only when they are full.
func (a *applications) checkWindows() {
	var previous int64
	for _, end := range slices.Sorted(maps.Keys(a.windows)) {
		remaining := slices.Sorted(slices.Values(a.windows[end]))
		for i, n := range remaining {
			if n < 0 || n != int64(requestLimit-len(remaining)+i) || end-previous < 1000 {
				a.t.Fatalf("a window that ends %d ms after the previous one admitted requests with %d remaining", end-previous, remaining)
			}
		}
		previous = end
	}
	if len(a.full) == 0 || slices.ContainsFunc(a.full, func(end int64) bool { return len(a.windows[end]) != requestLimit }) {
		a.t.Errorf("the windows %d denied requests; the admitted ones are %v", a.full, a.windows)
	}
}
