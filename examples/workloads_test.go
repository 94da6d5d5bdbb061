package examples_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/examples"
)

// Each function starts the clients of one application. The clients record their results, and the returned check
// compares those with the contents of the store.

func runInventory(w *world) (check func(context.Context)) {
	var stocks [2]atomic.Int64
	for range 6 {
		inventory := examples.Inventory{Store: w.client()}
		w.repeat(50*time.Millisecond, func(ctx context.Context) error {
			item, n := rand.IntN(len(stocks)), 1+rand.Int64N(5)
			if rand.IntN(5) < 2 {
				stocks[item].Add(n)
				return inventory.Restock(ctx, strconv.Itoa(item), n)
			}
			sold, err := inventory.Sell(ctx, strconv.Itoa(item), n)
			if sold {
				stocks[item].Add(-n)
				w.count("sales")
			}
			return err
		})
	}
	return func(ctx context.Context) {
		for item := range stocks {
			if n, err := (examples.Inventory{Store: w.client()}).Stock(ctx, strconv.Itoa(item)); n != stocks[item].Load() || n < 0 || err != nil {
				w.t.Errorf("item %d has %d pieces, want %d: %v", item, n, stocks[item].Load(), err)
			}
		}
	}
}

func runBank(w *world) (check func(context.Context)) {
	const accounts, each = 16, 100
	var mu sync.Mutex
	want := examples.Balances{}
	for i := range accounts {
		want[strconv.Itoa(i)] = each
	}
	opened := client.WithSession(w.t.Context())
	if err := (examples.Bank{Store: w.client()}).Open(opened, want); err != nil {
		w.t.Fatal(err)
	}
	audit := func(what string, balances examples.Balances) {
		var sum, least int64
		for _, amount := range balances {
			sum, least = sum+amount, min(least, amount)
		}
		if w.count(what); sum != accounts*each || least < 0 {
			w.t.Errorf("one of the %s has the sum %d, want %d: %v", what, sum, accounts*each, balances)
		}
	}
	for range 20 {
		bank := examples.Bank{Store: w.client()}
		w.repeat(300*time.Millisecond, func(ctx context.Context) error {
			pair := rand.Perm(accounts)
			from, to, amount := strconv.Itoa(pair[0]), strconv.Itoa(pair[1]), 1+rand.Int64N(60)
			covered, err := bank.Transfer(ctx, from, to, amount)
			if mu.Lock(); covered {
				want[from], want[to] = want[from]-amount, want[to]+amount
				w.count("transfers")
			}
			mu.Unlock()
			return err
		})
	}
	watching, cancel := context.WithCancel(w.t.Context())
	go func() { <-w.stopped; cancel() }()
	for range 2 {
		bank := examples.Bank{Store: w.client()}
		w.repeat(50*time.Millisecond, func(context.Context) error {
			balances, err := bank.List(client.WithSession(w.t.Context(), client.SessionState(opened))) // a session that has seen no transfer
			if err == nil {
				audit("listings", balances)
			}
			return err
		})
		w.repeat(time.Millisecond, func(context.Context) error {
			return bank.Watch(client.WithSession(watching, client.SessionState(opened)), func(b examples.Balances) { audit("watch steps", b) })
		})
	}
	return func(ctx context.Context) {
		if got, err := (examples.Bank{Store: w.client()}).List(ctx); !maps.Equal(got, want) || err != nil {
			w.t.Errorf("the balances are %v, want %v: %v", got, want, err)
		}
	}
}

func runQueue(w *world) (check func(context.Context)) {
	errDied := errors.New("the worker has died")
	submitted, queue := 0, examples.Queue{Store: w.client(), Lease: 3 * time.Second}
	w.repeat(200*time.Millisecond, func(ctx context.Context) error {
		submitted++
		return queue.Submit(ctx, strconv.Itoa(submitted))
	})
	finish := func(_ context.Context, job string) ([]client.Part, error) {
		w.count("jobs")
		return []client.Part{client.Add("finished/"+job, 1)}, nil
	}
	for i := range 3 {
		worker := examples.Queue{Store: w.client(), Lease: queue.Lease}
		w.repeat(200*time.Millisecond, func(ctx context.Context) error {
			workCtx, die := context.WithCancel(ctx)
			defer die()
			return ignoreErr(worker.Drain(workCtx, fmt.Sprint("worker ", i), func(ctx context.Context, job string) ([]client.Part, error) {
				if rand.IntN(20) > 0 {
					return finish(ctx, job)
				}
				die() // its lease stays until it expires
				w.count("dead workers")
				return nil, errDied
			}), errDied)
		})
	}
	return func(ctx context.Context) {
		w.await("an empty queue", func() bool {
			err := queue.Drain(ctx, "the last worker", finish)
			left, listed := queue.Store.Snapshot(ctx, "job/")
			if err := errors.Join(err, listed); err != nil {
				w.t.Error(err)
			}
			return len(left) == 0
		})
		finished, err := queue.Store.Snapshot(ctx, "finished/")
		if len(finished) != submitted || err != nil {
			w.t.Errorf("%d of %d jobs are finished: %v", len(finished), submitted, err)
		}
		for _, times := range finished {
			if string(times.Value) != "1" {
				w.t.Errorf("%s: %s times", times.Key, times.Value)
			}
		}
	}
}

