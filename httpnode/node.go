package httpnode

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/base/logbuf"
	"github.com/sequitur-kv/sequitur/internal/migrate"
)

// Node is one member of a cluster. Create one with New.
type Node struct {
	config    Config
	created   time.Time
	logger    *slog.Logger
	engine    *engine
	transport *peers.Transport
	clients   *clientAPI
	receiver  *peers.Receiver
	placement *placementMonitor
	networks  *servedNetworks
	handler   http.Handler
	listener  atomic.Pointer[limitListener] // nil until Run
	guard     *auth.Guard                   // nil if the node is not secured
	required  []string                      // the names of the protections without which the node's data must not be served
	denied    [denialReasonCount]atomic.Uint64
	start     func() error // boots the machine; tests replace it

	lifetime   context.Context // canceled by Close
	cancel     context.CancelFunc
	background sync.WaitGroup  // goroutines that end with lifetime
	streams    context.Context // of watches and snapshots; canceled when the node starts draining
	endStreams context.CancelFunc

	inFlight atomic.Int64 // number of client requests in progress
	leaving  atomic.Bool  // shutdown has begun; the node reports not ready
	draining atomic.Bool  // client requests are rejected
	started  atomic.Bool
}

// New returns a node that is idle until Run or Start is called. It returns an error if the configuration is invalid.
func New(config Config) (*Node, error) {
	if err := config.Check(); err != nil {
		return nil, err
	}
	config.setDefaults()
	config.Machine.HoldImports = true // see restore_check.go
	n := &Node{config: config, created: time.Now(), logger: config.Logger.With("node", config.Machine.Address)}
	var err error
	if n.guard, err = auth.New(config.Doors, n.logger); err != nil {
		return nil, fmt.Errorf("httpnode: %w", err)
	}
	n.networks = newServedNetworks(config.OpenTo)
	if n.required, err = n.applyDowngradePolicy(); err != nil {
		n.guard.Close()
		return nil, fmt.Errorf("httpnode: %w", err)
	}
	if err = n.checkMembersAreServed(append([]string{n.Address()}, config.Machine.View...)); err != nil {
		n.guard.Close()
		return nil, err
	}
	n.lifetime, n.cancel = context.WithCancel(context.Background())
	n.streams, n.endStreams = context.WithCancel(n.lifetime)
	n.placement = &placementMonitor{
		logger:       n.logger,
		address:      n.Address(),
		location:     config.Machine.Location,
		leaderRegion: config.Machine.LeaderRegion,
	}
	n.connectEngineAndTransport()
	n.engine.address = config.Machine.Address
	n.engine.memory = newMemoryMonitor(config.MaxMemory)
	if config.MaxMemory > 0 && config.Machine.StoreBytes > 0 {
		n.engine.memory.ejects = true
		n.engine.backlog.limit = int(config.capToFractionOfMaxMemory(math.MaxInt32)) / 2
		n.transport.MaxBatchBytes = int(config.capToFractionOfMaxMemory(math.MaxInt32))
	}
	n.clients = &clientAPI{engine: n.engine, stats: &n.engine.requests, shortageOfPlan: n.shortageOfPlan}
	n.clients.setLimits(&config)
	n.clients.prioritize(n.isOperator)
	n.handler = n.engine.delayUploadsInSurge(n.newRouter(n.routes(n.clients)))
	n.handler = n.trackRequests(n.clients.reserveMemoryForHeaders(n.handler))
	n.handler = n.requirePeerAuthAndTLS(n.restrictSpareConnections(n.handler))
	n.handler = n.engine.rejectOtherClusters(n.handler)
	n.start = n.bootMachine
	return n, nil
}

// Address returns the host:port at which peers reach the node.
func (n *Node) Address() string { return n.config.Machine.Address }

// Handler returns the handler for clients and peers. Before Start, requests that need the machine get 503.
func (n *Node) Handler() http.Handler { return n.handler }

// Start loads the stored data and starts the state machine, without listening. It is for callers that serve Handler
// themselves, who must also call Close. Run calls both Start and Close.
func (n *Node) Start() error {
	if n.started.Swap(true) {
		return errors.New("httpnode: the node has already been started; create a new one")
	}
	n.guard.StartReloading()
	return n.start()
}

func (n *Node) bootMachine() error {
	begin := time.Now()
	if log, ok := asCheckedLog(n.config.Log); ok {
		log.RepairFrom(repairSource{n.engine})
	}
	if log, ok := n.config.Log.(coldStartLog); ok {
		log.LimitResident(n.config.Machine.StoreBytes)
	}
	records, position, err := n.config.Log.Restore()
	if err != nil {
		return fmt.Errorf("httpnode: cannot load the stored data: %w", err)
	}
	n.engine.migrated = migrate.Records(records, begin.UnixMilli())
	if err = checkReplaceAfter(&n.config.Machine, records); err != nil {
		return err
	}
	if err = n.startRecording(records, position); err != nil {
		return err
	}
	count := len(records) // the slice must be garbage by the time that the engine measures its memory
	machine, err := core.New(n.config.Machine, records, position)
	if log, ok := n.config.Log.(ReplaceableLog); ok && errors.Is(err, core.ErrDamaged) {
		if err = log.Replace(err); err == nil {
			position = 0
			n.engine.migrated = nil
			n.engine.stopRecording()
			if err = n.startRecording(nil, 0); err != nil {
				return err
			}
			machine, err = core.New(n.config.Machine, nil, 0)
		}
	}
	if err != nil {
		return fmt.Errorf("httpnode: cannot start the state machine: %w", err)
	}
	restore := newRestoreCheck(machine.PendingImportSizes, time.Now())
	n.engine.restore = restore
	n.engine.start(machine, position)
	// The machine adopts its stored configuration only in its first step.
	if err = n.checkMembersAreServed(n.addedMembers(n.engine.currentConfiguration())); err != nil {
		return err
	}
	if restore.keys > 0 {
		n.background.Go(func() { n.startImportsOnceTheyFit(n.lifetime) })
	}
	if position > 0 {
		n.logger.Info("loaded stored data", "records", count, "position", position, "seconds", time.Since(begin).Seconds())
	}
	return nil
}

