package patterns

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Channels, wait groups and atomics that provide less ordering than the code assumes.

type future struct {
	answer int
	err    error
	done   chan struct{}
}

func (f *future) start(work func() (int, error)) {
	go func() {
		answer, err := work()
		f.answer = answer
		f.err = err
		close(f.done)
	}()
}

func (f *future) wait(ctx context.Context) error {
	select {
	case <-f.done:
		return nil
	case <-ctx.Done():
		f.err = errors.New("gave up")
		return f.err
	}
}

func TestChannelAndShared(t *testing.T) {
	f := &future{done: make(chan struct{})}
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	f.start(func() (int, error) {
		time.Sleep(2 * time.Millisecond)
		return 42, nil
	})
	f.wait(ctx)
	<-f.done
}

func TestContextCancelled(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	rows := 0
	done := make(chan struct{})
	go func() {
		time.Sleep(2 * time.Millisecond)
		rows = 12
		close(done)
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
	if rows > 12 {
		t.Error(rows)
	}
	<-done
}

type feed struct {
	closed bool
	quit   chan struct{}
}

func (f *feed) close() {
	close(f.quit)
	f.closed = true
}

func TestClosePlusFlag(t *testing.T) {
	f := &feed{quit: make(chan struct{})}
	done := make(chan struct{})
	go func() {
		defer close(done)
		<-f.quit
		if !f.closed {
			return
		}
	}()
	f.close()
	<-done
}

func TestChangedAfterSend(t *testing.T) {
	orders := make(chan *order, 1)
	total := make(chan int)
	go func() {
		o := <-orders
		total <- o.price
	}()
	o := &order{id: 1, price: 10}
	orders <- o
	o.price = 0
	<-total
}

func TestBufferSentAndReused(t *testing.T) {
	lines := make(chan []byte, 3)
	done := make(chan struct{})
	go func() {
		defer close(done)
		n := 0
		for line := range lines {
			n += int(line[0])
		}
	}()
	buf := make([]byte, 1)
	for i := range 3 {
		buf[0] = byte(i)
		lines <- buf
	}
	close(lines)
	<-done
}

func TestSemaphoreTooWide(t *testing.T) {
	slots := make(chan struct{}, 2)
	var wg sync.WaitGroup
	used := 0
	for range 2 {
		wg.Go(func() {
			slots <- struct{}{}
			time.Sleep(time.Millisecond)
			used++
			<-slots
		})
	}
	wg.Wait()
}

func TestPollWithDefault(t *testing.T) {
	name := ""
	loaded := make(chan struct{})
	go func() {
		name = "anna"
		close(loaded)
	}()
	select {
	case <-loaded:
	default:
		if name == "bert" {
			t.Error("wrong name")
		}
	}
	<-loaded
}

func TestAddInsideGoroutine(t *testing.T) {
	var wg sync.WaitGroup
	end := make(chan struct{})
	pages := 0
	go func() {
		defer close(end)
		wg.Add(1)
		defer wg.Done()
		pages = 7
	}()
	wg.Wait()
	if pages > 7 {
		t.Error(pages)
	}
	<-end
}

func TestDoneTooEarly(t *testing.T) {
	var wg sync.WaitGroup
	end := make(chan struct{})
	size := 0
	wg.Add(1)
	go func() {
		defer close(end)
		wg.Done()
		size = 3
	}()
	wg.Wait()
	if size > 3 {
		t.Error(size)
	}
	<-end
}

func TestDeferOrder(t *testing.T) {
	var wg sync.WaitGroup
	end := make(chan struct{})
	var failure error
	wg.Add(1)
	go func() {
		defer close(end)
		defer func() { failure = errors.New("rolled back") }()
		defer wg.Done()
	}()
	wg.Wait()
	if errors.Is(failure, context.Canceled) {
		t.Error(failure)
	}
	<-end
}

func TestWaitTooLate(t *testing.T) {
	var wg sync.WaitGroup
	best := 0
	wg.Go(func() { best = 9 })
	if best > 9 {
		t.Error(best)
	}
	wg.Wait()
}

func TestAtomicPartly(t *testing.T) {
	var sent int64
	done := make(chan struct{})
	go func() {
		defer close(done)
		atomic.AddInt64(&sent, 1)
	}()
	if sent > 1 {
		t.Error(sent)
	}
	<-done
}

func TestAtomicReadPlainWrite(t *testing.T) {
	var state int32
	done := make(chan struct{})
	go func() {
		defer close(done)
		state = 1
	}()
	if atomic.LoadInt32(&state) > 1 {
		t.Error("no such state")
	}
	<-done
}

func TestFlagBeforeData(t *testing.T) {
	var ready atomic.Bool
	config := ""
	done := make(chan struct{})
	go func() {
		defer close(done)
		ready.Store(true)
		config = "loaded"
	}()
	for !ready.Load() {
		time.Sleep(10 * time.Microsecond)
	}
	if config == "broken" {
		t.Error(config)
	}
	<-done
}

func TestPublishedThenChanged(t *testing.T) {
	var current atomic.Pointer[order]
	done := make(chan struct{})
	current.Store(&order{id: 1})
	go func() {
		defer close(done)
		o := &order{id: 2}
		current.Store(o)
		o.price = 5
	}()
	for current.Load().id != 2 {
		time.Sleep(10 * time.Microsecond)
	}
	if current.Load().price > 5 {
		t.Error("too dear")
	}
	<-done
}
