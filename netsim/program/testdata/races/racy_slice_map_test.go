package patterns

import (
	"slices"
	"sync"
	"testing"
	"time"
)

// Slices and maps, which look like values and share what they point to.

func TestSliceHeader(t *testing.T) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	var done []string
	work := func(id string, before []string) {
		defer wg.Done()
		mu.Lock()
		defer mu.Unlock()
		done = append(done, id)
	}
	for _, id := range []string{"a", "b", "c"} {
		wg.Add(1)
		go work(id, done)
	}
	wg.Wait()
}

func TestSliceAppend(t *testing.T) {
	var wg sync.WaitGroup
	var squares []int
	for i := range 4 {
		wg.Go(func() {
			squares = append(squares, i*i)
		})
	}
	wg.Wait()
	if len(squares) == 0 {
		t.Error("nothing appended")
	}
}

func TestSliceLength(t *testing.T) {
	queue := make([]int, 0, 8)
	done := make(chan struct{})
	go func() {
		defer close(done)
		queue = append(queue, 1)
	}()
	if len(queue) > 1 {
		t.Error("too many")
	}
	<-done
}

func TestSliceSpareCapacity(t *testing.T) {
	base := make([]string, 0, 4)
	base = append(base, "get", "--verbose")
	var wg sync.WaitGroup
	for _, name := range []string{"users", "orders"} {
		wg.Go(func() {
			args := append(base, name)
			_ = args
		})
	}
	wg.Wait()
}

func TestSliceElement(t *testing.T) {
	sums := make([]int, 4)
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			if i%4 == 1 {
				sums[i%4] = i
			}
		})
	}
	wg.Wait()
}

func TestSliceHalvesOverlap(t *testing.T) {
	buf := make([]byte, 16)
	var wg sync.WaitGroup
	fill := func(part []byte, b byte) {
		for i := range part {
			part[i] = b
		}
	}
	wg.Go(func() { fill(buf[:9], 'a') })
	wg.Go(func() { fill(buf[8:], 'b') })
	wg.Wait()
}

func TestSliceCopiedWhileWritten(t *testing.T) {
	page := make([]byte, 64)
	saved := make([]byte, 64)
	done := make(chan struct{})
	go func() {
		defer close(done)
		copy(saved, page)
	}()
	page[40] = 1
	<-done
}

func TestSliceSorted(t *testing.T) {
	names := []string{"carl", "anna", "bert"}
	sorted := make(chan []string)
	go func() {
		s := names
		slices.Sort(s)
		sorted <- s
	}()
	first := names[0]
	<-sorted
	if first == "" {
		t.Error("no name")
	}
}

func TestMapInsert(t *testing.T) {
	failed := make(map[string]bool)
	var wg sync.WaitGroup
	for i, id := range []string{"u1", "u2"} {
		wg.Go(func() {
			time.Sleep(time.Duration(i) * time.Millisecond) // simulates a remote call
			failed[id] = true
		})
	}
	wg.Wait()
}

func TestMapReadWhileInserted(t *testing.T) {
	prices := map[string]int{"tea": 3}
	done := make(chan struct{})
	go func() {
		defer close(done)
		time.Sleep(time.Millisecond)
		prices["milk"] = 2
	}()
	if prices["tea"] != 3 {
		t.Error("tea")
	}
	<-done
}

func TestMapDelete(t *testing.T) {
	sessions := map[int]string{1: "anna", 2: "bert"}
	var wg sync.WaitGroup
	wg.Go(func() { delete(sessions, 1) })
	wg.Go(func() {
		time.Sleep(time.Millisecond)
		delete(sessions, 2)
	})
	wg.Wait()
}

func TestMapLength(t *testing.T) {
	online := map[string]bool{}
	done := make(chan struct{})
	go func() {
		online["anna"] = true
		close(done)
	}()
	if len(online) > 1 {
		t.Error("who is that?")
	}
	<-done
}

type registry struct {
	mu    sync.Mutex
	names map[string]int
}

func (r *registry) set(name string, n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.names[name] = n
}

func (r *registry) all() map[string]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.names
}

func TestMapLeavesTheLock(t *testing.T) {
	r := &registry{names: map[string]int{"a": 1}}
	done := make(chan struct{})
	all := r.all()
	go func() {
		defer close(done)
		time.Sleep(time.Millisecond)
		r.set("b", 2)
	}()
	for name := range all {
		if name == "" {
			t.Error("no name")
		}
	}
	<-done
}

type options struct {
	name string
	tags map[string]string
}

func TestMapInCopiedStruct(t *testing.T) {
	defaults := options{tags: map[string]string{"env": "test"}}
	var wg sync.WaitGroup
	for i, name := range []string{"api", "web"} {
		wg.Go(func() {
			time.Sleep(time.Duration(i) * time.Millisecond)
			o := defaults
			o.name = name
			o.tags["name"] = name
		})
	}
	wg.Wait()
}
