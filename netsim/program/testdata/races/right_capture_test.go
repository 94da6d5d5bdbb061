package patterns

import (
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// The tests of racy_capture_test.go, with the races fixed.

func TestRightLoopVariable(t *testing.T) {
	var wg sync.WaitGroup
	var sum atomic.Int64
	for i := 0; i < 4; i++ {
		wg.Go(func() {
			sum.Add(int64(i))
		})
	}
	wg.Wait()
	if sum.Load() != 6 {
		t.Error(sum.Load())
	}
}

func TestRightLoopRangeVariable(t *testing.T) {
	var wg sync.WaitGroup
	var length atomic.Int64
	var host string
	for _, host = range []string{"alpha", "beta", "gamma"} {
		wg.Add(1)
		go func(host string) {
			defer wg.Done()
			length.Add(int64(len(host)))
		}(host)
	}
	wg.Wait()
	if length.Load() != 14 {
		t.Error(length.Load())
	}
}

func TestRightLoopVariablePointer(t *testing.T) {
	var wg sync.WaitGroup
	var total atomic.Int64
	for _, price := range []int{10, 20, 30} {
		o := order{price: price}
		wg.Go(func() {
			p := &o
			total.Add(int64(p.price))
		})
	}
	wg.Wait()
	if total.Load() != 60 {
		t.Error(total.Load())
	}
}

func TestRightErrCaptured(t *testing.T) {
	_, err := strconv.Atoi("8080")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan bool)
	go func() {
		_, err := strconv.ParseBool("true")
		done <- err == nil
	}()
	_, err = strconv.ParseFloat("1.5", 64)
	if err != nil || !<-done {
		t.Fatal(err)
	}
}

func TestRightErrOfTwoWorkers(t *testing.T) {
	var wg sync.WaitGroup
	errs := make([]error, 2)
	for i := range errs {
		wg.Go(func() {
			_, errs[i] = strconv.Atoi("x")
		})
	}
	wg.Wait()
	if errors.Join(errs...) == nil {
		t.Fatal("both should fail")
	}
}

func reserveRight(seats int, wg *sync.WaitGroup) (left int) {
	left = 100
	before := left
	wg.Go(func() { audited.Add(int64(before)) })
	return 100 - seats
}

func TestRightNamedResult(t *testing.T) {
	var wg sync.WaitGroup
	if left := reserveRight(3, &wg); left != 97 {
		t.Error(left)
	}
	wg.Wait()
}

func storeRight(key string) (err error) {
	var wg sync.WaitGroup
	defer func() {
		wg.Wait()
		if key == "" {
			err = errors.New("no key")
		}
	}()
	wg.Go(func() {
		if err != nil {
			audited.Add(1)
		}
	})
	return
}

func TestRightNamedResultDeferred(t *testing.T) {
	if storeRight("a") != nil || storeRight("") == nil {
		t.Error("wrong result")
	}
}

func TestRightCounterCaptured(t *testing.T) {
	var wg sync.WaitGroup
	var mu sync.Mutex
	hits := 0
	for range 5 {
		wg.Go(func() {
			mu.Lock()
			hits++
			mu.Unlock()
		})
	}
	wg.Wait()
	if hits != 5 {
		t.Error(hits)
	}
}

func TestRightTimerCallback(t *testing.T) {
	expired := false
	done := make(chan struct{})
	time.AfterFunc(100*time.Microsecond, func() {
		expired = true
		close(done)
	})
	<-done
	if !expired {
		t.Error("not expired")
	}
}

func TestRightStopFlag(t *testing.T) {
	var stop atomic.Bool
	result := 0
	done := make(chan struct{})
	go func() {
		defer close(done)
		for !stop.Load() {
			result++
			time.Sleep(50 * time.Microsecond)
		}
	}()
	time.Sleep(time.Millisecond)
	stop.Store(true)
	<-done
	result++
}

func TestRightCleanupReads(t *testing.T) {
	progress := 0
	done := make(chan struct{})
	t.Cleanup(func() {
		<-done
		if progress != 50 {
			t.Error(progress)
		}
	})
	go func() {
		defer close(done)
		progress = 50
	}()
}
