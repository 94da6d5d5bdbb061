package bystander

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
)

// state holds the values of the keys that exist.
type state map[string]string

// restrictTo returns the part of s that a request for keys covers.
func (s state) restrictTo(keys []string) state {
	part := maps.Clone(s)
	maps.DeleteFunc(part, func(key, _ string) bool { return len(keys) > 0 && !slices.Contains(keys, key) })
	return part
}

// String lists the keys and values in order.
func (s state) String() string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(s)) {
		pairs = append(pairs, key+"="+s[key])
	}
	return "{" + strings.Join(pairs, " ") + "}"
}

// stateIn returns the keys that a successful read shows.
func stateIn(r request, response *shell.Response) state {
	shown := state{}
	if response.Status == wire.StatusFound {
		shown[r.keys[0]] = string(response.Value)
	}
	for _, e := range response.Entries {
		shown[string(e.Key)] = string(e.Value)
	}
	return shown
}

// session holds the bystander's writes and tokens. Each write depends on the previous one, so the only causally
// complete states are those after each write.
type session struct {
	states     []state // by the number of writes
	seen       int     // index of the oldest state that token allows
	token      string
	writeToken string // of the last write
}

func newSession() session { return session{states: []state{{}}} }

func (s *session) latest() state { return s.states[len(s.states)-1] }

// nextValue returns the value of the next write, which is its number.
func (s *session) nextValue() string { return strconv.Itoa(len(s.states)) }

// encode returns the request for an operation, without its ID and the position of a watch.
func (s *session) encode(r request) *shell.Request {
	encoded := &shell.Request{}
	encoded.Tokens = s.token
	encoded.Quorum = r.quorum
	switch {
	case r.kind == disturb:
		encoded.Request = core.Request{Op: wire.OpPut, Key: neighborOf(r.keys[0]), Value: []byte("0")}
	case r.isWrite():
		encoded.Op = wire.OpChange
		encoded.Value = s.encodeWrite(r)
		encoded.Tokens = strings.Trim(s.token+","+s.writeToken, ",")
	case r.kind == read && len(r.keys) == 1:
		encoded.Op = wire.OpGet
		encoded.Key = r.keys[0]
	default:
		encoded.Op = wire.OpList
		encoded.Query = page.Query{Keys: r.keys, Limit: len(allKeys()), Values: true}
		if len(r.keys) == 0 {
			encoded.Query.Prefix = prefix
		}
	}
	return encoded
}

func (s *session) encodeWrite(r request) []byte {
	write := wire.Write{ID: Name + s.nextValue()}
	for _, key := range r.keys {
		change := wire.Change{Key: key, Action: wire.Delete}
		if r.kind == put {
			change = wire.Change{Key: key, Action: wire.Put, Value: []byte(s.nextValue())}
		}
		write.Changes = append(write.Changes, change)
	}
	return wire.AppendWrite(nil, &write)
}

// recordWrite records that a write has committed.
func (s *session) recordWrite(r request, token string) {
	next := maps.Clone(s.latest())
	for _, key := range r.keys {
		if r.kind == put {
			next[key] = s.nextValue()
		} else {
			delete(next, key)
		}
	}
	s.states = append(s.states, next)
	s.writeToken = token
	if !r.aside {
		s.token = token
		s.seen = len(s.states) - 1
	}
}

// recordRead records the result of a read or a watch. It returns an error if the session does not allow it.
func (s *session) recordRead(r request, shown state, token string) error {
	if r.quorum && !s.isLatest(r, shown) {
		return fmt.Errorf("shows %v, but the committed state is %v", shown, s.latest())
	}
	allowed := s.states[s.seen:]
	at := slices.IndexFunc(allowed, func(other state) bool { return maps.Equal(other.restrictTo(r.keys), shown) })
	if at < 0 {
		return fmt.Errorf("shows %v, but its session allows only the states %v", shown, allowed)
	}
	s.seen += at
	s.token = token
	return nil
}

// isLatest reports whether the result of a read or a watch reflects all writes.
func (s *session) isLatest(r request, shown state) bool {
	return maps.Equal(s.latest().restrictTo(r.keys), shown)
}
