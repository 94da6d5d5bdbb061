package suite

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// soakCounters are numbers that all regions increment: some with Add, and some with a conditional update.
type soakCounters struct {
	added, updated [4]soakCounter
}

// soakCounter counts the increments of one key.
type soakCounter struct {
	begun, acknowledged atomic.Int64
	lastResult          [soakRegions]int64 // each region has one session that increments the key
}

func (s *soakCounters) add(c soakCaller) {
	i := rand.IntN(len(s.added))
	key := fmt.Sprint("added-", i)
	s.added[i].increment(c, "Add", key, func(ctx context.Context) (int64, error) { return c.store.Add(ctx, key, 1) })
}

func (s *soakCounters) update(c soakCaller) {
	i := rand.IntN(len(s.updated))
	key := fmt.Sprint("updated-", i)
	s.updated[i].increment(c, "Update", key, func(ctx context.Context) (int64, error) {
		return client.Update(ctx, c.store, key, func(old int64, _ bool) (int64, error) { return old + 1, nil })
	})
}

// increment calls fn, which adds 1 to the key and returns its new value.
func (s *soakCounter) increment(c soakCaller, method, key string, fn func(context.Context) (int64, error)) {
	s.begun.Add(1)
	var result int64
	call := c.call(method, key, func(ctx context.Context) (err error) {
		result, err = fn(ctx)
		return err
	})
	if call.err != nil {
		return
	}
	s.acknowledged.Add(1)
	if last, begun := s.lastResult[c.region], s.begun.Load(); result <= last || result > begun {
		c.record.reportViolation("%v returned %d, but its session had seen %d, and %d increments have begun", call, result, last, begun)
	}
	s.lastResult[c.region] = result
}

// checkTotals checks that each increment was applied exactly once, or at most once if its call failed.
func (s *soakCounters) checkTotals(record *soakRecord, read func(key string) int64) {
	check := func(key string, counter *soakCounter) {
		if total := read(key); total < counter.acknowledged.Load() || total > counter.begun.Load() {
			record.reportViolation("%s is %d after %d increments, of which %d were acknowledged", key, total, counter.begun.Load(), counter.acknowledged.Load())
		}
	}
	for i := range s.added {
		check(fmt.Sprint("added-", i), &s.added[i])
		check(fmt.Sprint("updated-", i), &s.updated[i])
	}
}

const (
	soakAccountCount   = 12 // enough for every shard to have some
	soakOpeningBalance = 100
)

// soakAccounts are accounts between which all regions transfer amounts.
type soakAccounts struct {
	balances  [soakAccountCount]atomic.Int64 // according to the acknowledged transfers
	uncertain atomic.Bool                    // a transfer has failed, and may have been applied
}

func accountName(i int) string { return fmt.Sprint("account-", i) }

func (s *soakAccounts) open(c soakCaller) {
	var parts []client.Part
	for i := range s.balances {
		parts = append(parts, client.Add(accountName(i), soakOpeningBalance))
		s.balances[i].Store(soakOpeningBalance)
	}
	c.call("Write", "account-*", func(ctx context.Context) error {
		_, err := c.store.Write(ctx, parts...)
		return err
	})
}

func (s *soakAccounts) transfer(c soakCaller) {
	pair, amount := rand.Perm(soakAccountCount), 1+rand.Int64N(soakOpeningBalance/2)
	from, to := accountName(pair[0]), accountName(pair[1])
	c.call("Write", from+" "+to, func(ctx context.Context) error {
		switch _, err := c.store.Write(ctx, client.Add(from, -amount, client.AtLeast(0)), client.Add(to, amount)); {
		case err == nil:
			s.balances[pair[0]].Add(-amount)
			s.balances[pair[1]].Add(amount)
		case !errors.Is(err, client.NotMet):
			s.uncertain.Store(true)
			return err
		}
		return nil
	})
}

// audit reads all accounts from one snapshot, and checks them.
func (s *soakAccounts) audit(c soakCaller) {
	keys, balances := make([]string, soakAccountCount), make([]int64, soakAccountCount)
	for i := range keys {
		keys[i] = accountName(i)
	}
	call := c.call("Read", "account-*", func(ctx context.Context) error {
		entries, err := c.store.Read(ctx, keys...)
		for i, key := range keys {
			if entry, exists := entries[key]; exists && err == nil {
				err = entry.Decode(&balances[i])
			}
		}
		return err
	})
	if call.err == nil {
		checkAccountSum(c.record, balances)
	}
}

func checkAccountSum(record *soakRecord, balances []int64) {
	sum, overdrawn := int64(0), false
	for _, balance := range balances {
		sum, overdrawn = sum+balance, overdrawn || balance < 0
	}
	if want := int64(len(balances)) * soakOpeningBalance; sum != want || overdrawn {
		record.reportViolation("the accounts must not be negative and must sum to %d, but are %v with the sum %d", want, balances, sum)
	}
}

// checkBalances checks that each transfer was applied exactly once.
func (s *soakAccounts) checkBalances(record *soakRecord, read func(key string) int64) {
	balances := make([]int64, soakAccountCount)
	for i := range balances {
		balances[i] = read(accountName(i))
		if want := s.balances[i].Load(); balances[i] != want && !s.uncertain.Load() {
			record.reportViolation("%s is %d, but the acknowledged transfers leave %d", accountName(i), balances[i], want)
		}
	}
	checkAccountSum(record, balances)
}

// soakLeaseTTL is above the 10 s that a lease needs to survive the failure of a node.
const soakLeaseTTL = 15 * time.Second

// soakLease is a lease for which all regions compete.
type soakLease struct {
	mu    sync.Mutex
	held  context.Context // done once the latest holder has given up the lease; nil before the first
	token int64           // the fencing token of that holder
}

// holdOnce acquires the lease, writes under it and releases it. Some holders keep it long enough to renew it.
func (s *soakLease) holdOnce(c soakCaller) {
	var lease *client.Lease
	lifetime, cancel := context.WithCancel(c.ctx) // the lease ends with the context of Acquire
	defer cancel()
	call := c.call("Acquire", "lease", func(ctx context.Context) (err error) {
		defer context.AfterFunc(ctx, cancel)()
		if lease, err = c.store.Acquire(lifetime, "lease", regionName(c.region), soakLeaseTTL); err != nil {
			return err
		}
		return context.Cause(lease.Context())
	})
	if call.err != nil {
		return
	}
	s.checkNewHolder(lease.Context(), c.record, lease.FencingToken())
	if rand.IntN(4) == 0 {
		load.Sleep(c.ctx, soakLeaseTTL/2)
	}
	c.call("Put", "fenced", func(ctx context.Context) error {
		return errors.Join(c.store.Put(ctx, "fenced", lease.FencingToken(), client.Holding(lease)), context.Cause(lease.Context()))
	})
	c.call("Release", "lease", func(ctx context.Context) error { return lease.Release(ctx) })
}

// checkNewHolder checks that the previous holder has given up the lease, and had a smaller fencing token.
func (s *soakLease) checkNewHolder(held context.Context, record *soakRecord, token int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held != nil && s.held.Err() == nil {
		record.reportViolation("the lease has two holders, with the fencing tokens %d and %d", s.token, token)
	} else if token <= s.token {
		record.reportViolation("the fencing token of the lease went from %d to %d", s.token, token)
	}
	s.held, s.token = held, token
}
