package httpnode

import (
	"context"
	"net/http"
	"strings"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/planapi"
)

// clientAPI holds the engine, the request counters and the memory budgets that all handlers of client requests share.
type clientAPI struct {
	engine *engine
	stats  *requestStats
	memoryBudgets

	shortageOfPlan func(context.Context, *view.Plan) string // see Node.shortageOfPlan
}

// route is an endpoint and the permission that it requires.
type route struct {
	method, path string
	permission   auth.Permission
	prefix       func(*http.Request, httprouter.Params) string // returns the prefix of the affected keys; nil: all keys
	audited      bool
	handle       httprouter.Handle
}

// routes returns all of the node's routes. The handlers of keys check their own parameters and fields.
func (n *Node) routes(a *clientAPI) []route {
	const get, put, del, post = http.MethodGet, http.MethodPut, http.MethodDelete, http.MethodPost
	const shards = "/key-value-store-shard/"
	k := &keyHandler{
		clientAPI: a, maxKeyLength: n.config.MaxKeyLength, maxValueSize: n.config.MaxValueSize,
		maxSetSize: n.config.Machine.MaxSetBytes, authorizeChanges: n.authorizeChanges,
	}
	lists := n.newListHandler(a)
	one := func(r *http.Request, _ httprouter.Params) string { return keyFromPath(r) }
	backups := &backupHandler{node: n, busy: newClientSemaphore(1, n.guard)}
	snapshots := &snapshotHandler{node: n, busy: newClientSemaphore(maxConcurrentSnapshots, n.guard)}
	return []route{
		{get, keyPathPrefix + "*key", auth.Read, one, false, k.serveGet},
		{put, keyPathPrefix + "*key", auth.Write, one, false, k.servePut},
		{del, keyPathPrefix + "*key", auth.Write, one, false, k.serveDelete},
		{post, keyPathPrefix + "*key", auth.Write, one, false, k.servePost},
		{get, bytesPathPrefix + "*key", auth.Read, one, false, k.forBytes(k.serveGet)},
		{put, bytesPathPrefix + "*key", auth.Write, one, false, k.forBytes(k.servePut)},
		{del, bytesPathPrefix + "*key", auth.Write, one, false, k.forBytes(k.serveDelete)},
		{post, bytesPathPrefix + "*key", auth.Write, one, false, k.forBytes(k.servePut)}, // curl's default method
		{post, listingPath, auth.Write, nil, false, k.serveTransaction},                  // authorizeChanges checks each key
		{get, listingPath, auth.Read, listingKeyPrefix, false, lists.serveListing},
		{post, readPath, auth.Read, nil, false, lists.serveRead},   // authorizeKeys checks each key
		{post, watchPath, auth.Read, nil, false, lists.serveWatch}, // likewise
		{post, releasePath, auth.Write, nil, false, k.serveRelease},

		{get, "/key-value-store-view", auth.Observe, nil, false, a.withoutFields(a.serveGetView)},
		{put, "/key-value-store-view", auth.Administer, nil, true, withParameters(a.serveAddNode)},
		{del, "/key-value-store-view", auth.Administer, nil, true, withParameters(a.serveRemoveNode)},
		{get, shards + "shard-ids", auth.Observe, nil, false, a.withoutFields(a.serveShardIDs)},
		{get, shards + "node-shard-id", auth.Observe, nil, false, a.withoutFields(a.serveNodeShardID)},
		{get, shards + "shard-id-members/*id", auth.Observe, nil, false, a.withoutFields(a.serveShardMembers)},
		{get, shards + "shard-id-key-count/*id", auth.Observe, nil, false, a.withoutFields(a.serveShardKeyCount)},
		{put, shards + "add-member/*id", auth.Administer, nil, true, withParameters(a.serveAddShardMember)},
		{get, shards + "reshard", auth.Observe, nil, false, a.withoutFields(a.serveReshardProgress)},
		{put, shards + "reshard", auth.Administer, nil, true, withParameters(a.serveReshard)},
		{get, planapi.PlanPath, auth.Observe, nil, false, a.withoutFields(a.servePlan)},
		{post, planapi.PlanPath, auth.Administer, nil, false, withParameters(a.servePreview)},
		{post, planapi.ChangePath, auth.Administer, nil, true, withParameters(a.serveClusterChange)},

		{get, healthPath, auth.Observe, nil, false, a.withoutFields(serveHealth)},
		{get, readyPath, auth.Observe, nil, false, a.withoutFields(n.serveReadiness)},
		{get, startupPath, auth.Observe, nil, false, a.withoutFields(n.serveStartup)},
		{get, statusPath, auth.Observe, nil, false, a.withoutFields(n.serveStatus)},
		{get, nodesPath, auth.ListNodes, nil, false, a.withoutFields(n.serveNodeList)},
		{get, openAPIPath, auth.ListNodes, nil, false, a.withoutFields(serveOpenAPI)},
		{get, metricsPath, auth.Observe, nil, false, a.withoutFields(n.newMetricsHandler(), "name[]")},
		{get, backupPath, auth.Read, nil, true, a.withoutFields(backups.serveBackup)},
		{post, backupPath, auth.Read, nil, true, withParameters(newBackupReporter(a).serveBackupReport)},
		{get, snapshotPath, auth.Read, snapshotKeyPrefix, true, a.withoutFields(snapshots.serveSnapshot, "prefix")},
		{get, verificationPath, auth.Administer, nil, false, a.withoutFields(a.serveVerification)},
		{post, verificationPath, auth.Administer, nil, true, a.withoutFields(a.serveVerification)},
		{get, setAsidePath, auth.Read, nil, true, a.withoutFields(n.serveSetAsideKeys)},
		{del, setAsidePath, auth.Administer, nil, true, a.withoutFields(n.serveDiscardSetAside, "force")},
		{post, peers.Path, auth.Public, nil, false, n.servePeerMessages}, // requirePeerAuthAndTLS authenticates the peer
	}
}

