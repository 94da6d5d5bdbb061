package httpnode

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// route is an endpoint and the permission that it requires.
type route struct {
	method, path string
	permission   auth.Permission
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
		{get, keyPrefix + "*key", auth.Read, one, false, k.get},
		{put, keyPrefix + "*key", auth.Write, one, false, k.put},
		{del, keyPrefix + "*key", auth.Write, one, false, k.delete},
		{post, keyPrefix + "*key", auth.Write, one, false, k.post},
		{post, listingPath, auth.Write, nil, false, k.postTransaction}, // authorizeChanges checks each key
		{get, listingPath, auth.Read, requestedPrefix, false, newListHandler(a, n.hub, n.guard).get},

		{get, "/key-value-store-view", auth.Observe, nil, false, a.getView},
		{put, "/key-value-store-view", auth.Administer, nil, true, a.invite},
		{del, "/key-value-store-view", auth.Administer, nil, true, a.remove},
		{get, shards + "shard-ids", auth.Observe, nil, false, a.shardIDs},
		{get, shards + "node-shard-id", auth.Observe, nil, false, a.nodeShard},
		{get, shards + "shard-id-members/*id", auth.Observe, nil, false, a.shardMembers},
		{get, shards + "shard-id-key-count/*id", auth.Observe, nil, false, a.keyCount},
		{put, shards + "add-member/*id", auth.Administer, nil, true, a.addMember},
		{get, shards + "reshard", auth.Observe, nil, false, a.progress},
		{put, shards + "reshard", auth.Administer, nil, true, a.reshard},

		{get, healthPath, auth.Observe, nil, false, health},
		{get, readyPath, auth.Observe, nil, false, n.ready},
		{get, startupPath, auth.Observe, nil, false, n.startup},
		{get, statusPath, auth.Observe, nil, false, n.status},
		{get, nodesPath, auth.ListNodes, nil, false, n.nodes},
		{get, openAPIPath, auth.ListNodes, nil, false, serveOpenAPI},
		{get, metricsPath, auth.Observe, nil, false, n.newMetrics()},
		{get, backupPath, auth.Read, nil, true, (&backupHandler{node: n, busy: make(chan struct{}, 1)}).get},
		{post, peers.Path, auth.Public, nil, false, n.servePeer}, // checkConnection authenticates the peer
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
