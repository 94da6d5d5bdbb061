package httpnode

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// Stop configures graceful shutdown.
type Stop struct {
	// After is how long the node keeps serving after it starts to report not ready. It gives load balancers time to
	// notice.
	After time.Duration
	// Within limits the time after that for finishing requests and handing over unreplicated data. If 0, it is
	// DefaultStopWithin.
	Within time.Duration
	// Together is for clusters whose nodes all stop at once. It suppresses the log messages about unreplicated data.
	Together bool
}

// DefaultStopWithin is the default for Stop.Within. It is below the 10 s after which containers are killed.
const DefaultStopWithin = 8 * time.Second

// minDrainNotice is the minimum time for which responses ask keep-alive clients to close their connections. A client
// that sends on a connection that the node has just closed cannot know whether its request was executed.
const minDrainNotice = 100 * time.Millisecond

// stopGracefully performs a graceful shutdown: peers stop forwarding to the node, and receive its unreplicated data.
func (n *Node) stopGracefully() {
	n.leaving.Store(true)
	n.engine.wait(nil, n.config.Stop.After)
	n.startDraining()
	told := time.After(min(minDrainNotice, n.config.Stop.Within))
	n.engine.stop()
	n.engine.wait(n.engine.exitAllowed, n.config.Stop.Within)
	<-told
	if n.config.Stop.Together {
		return
	}
	n.engine.inspect(func(m machine) {
		alone := n.engine.unreplicated
		if !n.engine.mayExit {
			alone = m.UnreplicatedWarning()
		}
		if alone != "" && n.config.Machine.Volatile {
			n.logger.Error("stopping an in-memory node with unreplicated data, which is lost", "reason", alone)
		} else if alone != "" {
			n.logger.Warn("stopping with unreplicated data, which exists only on this node's disk", "reason", alone)
		}
		if needed := m.RejoinWarning(); needed != "" {
			n.logger.Warn("this node cannot rejoin the cluster without its disk", "reason", needed)
		}
	})
}

// startDraining makes the node reject new requests, and ends all watch streams.
func (n *Node) startDraining() {
	n.draining.Store(true)
	n.hub.close()
}

// stop notifies the machine that the process is shutting down.
func (e *engine) stop() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.stopping = true
	e.step(core.Input{Kind: core.InputStop})
}

// wait blocks until done is closed, the duration most has passed or the machine halts.
func (e *engine) wait(done <-chan struct{}, most time.Duration) {
	timer := time.NewTimer(most)
	defer timer.Stop()
	select {
	case <-done:
	case <-timer.C:
	case <-e.halted:
	}
}

// signalWaiters closes the channels ready and exitAllowed once their conditions hold.
func (e *engine) signalWaiters() {
	if !e.wasReady && e.machine.NotReadyReason() == "" && e.rejectedByPeers(e.machine) == "" {
		e.wasReady = true
		close(e.ready)
	}
	if e.stopping && !e.mayExit && e.machine.CanExit() {
		e.mayExit, e.unreplicated = true, e.machine.UnreplicatedWarning()
		close(e.exitAllowed)
	}
}
