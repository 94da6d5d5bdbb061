package httpnode

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
	"github.com/sequitur-kv/sequitur/internal/migrate"
)

// connectEngineAndTransport creates the engine, the peer transport and the receiver, and wires them together.
func (n *Node) connectEngineAndTransport() {
	n.transport = peers.NewTransport(n.Address(), n.logger, n.guard, n.config.Dialer)
	n.engine = newEngine(n.config.Log, n.logger, n.transport.Queue)
	n.engine.hidesCounts = n.config.Doors.ClientsFile != ""
	n.engine.requireQuorum = n.config.RequireQuorum
	if log, ok := n.config.Log.(setAsideLog); ok {
		log.ReadClusterWith(n.engine.readVersion)
	}
	n.engine.guard = n.guard
	n.engine.queuedCopies = n.transport.CopiedBytes
	n.engine.excluded = n.config.ExcludedClusters
	n.engine.flush = n.transport.Flush
	n.engine.flushDirectly = n.transport.FlushDirectly
	n.engine.setPeers = n.transport.SetMembers
	n.engine.setMinRelease = n.transport.SetMinRelease
	n.engine.checkPlacement = n.placement.update
	n.engine.setIncarnation = n.transport.SetIncarnation
	n.transport.OnClone = n.engine.haltAsClone
	n.engine.rejectedByPeers = func(m stateMachine) string { return n.transport.RejectedByPeersReason(m.Configuration(), m.IsMemberUp) }
	n.engine.contact = firstContact{address: n.Address(), started: n.created, transport: n.transport}
	n.receiver = peers.NewReceiver(n.transport, n.engine.receiveMessages)
	n.receiver.Frames.Limit = max(n.config.capToFractionOfMaxMemory(peers.MaxFrames), 8*int64(n.config.MaxValueSize))
}

// updatePeers passes a new incarnation, and the members of a new configuration, to the peer transport. It must run
// before the messages from the same state machine output are sent, since they may be addressed to new members.
func (e *engine) updatePeers() {
	if e.output.Forget {
		e.setIncarnation(e.machine.Incarnation())
	}
	configuration := e.machine.Configuration()
	e.publishCluster(configuration)
	if configuration == nil || configuration == e.configuration {
		return
	}
	e.configuration = configuration
	e.haltIfExcluded(configuration.Cluster)
	members := make([]string, len(configuration.Members))
	for i := range members {
		members[i] = configuration.Members[i].Address
	}
	e.setPeers(members)
	e.setMinRelease(migrate.OldestPeer(configuration.MinRelease))
	e.checkPlacement(configuration)
}

// servePeerMessages handles an HTTP request from a peer. It passes the messages in the body to the state machine, and
// responds with 204 after the last one. A query has no messages, and gets a report.
func (n *Node) servePeerMessages(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	if r.Header.Get(peers.QueryHeader) == "memory" {
		n.serveMemoryReport(w, r)
		return
	}
	if n.transport.AcceptOffer(w, r) {
		return
	}
	err := n.receiver.Receive(w, r)
	switch stopped := n.engine.err(); {
	case stopped != nil:
		rejectWhileNotRunning(w, r, stopped)
	case errors.Is(err, peers.ErrClone):
		writeError(w, r, http.StatusConflict, errorTextForClient(err))
	case errors.Is(err, peers.ErrBusy):
		writeUnavailable(w, r, errorTextForClient(err))
	case err != nil:
		writeError(w, r, http.StatusBadRequest, errorTextForClient(err))
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}

// haltAsClone halts the node, because the peer at an address reaches another process of this incarnation.
func (e *engine) haltAsClone(peer string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.halt(fmt.Errorf("httpnode: this node is a clone: %s reaches another process at %s, which has a copy of the same data directory. "+
		"To add a node, give it its own address and an empty directory", peer, e.address))
}

// memberSoftwareVersion returns the software version that a cluster member runs: the release number, "earlier" for a
// release before 0.4.0, or "" if no message from the member has arrived.
func (n *Node) memberSoftwareVersion(address string) string {
	version, heard := n.transport.PeerRelease(address)
	switch {
	case address == n.Address():
		return release.Current.String()
	case !heard:
		return ""
	case version == 0:
		return "earlier"
	}
	return version.String()
}
