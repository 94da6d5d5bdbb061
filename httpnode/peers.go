package httpnode

import (
	"errors"
	"net/http"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/peers"
)

// connect gives the engine its ways to and from the peers.
func (n *Node) connect() {
	n.transport = peers.NewTransport(n.Address(), n.logger, n.door, n.config.Dialer)
	n.engine = newEngine(n.config.Log, n.logger, n.transport.Queue)
	n.engine.flush, n.engine.flushDirectly = n.transport.Flush, n.transport.FlushDirectly
	n.engine.setPeers = n.transport.Follow
	n.engine.rejectedByPeers = func(m machine) string { return n.transport.ShutOut(m.Configuration(), m.Up) }
	n.receiver = peers.NewReceiver(n.transport, n.engine.receive)
	n.receiver.Frames.Limit = max(n.config.memoryShare(peers.MaxFrames), 8*int64(n.config.MaxValueSize))
}

// servePeer answers 204 when every message of a peer was fed to the machine.
func (n *Node) servePeer(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	err := n.receiver.Receive(w, r)
	switch stopped := n.engine.err(); {
	case stopped != nil:
		rejectStopped(w, r, stopped)
	case errors.Is(err, peers.ErrBusy):
		unavailable(w, r, clientMessage(err))
	case err != nil:
		fail(w, r, http.StatusBadRequest, clientMessage(err))
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}

// releaseOf names the release of a member: its number, "earlier" before 0.4.0, and "" if nothing
// was heard of the member.
func (n *Node) releaseOf(address string) string {
	runs, heard := n.transport.Release(address)
	switch {
	case address == n.Address():
		return release.Current.String()
	case !heard:
		return ""
	case runs == 0:
		return "earlier"
	}
	return runs.String()
}
