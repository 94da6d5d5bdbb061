package late

import (
	"context"
	"crypto/sha256"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestCauseDeadlock(*testing.T) {
	var a, b Counter
	lockBoth := func(first, second *Counter) {
		first.mutex.Lock()
		defer first.mutex.Unlock()
		second.Sum()
	}
	go lockBoth(&a, &b)
	go lockBoth(&b, &a)
}

func TestCauseIdleWorker(*testing.T) {
	jobs := make(chan func())
	go func() {
		for job := range jobs {
			job()
		}
	}()
	jobs <- func() {}
}

func TestCauseLeak(*testing.T) {
	result := make(chan int)
	go func() { result <- 1 }()
	select {
	case <-result:
	case <-time.After(time.Millisecond):
	}
}

func TestCauseAbandoned(*testing.T) {
	var c Counter
	tick := make(chan bool)
	for range 2 {
		go func() {
			c.mutex.Lock()
			defer c.mutex.Unlock()
			<-tick
		}()
	}
}

func TestCauseRandom(t *testing.T) {
	lucky := make(chan bool)
	go func() { lucky <- rand.IntN(30) > 0 }()
	if !<-lucky {
		t.Error("bad luck")
	}
}

// A delay changes the random numbers of this test, but is not the cause of its failure.
func TestCauseSeededByTime(t *testing.T) {
	now := make(chan time.Time)
	go func() { now <- time.Now() }()
	if rand.New(rand.NewPCG(uint64((<-now).UnixNano()), 0)).IntN(8) == 0 {
		t.Error("bad luck")
	}
}

func TestCauseTick(t *testing.T) {
	created := time.Now().Unix()
	if created != time.Now().Unix() {
		t.Error("another second")
	}
}

func TestCauseZone(t *testing.T) {
	if time.Unix(0, 0).Year() != 1970 {
		t.Error("another year")
	}
}

func TestCauseExpiry(t *testing.T) {
	if time.Now().Year() > 2026 {
		t.Error("the certificate has expired")
	}
}

func TestCauseTwoDelays(t *testing.T) {
	var responses atomic.Int32
	time.AfterFunc(0, func() { responses.Add(1) })
	time.AfterFunc(0, func() { responses.Add(1) })
	time.Sleep(time.Millisecond)
	if responses.Load() == 0 {
		t.Error("neither replica has responded")
	}
}

func TestCauseBusyLoops(*testing.T) {
	var done atomic.Bool
	go done.Store(true)
	for !done.Load() {
		runtime.Gosched()
	}
	go func() {
		for done.Load() {
		}
	}()
}

func TestCauseCleanup(t *testing.T) {
	var closed atomic.Bool
	t.Cleanup(func() { closed.Store(true) })
	ready := make(chan bool)
	go func() {
		close(ready)
		if closed.Load() {
			panic("used after cleanup")
		}
	}()
	<-ready
}

func TestCauseDeferOrder(t *testing.T) {
	var stopped atomic.Bool
	done := make(chan bool)
	go func() {
		defer stopped.Store(true)
		defer close(done)
	}()
	if <-done; !stopped.Load() {
		t.Error("still running")
	}
}

func TestCauseTempDir(t *testing.T) {
	go os.WriteFile(filepath.Join(t.TempDir(), "late"), nil, 0o600)
}

func TestCauseLostUpdate(t *testing.T) {
	var n atomic.Int32
	var workers sync.WaitGroup
	for range 2 {
		workers.Go(func() { n.Store(n.Load() + 1) })
	}
	if workers.Wait(); n.Load() != 2 {
		t.Error("lost update")
	}
}

// The test gets 40 goroutine switches ahead of another goroutine, which is not delayed.
func TestCauseOvertaking(t *testing.T) {
	var started atomic.Bool
	go started.Store(true)
	for range 20 {
		done := make(chan bool)
		go close(done)
		<-done
	}
	if !started.Load() {
		t.Error("overtaken")
	}
}

func TestCauseLateStart(t *testing.T) {
	var phase atomic.Int32
	seen := make(chan int32)
	go func() { seen <- phase.Load() }()
	time.Sleep(time.Microsecond)
	phase.Store(1)
	phase.Store(2)
	if <-seen == 1 {
		t.Error("started during the first phase")
	}
}

func TestCauseFastTicker(t *testing.T) {
	var done atomic.Bool
	go done.Store(true)
	for tick, timeout := time.Tick(5*time.Microsecond), time.After(200*time.Millisecond); !done.Load(); {
		select {
		case <-tick:
		case <-timeout:
			t.Fatal("timeout")
		}
	}
}

func TestCauseLivelock(*testing.T) {
	var ready atomic.Bool
	go ready.Store(true)
	time.Sleep(time.Microsecond)
	for stale := ready.Load(); !stale; {
	}
}

// Both Once.Do and runtime.Callers are inlined.
func TestCauseCallerNames(t *testing.T) {
	pcs := make([]uintptr, 4)
	new(sync.Once).Do(func() { runtime.Callers(1, pcs) })
	frames := runtime.CallersFrames(pcs)
	for _, pc := range pcs {
		frame, _ := frames.Next()
		if a, b := runtime.FuncForPC(pc).Name(), runtime.FuncForPC(frame.PC).Name(); a != frame.Function || b != a {
			t.Errorf("got %s and %s, want %s", a, b, frame.Function)
		}
	}
}

var owner atomic.Pointer[testing.T]

func claim(t *testing.T) {
	t.Parallel()
	owner.Store(t)
	if owner.Load() != t {
		t.Error("another owner")
	}
}

func TestCauseParallelA(t *testing.T) { claim(t) }
func TestCauseParallelB(t *testing.T) { claim(t) }
func TestCauseParallelC(t *testing.T) { t.Parallel() }

// TestCauseVictim fails after TestLeaves, like TestAlone.
func TestCauseVictim(t *testing.T) { TestAlone(t) }

func TestCauseSkippedSubtest(t *testing.T) {
	done := make(chan bool, 1)
	go func() { done <- true }()
	if time.Sleep(time.Millisecond); len(done) == 0 {
		t.Error("not done")
	}
	TestCauseOnlySkips(t)
}

func TestCauseOnlySkips(t *testing.T) { t.Run("optional", func(t *testing.T) { t.Skip("no device") }) }

func FuzzCauseNoSeeds(f *testing.F) { f.Fuzz(func(t *testing.T, _ int) { t.Error("always") }) }

// TestCauseWatchdog logs long after go test has exited. No short delay changes that.
func TestCauseWatchdog(t *testing.T) {
	done := make(chan bool)
	go close(done)
	<-done
	time.AfterFunc(time.Second, func() { t.Log("slow") })
}

func TestCauseLatePanic(*testing.T) {
	c := make(chan bool, 1)
	defer close(c)
	go func() { time.Sleep(50 * time.Millisecond); c <- true }()
}

func TestCauseExpensiveWorker(t *testing.T) {
	var stop atomic.Bool
	done, block := make(chan bool), make([]byte, 1<<12)
	go func() {
		defer close(done)
		for !stop.Load() {
			sha256.Sum256(block)
		}
	}()
	time.Sleep(time.Second)
	stop.Store(true)
	select {
	case <-done:
	case <-time.After(time.Second):
		t.Error("the worker does not stop")
	}
}

// startWithTimeout starts a job that fails if it takes 100 ms.
func startWithTimeout() chan error {
	result := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		result <- ctx.Err()
	}()
	return result
}

func TestCausePolls(t *testing.T) {
	result := startWithTimeout()
	for len(result) == 0 {
		time.Sleep(20 * time.Millisecond)
	}
	if err := <-result; err != nil {
		t.Error(err)
	}
}

func TestCausePollsUntilDeadline(t *testing.T) {
	result := startWithTimeout()
	for range 10 {
		if time.Sleep(10 * time.Millisecond); len(result) > 0 {
			return
		}
	}
	t.Error("timeout")
}

func TestCauseSleepsThenWaits(t *testing.T) {
	result := startWithTimeout()
	time.Sleep(200 * time.Millisecond)
	if err := <-result; err != nil {
		t.Error(err)
	}
}

func TestCauseSleepsInTable(t *testing.T) {
	for range 2 {
		done := make(chan bool, 1)
		go func() { done <- true }()
		if time.Sleep(100 * time.Millisecond); len(done) == 0 {
			t.Error("not done")
		}
	}
}

var language = "en"

func TestCauseRestoredVariable(t *testing.T) {
	for _, name := range []string{"de", "fr", "it", "nl", "pl", "sv"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			defer func(old string) { language = old }(language)
			language = name
			if language != name {
				t.Error("another language")
			}
		})
	}
}
