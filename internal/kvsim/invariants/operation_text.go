package invariants

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// This file formats and parses operations as lines of a replay file (capsule).

// capsuleRequest is an Operation without the fields common to all systems: client, number, time, node and timeout.
type capsuleRequest Operation

// toLabOperation converts o to a lab.Operation.
func (o *Operation) toLabOperation() lab.Operation {
	r := capsuleRequest(*o)
	r.Client, r.Number, r.At, r.Node, r.Timeout = 0, 0, 0, 0, 0
	return lab.Operation{Client: o.Client, Number: o.Number, At: o.At, Node: o.Node, Timeout: o.Timeout, Request: r}
}

// planOfCase returns the plan of a case.
func planOfCase(c *lab.Case) []Operation {
	plan := make([]Operation, len(c.Operations))
	for i := range plan {
		o := &c.Operations[i]
		plan[i] = Operation(o.Request.(capsuleRequest))
		plan[i].Client, plan[i].Number, plan[i].At, plan[i].Node, plan[i].Timeout = o.Client, o.Number, o.At, o.Node, o.Timeout
	}
	return plan
}

// queryNames are the capsule names of cluster queries, as in "ask view" or "ask count 2".
var queryNames = []string{
	wire.OpView: "view", wire.OpShardIDs: "shards", wire.OpNodeShard: "shard", wire.OpShardMembers: "members",
	wire.OpKeyCount: "count", wire.OpProgress: "progress",
}

