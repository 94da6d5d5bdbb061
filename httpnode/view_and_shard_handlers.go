package httpnode

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The handlers of /key-value-store-view and /key-value-store-shard/….

func (a *api) getView(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	a.serveQuery(w, r, core.Request{Op: wire.OpView}, "View retrieved successfully", func(answer *core.Response) []byte {
		return appendQuoted([]byte(`,"view":`), strings.Join(answer.Members, ","))
	})
}

func (a *api) invite(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	if address, ok := a.socketAddress(w, r); ok && a.administer(w, r, core.Request{Op: wire.OpInvite, Member: address}) {
		write(w, http.StatusCreated, []byte(`{"message":"Replica added successfully to the view"}`))
	}
}

func (a *api) remove(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	if address, ok := a.socketAddress(w, r); ok && a.administer(w, r, core.Request{Op: wire.OpRemove, Member: address}) {
		succeed(w, "Replica deleted successfully from the view", nil)
	}
}

func (a *api) shardIDs(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	a.serveQuery(w, r, core.Request{Op: wire.OpShardIDs}, "Shard IDs retrieved successfully", func(answer *core.Response) []byte {
		return appendList([]byte(`,"shard-ids":`), answer.Members)
	})
}

func (a *api) nodeShard(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	a.serveQuery(w, r, core.Request{Op: wire.OpNodeShard}, "Shard ID of the node retrieved successfully", func(answer *core.Response) []byte {
		return appendQuoted([]byte(`,"shard-id":`), answer.Shard.String())
	})
}

func (a *api) shardMembers(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	a.serveQuery(w, r, shardRequest(wire.OpShardMembers, params), "Members of shard ID retrieved successfully", func(answer *core.Response) []byte {
		return appendList([]byte(`,"shard-id-members":`), answer.Members)
	})
}

func (a *api) keyCount(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	a.serveQuery(w, r, shardRequest(wire.OpKeyCount, params), "Key count of shard ID retrieved successfully", func(answer *core.Response) []byte {
		return strconv.AppendUint([]byte(`,"shard-id-key-count":`), answer.Count, 10)
	})
}

// shardRequest returns a request for the shard whose id is in the path.
func shardRequest(op wire.Op, params httprouter.Params) core.Request {
	// An invalid id becomes 0, which the machine reports as a nonexistent shard. Leaving that to the machine lets the
	// "cluster is forming" error take precedence.
	id, _ := shard.ParseID(key(params))
	return core.Request{Op: op, Shard: id}
}

func (a *api) addMember(w http.ResponseWriter, r *http.Request, params httprouter.Params) {
	address, ok := a.socketAddress(w, r)
	if !ok {
		return
	}
	request := shardRequest(wire.OpAddMember, params)
	request.Member = address
	if a.administer(w, r, request) {
		succeed(w, "Node added to shard successfully", nil)
	}
}

func appendList(buf []byte, items []string) []byte {
	buf = append(buf, '[')
	for i, item := range items {
		if i > 0 {
			buf = append(buf, ',')
		}
		buf = appendQuoted(buf, item)
	}
	return append(buf, ']')
}

func (a *api) progress(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	a.serveQuery(w, r, core.Request{Op: wire.OpProgress}, "Resharding status retrieved successfully", func(answer *core.Response) []byte {
		buf := appendQuoted([]byte(`,"phase":`), answer.Progress.Phase.String())
		buf = strconv.AppendUint(append(buf, `,"keys-moved":`...), answer.Progress.Moved, 10)
		return strconv.AppendUint(append(buf, `,"keys-to-move":`...), answer.Progress.ToMove, 10)
	})
}

func (a *api) reshard(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
	if count, ok := a.shardCount(w, r); ok && a.administer(w, r, core.Request{Op: wire.OpReshard, Count: count}) {
		succeed(w, "Resharding done successfully", nil)
	}
}

// shardCount parses the body {"shard-count":n}. If that is invalid, it writes the error response and returns false.
// The count is at least 1, and is capped at one more than the maximum number of shards.
func (a *api) shardCount(w http.ResponseWriter, r *http.Request) (count int, ok bool) {
	const tooMany = shard.MaxShards + 1
	member, ok := a.bodyMember(w, r, maxAdminBody, "shard-count")
	switch text := string(member.text); {
	case !ok:
	case text == "":
		fail(w, r, http.StatusBadRequest, "Shard count is missing")
	case text[0] == '0' || strings.Trim(text, "0123456789") != "":
		fail(w, r, http.StatusBadRequest, "Shard count is not valid: a whole number from 1 is expected")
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
