package suite

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
)

const (
	watchedKeyCount = 10_000
	missedKeyStride = 100 // every such key changes while the clients are disconnected
)

// KeyWatch is one client's watch of some keys. It keeps its position from one connection to the next.
type KeyWatch interface {
	// Follow starts or resumes the watch on conn, and returns when that fails or is closed. It calls started once the
	// server has confirmed the watch, and changed with texts that contain the changed keys.
	Follow(conn net.Conn, started func(), changed func(text []byte)) error
}

// watchedKeysBench measures a follower at which many keys are watched. Each client has one connection.
type watchedKeysBench struct{ keysPerClient int }

// watchedCluster is a durable cluster in that benchmark.
type watchedCluster struct {
	write    func(key string) error // commits a write at the leader
	newWatch func(keys []string) KeyWatch
	address  string // of the follower
	pid      int
}

func (b watchedKeysBench) setup(sys *systemUnderTest) (roundFunc, error) {
	start := startWatchedSequitur
	if sys.column == colEtcd {
		start = startWatchedEtcd
	}
	c, err := start(sys)
	if err != nil {
		return nil, err
	}
	f := &watchFleet{watchedCluster: c, ctx: sys.ctx}
	for i := range max(1, int(watchedKeyCount*sys.scale)) {
		f.keys = append(f.keys, watchedKey(i))
	}
	for keys := range slices.Chunk(f.keys, b.keysPerClient) {
		f.watches = append(f.watches, c.newWatch(keys))
	}
	return f.measure, nil
}

// watchFleet is the watching clients of a cluster.
type watchFleet struct {
	watchedCluster
	ctx      context.Context
	keys     []string
	watches  []KeyWatch
	arrivals chan receivedEvent // from the current connections
}

// measure returns the median and the 99th percentile of the latency, the memory, and the time to reconnect.
func (f *watchFleet) measure(length time.Duration) (roundResult, error) {
	before, _ := nodeproc.ResidentMemory(f.pid)
	descriptors := countOpenDescriptors(f.pid)
	var after int64
	var took latencies
	if err := f.whileConnected(func() (err error) {
		took, err = f.measureLatency(longRoundFactor * length)
		after, _ = nodeproc.ResidentMemory(f.pid)
		return err
	}); err != nil {
		return roundResult{}, err
	}
	if err := f.awaitDisconnection(descriptors); err != nil {
		return roundResult{}, err
	}
	reconnect, err := f.measureReconnect()
	return roundResult{values: []float64{
		1000 * took.quantile(0.5).Seconds(),
		1000 * took.quantile(0.99).Seconds(),
		float64(after-before) / (1 << 20),
		1000 * reconnect.Seconds(),
	}}, err
}

// awaitDisconnection waits until the server is back at about the given number of open descriptors.
func (f *watchFleet) awaitDisconnection(descriptors int) error {
	const slack = 32 // for new files, and connections to peers
	return waitUntilNil(f.ctx, func() error {
		if open := countOpenDescriptors(f.pid); open > descriptors+slack {
			return fmt.Errorf("the server has %d open descriptors after the watches have ended, and had %d before", open, descriptors)
		}
		return nil
	})
}

func (f *watchFleet) measureLatency(length time.Duration) (took latencies, err error) {
	order := rand.Perm(len(f.keys))
	_, err = load.ForDuration(1, length, func(_, n int) (bool, error) {
		time.Sleep(meanPause/2 + rand.N(meanPause))
		delay, err := writerAndWatcher{write: f.write}.measureOneWrite(f.keys[order[n%len(order)]], f.arrivals, requestTimeout)
		took = append(took, delay)
		return true, err
	})
	slices.Sort(took)
	return took, err
}

// measureReconnect changes some keys, and returns the time until all watches have resumed and delivered those changes.
func (f *watchFleet) measureReconnect() (took time.Duration, err error) {
	var missed []string
	for i := 0; i < len(f.keys); i += missedKeyStride {
		missed = append(missed, f.keys[i])
		if err := f.write(f.keys[i]); err != nil {
			return 0, err
		}
	}
	began := time.Now()
	err = f.whileConnected(func() error {
		for late := time.After(requestTimeout); len(missed) > 0; {
			select {
			case a := <-f.arrivals:
				if a.err != nil {
					return a.err
				}
				missed = slices.DeleteFunc(missed, func(key string) bool { return bytes.Contains(a.text, []byte(key)) })
			case <-late:
				return fmt.Errorf("the resumed watch of %s has missed a change", missed[0])
			}
		}
		took = time.Since(began)
		return nil
	})
	return took, err
}

// whileConnected starts all watches, defaultClients at a time. It then calls fn, and disconnects them.
func (f *watchFleet) whileConnected(fn func() error) error {
	f.arrivals = make(chan receivedEvent, 2*len(f.keys)) // a change and an error for each key
	var running sync.WaitGroup
	defer running.Wait()
	ctx, disconnect := context.WithCancel(f.ctx)
	defer disconnect()
	if err := load.Concurrently(defaultClients, func(first int) (err error) {
		for i := first; i < len(f.watches) && err == nil; i += defaultClients {
			err = f.connect(ctx, f.watches[i], &running)
		}
		return err
	}); err != nil {
		return err
	}
	return fn()
}

// connect returns once a watch has started. It runs until ctx ends.
func (f *watchFleet) connect(ctx context.Context, watch KeyWatch, running *sync.WaitGroup) error {
	conn, err := net.Dial("tcp", f.address)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	if err := conn.(*net.TCPConn).SetLinger(0); err != nil { // ports in TIME_WAIT would slow down the next connections
		return err
	}
	outcome := make(chan error, 2)
	running.Go(func() {
		err := watch.Follow(conn, func() { outcome <- nil }, func(text []byte) {
			f.arrivals <- receivedEvent{text: text, at: time.Now()}
		})
		outcome <- err
		f.arrivals <- receivedEvent{err: err}
	})
	select {
	case err := <-outcome:
		return err
	case <-time.After(requestTimeout):
		return fmt.Errorf("a watch has not started after %v", requestTimeout)
	}
}
