package kvsim

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Operations as the lines of a capsule.

// request is an operation without what every system knows of it: who, when, whom, how long.
type request Operation

// planned is an operation as package lab sees it.
func (o *Operation) planned() lab.Operation {
	r := request(*o)
	r.Client, r.Number, r.At, r.Node, r.Timeout = 0, 0, 0, 0, 0
	return lab.Operation{Client: o.Client, Number: o.Number, At: o.At, Node: o.Node, Timeout: o.Timeout, Request: r}
}

// operations are those of a case.
func operations(c *lab.Case) []Operation {
	plan := make([]Operation, len(c.Operations))
	for i := range plan {
		o := &c.Operations[i]
		plan[i] = Operation(o.Request.(request))
		plan[i].Client, plan[i].Number, plan[i].At, plan[i].Node, plan[i].Timeout = o.Client, o.Number, o.At, o.Node, o.Timeout
	}
	return plan
}

// Text implements lab.Request.
func (r request) Text() (ask, flags string) {
	switch r.Op {
	case wire.OpPut:
		ask = fmt.Sprintf("put %s %s", r.Key, r.Value)
	case wire.OpDelete:
		ask = "delete " + r.Key
	case wire.OpInvite:
		ask = fmt.Sprintf("invite n%d", r.Member+1)
	case wire.OpRemove:
		ask = fmt.Sprintf("remove n%d", r.Member+1)
	case wire.OpAddMember:
		ask = fmt.Sprintf("add-member n%d %s", r.Member+1, r.Shard)
	case wire.OpReshard:
		ask = fmt.Sprintf("reshard %d", r.Count)
	case wire.OpList:
		ask = [...]string{fmt.Sprintf("list %s %d", r.Key, r.Count), "read " + r.Key, "watch " + r.Key}[r.Kind]
	default:
		ask = "get " + r.Key
	}
	if r.Fresh {
		flags = "fresh"
	}
	if r.Waits {
		flags = strings.TrimSpace(flags + " waiting")
	}
	if r.Both {
		flags = strings.TrimSpace(flags + " both")
	}
	words := []string{flags, conditionsInWords()[r.If], copiesInWords()[r.Copies], ttlInWords(r.TTL)}
	return ask, strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

// Simpler implements lab.Simplifier.
func (r request) Simpler() []lab.Request {
	less := [...]request{r, r, r, r}
	less[0].Fresh, less[1].Both, less[2].Copies, less[3].TTL = false, false, core.CopiesOne, 0
	simpler := make([]lab.Request, len(less))
	for i := range less {
		if less[i] != r {
			simpler[i] = less[i]
		}
	}
	return simpler
}

// ParseRequest implements lab.System.
func (s system) ParseRequest(o *lab.Operation, words, flags []string) (lab.Request, error) {
	r := request{}
	if len(words) < 2 {
		return nil, fmt.Errorf("%q is too short; ask for something like: get k1", strings.Join(words, " "))
	}
	read := s.onKey
	switch words[0] {
	case "invite", "remove", "add-member", "reshard":
		if o.Client < s.Workload.Clients {
			return nil, fmt.Errorf("client %s does not administer the store; those who do come after %s",
				clientName(o.Client), clientName(s.Workload.Clients-1))
		}
		read = s.administration
	}
	rest, err := read(&r, words[0], words[1:])
	if err != nil {
		return nil, err
	}
	for _, word := range slices.Concat(rest, flags) {
		if copies, ok := wantedCopies(word); ok && r.Op.Writes() {
			r.Copies = copies
			continue
		}
		if when, ok := wantedCondition(word); ok && r.Op.Writes() {
			r.If = when
			continue
		}
		if ttl, ok := wantedTTL(word); ok && r.Op == wire.OpPut {
			r.TTL = ttl
			continue
		}
		switch word {
		case "fresh":
			r.Fresh = true
		case "both":
			r.Both = true
		case "waiting":
			if r.Kind != ofChanges {
				return nil, errors.New("only who watches waits for a change; write it like: watch k waiting")
			}
			r.Waits = true
		default:
			return nil, fmt.Errorf("%q is too much; an operation ends with fresh, both or its time", word)
		}
	}
	return r, nil
}

// onKey reads what a client of the workload asks for.
func (s system) onKey(r *request, word string, words []string) (rest []string, err error) {
	rest = words[1:]
	switch word {
	case "list":
		return s.listing(r, words)
	case "read":
		return s.several(r, words)
	case "watch":
		return s.watching(r, words)
	case "get":
		r.Op = wire.OpGet
	case "delete":
		r.Op = wire.OpDelete
	case "put":
		r.Op = wire.OpPut
		if len(rest) == 0 {
			return nil, fmt.Errorf("put which value? write it like: put %s \"text\"", words[0])
		}
		r.Value, rest = rest[0], rest[1:]
		if !json.Valid([]byte(r.Value)) {
			return nil, fmt.Errorf("%s is not a JSON value; write a text in double quotes", r.Value)
		}
	default:
		return nil, fmt.Errorf("%q is unknown; known are get, put, delete, list, read, watch, invite, remove, add-member and reshard", word)
	}
	if r.Key = words[0]; !slices.Contains(s.Workload.keys(), r.Key) {
		return nil, fmt.Errorf("%q is no key of the scenario; known are %s", r.Key, strings.Join(s.Workload.keys(), ", "))
	}
	return rest, nil
}

// listing reads how many keys a client wants, and what they begin with.
func (s system) listing(r *request, words []string) (rest []string, err error) {
	if len(words) < 2 {
		return nil, errors.New("list how many keys? write it like: list k1 5")
	}
	r.Op, r.Key = wire.OpList, words[0]
	if r.Count, err = strconv.Atoi(words[1]); err != nil || r.Count < 1 {
		return nil, fmt.Errorf("%q is no number of keys", words[1])
	}
	return words[2:], nil
}

// several reads the keys that are to be read as one.
func (s system) several(r *request, words []string) (rest []string, err error) {
	r.Op, r.Kind, r.Key, r.Count = wire.OpList, ofSeveral, words[0], len(s.Workload.keys())
	for _, key := range strings.Split(r.Key, ",") {
		if !slices.Contains(s.Workload.keys(), key) {
			return nil, fmt.Errorf("%q is no key of the scenario; write several like: read k1,k2", key)
		}
	}
	return words[1:], nil
}

// watching reads what is watched: all keys.
func (s system) watching(r *request, words []string) (rest []string, err error) {
	if words[0] != "k" {
		return nil, errors.New("all keys are watched; write it like: watch k")
	}
	r.Op, r.Kind, r.Key, r.Count = wire.OpList, ofChanges, words[0], len(s.Workload.keys())
	return words[1:], nil
}

// administration reads what somebody asks for who runs the store.
func (s system) administration(r *request, word string, words []string) (rest []string, err error) {
	servers := s.names()[:s.Servers]
	rest = words[1:]
	if word == "reshard" {
		r.Op = wire.OpReshard
		if r.Count, err = strconv.Atoi(words[0]); err != nil || r.Count < 1 {
			return nil, fmt.Errorf("%q is no number of shards", words[0])
		}
		return rest, nil
	}
	if r.Member = slices.Index(servers, words[0]); r.Member < 0 {
		return nil, fmt.Errorf("%q is no node; known are %s", words[0], strings.Join(servers, ", "))
	}
	switch word {
	case "invite":
		r.Op = wire.OpInvite
	case "remove":
		r.Op = wire.OpRemove
	default:
		r.Op = wire.OpAddMember
		if len(rest) == 0 {
			return nil, fmt.Errorf("into which shard? write it like: add-member %s 2", words[0])
		}
		var ok bool
		if r.Shard, ok = shard.ParseID(rest[0]); !ok {
			return nil, fmt.Errorf("%q is no shard", rest[0])
		}
		rest = rest[1:]
	}
	return rest, nil
}

// copiesInWords are what capsules call the choices.
func copiesInWords() []string { return []string{"", "majority", "all"} }

// wantedCopies reads how many replicas a write wants in a capsule.
func wantedCopies(word string) (core.Copies, bool) {
	at := slices.Index(copiesInWords(), word)
	return core.Copies(max(at, 0)), at > 0
}

// conditionsInWords are what capsules call them.
func conditionsInWords() []string { return []string{"", "if-none", "if-seen"} }

func wantedCondition(word string) (condition, bool) {
	at := slices.Index(conditionsInWords(), word)
	return condition(max(at, 0)), at > 0
}

// ttlPrefix begins the word of a capsule that says for how many seconds a value is written: for=5s.
const ttlPrefix = "for="

func ttlInWords(ttl uint32) string {
	if ttl == 0 {
		return ""
	}
	return fmt.Sprintf("%s%ds", ttlPrefix, ttl)
}

func wantedTTL(word string) (ttl uint32, ok bool) {
	text, is := strings.CutPrefix(word, ttlPrefix)
	n, err := strconv.ParseUint(strings.TrimSuffix(text, "s"), 10, 32)
	return uint32(n), is && err == nil && n > 0
}
