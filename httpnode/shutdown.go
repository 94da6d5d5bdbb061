package httpnode

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// ShutdownConfig configures graceful shutdown.
type ShutdownConfig struct {
	// After is how long a stopping node keeps serving requests while /readyz already reports that it is not ready. It
	// gives load balancers time to notice.
	After time.Duration
	// Within limits how long the node takes, once After has passed, to finish its requests and send unreplicated data
	// to its peers. If 0, it is DefaultStopWithin.
	Within time.Duration
	// Together declares that all nodes of the cluster stop at the same time. It suppresses the log messages about
	// unreplicated data and about messages that are lost during the shutdown.
	Together bool
}

// DefaultStopWithin is the default for ShutdownConfig.Within. It is below the 10 s after which containers are killed.
const DefaultStopWithin = 8 * time.Second

// minDrainNotice is the minimum time for which a stopping node responds with "Connection: close" before it closes
// connections itself. Without this warning, a keep-alive client could send a request on a connection that has just been
// closed, and would not know whether the request was executed.
const minDrainNotice = 100 * time.Millisecond

// stopGracefully performs a graceful shutdown: peers stop forwarding to the node, and receive its unreplicated data.
func (n *Node) stopGracefully() {
	n.leaving.Store(true)
	if n.config.Stop.Together {
		n.transport.ExpectLosses()
	}
	n.engine.waitUnlessHalted(nil, n.config.Stop.After)
	n.startDraining()
	noticeElapsed := time.After(min(minDrainNotice, n.config.Stop.Within))
	n.engine.notifyShutdown()
	within := n.config.Stop.Within
	if n.engine.hasLostDirectory() {
		within = min(within, stopWithinAfterRemoval)
	}
	n.engine.waitUnlessHalted(n.engine.exitAllowed, within)
	<-noticeElapsed
	if n.config.Stop.Together {
		return
	}
	n.engine.inspectMachine(func(m stateMachine) {
		unreplicated := n.engine.unreplicated
		if !n.engine.mayExit {
			unreplicated = m.UnreplicatedWarning()
		}
		switch {
		case unreplicated == "":
		case n.config.Machine.Volatile:
			n.logger.Error("stopping an in-memory node with unreplicated data, which is lost", "reason", unreplicated)
		case n.engine.removedDirectory != "":
			n.logger.Warn("stopping without a data directory; writes that only this node has are lost, including those that it did not acknowledge", "reason", unreplicated)
		default:
			n.logger.Warn("stopping with unreplicated data, which exists only on this node's disk", "reason", unreplicated)
		}
		if needed := m.RejoinWarning(); needed != "" {
			n.logger.Warn("this node cannot rejoin the cluster without its disk", "reason", needed)
		}
	})
}

// startDraining makes the node reject new requests, and ends all watch streams.
func (n *Node) startDraining() {
	n.draining.Store(true)
	n.endStreams()
}

// notifyShutdown notifies the machine that the process is shutting down.
func (e *engine) notifyShutdown() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.stopping = true
	e.stepAndFlush(core.Input{Kind: core.InputStop})
}

// waitUnlessHalted blocks until done is closed, the timeout has passed or the state machine halts.
func (e *engine) waitUnlessHalted(done <-chan struct{}, timeout time.Duration) {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-done:
	case <-timer.C:
	case <-e.halted:
	}
}

// signalLifecycleChanges closes the channel e.ready when the node first becomes ready, and the channel e.exitAllowed
// when a node that is shutting down may exit. received is whether the latest step handled a peer's message.
func (e *engine) signalLifecycleChanges(received bool) {
	e.contact.update(e.machine)
	// NotReadyReason lists all missing members, which is too slow for each of the many messages of a bootstrap.
	bootstrapping := !e.wasReady && received && e.machine.Configuration() == nil
	if !e.wasReady && !bootstrapping && e.machineNotReadyReason(e.machine) == "" && e.rejectedByPeers(e.machine) == "" {
		e.wasReady = true
		close(e.ready)
	}
	if e.stopping && !e.mayExit && e.machine.CanExit() {
		e.mayExit = true
		e.unreplicated = e.machine.UnreplicatedWarning()
		close(e.exitAllowed)
	}
}
