package httpnode

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/internal/words"
)

// Paths for those who watch a node. They answer in every state of the store.
const (
	healthPath  = "/healthz"
	readyPath   = "/readyz"
	startupPath = "/startupz"
	metricsPath = "/metrics"
	statusPath  = "/sequitur/status"
	nodesPath   = "/sequitur/nodes"
	backupPath  = "/sequitur/backup"
)

// health answers while the process serves HTTP at all, whatever state the store is in.
func health(w http.ResponseWriter, _ *http.Request, _ httprouter.Params) {
	write(w, http.StatusOK, []byte(`{"message":"OK"}`))
}

// startup answers 200 once the node has been ready since its start, whatever has become of it: so it says when the next node
// may be restarted, and is no reason to restart this one.
func (n *Node) startup(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	select {
	case <-n.Ready():
		health(w, r, params)
	default:
		n.ready(w, r, params)
	}
}

// unready says why others may not count on the node, "" if they may: it does not serve, does not hold its share of the copies, has
// not brought what it is to restore into the store, is refused by its peers, or stops.
func (n *Node) unready() (text string) {
	if err := n.engine.err(); err != nil {
		return stoppedReason(err)
	}
	if n.leaving.Load() {
		return clientMessage(errClosed)
	}
	n.engine.inspect(func(m machine) { text = cmp.Or(n.engine.rejectedByPeers(m), m.Unready()) })
	return cmp.Or(text, n.restoring())
}

// ready answers 200 while others may count on the node, else 503 with the reason. One whose memory is full serves clients, and says so.
func (n *Node) ready(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	switch unready := n.unready(); {
	case unready != "":
		unavailable(w, r, unready)
	case n.engine.isMemoryFull():
		write(w, http.StatusOK, []byte(`{"message":"OK, but the memory is full: the node reads and deletes, and takes no values"}`))
	default:
		write(w, http.StatusOK, []byte(`{"message":"OK"}`))
	}
}

// restoring says how far a restore is, "" if there is none. Clients are served meanwhile, but may miss keys.
func (n *Node) restoring() (text string) {
	n.engine.inspect(func(m machine) {
		if f := m.Figures(); f.ToRestore > 0 {
			text = fmt.Sprintf("Node is restoring: %s of %s keys are in the store", words.Grouped(f.Restored), words.Grouped(f.ToRestore))
		}
	})
	return text
}

// notServingReason says why the node does not serve, "" when it does.
func (e *engine) notServingReason() (text string) {
	if err := e.err(); err != nil {
		return stoppedReason(err)
	}
	e.inspect(func(m machine) { text = m.Obstacle() })
	return text
}