func runElection(w *world) (check func(context.Context)) {
	var mu sync.Mutex
	var highest int64 // highest fencing token so far
	decisions := map[int64]int{}
	latest := func(number int64) int64 {
		mu.Lock()
		defer mu.Unlock()
		highest = max(highest, number)
		return highest
	}
	decide := func(ctx context.Context, election examples.Election, lease *client.Lease) error {
		deposed := latest(0) > lease.FencingToken()
		if err := election.Decide(ctx, lease); err != nil {
			return err
		}
		if w.count("decisions"); deposed {
			return fmt.Errorf("leader %d has written after leader %d began", lease.FencingToken(), latest(0))
		}
		mu.Lock()
		defer mu.Unlock()
		decisions[lease.FencingToken()]++
		return nil
	}
	for i := range 3 {
		election := examples.Election{Store: w.client(), Lease: 2 * time.Second}
		var last *client.Lease
		w.repeat(500*time.Millisecond, func(ctx context.Context) error {
			workCtx, pause := context.WithCancel(ctx)
			defer pause()
			before := latest(0)
			lease, err := election.Campaign(workCtx, fmt.Sprint("candidate ", i))
			if err != nil {
				return err
			}
			if latest(lease.FencingToken()); lease.FencingToken() <= before {
				return fmt.Errorf("number %d follows %d", lease.FencingToken(), before)
			}
			if last != nil {
				err = ignoreErr(decide(ctx, election, last), client.NotMet) // the key exists, but holds another lease
			}
			last = lease
			paused := rand.IntN(4) == 0
			if w.count("terms"); paused {
				pause() // stop renewing, and keep writing until rejected
				w.count("paused leaders")
			}
			for n := 0; err == nil && (paused || n < 5); n++ {
				time.Sleep(20 * time.Millisecond)
				err = decide(ctx, election, lease)
			}
			return errors.Join(ignoreErr(err, client.NotMet), ignoreErr(lease.Release(ctx), client.NotMet))
		})
	}
	return func(ctx context.Context) {
		var want []examples.Term
		for _, number := range slices.Sorted(maps.Keys(decisions)) {
			want = append(want, examples.Term{Number: number, Decisions: decisions[number]})
		}
		if got, err := (examples.Election{Store: w.client()}).Journal(ctx); !slices.Equal(got, want) || err != nil {
			w.t.Errorf("the journal is %v, want %v: %v", got, want, err)
		}
	}
}

func runRateLimiter(w *world) (check func(context.Context)) {
	const limit, window = 10, time.Second
	var mu sync.Mutex
	admitted := map[int64][]int64{} // the values of Remaining, by the end of their window in milliseconds
	full := map[int64]bool{}        // the windows that have denied a request
	for range 4 {
		limiter := examples.RateLimiter{Store: w.client(), Limit: limit, Window: window}
		w.repeat(200*time.Millisecond, func(ctx context.Context) error {
			quota, err := limiter.Allow(ctx, "ada")
			mu.Lock()
			defer mu.Unlock()
			if end := quota.Reset.UnixMilli(); quota.Allowed {
				admitted[end] = append(admitted[end], quota.Remaining)
				w.count("admitted requests")
			} else if err == nil {
				full[end] = true
				w.count("denied requests")
			}
			return err
		})
	}
	return func(context.Context) {
		var previous int64
		for _, end := range slices.Sorted(maps.Keys(admitted)) {
			if end-previous < window.Milliseconds() {
				w.t.Errorf("the window that ends at %d ms overlaps the one that ends at %d ms", end, previous)
			}
			previous = end
			// Each window counts from zero, and counts each request once.
			remaining := slices.Sorted(slices.Values(admitted[end]))
			for i, n := range remaining {
				if n < 0 || n != int64(limit-len(remaining)+i) {
					w.t.Errorf("the window that ends at %d ms admitted requests with %v remaining", end, remaining)
					break
				}
			}
		}
		for end := range full {
			if len(admitted[end]) != limit {
				w.t.Errorf("the window that ends at %d ms denied a request after admitting %d, want %d", end, len(admitted[end]), limit)
			}
		}
	}
}
