package patterns

import (
	"sync"
	"sync/atomic"
	"testing"
)

// The tests of racy_lock_test.go, with the races fixed.

func TestRightMutexPointer(t *testing.T) {
	deposit := func(mu *sync.Mutex, balance *int, amount int) {
		mu.Lock()
		defer mu.Unlock()
		*balance += amount
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	balance := 0
	wg.Go(func() { deposit(&mu, &balance, 5) })
	wg.Go(func() { deposit(&mu, &balance, 7) })
	wg.Wait()
	if balance != 12 {
		t.Error(balance)
	}
}

func TestRightLock(t *testing.T) {
	a := &account{owner: "anna"}
	done := make(chan struct{})
	go func() {
		defer close(done)
		a.add(10)
	}()
	a.mu.Lock()
	a.empty()
	a.mu.Unlock()
	if a.owner != "anna" {
		t.Error("the owner is never written")
	}
	<-done
	if a.empty() {
		t.Error("empty")
	}
}

func TestRightTwoLocks(t *testing.T) {
	var a, b sync.Mutex
	level := 1 // written under both, read under either
	done := make(chan struct{})
	go func() {
		a.Lock()
		b.Lock()
		level = 2
		b.Unlock()
		a.Unlock()
		close(done)
	}()
	a.Lock()
	first := level
	a.Unlock()
	b.Lock()
	if level < first {
		t.Error(level)
	}
	b.Unlock()
	<-done
}

func TestRightTryLock(t *testing.T) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	n := 0
	for range 4 {
		wg.Go(func() {
			if mu.TryLock() {
				n++
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	if n == 0 {
		t.Error("nobody got it")
	}
}

func TestRightReadLock(t *testing.T) {
	var mu sync.RWMutex
	rows := []int{1, 2, 3}
	var reads atomic.Int32
	var wg sync.WaitGroup
	for i := range rows {
		wg.Go(func() {
			mu.RLock()
			defer mu.RUnlock()
			reads.Add(1)
			_ = rows[i]
		})
		wg.Go(func() {
			mu.Lock()
			defer mu.Unlock()
			rows[i]++
		})
	}
	wg.Wait()
	if rows[2] != 4 || reads.Load() != 3 {
		t.Error(rows)
	}
}

func TestRightRLocker(t *testing.T) {
	var mu sync.RWMutex
	limit := 1
	done := make(chan struct{})
	go func() {
		defer close(done)
		l := mu.RLocker()
		l.Lock()
		defer l.Unlock()
		if limit > 2 {
			t.Error(limit)
		}
	}()
	if mu.TryLock() {
		limit = 2
		mu.Unlock()
	}
	<-done
}

func TestRightLazyInit(t *testing.T) {
	var once sync.Once
	var conn *order
	connect := func() *order {
		once.Do(func() { conn = &order{id: 1} })
		return conn
	}
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() {
			if connect().id != 1 {
				t.Error("not connected")
			}
		})
	}
	wg.Wait()
}

func TestRightOnceValue(t *testing.T) {
	primes := sync.OnceValue(func() []int { return []int{2, 3, 5} })
	pair := sync.OnceValues(func() (*order, error) { return &order{id: 3}, nil })
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() {
			if o, err := pair(); err != nil || o.id != primes()[1] {
				t.Error(o, err)
			}
		})
	}
	wg.Wait()
}

func TestRightDoubleCheckedLock(t *testing.T) {
	var mu sync.Mutex
	var conn atomic.Pointer[order]
	connect := func() *order {
		if o := conn.Load(); o != nil {
			return o
		}
		mu.Lock()
		defer mu.Unlock()
		if conn.Load() == nil {
			conn.Store(&order{id: 1})
		}
		return conn.Load()
	}
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() {
			if connect().id != 1 {
				t.Error("not connected")
			}
		})
	}
	wg.Wait()
}

func TestRightCachedEntry(t *testing.T) {
	var mu sync.Mutex
	cache := map[int]order{7: {id: 7}}
	var wg sync.WaitGroup
	for price := range 2 {
		wg.Go(func() {
			mu.Lock()
			o := cache[7]
			mu.Unlock()
			o.price = price // its own copy
		})
	}
	wg.Wait()
}

func TestRightCond(t *testing.T) {
	var mu sync.Mutex
	cond := sync.NewCond(&mu)
	var queue []int
	sum := make(chan int)
	go func() {
		total := 0
		for range 3 {
			mu.Lock()
			for len(queue) == 0 {
				cond.Wait()
			}
			total += queue[0]
			queue = queue[1:]
			mu.Unlock()
		}
		sum <- total
	}()
	for i := range 3 {
		mu.Lock()
		queue = append(queue, i)
		mu.Unlock()
		cond.Signal()
	}
	if got := <-sum; got != 3 {
		t.Error(got)
	}
}

func TestRightLockHandedOver(t *testing.T) {
	var mu sync.Mutex
	value := 0
	mu.Lock()
	go func() {
		value = 1
		mu.Unlock() // locked by the one, unlocked by the other
	}()
	mu.Lock()
	if value != 1 {
		t.Error(value)
	}
	mu.Unlock()
}

type meter struct {
	mu    *sync.Mutex
	value *int
}

func (m meter) add(n int) {
	m.mu.Lock()
	*m.value += n
	m.mu.Unlock()
}

func TestRightMutexValueReceiver(t *testing.T) {
	m := meter{new(sync.Mutex), new(int)}
	var wg sync.WaitGroup
	for i := range 3 {
		wg.Go(func() { m.add(i) })
	}
	wg.Wait()
	if *m.value != 3 {
		t.Error(*m.value)
	}
}