// Ready returns a channel that is closed when the node first becomes ready: the cluster has bootstrapped, and the
// node is serving and has copied the data from the other replicas of its shard.
func (n *Node) Ready() <-chan struct{} { return n.engine.ready }

// NotServingReason returns the reason why the node is not serving, or "" if it is.
func (n *Node) NotServingReason() string { return n.engine.notServingReason() }

// Close stops the machine, tries to deliver queued peer messages, and closes the log.
func (n *Node) Close() error {
	defer logbuf.Drain(n.logger)
	n.cancel()
	n.background.Wait()
	n.guard.Close()
	n.engine.close()
	n.placement.close()
	n.transport.Close(flushTime)
	n.engine.stopRecording()
	if err := n.config.Log.Close(); err != nil {
		return fmt.Errorf("httpnode: cannot close the log: %w", err)
	}
	return nil
}

// heapBallastBytes is the size of an unused allocation that makes garbage collection less frequent. The GC runs
// whenever the heap has doubled. On a busy node with little data, that is dozens of times a second and costs a tenth of
// the CPU time. The ballast is never touched, so it costs only address space and at most the same amount of extra
// garbage.
const heapBallastBytes = 32 << 20

// usesBallast reports whether a memory limit, or 0 for none, is high enough for the ballast.
func usesBallast(limit uint64) bool { return limit == 0 || limit >= 32*heapBallastBytes }

var ballast struct {
	sync.Mutex
	weak.Pointer[[heapBallastBytes]byte]
}

// sharedBallast returns the one ballast of all nodes that are running in this process.
func sharedBallast() *[heapBallastBytes]byte {
	ballast.Lock()
	defer ballast.Unlock()
	b := ballast.Value()
	if b == nil {
		b = new([heapBallastBytes]byte)
		ballast.Pointer = weak.Make(b)
	}
	return b
}

// Run listens, boots the machine and serves until ctx is done. It then shuts down gracefully (see ShutdownConfig) and
// returns nil. It returns an error if it cannot listen, the log fails or the machine panics. In each case it closes the
// node.
func (n *Node) Run(ctx context.Context) (err error) {
	listener := n.config.Listener
	if listener == nil {
		if listener, err = net.Listen("tcp", n.config.ListenAddress); err != nil {
			err = fmt.Errorf("httpnode: cannot listen on %s: %w", n.config.ListenAddress, err)
			if n.started.Swap(true) { // the caller that started the node closes it
				return err
			}
			return errors.Join(err, n.Close())
		}
	}
	n.logger.Info("node is starting", "listen", listener.Addr().String(), "view", strings.Join(n.config.Machine.View, ","),
		"shard_count", n.config.Machine.ShardCount, "volatile", n.config.Machine.Volatile)
	n.guard.LogConfig(n.logger, isLocalListener(listener))
	if usesBallast(n.config.MaxMemory) {
		defer runtime.KeepAlive(sharedBallast())
	}
	guarded := n.newLimitListener(listener)
	n.listener.Store(guarded)
	server := n.newServer()
	n.enableReversal(server, guarded)
	served := make(chan error, 1)
	go func() {
		served <- server.Serve(guarded)
		close(served)
	}()
	// The HTTP server is started before the state machine, because loading the stored data may take a while, and
	// meanwhile clients should get a response that says that the node is starting.
	if err = n.Start(); err == nil {
		if err = n.waitForStop(ctx, served); err == nil || errors.Is(err, ErrRecordingEnded) {
			n.stopGracefully()
		}
	}
	n.shutdownServer(server)
	for range served { // closed once Serve has returned
	}
	return errors.Join(err, n.Close())
}

// waitForStop blocks until the node must stop. It returns nil if ctx is done. Otherwise it returns the reason: the
// server failed, the engine halted, or the node must restart to begin a new recording.
func (n *Node) waitForStop(ctx context.Context, served <-chan error) error {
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
			if n.canRestartForRecording(time.Now()) {
				n.logger.Info("node is restarting to begin a new recording")
				return ErrRecordingEnded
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
			return fmt.Errorf("httpnode: the HTTP server failed: %w", err)
		}
	}
}

// Timeouts of the final phases of shutdown. Together they take less than 2 s.
const (
	drainTime  = 800 * time.Millisecond // for requests that wait for other nodes
	cancelTime = 300 * time.Millisecond // for responding to canceled requests
	flushTime  = 300 * time.Millisecond // for messages to peers
)
