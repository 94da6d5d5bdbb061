package httpnode

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/door"
	"github.com/sequitur-kv/sequitur/internal/peers"
	"github.com/sequitur-kv/sequitur/internal/spool"
)

// Node is one member of a store. Make one with New.
type Node struct {
	config    Config
	created   time.Time
	logger    *slog.Logger
	engine    *engine
	transport *peers.Transport
	clients   *api
	hub       *hub
	receiver  *peers.Receiver
	handler   http.Handler
	listener  atomic.Pointer[limitListener] // of the listener; nil until Run
	door      *door.Door                    // nil: everybody gets in
	denied    [denialsEnd]atomic.Uint64
	start     func() error // boots the machine; tests replace it

	inFlight atomic.Int64 // requests of clients
	leaving  atomic.Bool  // it is to stop, and is not ready any more
	draining atomic.Bool  // refuse requests of clients
	started  atomic.Bool
}

// New makes a node, which does nothing until Run or Start. Errors say what is wrong with the configuration.
func New(config Config) (*Node, error) {
	if err := config.Check(); err != nil {
		return nil, err
	}
	config.setDefaults()
	n := &Node{config: config, created: time.Now(), logger: config.Logger.With("node", config.Machine.Address)}
	var err error
	if n.door, err = door.New(config.Doors, n.logger); err != nil {
		return nil, fmt.Errorf("httpnode: %w", err)
	}
	n.connect()
	n.engine.memory = newMemory(config.MaxMemory)
	n.hub = newHub(n.engine, config.MaxConnections)
	n.clients = &api{engine: n.engine, stats: &n.engine.requests}
	n.clients.setLimits(&config)
	n.handler = n.checkConnection(n.track(n.clients.limitHeaders(n.newRouter(n.routes(n.clients)))))
	n.start = n.boot
	return n, nil
}

// Address is the node's own host:port, as peers reach it.
func (n *Node) Address() string { return n.config.Machine.Address }

// Handler serves clients and peers. Before Start it answers 503 to everything but /healthz.
func (n *Node) Handler() http.Handler { return n.handler }

// Start boots the machine, for callers that serve Handler themselves; Run does it too. Every node that was
// started must be closed, if not by Run.
func (n *Node) Start() error {
	if n.started.Swap(true) {
		return errors.New("httpnode: the node was started before; make a new one")
	}
	n.door.Watch()
	return n.start()
}

func (n *Node) boot() error {
	begin := time.Now()
	records, position, err := n.config.Log.Restore()
	if err != nil {
		return fmt.Errorf("httpnode: cannot read back what the node had stored: %w", err)
	}
	if err = n.startRecording(records, position); err != nil {
		return err
	}
	machine, err := core.New(n.config.Machine, records, position)
	if log, ok := n.config.Log.(Replaceable); ok && errors.Is(err, core.ErrDamaged) {
		if err = log.Replace(err); err == nil {
			records, position = nil, 0
			n.engine.stopRecording()
			if err = n.startRecording(nil, 0); err != nil {
				return err
			}
			machine, err = core.New(n.config.Machine, nil, 0)
		}
	}
	if err != nil {
		return fmt.Errorf("httpnode: cannot start the machine: %w", err)
	}
	n.engine.start(machine, position)
	if position > 0 {
		n.logger.Info("read back what was stored", "records", len(records), "position", position, "seconds", time.Since(begin).Seconds())
	}
	return nil
}

// Ready is closed when the store has formed and others may count on this node for the first time: it serves, and holds its share of
// the copies.
func (n *Node) Ready() <-chan struct{} { return n.engine.ready }

// Obstacle says why the node does not serve, "" when it does.
func (n *Node) Obstacle() string { return n.engine.notServingReason() }

// Close stops the machine, tries to deliver what it has sent, and closes the log.
func (n *Node) Close() error {
	defer spool.Drain(n.logger)
	n.hub.close()
	n.door.Close()
	n.engine.close()
	n.transport.Close(flushTime)
	n.engine.stopRecording()
	if err := n.config.Log.Close(); err != nil {
		return fmt.Errorf("httpnode: cannot close the log: %w", err)
	}
	return nil
}

// ballast makes the heap of a running node look larger than it is, in bytes. The collector runs when the heap
// has doubled: dozens of times a second for a small store under load, which took a tenth of its
// processor time. The memory is never touched, so it costs address space only, and at most as much garbage.
const ballast = 32 << 20

// Run listens, boots the machine and serves until ctx ends; then it stops in order, see Stop, and returns nil. Other errors: the address cannot be listened on, the log failed, or
// the machine panicked.
func (n *Node) Run(ctx context.Context) (err error) {
	listener := n.config.Listener
	if listener == nil {
		if listener, err = net.Listen("tcp", n.config.ListenAddress); err != nil {
			return fmt.Errorf("httpnode: cannot listen on %s: %w", n.config.ListenAddress, err)
		}
	}
	n.logger.Info("node is starting", "listen", listener.Addr().String(), "view", strings.Join(n.config.Machine.View, ","),
		"shard_count", n.config.Machine.ShardCount, "volatile", n.config.Machine.Volatile)
	n.door.Announce(n.logger, isLocalListener(listener))
	if most := n.config.MaxMemory; most == 0 || most >= 32*ballast {
		defer runtime.KeepAlive(make([]byte, ballast))
	}
	guarded := n.newLimitListener(listener)
	n.listener.Store(guarded)
	server := n.newServer()
	served := make(chan error, 1)
	go func() {
		served <- server.Serve(guarded)
		close(served)
	}()
	// Who asks meanwhile is told that the node is starting: reading back what it had stored may take a while.
	if err = n.Start(); err == nil {
		if err = n.await(ctx, served); err == nil || errors.Is(err, ErrRecorded) {
			n.stopGracefully()
		}
	}
	n.shutdown(server)
	for range served { // it is closed once serving has ended
	}
	return errors.Join(err, n.Close())
}

// await returns nil when ctx ends, or why the node does not go on.
func (n *Node) await(ctx context.Context, served <-chan error) error {
	recorded, leave := n.engine.recordingEnded, (<-chan time.Time)(nil)
	if !n.config.Recording.Again {
		recorded = nil
	}
	for ready := n.Ready(); ; {
		select {
		case <-recorded:
			recorded = nil
			leave = time.After(minRecordingUptime - time.Since(n.created))
		case <-leave:
			if n.mayRestart(time.Now()) {
				n.logger.Info("node starts again, for a new recording")
				return ErrRecorded
			}
			leave = time.After(time.Second)
		case <-ready:
			n.logger.Info("node is ready")
			ready = nil
		case <-ctx.Done():
			n.logger.Info("node is stopping")
			return nil
		case <-n.engine.halted:
			return n.engine.err()
		case err := <-served:
			return fmt.Errorf("httpnode: serving failed: %w", err)
		}
	}
}

// Times of what follows when a node may end, or has to; together less than 2 s.
const (
	drainTime  = 800 * time.Millisecond // for requests that wait for other nodes
	cancelTime = 300 * time.Millisecond // for answering that they were given up
	flushTime  = 300 * time.Millisecond // for messages to peers
)
