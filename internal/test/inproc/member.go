package inproc

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// A Member runs the successive nodes at one address. Its methods are safe for concurrent use.
type Member[N Node] struct {
	cluster *Cluster[N]
	index   int

	lifecycle sync.Mutex                 // held while a process is created or removed
	port      *faultnet.Port             // nil while the member refuses connections; guarded by lifecycle
	process   atomic.Pointer[process[N]] // nil while the member is down
}

// process is one run of a node.
type process[N Node] struct {
	node  N
	stop  context.CancelFunc
	ended chan struct{}
	err   error // the result of Run, once ended is closed
}

// Address returns the member's host:port.
func (m *Member[N]) Address() string { return m.cluster.Addresses[m.index] }

// Node returns the running node, and reports whether there is one.
func (m *Member[N]) Node() (node N, ok bool) {
	if p := m.process.Load(); p != nil {
		return p.node, true
	}
	return node, false
}

// Start creates and runs a node, unless one is running.
func (m *Member[N]) Start() error {
	m.lifecycle.Lock()
	defer m.lifecycle.Unlock()
	if m.process.Load() != nil {
		return nil
	}
	if m.port == nil {
		var err error
		if m.port, err = m.cluster.Net.Listen(m.Address()); err != nil {
			return err
		}
	}
	node, err := m.cluster.create(Place{
		Index:   m.index,
		Address: m.Address(),
		View:    slices.Clone(m.cluster.Addresses),
		Port:    m.port,
	})
	if err != nil {
		m.closePort()
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &process[N]{node: node, stop: stop, ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		p.err = node.Run(ctx)
	}()
	m.process.Store(p)
	return nil
}

// WaitReady waits until the running node, if there is one, has been ready.
func (m *Member[N]) WaitReady() error {
	p := m.process.Load()
	if p == nil {
		return nil
	}
	select {
	case <-p.node.Ready():
		return nil
	case <-p.ended:
		return fmt.Errorf("%s stopped before it was ready: %w", m.Address(), p.err)
	case <-time.After(poll.Timeout):
		return fmt.Errorf("%s is not ready after %v: %s", m.Address(), poll.Timeout, p.node.NotServingReason())
	}
}

// Stop shuts the node down gracefully, like SIGTERM, and returns the result of its Run.
func (m *Member[N]) Stop() error {
	m.cluster.Net.SetHung(m.Address(), false)
	return m.end(func(N) {})
}

// Kill ends the node without a word to its peers, like kill -9. Once the node is disconnected, Kill calls halt, which
// must make its Run return without a graceful shutdown.
func (m *Member[N]) Kill(halt func(N)) {
	_ = m.end(func(node N) { // an error about the disk or the listener is expected
		m.closePort()
		halt(node)
	})
	m.cluster.Net.SetHung(m.Address(), false)
}

// end calls prepare for the running node, if there is one, stops it, and returns the result of its Run.
func (m *Member[N]) end(prepare func(N)) error {
	m.lifecycle.Lock()
	defer m.lifecycle.Unlock()
	defer m.closePort()
	p := m.process.Swap(nil)
	if p == nil {
		return nil
	}
	prepare(p.node)
	p.stop()
	<-p.ended
	if p.err != nil {
		return fmt.Errorf("%s: %w", m.Address(), p.err)
	}
	return nil
}

func (m *Member[N]) closePort() {
	if m.port != nil {
		m.port.Disconnect()
		m.port = nil
	}
}
