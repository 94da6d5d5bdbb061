package clients

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

// reusableAddress is an address that a case can pass from one node to another.
type reusableAddress struct {
	host     string
	occupant atomic.Pointer[occupant]
	statuses atomic.Int64 // status requests so far
	requests atomic.Int64 // requests on keys so far
	checks   atomic.Int64 // health checks so far
	server   *httptest.Server
}

// occupant describes the node at a reusableAddress.
type occupant struct {
	node     *storetest.Node    // nil if nothing responds
	members  []*reusableAddress // listed in its status; if they include the address, the node reports it as its own
	unnamed  bool               // a proxy drops the header Sequitur-Cluster
	forming  bool               // its status names no cluster
	restored bool               // its cluster comes from a backup
	onKeys   http.HandlerFunc   // if set, handles the requests on keys

	beforeStatus func() // if set, runs before a status request, and may assign the address to another node
}

// newAddresses returns addresses that all lead to node, and appear to be the members of its cluster.
func newAddresses(t *testing.T, count int, node *storetest.Node) []*reusableAddress {
	t.Helper()
	all := make([]*reusableAddress, count)
	for i := range all {
		a := new(reusableAddress)
		a.occupant.Store(&occupant{node: node, members: all})
		a.server = httptest.NewServer(a)
		a.host = a.server.Listener.Addr().String()
		t.Cleanup(func() {
			a.vacate()
			a.server.Close()
		})
		all[i] = a
	}
	return all
}

// assign sends later requests to o. Connections stay open, so the client gets no hint of the change.
func (a *reusableAddress) assign(o occupant) { a.occupant.Store(&o) }

// vacate breaks all present and future connections.
func (a *reusableAddress) vacate() {
	a.assign(occupant{})
	a.server.CloseClientConnections()
}

func (a *reusableAddress) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	o := a.occupant.Load()
	if o.beforeStatus != nil && r.URL.Path == "/sequitur/nodes" {
		o.beforeStatus()
		o = a.occupant.Load()
	}
	if r.URL.Path == "/readyz" {
		a.checks.Add(1)
	}
	if o.node == nil {
		panic(http.ErrAbortHandler)
	}
	if o.unnamed {
		r.Header.Del("Sequitur-Cluster")
	}
	onKeys := strings.HasPrefix(r.URL.Path, "/key-value-store")
	if onKeys {
		a.requests.Add(1)
	}
	switch {
	case strings.HasPrefix(r.URL.Path, "/sequitur/"):
		a.serveStatus(o, w, r)
	case onKeys && o.onKeys != nil:
		o.onKeys(w, r)
	default:
		proxyTo(o.node, w, r)
	}
}

func (a *reusableAddress) serveStatus(o *occupant, w http.ResponseWriter, r *http.Request) {
	a.statuses.Add(1)
	var status object
	if json.Unmarshal(recordResponse(o.node, r).Body.Bytes(), &status) != nil {
		panic(http.ErrAbortHandler)
	}
	status["restored"] = o.restored
	nodes := list{}
	for _, member := range o.members {
		nodes = append(nodes, object{"address": member.host, "shard-id": "1"})
		if member == a {
			status["address"] = a.host
		}
	}
	status["nodes"] = nodes
	if o.forming {
		status["cluster"] = ""
	}
	_ = json.NewEncoder(w).Encode(status) // the client may be gone
}
