package httpnode

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// Paths of the operational endpoints, which are served in every state of the cluster.
const (
	healthPath  = "/healthz"
	readyPath   = "/readyz"
	startupPath = "/startupz"
	metricsPath = "/metrics"
	statusPath  = "/sequitur/status"
	nodesPath   = "/sequitur/nodes"
	backupPath  = "/sequitur/backup"
)

// health responds with 200 as long as the process serves HTTP, regardless of the cluster's state.
func health(w http.ResponseWriter, _ *http.Request, _ httprouter.Params) {
	write(w, http.StatusOK, []byte(`{"message":"OK"}`))
}

// startup responds with 200 once the node has been ready, even if it no longer is. It signals when a rolling restart
// may move on to the next node, and never gives a reason to restart this one.
func (n *Node) startup(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	select {
	case <-n.Ready():
		health(w, r, params)
	default:
		n.ready(w, r, params)
	}
}

// unready returns the reason why the node is not ready, or "" if it is. A node is not ready if it is not serving,
// lacks data of its replicas, is still restoring a backup, is rejected by its peers or is stopping.
func (n *Node) unready() (text string) {
	if err := n.engine.err(); err != nil {
		return stoppedReason(err)
	}
	if n.leaving.Load() {
		return clientMessage(errClosed)
	}
	n.engine.inspect(func(m machine) { text = cmp.Or(n.engine.rejectedByPeers(m), m.NotReadyReason()) })
	return cmp.Or(text, n.restoring())
}

// ready responds with 200 if the node is ready, and otherwise with 503 and the reason. A node with full memory is
// still ready, and mentions it in the message.
func (n *Node) ready(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	switch unready := n.unready(); {
	case unready != "":
		unavailable(w, r, unready)
	case n.engine.isMemoryFull():
		write(w, http.StatusOK, []byte(`{"message":"OK, but memory is full: the node serves reads and deletes, and rejects new values"}`))
	default:
		write(w, http.StatusOK, []byte(`{"message":"OK"}`))
	}
}

// restoring describes the progress of a restore, or returns "" if none is running. During a restore clients are
// served, but keys may be missing.
func (n *Node) restoring() (text string) {
	n.engine.inspect(func(m machine) {
		if f := m.Stats(); f.ToRestore > 0 {
			text = fmt.Sprintf("Node is restoring: %s of %s keys are in the store", words.Grouped(f.Restored), words.Grouped(f.ToRestore))
		}
	})
	return text
}

// notServingReason returns the reason why the node is not serving, or "" if it is.
func (e *engine) notServingReason() (text string) {
	if err := e.err(); err != nil {
		return stoppedReason(err)
	}
	e.inspect(func(m machine) { text = m.NotServingReason() })
	return text
}
