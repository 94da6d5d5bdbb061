//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// The first run of a test is postponed if it takes longer than firstSlice, plus sliceGrowth times its earlier attempts.
	firstSlice, sliceGrowth = 300 * time.Millisecond, 8
	// A test gets firstRoundShare times as much time until it has had one round, without which it has no verdict. After
	// that, a test that starts goroutines gets goroutineShare times as much as one that does not.
	firstRoundShare, goroutineShare = 32, 8
)

// SearchAll completes the searches on the given number of goroutines, which call done with the index and the result of
// each. The search that has had the least time goes next, so that expensive tests cannot starve the others if ctx ends
// early. The order does not affect the result of a search that finishes.
func SearchAll(ctx context.Context, searches []*DelaySearch, workers int, done func(int, Result)) {
	var mutex sync.Mutex
	waiting := slices.Clone(searches)
	next := func(unfinished ...*DelaySearch) *DelaySearch {
		mutex.Lock()
		defer mutex.Unlock()
		if waiting = append(waiting, unfinished...); len(waiting) == 0 {
			return nil
		}
		x := slices.MinFunc(waiting, func(a, b *DelaySearch) int { return cmp.Compare(a.weightedTime(), b.weightedTime()) })
		waiting = slices.DeleteFunc(waiting, func(other *DelaySearch) bool { return other == x })
		return x
	}
	var all sync.WaitGroup
	for range workers {
		all.Go(func() {
			for x := next(); x != nil; {
				begin := x.nowMinusCompileTime()
				if slice := firstSlice + sliceGrowth*x.elapsed; x.first == nil && slice < runTimeout/2 {
					x.slice = slice
				}
				if x.Step(ctx) {
					x.elapsed += max(0, x.nowMinusCompileTime().Sub(begin))
					x = next(x)
				} else {
					done(slices.Index(searches, x), x.Result())
					x = next()
				}
			}
		})
	}
	all.Wait()
}

// weightedTime estimates the real time that the search will have used after its next step, divided by its share.
func (x *DelaySearch) weightedTime() time.Duration {
	switch {
	case x.round == 0:
		return x.elapsed * sliceGrowth / goroutineShare
	case x.round == 1 && x.concurrent:
		return x.elapsed * time.Duration(affordable(x.first, 2, 100)) / firstRoundShare
	case x.round == 1:
		return x.elapsed * firstSeeds / firstRoundShare
	case x.startsGoroutines:
		return x.elapsed * time.Duration(x.round) / time.Duration(x.round-1) / goroutineShare
	}
	return 2 * x.elapsed
}
