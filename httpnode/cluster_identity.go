package httpnode

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
)

// clusterHeader has the id of the cluster that a request is meant for. A node of another cluster sets it to "other" in
// its rejection. It does not reveal its own id, because the client has not been authenticated.
const clusterHeader = "Sequitur-Cluster"

// wantedClusterKey is the context key for the id in clusterHeader.
type wantedClusterKey struct{}

// rejectOtherClusters is middleware that rejects a request unless this node belongs to the cluster that the request
// names, if any. It must precede the checks of secrets and hosts: the client of another cluster would fail those, and
// give up instead of trying its next node.
func (e *engine) rejectOtherClusters(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		values := r.Header[clusterHeader]
		if len(values) == 0 || values[0] == "" || r.URL.Path == peers.Path {
			next.ServeHTTP(w, r)
			return
		}
		wanted, err := strconv.ParseUint(values[0], 16, 64)
		valid := err == nil && wanted != 0 && len(values) == 1
		own := e.cluster.Load()
		if valid && wanted == own {
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), wantedClusterKey{}, wanted)))
			return
		}
		w.Header().Set("Connection", "close") // a new connection resolves the name again, and may reach the right node
		if id := clientRequestID(r); id != nil && !isPeerOrMonitoringPath(r.URL.Path) {
			w.Header()[requestIDHeader] = id
		}
		switch {
		case r.URL.Path == nodesPath: // a client needs it to find a restored cluster
			next.ServeHTTP(w, r)
		case !valid:
			reason := fmt.Sprintf("%s must be one cluster id from %s, got %.40q", clusterHeader, nodesPath, values)
			writeError(w, r, http.StatusBadRequest, reason)
		case own == 0:
			writeUnavailable(w, r, "This node is not a member of a cluster; try another node")
		default:
			w.Header().Set(clusterHeader, "other")
			writeUnavailable(w, r, fmt.Sprintf("This node belongs to another cluster than %016x; try another node", wanted))
		}
	})
}

// rejectIfClusterChanged responds to c, and reports true, if the node has left the cluster that the request of ctx names.
// That can happen while the body arrives, or between the queries of a listing. The caller holds the mutex until the
// machine has the request. From then on, the machine ends the request itself if it leaves.
func (e *engine) rejectIfClusterChanged(ctx context.Context, c *machineCall) bool {
	if !e.hasLeftCluster { // saves the search of ctx
		return false
	}
	wanted, named := ctx.Value(wantedClusterKey{}).(uint64)
	if !named || wanted == e.cluster.Load() {
		return false
	}
	c.setResponse(&core.Response{
		Status: wire.StatusForming,
		Reason: fmt.Sprintf("This node has left the cluster %016x; try another node", wanted),
	})
	return true
}

// publishCluster lets requests check the node's cluster without the mutex. configuration is nil if there is none.
func (e *engine) publishCluster(configuration *view.Configuration) {
	var id uint64
	if configuration != nil {
		id = uint64(configuration.Cluster)
	}
	previous := e.cluster.Load()
	if id == previous { // a store in every step would slow down the readers
		return
	}
	e.cluster.Store(id)
	if previous != 0 {
		e.hasLeftCluster = true
	}
}
