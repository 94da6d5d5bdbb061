package httpnode

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// Stop says how a node ends that was asked to.
type Stop struct {
	// After is for how long it serves on, although it says that it is not ready: for load balancers that learn of it late.
	After time.Duration
	// Within is how long it goes on at most after that, to finish what it has begun, and to give others what only it has.
	// 0: DefaultStopWithin.
	Within time.Duration
	// Together is for stores whose nodes all end at once: then the log does not say what only one of them has.
	Together bool
}

// DefaultStopWithin is less than the 10 s after which containers are killed.
const DefaultStopWithin = 8 * time.Second

// minDrainNotice is for how long clients that keep a connection open are told to close it, at least. Who sends on one that
// the node has just closed cannot know whether the request was carried out.
const minDrainNotice = 100 * time.Millisecond

// stopGracefully has the node end in order: the others hand it nothing more, and get what only it has.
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
			alone = m.Alone()
		}
		if alone != "" && n.config.Machine.Volatile {
			n.logger.Error("the node keeps nothing on disk, so that some of its keys are lost", "reason", alone)
		} else if alone != "" {
			n.logger.Warn("some of what the node has is on its disk alone", "reason", alone)
		}
		if needed := m.Needed(); needed != "" {
			n.logger.Warn("the store cannot take this node back without its disk", "reason", needed)
		}
	})
}

// startDraining refuses new requests, and ends all streams of changes.
func (n *Node) startDraining() {
	n.draining.Store(true)
	n.hub.close()
}

// stop tells the machine that the process is to end.
func (e *engine) stop() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.stopping = true
	e.step(core.Input{Kind: core.InputStop})
}

// wait returns when done is closed, after a while, or when the machine does not go on.
func (e *engine) wait(done <-chan struct{}, most time.Duration) {
	timer := time.NewTimer(most)
	defer timer.Stop()
	select {
	case <-done:
	case <-timer.C:
	case <-e.halted:
	}
}

// signalWaiters closes the channels that others wait for, as soon as what they wait for is so.
func (e *engine) signalWaiters() {
	if !e.wasReady && e.machine.Unready() == "" && e.rejectedByPeers(e.machine) == "" {
		e.wasReady = true
		close(e.ready)
	}
	if e.stopping && !e.mayExit && e.machine.MayEnd() {
		e.mayExit, e.unreplicated = true, e.machine.Alone()
		close(e.exitAllowed)
	}
}
