package bystander

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

const (
	// Name is the name of the client in capsules and traces.
	Name = "bystander"
	// LastKey is the greatest of its keys. The other workloads use greater keys.
	LastKey = prefix + "3"

	prefix = "b/"
)

func allKeys() []string { return []string{prefix + "0", prefix + "1", prefix + "2", LastKey} }

// neighborOf returns a key in the same slot as key, which precedes the prefix.
func neighborOf(key string) string {
	for n := 0; ; n++ {
		if neighbor := "a/" + strconv.Itoa(n); shard.SlotOf(neighbor) == shard.SlotOf(key) {
			return neighbor
		}
	}
}

// kind is the kind of an operation, as written in a capsule.
type kind string

// The kinds of operations.
const (
	put    kind = "put"
	remove kind = "delete"
	read   kind = "read"
	watch  kind = "watch" // starts or resumes the watch of its keys, until that shows the last write
	// disturb stands for another application. It tries one plain PUT, without a token, of the neighbor of a key.
	disturb kind = "disturb"
)

// request describes an operation. It implements lab.Request.
type request struct {
	kind   kind
	keys   []string // sorted; a read or a watch without keys covers the prefix
	aside  bool     // the session does not get the token of this write, as if another process had made it
	quorum bool     // the read is strong
}

func (r request) isWrite() bool { return r.kind == put || r.kind == remove }

// Text implements lab.Request.
func (r request) Text() (text, flags string) {
	switch {
	case r.aside:
		flags = "aside"
	case r.quorum:
		flags = "quorum"
	}
	return strings.Join(append([]string{string(r.kind)}, r.keys...), " "), flags
}

// Parse parses the text of one of the bystander's requests, split into words.
func Parse(words, flags []string) (lab.Request, error) {
	if len(words) == 0 {
		return nil, errors.New("an operation needs a kind; for example: watch")
	}
	r := request{kind: kind(words[0]), keys: slices.Compact(slices.Sorted(slices.Values(words[1:])))}
	switch {
	case !r.isWrite() && r.kind != read && r.kind != watch && r.kind != disturb:
		return nil, fmt.Errorf("unknown operation %q for the bystander (known: put, delete, read, watch, disturb)", r.kind)
	case r.kind == disturb && len(r.keys) != 1:
		return nil, fmt.Errorf("disturb needs one key, got %d", len(r.keys))
	case r.isWrite() && len(r.keys) == 0:
		return nil, fmt.Errorf("%s needs at least one key; for example: %[1]s %s", r.kind, LastKey)
	}
	for _, key := range r.keys {
		if !slices.Contains(allKeys(), key) {
			return nil, fmt.Errorf("unknown key %q for the bystander (known: %s)", key, strings.Join(allKeys(), ", "))
		}
	}
	for _, flag := range flags {
		switch {
		case flag == "aside" && r.isWrite():
			r.aside = true
		case flag == "quorum" && r.kind == read:
			r.quorum = true
		default:
			return nil, fmt.Errorf("unknown option %q for %s (known: aside for put and delete, quorum for read)", flag, r.kind)
		}
	}
	return r, nil
}

// Owns reports whether an operation is one of the bystander's.
func Owns(o lab.Operation) bool {
	_, ok := o.Request.(request)
	return ok
}
