package suite

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/test/load"
)

const (
	leaseWorkers  = 8
	leaseHoldTime = 5 * time.Millisecond // long enough for the previous holder to rejoin the queue
	leaseTTL      = 15 * time.Second

	maxTurnSpread = 0.2
	maxHandover   = 5 * time.Millisecond
)

// lockFunc waits for a distributed lock on behalf of one worker.
type lockFunc func() (unlock func() error, err error)

// benchLease has workers compete for one lock on three durable nodes, and kills a node halfway.
func benchLease(o options, w io.Writer) error {
	if o.period < time.Second {
		return fmt.Errorf("-for must be at least 1s, got %v", o.period)
	}
	r, err := measureLock(o, startSequiturLocks)
	if err != nil {
		return err
	}
	fmt.Fprintln(w, "Sequitur:", r)
	rival, err := measureLock(o, startEtcdLocks)
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "etcd %s: %v\n", o.peers.EtcdVersion, rival)
	return errIfTargetMissed(r.spread() > maxTurnSpread || r.handovers.quantile(0.5) > maxHandover)
}

// startSequiturLocks returns a lock for each worker, and the index of the node to kill, which is the leader.
func startSequiturLocks(sys *systemUnderTest) (locks []lockFunc, victim int, err error) {
	nodes, err := sys.startCluster(replicas, 1, true)
	if err != nil {
		return nil, 0, err
	}
	ctx, cancel := context.WithTimeout(sys.ctx, sys.period+time.Minute)
	sys.onCleanup(cancel)
	for worker := range leaseWorkers {
		store, err := client.New(client.Config{Nodes: nodes.Addresses})
		if err != nil {
			return nil, 0, err
		}
		sys.onCleanup(store.Close)
		if err := store.Put(ctx, "ready", worker, client.RequireQuorum()); err != nil {
			return nil, 0, err
		}
		locks = append(locks, func() (func() error, error) {
			lease, err := store.Acquire(ctx, "lock", worker, leaseTTL)
			return func() error { return lease.Release(ctx) }, err
		})
	}
	for i, address := range nodes.Addresses {
		var status struct {
			Leads bool `json:"shard-leader"`
		}
		if err := nodes.requestJSON(&status, http.MethodGet, address, "/sequitur/status", ""); err != nil || status.Leads {
			return locks, i, err
		}
	}
	return nil, 0, errors.New("the shard has no leader")
}

// startEtcdLocks is like startSequiturLocks. etcd's client does not retry the writes that fail with the leader, so the
// workers do.
func startEtcdLocks(sys *systemUnderTest) (locks []lockFunc, victim int, err error) {
	members, err := sys.startEtcd()
	if err != nil {
		return nil, 0, err
	}
	ctx, cancel := context.WithTimeout(sys.ctx, sys.period+time.Minute)
	sys.onCleanup(cancel)
	retry := func(call func(context.Context) error) error {
		return waitUntilNil(ctx, func() error { return call(ctx) })
	}
	for range leaseWorkers {
		c, err := sys.dialEtcd(clientAddresses(members)...)
		if err != nil {
			return nil, 0, err
		}
		mutex, err := c.NewMutex("lock", int(leaseTTL.Seconds()))
		if err != nil {
			return nil, 0, err
		}
		locks = append(locks, func() (func() error, error) {
			return func() error { return retry(mutex.Unlock) }, retry(mutex.Lock)
		})
	}
	return locks, 0, nil
}

// lockResult records the turns at one lock.
type lockResult struct {
	held      sync.Mutex // by the worker that has the distributed lock
	released  time.Time
	turns     [leaseWorkers]int
	handovers latencies // from the start of a release to the end of the next acquisition
}

func measureLock(o options, start func(*systemUnderTest) ([]lockFunc, int, error)) (*lockResult, error) {
	sys := &systemUnderTest{options: o}
	defer sys.cleanup()
	locks, victim, err := start(sys)
	if err != nil {
		return nil, err
	}
	r := new(lockResult)
	end := time.Now().Add(o.period)
	err = load.Concurrently(leaseWorkers+1, func(worker int) (err error) {
		if worker == leaseWorkers {
			time.Sleep(o.period / 2)
			return sys.processes[victim].Signal(os.Kill)
		}
		for err == nil && time.Now().Before(end) {
			err = r.takeTurn(worker, locks[worker])
		}
		return err
	})
	slices.Sort(r.handovers)
	return r, err
}

func (r *lockResult) takeTurn(worker int, lock lockFunc) error {
	unlock, err := lock()
	if err != nil {
		return err
	}
	if !r.held.TryLock() {
		return errors.Join(errors.New("two workers hold the lock at once"), unlock())
	}
	if r.turns[worker]++; !r.released.IsZero() {
		r.handovers = append(r.handovers, time.Since(r.released))
	}
	time.Sleep(leaseHoldTime)
	r.released = time.Now()
	r.held.Unlock()
	return unlock()
}

// spread returns the fraction by which the most turns of a worker exceed the fewest.
func (r *lockResult) spread() float64 {
	return float64(slices.Max(r.turns[:]))/float64(slices.Min(r.turns[:])) - 1
}

func (r *lockResult) String() string {
	return fmt.Sprintf("turns %d, within %.1f %%; handover median %s, p99 %s, longest %s", r.turns, 100*r.spread(),
		formatMillis(r.handovers.quantile(0.5)), formatMillis(r.handovers.quantile(0.99)), formatMillis(slices.Max(r.handovers)))
}
