package httpnode

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// Paths of the monitoring endpoints, which are served in every state of the cluster.
const (
	healthPath   = "/healthz"
	readyPath    = "/readyz"
	startupPath  = "/startupz"
	metricsPath  = "/metrics"
	statusPath   = "/sequitur/status"
	nodesPath    = "/sequitur/nodes"
	backupPath   = "/sequitur/backup"
	snapshotPath = "/sequitur/snapshot"

	verificationPath = "/sequitur/verification"
)

// serveHealth responds with 200 as long as the process serves HTTP, regardless of the cluster's state.
func serveHealth(w http.ResponseWriter, _ *http.Request, _ httprouter.Params) {
	writeJSON(w, http.StatusOK, []byte(`{"message":"OK"}`))
}

// serveStartup serves the startup probe, /startupz. It responds with 200 if the node has ever been ready, even if it no
// longer is. A rolling restart can use it to decide when to move on to the next node. Because the probe never fails
// after its first success, it cannot cause this node to be restarted.
func (n *Node) serveStartup(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	select {
	case <-n.Ready():
		serveHealth(w, r, params)
	default:
		n.serveReadiness(w, r, params)
	}
}

// notReadyReason returns the reason why the node is not ready, or "" if it is. A node is not ready if it is not
// serving, has not yet copied the data from the other replicas of its shard, is still restoring a backup, is rejected
// by its peers or is stopping. The reason includes numbers of keys only if withCounts is set.
func (n *Node) notReadyReason(withCounts bool) (text string) {
	if err := n.engine.err(); err != nil {
		return notRunningMessage(err)
	}
	if n.leaving.Load() {
		return errorTextForClient(errClosed)
	}
	progress := n.restoreProgressMessage(withCounts)
	n.engine.inspectMachine(func(m stateMachine) {
		text = cmp.Or(
			n.engine.removedDirectoryReason(),
			n.engine.rejectedByPeers(m),
			m.NotServingReason(),
			progress,
			n.engine.machineNotReadyReason(m),
		)
	})
	return text
}

// machineNotReadyReason is like m.NotReadyReason, but also waits for the first contact with the members.
func (e *engine) machineNotReadyReason(m stateMachine) string {
	return cmp.Or(e.contact.reason, m.NotReadyReason())
}

// serveReadiness serves the readiness probe, /readyz. It responds with 200 if the node is ready, and otherwise with 503
// and the reason. A node that has reached its memory limit or has no quorum still counts as ready, but the response
// says so. It names no members, because the probe usually needs no secret.
func (n *Node) serveReadiness(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	status := http.StatusOK
	body := []byte(`{"message":"OK"`)
	switch unready := n.notReadyReason(!n.engine.hidesCounts); {
	case unready != "":
		if n.engine.isMemoryFull() {
			unready += ". This node has reached its memory limit (--max-memory)"
		}
		status = http.StatusServiceUnavailable
		body = appendError(nil, r.Method, defaultErrorCode(status), unready)
		w.Header()["Retry-After"] = retryAfter
	case n.engine.isMemoryFull():
		body = []byte(`{"message":"OK, but memory is full: the node serves reads and deletes, and rejects new values"`)
	}
	// A node that is not ready may hold writes too, and their clients leave it when they see the warning.
	if warning := n.quorumWarning(); warning != "" {
		body = appendJSONString(append(body, `,"warning":`...), warning)
	}
	writeJSON(w, status, append(body, '}'))
}

// quorumWarning returns the warning of a node that has no quorum of its shard, or "" if it has one.
func (n *Node) quorumWarning() (text string) {
	n.engine.inspectMachine(func(m stateMachine) {
		switch {
		case !lacksQuorum(problemsOf(m)):
		case n.config.RequireQuorum:
			text = "This node has no quorum of its shard, and rejects reads and writes for it because of --require-quorum"
		default:
			text = "This node has no quorum of its shard, and serves only reads and plain writes for it"
		}
	})
	return text
}

// restoreProgressMessage describes the progress of a restore, or returns "" if none is running.
func (n *Node) restoreProgressMessage(withCounts bool) (text string) {
	n.engine.inspectMachine(func(m stateMachine) {
		if f := m.Stats(); f.ToRestore > 0 {
			text = "Node is restoring: kvnode status shows the progress"
			if withCounts {
				text = fmt.Sprintf("Node is restoring: %s of %s keys are in the store", words.Grouped(f.Restored), words.Grouped(f.ToRestore))
			}
			if shortage := n.engine.restore.shortage; shortage != "" && withCounts {
				text += "; " + shortage
			}
			if f.RestoreError != "" {
				text += ". It retries the others: " + f.RestoreError
			}
		}
	})
	return text
}

// notServingReason returns the reason why the node is not serving, or "" if it is.
func (e *engine) notServingReason() (text string) {
	if err := e.err(); err != nil {
		return notRunningMessage(err)
	}
	e.inspectMachine(func(m stateMachine) { text = m.NotServingReason() })
	return text
}
