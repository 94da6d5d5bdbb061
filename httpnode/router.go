package httpnode

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/internal/door"
	"github.com/sequitur-kv/sequitur/internal/peers"
)

// route is an endpoint and the permission that it requires.
type route struct {
	method, path string
	permission   door.Right
	prefix       func(*http.Request, httprouter.Params) string // returns the prefix of the affected keys; nil: all keys
	audited      bool
	handle       httprouter.Handle
}

// routes returns all of the node's routes.
func (n *Node) routes(a *api) []route {
	const get, put, del, post = http.MethodGet, http.MethodPut, http.MethodDelete, http.MethodPost
	const shards = "/key-value-store-shard/"
	k := &keyHandler{
		api: a, maxKeyLength: n.config.MaxKeyLength, maxValueSize: n.config.MaxValueSize,
		maxSetSize: max(n.config.Machine.MaxSetBytes, maxSetBytes), authorizeChanges: n.authorizeChanges,
	}
	one := func(_ *http.Request, params httprouter.Params) string { return key(params) }
	return []route{
		{get, keyPrefix + "*key", door.Read, one, false, k.get},
		{put, keyPrefix + "*key", door.Write, one, false, k.put},
		{del, keyPrefix + "*key", door.Write, one, false, k.delete},
		{post, keyPrefix + "*key", door.Write, one, false, k.post},
		{post, listingPath, door.Write, nil, false, k.postTransaction}, // authorizeChanges checks each key
		{get, listingPath, door.Read, requestedPrefix, false, newListHandler(a, n.hub, n.door).get},

		{get, "/key-value-store-view", door.Observe, nil, false, a.getView},
		{put, "/key-value-store-view", door.Administer, nil, true, a.invite},
		{del, "/key-value-store-view", door.Administer, nil, true, a.remove},
		{get, shards + "shard-ids", door.Observe, nil, false, a.shardIDs},
		{get, shards + "node-shard-id", door.Observe, nil, false, a.nodeShard},
		{get, shards + "shard-id-members/*id", door.Observe, nil, false, a.shardMembers},
		{get, shards + "shard-id-key-count/*id", door.Observe, nil, false, a.keyCount},
		{put, shards + "add-member/*id", door.Administer, nil, true, a.addMember},
		{get, shards + "reshard", door.Observe, nil, false, a.progress},
		{put, shards + "reshard", door.Administer, nil, true, a.reshard},

		{get, healthPath, door.Observe, nil, false, health},
		{get, readyPath, door.Observe, nil, false, n.ready},
		{get, startupPath, door.Observe, nil, false, n.startup},
		{get, statusPath, door.Observe, nil, false, n.status},
		{get, nodesPath, door.Known, nil, false, n.nodes},
		{get, openAPIPath, door.Known, nil, false, serveOpenAPI},
		{get, metricsPath, door.Observe, nil, false, n.newMetrics()},
		{get, backupPath, door.Read, nil, true, (&backupHandler{node: n, busy: make(chan struct{}, 1)}).get},
		{post, peers.Path, door.Free, nil, false, n.servePeer}, // checkConnection authenticates the peer
	}
}

// newRouter returns a router that matches the decoded path exactly as it was sent. It neither cleans paths nor
// redirects, because slashes and dots can be part of a key.
func (n *Node) newRouter(routes []route) http.Handler {
	router := &httprouter.Router{
		HandleMethodNotAllowed: true,
		HandleOPTIONS:          true,
		GlobalOPTIONS:          http.HandlerFunc(options),
		NotFound:               http.HandlerFunc(n.notFound),
		MethodNotAllowed:       http.HandlerFunc(methodNotAllowed),
	}
	for i := range routes {
		t := &routes[i]
		handle := n.authorized(t)
		router.Handle(t.method, t.path, handle)
		if t.method == http.MethodGet && t.path != backupPath {
			router.HEAD(t.path, handle) // net/http leaves the body out
		}
	}
	return router
}

// options responds to OPTIONS. The router has already set the Allow header.
func options(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }

func (n *Node) notFound(w http.ResponseWriter, r *http.Request) {
	if !n.config.NoPage && wantsFrontPage(r) {
		loadFrontPage().serve(w)
		return
	}
	if r.URL.Path+"/" == keyPrefix {
		fail(w, r, http.StatusNotFound, "Key is missing: name one after "+keyPrefix)
		return
	}
	fail(w, r, http.StatusNotFound, "Path does not exist: keys are under "+keyPrefix+"<key>")
}

func methodNotAllowed(w http.ResponseWriter, r *http.Request) {
	fail(w, r, http.StatusMethodNotAllowed, "Method not allowed: this path understands "+w.Header().Get("Allow"))
}
