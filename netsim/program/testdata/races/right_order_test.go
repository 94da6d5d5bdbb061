package patterns

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"testing"
	"time"
)

// The tests of racy_order_test.go, with the races fixed, and more ways to transfer ownership.

func TestRightFuture(t *testing.T) {
	f := &future{done: make(chan struct{})}
	f.start(func() (int, error) { return 42, nil })
	if err := f.wait(context.Background()); err != nil || f.answer != 42 || f.err != nil {
		t.Error(err, f.answer)
	}
}

func TestRightContextCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	reason := ""
	go func() {
		reason = "too slow"
		cancel()
	}()
	<-ctx.Done()
	if reason != "too slow" {
		t.Error(reason)
	}
}

func TestRightContextCause(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	child, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	full := errors.New("disk full")
	left := 1
	go func() {
		left = 0
		cancel(full)
	}()
	<-child.Done()
	if context.Cause(child) != full || left != 0 {
		t.Error(context.Cause(child))
	}
}

func TestRightContextAfterFunc(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	steps := []string{"start"}
	done := make(chan struct{})
	context.AfterFunc(ctx, func() {
		steps = append(steps, "stop")
		close(done)
	})
	steps = append(steps, "work")
	cancel()
	<-done
	if len(steps) != 3 {
		t.Error(steps)
	}
}

func TestRightClosePlusFlag(t *testing.T) {
	f := &feed{quit: make(chan struct{})}
	done := make(chan bool)
	go func() {
		<-f.quit
		done <- f.closed
	}()
	f.closed = true
	close(f.quit)
	if !<-done {
		t.Error("not closed")
	}
}

func TestRightChangedBeforeSend(t *testing.T) {
	orders := make(chan *order, 1)
	total := make(chan int)
	go func() {
		o := <-orders
		o.price++
		total <- o.price
	}()
	o := &order{id: 1}
	o.price = 10
	orders <- o
	if got := <-total; got != 11 || o.price != 11 {
		t.Error(got)
	}
}

func TestRightBuffersTakeTurns(t *testing.T) {
	free, full := make(chan []byte, 2), make(chan []byte, 2)
	free <- make([]byte, 1)
	free <- make([]byte, 1)
	sum := make(chan int)
	go func() {
		n := 0
		for buf := range full {
			n += int(buf[0])
			free <- buf
		}
		sum <- n
	}()
	for i := range 10 {
		buf := <-free
		buf[0] = byte(i)
		full <- buf
	}
	close(full)
	if n := <-sum; n != 45 {
		t.Error(n)
	}
}

func TestRightSemaphore(t *testing.T) {
	slot := make(chan struct{}, 1)
	var wg sync.WaitGroup
	used := 0
	for range 4 {
		wg.Go(func() {
			slot <- struct{}{}
			used++
			<-slot
		})
	}
	wg.Wait()
	if used != 4 {
		t.Error(used)
	}
}

func TestRightUnbufferedReceiveFirst(t *testing.T) {
	ready := make(chan struct{})
	name := ""
	go func() {
		name = "anna"
		<-ready // a receive comes before the send is complete
	}()
	ready <- struct{}{}
	if name != "anna" {
		t.Error(name)
	}
}

func TestRightBufferedReceiveFreesSlot(t *testing.T) {
	slots := make(chan int, 2)
	seen := 0
	slots <- 1
	slots <- 2
	go func() {
		seen = 7
		<-slots
	}()
	slots <- 3 // the third send waits for the first receive
	if seen != 7 {
		t.Error(seen)
	}
}

func TestRightPollWithDefault(t *testing.T) {
	name := ""
	loaded := make(chan struct{})
	go func() {
		name = "anna"
		close(loaded)
	}()
	for {
		select {
		case <-loaded:
			if name != "anna" {
				t.Error(name)
			}
			return
		default:
			runtime.Gosched()
		}
	}
}

func TestRightSelectOfMany(t *testing.T) {
	a, b, quit := make(chan *order), make(chan *order, 1), make(chan struct{})
	go func() {
		for i := range 6 {
			o := &order{id: i}
			select {
			case a <- o:
			case b <- o:
			}
		}
		close(quit)
	}()
	sum := 0
	for n := 0; n < 6; n++ {
		select {
		case o := <-a:
			sum += o.id
		case o := <-b:
			sum += o.id
		}
	}
	<-quit
	if sum != 15 {
		t.Error(sum)
	}
}

func TestRightWaitGroup(t *testing.T) {
	var wg sync.WaitGroup
	pages := make([]int, 3)
	wg.Add(len(pages))
	for i := range pages {
		go func() {
			defer wg.Done()
			pages[i] = i + 1
		}()
	}
	wg.Wait()
	if pages[0]+pages[1]+pages[2] != 6 {
		t.Error(pages)
	}
	pages[0] = 0
}

func TestRightWaitGroupTwoWaiters(t *testing.T) {
	var work, readers sync.WaitGroup
	best := 0
	work.Go(func() { best = 9 })
	for range 2 {
		readers.Go(func() {
			work.Wait()
			if best != 9 {
				t.Error(best)
			}
		})
	}
	readers.Wait()
	work.Go(func() { best = 10 })
	work.Wait()
}

type group struct {
	wg   sync.WaitGroup
	once sync.Once
	err  error
	stop context.CancelFunc
}

func (g *group) run(f func() error) {
	g.wg.Go(func() {
		if err := f(); err != nil {
			g.once.Do(func() {
				g.err = err
				g.stop()
			})
		}
	})
}

func TestRightErrorGroup(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	g := &group{stop: cancel}
	broken := errors.New("broken")
	sizes := make([]int, 3)
	for i := range sizes {
		g.run(func() error {
			sizes[i] = i
			if i == 1 {
				return broken
			}
			<-ctx.Done()
			return ctx.Err()
		})
	}
	g.wg.Wait()
	if g.err != broken || sizes[2] != 2 {
		t.Error(g.err)
	}
}