// Text implements lab.Request.
func (r capsuleRequest) Text() (ask, flags string) {
	key := (*Operation)(&r).formatKeys()
	var words []string
	switch r.Op {
	case wire.OpChange:
		ask, words = r.changeText()
	case wire.OpGet:
		ask = "get " + key
	case wire.OpPut:
		ask = fmt.Sprintf("put %s %s", key, shell.CompressPadding(r.Value))
	case wire.OpDelete:
		ask = "delete " + key
	case wire.OpInvite, wire.OpRemove, wire.OpAddMember, wire.OpReshard:
		ask, _ = (*Operation)(&r).adminOperation().Text()
	case wire.OpList:
		ask = [...]string{fmt.Sprintf("list %s %d", key, r.Count), "read " + key, "watch" + shell.WordIf(r.Named, "-keys") + " " + key}[r.Kind]
	default:
		ask = "ask " + queryNames[r.Op] + shell.WordIf(isShardQuery(r.Op), fmt.Sprintf(" %d", r.Shard))
	}
	words = append(words,
		shell.WordIf(r.Fresh, "fresh"), shell.WordIf(r.Waits, "waiting"), shell.WordIf(r.Both, "both"), tokenModeNames[r.Sends],
		conditionNames()[r.If], r.Tags.format(), copiesNames()[r.Copies], formatTTL(r.TTL),
		shell.WordIf(r.OmitValues, "bare"), shell.WordIf(r.After != "", "after="+escapeKey(r.After)), shell.WordIf(r.Bytes != 0, "bytes="+strconv.Itoa(r.Bytes)),
		shell.WordIf(r.End != "", "end="+escapeKey(r.End)), shell.WordIf(r.Reverse, "reverse"),
	)
	return ask, strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

// Simpler implements lab.Simplifier.
func (r capsuleRequest) Simpler() []lab.Request {
	less := slices.Repeat([]capsuleRequest{r}, 14)
	less[0].Fresh, less[1].Both, less[2].Copies, less[3].TTL = false, false, core.CopiesOne, 0
	less[4].Sends, less[5].Tags, less[6].OmitValues, less[7].After, less[8].Bytes = lastToken, tagList{}, false, "", 0
	less[12].End, less[13].Reverse = "", false
	less[9].Value = strings.ReplaceAll(r.Value, shell.Padding, "")
	if r.Tags.Count > 2 {
		less[10].Tags = tagList{Count: 2, Place: min(r.Tags.Place, 2)}
	}
	if r.If == ifAny || r.If == ifOther {
		less[11].If = ifSeen
	}
	simpler := make([]lab.Request, len(less))
	for i := range less {
		if less[i] != r {
			simpler[i] = less[i]
		}
	}
	return simpler
}

// ParseRequest implements lab.System.
func (s scenarioSystem) ParseRequest(o *lab.Operation, words, flags []string) (lab.Request, error) {
	r := capsuleRequest{}
	if len(words) < 2 {
		return nil, fmt.Errorf("incomplete operation %q; example: get k1", strings.Join(words, " "))
	}
	read := s.parseWorkloadRequest
	if harness.IsAdminVerb(words[0]) {
		if o.Client < s.Workload.Clients {
			return nil, fmt.Errorf("client %s cannot send admin requests; only the clients after %s can",
				clientName(o.Client), clientName(s.Workload.Clients-1))
		}
		read = s.parseAdminRequest
	}
	if _, ok := changeVerbs[words[0]]; ok && s.SendsChanges {
		read = (*capsuleRequest).parseChange
	}
	rest, err := read(&r, words[0], words[1:])
	if err != nil {
		return nil, err
	}
	for _, word := range slices.Concat(rest, flags) {
		if word == "waiting" && r.Kind != listChanges {
			return nil, errors.New("the flag waiting applies only to a watch; example: watch k waiting")
		}
		if !r.parseChangeFlag(word) && !r.parseWriteFlag(word) && !r.parseListFlag(word) && !r.parseTokenFlag(word) {
			return nil, fmt.Errorf("unexpected %q: not a valid flag for this operation", word)
		}
	}
	return r, nil
}

// parseWriteFlag parses a flag of a write, and reports whether word is one.
func (r *capsuleRequest) parseWriteFlag(word string) bool {
	if copies, ok := parseCopies(word); ok {
		r.Copies = copies
	} else if when, ok := parseCondition(word); ok {
		r.If = when
	} else if tags, ok := parseTags(word); ok {
		r.Tags = tags
	} else if ttl, ok := parseTTL(word); ok && r.Op == wire.OpPut {
		r.TTL = ttl
	} else {
		return false
	}
	return r.Op.Writes()
}

// parseListFlag parses a flag of a listing, and reports whether word is one.
func (r *capsuleRequest) parseListFlag(word string) bool {
	name, value, _ := strings.Cut(word, "=")
	switch bytes, _ := strconv.Atoi(value); {
	case word == "waiting":
		r.Waits = true
	case word == "bare":
		r.OmitValues = true
	case name == "after" && value != "" && r.Kind == listRange:
		r.After = unescapeKey(value)
	case name == "end" && value != "" && r.Kind == listRange:
		r.End = unescapeKey(value)
	case word == "reverse" && r.Kind == listRange:
		r.Reverse = true
	case name == "bytes" && bytes > 0 && r.Kind == listRange:
		r.Bytes = bytes
	default:
		return false
	}
	return r.Op == wire.OpList
}

// parseTokenFlag parses a flag that selects a request's tokens, and reports whether word is one.
func (r *capsuleRequest) parseTokenFlag(word string) bool {
	switch at := slices.Index(tokenModeNames, word); {
	case word == "fresh":
		r.Fresh = true
	case word == "both":
		r.Both = true
	case at > 0 && r.Op.IsCausallyConsistent() && (r.Kind != listChanges || !tokenMode(at).isInvalid()):
		r.Sends = tokenMode(at)
	default:
		return false
	}
	return true
}

// parseWorkloadRequest parses the request of a workload client.
func (s scenarioSystem) parseWorkloadRequest(r *capsuleRequest, word string, words []string) (rest []string, err error) {
	rest = words[1:]
	switch word {
	case "list":
		return s.parseRangeListing(r, words)
	case "read":
		return s.parseMultiKeyRequest(r, listKeys, words)
	case "watch-keys":
		return s.parseMultiKeyRequest(r, listChanges, words)
	case "watch":
		r.Op, r.Kind, r.Key, r.Count = wire.OpList, listChanges, unescapeKey(words[0]), len(s.Workload.keys())
		return rest, nil
	case "ask":
		return r.parseClusterQuery(words)
	case "get":
		r.Op = wire.OpGet
	case "delete":
		r.Op = wire.OpDelete
	case "put":
		r.Op = wire.OpPut
		if len(rest) == 0 {
			return nil, fmt.Errorf("put needs a value; example: put %s \"text\"", words[0])
		}
		r.Value, rest = expandPadding(rest[0]), rest[1:]
		if !json.Valid([]byte(r.Value)) {
			return nil, fmt.Errorf("%s is not a JSON value; enclose a string in double quotes", r.Value)
		}
	default:
		return nil, fmt.Errorf("unknown operation %q (known: get, put, delete, list, read, watch, watch-keys, ask, invite, remove, add-member, reshard)", word)
	}
	if r.Key = unescapeKey(words[0]); !slices.Contains(s.Workload.keys(), r.Key) {
		return nil, fmt.Errorf("unknown key %q (the scenario has: %s)", r.Key, shell.EscapeUnprintable(strings.Join(s.Workload.keys(), ", ")))
	}
	return rest, nil
}

// parseRangeListing parses the prefix and page size of a range listing.
func (s scenarioSystem) parseRangeListing(r *capsuleRequest, words []string) (rest []string, err error) {
	if len(words) < 2 {
		return nil, errors.New("list needs a prefix and a page size; example: list k1 5")
	}
	r.Op, r.Key = wire.OpList, unescapeKey(words[0])
	if r.Count, err = strconv.Atoi(words[1]); err != nil || r.Count < 1 {
		return nil, fmt.Errorf("the page size must be a positive integer, got %q", words[1])
	}
	return words[2:], nil
}

// parseMultiKeyRequest parses the keys of a multi-key read or watch.
func (s scenarioSystem) parseMultiKeyRequest(r *capsuleRequest, kind listKind, words []string) (rest []string, err error) {
	keys := parseKeyList(words[0])
	r.Op, r.Kind, r.Named, r.Key, r.Count = wire.OpList, kind, kind == listChanges, formatKeyList(keys), len(s.Workload.keys())
	for _, key := range keys {
		if !slices.Contains(s.Workload.keys(), key) && !slices.Contains(missingKeys, key) {
			return nil, fmt.Errorf("unknown key %q; separate the scenario's keys with commas, as in: read k1,k2", key)
		}
	}
	return words[1:], nil
}

// parseClusterQuery parses a cluster query.
func (r *capsuleRequest) parseClusterQuery(words []string) (rest []string, err error) {
	at := slices.Index(queryNames, words[0])
	if at < 0 {
		return nil, fmt.Errorf("unknown query %q (known: view, shards, shard, members, count, progress)", words[0])
	}
	if r.Op = core.Op(at); isShardQuery(r.Op) {
		r.Shard, rest, err = harness.ParseShardID(words[1:], "missing shard id; example: ask "+words[0]+" 2")
		return rest, err
	}
	return words[1:], nil
}

// parseAdminRequest parses an admin request.
func (s scenarioSystem) parseAdminRequest(r *capsuleRequest, verb string, words []string) (rest []string, err error) {
	parsed, rest, err := s.ParseAdminRequest(verb, words)
	r.Op, r.Member, r.Shard, r.Count = parsed.Op, parsed.Member, parsed.Shard, parsed.Count
	return rest, err
}

// copiesNames returns the capsule names of the core.WriteConcern values.
func copiesNames() []string {
	return []string{core.CopiesMajority: "majority", core.CopiesAll: "all", core.CopiesDefault: "confirm"}
}

// parseCopies parses the number of replicas that a write waits for.
func parseCopies(word string) (core.WriteConcern, bool) {
	at := slices.Index(copiesNames(), word)
	return core.WriteConcern(max(at, 0)), at > 0
}

// conditionNames returns the capsule names of the conditions.
func conditionNames() []string { return []string{"", "if-none", "if-seen", "if-any", "if-other"} }

func parseCondition(word string) (writeCondition, bool) {
	at := slices.Index(conditionNames(), word)
	return writeCondition(max(at, 0)), at > 0
}

// ttlPrefix starts the capsule flag for a time to live, as in for=5s.
const ttlPrefix = "for="

func formatTTL(ttl uint32) string {
	if ttl == 0 {
		return ""
	}
	return fmt.Sprintf("%s%ds", ttlPrefix, ttl)
}

func parseTTL(word string) (ttl uint32, ok bool) {
	text, is := strings.CutPrefix(word, ttlPrefix)
	n, err := strconv.ParseUint(strings.TrimSuffix(text, "s"), 10, 32)
	return uint32(n), is && err == nil && n > 0
}
