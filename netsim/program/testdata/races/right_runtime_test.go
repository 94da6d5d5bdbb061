package patterns

import (
	"context"
	"iter"
	"reflect"
	"runtime"
	"sync"
	"testing"
	"time"
)

// Timers, finalizers, iterators and other code that the runtime calls.

func TestRightIteratorPulled(t *testing.T) {
	step := 0
	next, stop := iter.Pull(func(yield func(int) bool) {
		defer func() { step = 100 }()
		for {
			step++
			if !yield(step) {
				return
			}
		}
	})
	for i := range 3 {
		if n, _ := next(); n != 2*i+1 || step != n {
			t.Error(n, step)
		}
		step++
	}
	stop()
	if step != 100 {
		t.Error(step)
	}
}

func TestRightTimers(t *testing.T) {
	state := "set"
	timer := time.NewTimer(time.Hour)
	fired := make(chan string)
	time.AfterFunc(50*time.Microsecond, func() {
		s := state // written before the timer was started
		timer.Reset(0)
		fired <- s
	})
	if <-fired != "set" {
		t.Error(state)
	}
	<-timer.C
	state = "done"
}

func TestRightTimerStopped(t *testing.T) {
	n := 0
	timer := time.AfterFunc(time.Hour, func() { n++ })
	if timer.Stop() {
		n = 5 // it will never run
	}
	done := make(chan struct{})
	time.AfterFunc(0, func() {
		n++
		close(done)
	})
	<-done
	if n != 6 {
		t.Error(n)
	}
}

func TestRightTicker(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	ticks := 0
	done := make(chan struct{})
	go func() {
		defer close(done)
		ticker := time.NewTicker(100 * time.Microsecond)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				if ticks++; ticks == 3 {
					cancel()
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	<-done
	if ticks < 3 {
		t.Error(ticks)
	}
}

func TestRightFinalizer(t *testing.T) {
	prices := make(chan int, 1)
	func() {
		o := &order{id: 1}
		runtime.SetFinalizer(o, func(o *order) { prices <- o.price })
		o.price = 12
	}()
	for {
		runtime.GC()
		select {
		case price := <-prices:
			if price != 12 {
				t.Error(price)
			}
			return
		case <-time.After(time.Millisecond):
		}
	}
}

func TestRightCleanupOfObject(t *testing.T) {
	closed := make(chan *settings, 1)
	s := &settings{host: "a"}
	func() {
		o := &[64]int{}
		runtime.AddCleanup(o, func(s *settings) {
			s.retries++
			closed <- s
		}, s)
		o[3] = 1
	}()
	for {
		runtime.GC()
		select {
		case <-closed:
			if s.retries != 1 {
				t.Error(s.retries)
			}
			return
		case <-time.After(time.Millisecond):
		}
	}
}

func TestRightReflect(t *testing.T) {
	s := settings{host: "a"}
	done := make(chan reflect.Value)
	go func() {
		v := reflect.ValueOf(&s).Elem()
		v.FieldByName("host").Len()
		done <- v
	}()
	v := <-done
	s.retries = 4
	if v.FieldByName("retries").Int() != 4 {
		t.Error(v)
	}
	cases := []reflect.SelectCase{{Dir: reflect.SelectRecv, Chan: reflect.ValueOf(done)}}
	go func() {
		s.retries = 5
		done <- v
	}()
	if reflect.Select(cases); s.retries != 5 {
		t.Error(s.retries)
	}
}

var table512 = func() (squares [512]int) {
	for i := range squares {
		squares[i] = i * i
	}
	return
}()

func TestRightPackageInit(t *testing.T) {
	done := make(chan int)
	go func() { done <- table512[9] }()
	if n := <-done; n != 81 {
		t.Error(n)
	}
}

func TestRightPanicRecovered(t *testing.T) {
	var reason any
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() { reason = recover() }()
		panic("no")
	}()
	<-done
	if reason != "no" {
		t.Error(reason)
	}
}

func TestRightGoexit(t *testing.T) {
	n := 0
	var wg sync.WaitGroup
	wg.Add(1)
	go func() {
		defer wg.Done()
		defer func() { n++ }()
		n = 1
		runtime.Goexit()
	}()
	wg.Wait()
	if n != 2 {
		t.Error(n)
	}
}
