package harness

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// AdminRequest is a change of the members or the shards. It implements lab.Request.
type AdminRequest struct {
	Op     core.Op
	Member int      // OpInvite, OpRemove, OpAddMember: index of the affected server, or deadNode
	Shard  shard.ID // OpAddMember
	Count  int      // OpReshard: the number of shards; OpReconfigure without Members: the replica count

	Members      netsim.NodeSet // OpReconfigure: the servers to remove
	Merge, Force bool           // as in view.Change
}

// Text implements lab.Request.
func (r AdminRequest) Text() (request, flags string) {
	switch r.Op {
	case wire.OpInvite:
		return fmt.Sprintf("invite n%d", r.Member+1), ""
	case wire.OpRemove:
		return fmt.Sprintf("remove n%d", r.Member+1), ""
	case wire.OpAddMember:
		return fmt.Sprintf("add-member n%d %d", r.Member+1, r.Shard), ""
	case wire.OpReconfigure:
		return r.reconfigurationText(), ""
	default:
		return fmt.Sprintf("reshard %d", r.Count), ""
	}
}

func (r AdminRequest) reconfigurationText() string {
	if r.Members == 0 {
		return fmt.Sprintf("replicas %d", r.Count)
	}
	text := "drain"
	for _, server := range ServersIn(r.Members) {
		text += fmt.Sprintf(" n%d", server+1)
	}
	if r.Merge {
		text += " merge"
	}
	if r.Force {
		text += " force"
	}
	return text
}

// parseReconfiguration parses the arguments of the verb replicas or drain.
func (s *Cluster) parseReconfiguration(verb string, words []string) (r AdminRequest, err error) {
	r.Op = wire.OpReconfigure
	if verb == "replicas" {
		text := strings.Join(words, " ")
		if r.Count, err = strconv.Atoi(text); err != nil || r.Count < 1 || r.Count > view.MaxReplicaCount {
			return r, fmt.Errorf("the replica count must be between 1 and %d, got %q", view.MaxReplicaCount, text)
		}
		return r, nil
	}
	for _, word := range words {
		switch word {
		case "merge":
			r.Merge = true
		case "force":
			r.Force = true
		default:
			server, err := s.parseServer(word)
			if err != nil {
				return r, err
			}
			r.Members |= netsim.Nodes(netsim.NodeID(server))
		}
	}
	if r.Members == 0 {
		return r, errors.New("missing nodes; example: drain n4 n5 merge")
	}
	return r, nil
}

// parseServer returns the index of the server with a name.
func (s *Cluster) parseServer(name string) (int, error) {
	servers := make([]string, s.Servers)
	for i := range servers {
		servers[i] = fmt.Sprintf("n%d", i+1)
	}
	server := slices.Index(servers, name)
	if server < 0 {
		return 0, fmt.Errorf("unknown node %q (known: %s)", name, strings.Join(servers, ", "))
	}
	return server, nil
}

// IsAdminVerb reports whether a word begins an admin request in a capsule.
func IsAdminVerb(word string) bool {
	return word == "invite" || word == "remove" || word == "add-member" || word == "reshard"
}

// ParseAdminRequest parses a verb for which IsAdminVerb is true, and its arguments, of which there must be at least
// one. It returns the remaining words.
func (s *Cluster) ParseAdminRequest(verb string, words []string) (r AdminRequest, rest []string, err error) {
	rest = words[1:]
	if verb == "reshard" {
		r.Op = wire.OpReshard
		if r.Count, err = strconv.Atoi(words[0]); err != nil || r.Count < 1 {
			return r, nil, fmt.Errorf("the number of shards must be a positive integer, got %q", words[0])
		}
		return r, rest, nil
	}
	if r.Member, err = s.parseServer(words[0]); err != nil {
		return r, nil, err
	}
	switch verb {
	case "invite":
		r.Op = wire.OpInvite
	case "remove":
		r.Op = wire.OpRemove
	default:
		r.Op = wire.OpAddMember
		r.Shard, rest, err = ParseShardID(rest, "missing shard id; example: add-member "+words[0]+" 2")
	}
	return r, rest, err
}

// ParseOperatorRequest parses the request of an Operator.
func (s *Cluster) ParseOperatorRequest(words, flags []string) (lab.Request, error) {
	if s.ReplicaCount > 0 && len(words) > 0 && (words[0] == "drain" || words[0] == "replicas") {
		return s.parseReconfiguration(words[0], slices.Concat(words[1:], flags))
	}
	if len(words) < 2 || !IsAdminVerb(words[0]) {
		return nil, fmt.Errorf("an operator can send only invite, remove, add-member and reshard, with their arguments; got %q",
			strings.Join(words, " "))
	}
	r, rest, err := s.ParseAdminRequest(words[0], words[1:])
	rest = append(rest, flags...)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("unexpected %q: an admin request has no flags", rest[0])
	}
	return r, err
}

// ParseShardID parses the first of words as a shard ID. Zero represents a request with a malformed ID.
func ParseShardID(words []string, missingMessage string) (id shard.ID, rest []string, err error) {
	if len(words) == 0 {
		return 0, nil, errors.New(missingMessage)
	}
	id, ok := shard.ParseID(words[0])
	if !ok && words[0] != "0" {
		return 0, nil, fmt.Errorf("invalid shard id %q", words[0])
	}
	return id, words[1:], nil
}
