package httpnode

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// This file has the handlers for cluster membership (/key-value-store-view) and for shards (/key-value-store-shard/…).

func (a *clientAPI) serveGetView(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	a.serveClusterQuery(w, r, core.Request{Op: wire.OpView}, "View retrieved successfully", func(response *core.Response) []byte {
		return appendJSONString([]byte(`,"view":`), strings.Join(response.Members, ","))
	})
}

func (a *clientAPI) serveAddNode(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	if address, ok := a.readSocketAddress(w, r); ok && a.submitClusterChange(w, r, core.Request{Op: wire.OpInvite, Member: address}) {
		writeJSON(w, http.StatusCreated, []byte(`{"message":"Replica added successfully to the view"}`))
	}
}

func (a *clientAPI) serveRemoveNode(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	address, ok := a.readSocketAddress(w, r)
	change := view.Change{Kind: view.RemoveMembers, Addresses: []string{address}}
	if ok && a.isWithinLimits(w, r, change) && a.submitClusterChange(w, r, core.Request{Op: wire.OpRemove, Member: address}) {
		writeSuccess(w, "Replica deleted successfully from the view", nil)
	}
}

func (a *clientAPI) serveShardIDs(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	a.serveClusterQuery(w, r, core.Request{Op: wire.OpShardIDs}, "Shard IDs retrieved successfully", func(response *core.Response) []byte {
		return appendStringArray([]byte(`,"shard-ids":`), response.Members)
	})
}

func (a *clientAPI) serveNodeShardID(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	a.serveClusterQuery(w, r, core.Request{Op: wire.OpNodeShard}, "Shard ID of the node retrieved successfully", func(response *core.Response) []byte {
		return appendJSONString([]byte(`,"shard-id":`), response.Shard.String())
	})
}

func (a *clientAPI) serveShardMembers(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	a.serveClusterQuery(w, r, shardRequest(wire.OpShardMembers, params), "Members of shard ID retrieved successfully", func(response *core.Response) []byte {
		return appendStringArray([]byte(`,"shard-id-members":`), response.Members)
	})
}

func (a *clientAPI) serveShardKeyCount(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	a.serveClusterQuery(w, r, shardRequest(wire.OpKeyCount, params), "Key count of shard ID retrieved successfully", func(response *core.Response) []byte {
		return strconv.AppendUint([]byte(`,"shard-id-key-count":`), response.Count, 10)
	})
}

// shardRequest returns a request for the shard whose id is in the path.
func shardRequest(op wire.Op, params httprouter.Params) core.Request {
	// An invalid shard ID becomes 0, which the state machine reports as a nonexistent shard. It is not rejected here,
	// because before the cluster has bootstrapped the client should get the error that says so.
	id, _ := shard.ParseID(params[0].Value[1:])
	return core.Request{Op: op, Shard: id}
}

func (a *clientAPI) serveAddShardMember(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	address, ok := a.readSocketAddress(w, r)
	if !ok {
		return
	}
	request := shardRequest(wire.OpAddMember, params)
	request.Member = address
	change := view.Change{Kind: view.AddMembers, Addresses: []string{address}, Shard: request.Shard}
	if a.isWithinLimits(w, r, change) && a.submitClusterChange(w, r, request) {
		writeSuccess(w, "Node added to shard successfully", nil)
	}
}

func appendStringArray(buf []byte, items []string) []byte {
	buf = append(buf, '[')
	for i, item := range items {
		if i > 0 {
			buf = append(buf, ',')
		}
		buf = appendJSONString(buf, item)
	}
	return append(buf, ']')
}

func (a *clientAPI) serveReshardProgress(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	a.serveClusterQuery(w, r, core.Request{Op: wire.OpProgress}, "Resharding status retrieved successfully", func(response *core.Response) []byte {
		buf := appendJSONString([]byte(`,"phase":`), response.Progress.Phase.String())
		buf = strconv.AppendUint(append(buf, `,"keys-moved":`...), response.Progress.Moved, 10)
		return strconv.AppendUint(append(buf, `,"keys-to-move":`...), response.Progress.ToMove, 10)
	})
}

func (a *clientAPI) serveReshard(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	switch count, ok := a.readShardCount(w, r); {
	case !ok:
	case !a.isWithinLimits(w, r, view.Change{Kind: view.ChangeShardCount, Count: count}):
	case a.submitClusterChange(w, r, core.Request{Op: wire.OpReshard, Count: count}):
		writeSuccess(w, "Resharding done successfully", nil)
	}
}

// maxReplicaIDsInCookie is the number of replica ids whose token fits into one cookie, at 10.4 characters each.
const maxReplicaIDsInCookie = 380

// reshardOutgrowsCookie reports whether a reshard has to wait until closed replica ids retire. Each reshard adds an id
// for every member and shard, and tokens keep the old ids as long as a member is down.
func reshardOutgrowsCookie(c *view.Configuration, shards int) bool {
	return c != nil && 2*shards <= len(c.Members) && len(c.Assignments)+len(c.Logs)+len(c.Members)+shards > maxReplicaIDsInCookie &&
		slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool { return a.Stage == view.Closed })
}

// readShardCount parses the body {"shard-count":n}. If that is invalid, it writes the error response and returns false.
// The count is at least 1, and is capped at one more than the maximum number of shards.
func (a *clientAPI) readShardCount(w http.ResponseWriter, r *http.Request) (count int, ok bool) {
	const tooMany = shard.MaxShards + 1
	member, ok := a.readBodyField(w, r, maxAdminBody, "shard-count")
	switch text := string(member.text); {
	case !ok:
	case text == "":
		writeError(w, r, http.StatusBadRequest, "Shard count is missing")
	case text[0] == '0' || strings.Trim(text, "0123456789") != "":
		writeError(w, r, http.StatusBadRequest, "Shard count is not valid: it must be a positive integer")
	default:
		count, _ = strconv.Atoi(text) // returns the largest int on overflow
		return min(count, tooMany), true
	}
	return 0, false
}

// Shard describes a shard and the members assigned to it.
type Shard struct {
	ID      string
	Members []string // addresses, sorted
}

// Shards returns the shards, ordered by id, or nil before the cluster has bootstrapped.
func (n *Node) Shards() []Shard {
	configuration := n.engine.currentConfiguration()
	if configuration == nil {
		return nil
	}
	shards := make([]Shard, len(configuration.Shards))
	for i := range shards {
		shards[i].ID = configuration.Shards[i].ID.String()
		for _, member := range configuration.Shards[i].Members {
			shards[i].Members = append(shards[i].Members, configuration.Members[member].Address)
		}
	}
	return shards
}