// newRouter returns a router that matches the decoded path exactly as it was sent. It neither cleans paths nor
// redirects, because slashes and dots can be part of a key. It checks each request's source, host and origin.
func (n *Node) newRouter(routes []route) http.Handler {
	router := &httprouter.Router{
		HandleMethodNotAllowed: true,
		HandleOPTIONS:          true,
		GlobalOPTIONS:          http.HandlerFunc(serveOptions),
		NotFound:               http.HandlerFunc(n.serveNotFound),
		MethodNotAllowed:       http.HandlerFunc(serveMethodNotAllowed),
	}
	for i := range routes {
		t := &routes[i]
		handle := n.withAuthorization(t)
		router.Handle(t.method, t.path, handle)
		if t.method == http.MethodGet && t.path != backupPath && t.path != snapshotPath {
			router.HEAD(t.path, handle) // net/http leaves the body out
		}
	}
	return n.rejectForeignRequests(withKeyShortcuts(router))
}

// withKeyShortcuts serves the most frequent routes without a search of router, which allocates the parameters. Their
// handlers get none, and use keyFromPath.
func withKeyShortcuts(router *httprouter.Router) http.Handler {
	get, _, _ := router.Lookup(http.MethodGet, keyPathPrefix)
	put, _, _ := router.Lookup(http.MethodPut, keyPathPrefix)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		hasKey := strings.HasPrefix(r.URL.Path, keyPathPrefix)
		switch {
		case hasKey && r.Method == http.MethodGet:
			get(w, r, nil)
		case hasKey && r.Method == http.MethodPut:
			put(w, r, nil)
		default:
			router.ServeHTTP(w, r)
		}
	})
}

// serveOptions responds to OPTIONS. The router has already set the Allow header.
func serveOptions(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }

func (n *Node) serveNotFound(w http.ResponseWriter, r *http.Request) {
	if !n.config.NoPage && wantsFrontPage(r) {
		loadFrontPage().serve(w)
		return
	}
	if r.URL.Path+"/" == keyPathPrefix || r.URL.Path+"/" == bytesPathPrefix {
		writeError(w, r, http.StatusNotFound, "Key is missing: name one after "+r.URL.Path+"/")
		return
	}
	writeError(w, r, http.StatusNotFound, "Path does not exist: keys are under "+keyPathPrefix+"<key>")
}

func serveMethodNotAllowed(w http.ResponseWriter, r *http.Request) {
	writeError(w, r, http.StatusMethodNotAllowed, "Method not allowed: this path understands "+w.Header().Get("Allow"))
}
