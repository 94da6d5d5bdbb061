package patterns

import (
	"maps"
	"slices"
	"sync"
	"testing"
)

// The tests of racy_slice_map_test.go, with the races fixed.

func TestRightSliceHeader(t *testing.T) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	var done []string
	for _, id := range []string{"a", "b", "c"} {
		mu.Lock()
		before := done
		mu.Unlock()
		wg.Go(func() {
			mu.Lock()
			defer mu.Unlock()
			if len(done) < len(before) {
				t.Error("shrunk")
			}
			done = append(done, id)
		})
	}
	wg.Wait()
}

func TestRightSliceAppend(t *testing.T) {
	var wg sync.WaitGroup
	found := make(chan int)
	for i := range 4 {
		wg.Go(func() { found <- i * i })
	}
	go func() {
		wg.Wait()
		close(found)
	}()
	var squares []int
	for n := range found {
		squares = append(squares, n)
	}
	if len(squares) != 4 {
		t.Error(squares)
	}
}

func TestRightSliceLength(t *testing.T) {
	queue := make([]int, 0, 8)
	done := make(chan struct{})
	go func() {
		defer close(done)
		queue = append(queue, 1)
	}()
	<-done
	if len(queue) != 1 {
		t.Error(queue)
	}
}

func TestRightSliceSpareCapacity(t *testing.T) {
	base := append(make([]string, 0, 4), "get", "--verbose")
	base = slices.Clip(base)
	var wg sync.WaitGroup
	for _, name := range []string{"users", "orders"} {
		wg.Go(func() {
			args := append(base, name)
			if args[2] != name {
				t.Error(args)
			}
		})
	}
	wg.Wait()
}

func TestRightSliceElement(t *testing.T) {
	sums := make([]int, 8)
	var wg sync.WaitGroup
	for i := range sums {
		wg.Go(func() { sums[i] = i })
	}
	wg.Wait()
	if sums[7] != 7 {
		t.Error(sums)
	}
}

func TestRightSliceHalves(t *testing.T) {
	buf := make([]byte, 17)
	var wg sync.WaitGroup
	fill := func(part []byte, b byte) {
		for i := range part {
			part[i] = b
		}
	}
	wg.Go(func() { fill(buf[:9], 'a') })
	wg.Go(func() { fill(buf[9:], 'b') })
	wg.Wait()
	if string(buf) != "aaaaaaaaabbbbbbbb" {
		t.Errorf("%s", buf)
	}
}

func TestRightSliceCopiedWhileWritten(t *testing.T) {
	page := make([]byte, 64)
	saved := make([]byte, 40)
	done := make(chan struct{})
	go func() {
		defer close(done)
		copy(saved, page)
	}()
	page[40] = 1 // just behind what is copied
	<-done
}

func TestRightSliceSorted(t *testing.T) {
	names := []string{"carl", "anna", "bert"}
	sorted := make(chan []string)
	go func() {
		sorted <- slices.Sorted(slices.Values(names))
	}()
	first := names[0]
	if s := <-sorted; s[0] != "anna" || first != "carl" {
		t.Error(s, first)
	}
}

func TestRightMapInsert(t *testing.T) {
	failed := make(map[string]bool)
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, id := range []string{"u1", "u2"} {
		wg.Go(func() {
			mu.Lock()
			defer mu.Unlock()
			failed[id] = true
		})
	}
	wg.Wait()
	if len(failed) != 2 {
		t.Error(failed)
	}
}

func TestRightMapRead(t *testing.T) {
	prices := map[string]int{"tea": 3, "milk": 2}
	var wg sync.WaitGroup
	for name, price := range prices {
		wg.Go(func() {
			if prices[name] != price || len(prices) != 2 {
				t.Error(name)
			}
		})
	}
	wg.Wait()
	prices["tea"] = 4
}

func TestRightMapDelete(t *testing.T) {
	sessions := map[int]string{1: "anna", 2: "bert"}
	done := make(chan struct{})
	go func() {
		delete(sessions, 1)
		close(done)
	}()
	<-done
	delete(sessions, 2)
	if len(sessions) != 0 {
		t.Error(sessions)
	}
}

func (r *registry) snapshot() map[string]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.names)
}

func TestRightMapLeavesTheLock(t *testing.T) {
	r := &registry{names: map[string]int{"a": 1}}
	done := make(chan struct{})
	go func() {
		defer close(done)
		r.set("b", 2)
	}()
	for name := range r.snapshot() {
		if name == "" {
			t.Error("no name")
		}
	}
	<-done
}

func TestRightMapInCopiedStruct(t *testing.T) {
	defaults := options{tags: map[string]string{"env": "test"}}
	var wg sync.WaitGroup
	for _, name := range []string{"api", "web"} {
		wg.Go(func() {
			o := defaults
			o.name = name
			o.tags = maps.Clone(o.tags)
			o.tags["name"] = name
		})
	}
	wg.Wait()
}

func TestRightMapHandedOver(t *testing.T) {
	tasks := make(chan map[string]int)
	back := make(chan map[string]int)
	go func() {
		for m := range tasks {
			m["seen"]++
			back <- m
		}
		close(back)
	}()
	m := map[string]int{}
	for range 3 {
		m["sent"]++
		tasks <- m
		m = <-back
	}
	close(tasks)
	if m["seen"] != 3 {
		t.Error(m)
	}
}
