package invariants

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
)

// This file parses and sends the requests that only the scenarios of released_scenarios.go have.

const (
	coin         = 1 << 44   // the unit of an amount; the lower bits identify an addition
	overdraft    = -6 * coin // the lower bound of a bounded counter
	leaseSeconds = 2
)

// changeRequest describes a POST. Its keys are in Operation.Key, and its value in Operation.Value.
type changeRequest struct {
	Verb    string
	Amount  int64
	ID      bool // it has an idempotency key
	Alone   bool // w=1
	Bounded bool // a counter must not fall below overdraft
	IfSeen  bool // the keys must have the values that the client last saw
}

// changeVerbs gives the number of keys of each verb, or zero for any, and its further argument. The "key" of repeat is
// "anyway", or "unanswered" to repeat the last write with an idempotency key only if its outcome is unknown.
var changeVerbs = map[string]struct {
	keys          int
	amount, value bool
}{
	"transfer": {2, true, false}, "swap": {2, true, false}, "add": {1, true, false}, "insert": {1, false, true}, "take-out": {1, false, false},
	"write": {0, false, true}, "erase": {}, "acquire": {1, false, true}, "renew": {1, false, false}, "release": {1, false, false},
	"fence": {2, true, false}, "repeat": {},
}

// changeFlagNames are the capsule names of the fields that changeRequest.flags returns.
var changeFlagNames = []string{"id", "alone", "bounded", "if-seen"}

func (c *changeRequest) flags() []*bool { return []*bool{&c.ID, &c.Alone, &c.Bounded, &c.IfSeen} }

// parseChange parses a request whose verb is in changeVerbs.
func (r *capsuleRequest) parseChange(verb string, words []string) (rest []string, err error) {
	form, keys := changeVerbs[verb], strings.Split(words[0], ",")
	r.Op, r.Key, r.Change.Verb, rest = wire.OpChange, words[0], verb, words[1:]
	switch {
	case verb == "repeat":
		if r.Key != "anyway" && r.Key != "unanswered" {
			return nil, fmt.Errorf("repeat needs the word anyway or unanswered, got %q", r.Key)
		}
	case form.keys != 0 && len(keys) != form.keys, slices.ContainsFunc(keys, func(key string) bool { return !slices.Contains(releasedKeys, key) }):
		return nil, fmt.Errorf("invalid keys %q for %s (known: %s)", r.Key, verb, strings.Join(releasedKeys, ", "))
	case form.value && (len(rest) == 0 || !json.Valid([]byte(rest[0]))):
		return nil, fmt.Errorf("%s needs a JSON value after its keys", verb)
	case form.value:
		r.Value, rest = rest[0], rest[1:]
	case form.amount:
		var coins, bits int64
		if _, err := fmt.Sscanf(strings.Join(rest, " "), "%d+0x%x", &coins, &bits); err != nil || bits < 0 || bits >= coin || max(coins, -coins) > 128 {
			return nil, fmt.Errorf("%s needs an amount such as 3+0x10 after its keys", verb)
		}
		r.Change.Amount, rest = coins*coin+bits, rest[1:]
	}
	return rest, nil
}

// parseChangeFlag parses a flag of a POST, and reports whether word is one.
func (r *capsuleRequest) parseChangeFlag(word string) bool {
	at := slices.Index(changeFlagNames, word)
	if at < 0 || r.Op != wire.OpChange {
		return false
	}
	*r.Change.flags()[at] = true
	return true
}

// changeText returns the capsule syntax of a POST, without the flags that other writes have too.
func (r *capsuleRequest) changeText() (request string, flags []string) {
	c := &r.Change
	for i, set := range c.flags() {
		flags = append(flags, shell.WordIf(*set, changeFlagNames[i]))
	}
	amount := fmt.Sprintf(" %d+%#x", (c.Amount-c.Amount&(coin-1))/coin, c.Amount&(coin-1))
	return c.Verb + " " + r.Key + shell.WordIf(changeVerbs[c.Verb].amount, amount) + shell.WordIf(r.Value != "", " "+r.Value), flags
}

// changeState holds a client's state about its POSTs.
type changeState struct {
	last     []byte // the last encoded write with an idempotency key
	answered bool   // its outcome is known
	lease    string // the last one acquired
	element  string // the last one inserted
}

// encodeChange returns the body of a POST, or nil if the client skips it because it has no such lease, element or
// earlier write.
func (c *client) encodeChange(o *Operation) []byte {
	if o.Change.Verb == "repeat" {
		if c.changes.answered && o.Key != "anyway" {
			return nil
		}
		return c.changes.last
	}
	w := wire.Write{Alone: o.Change.Alone && !o.Change.ID}
	for i, key := range strings.Split(o.Key, ",") {
		change, ok := c.changeOfKey(o, key, i == 0)
		if !ok {
			return nil
		}
		w.Changes = append(w.Changes, change)
	}
	if !o.Change.ID {
		return wire.AppendWrite(nil, &w)
	}
	w.ID = o.name()
	c.changes.last, c.changes.answered = wire.AppendWrite(nil, &w), false
	return c.changes.last
}

// changeOfKey returns the part of a POST for one of its keys.
func (c *client) changeOfKey(o *Operation, key string, first bool) (change wire.Change, ok bool) {
	verb, amount, state := o.Change.Verb, o.Change.Amount, &c.changes
	if first && (verb == "transfer" || verb == "swap") {
		amount = -amount
	}
	change = wire.Change{Key: key, Action: wire.Put, Value: []byte(o.Value)}
	if o.Change.IfSeen || verb == "swap" {
		change.If = conditionOnValue(c.seen[key])
	}
	switch {
	case verb == "fence" && first:
		var lease struct{ Number uint64 }
		err := json.Unmarshal([]byte(state.lease), &lease)
		return wire.Change{Key: key, Action: wire.Check, Lease: lease.Number}, err == nil
	case verb == "transfer", verb == "add", verb == "fence":
		if change.Action, change.Value, change.Amount = wire.Add, nil, amount; o.Change.Bounded && amount < 0 {
			change.Bounds = &wire.Bounds{Min: overdraft, Max: wire.MaxCount}
		}
	case verb == "swap":
		balance, _ := strconv.ParseInt(c.seen[key], 10, 64) // zero if the key is absent
		change.Value = strconv.AppendInt(nil, balance+amount, 10)
	case verb == "insert":
		state.element = o.Value
		return wire.Change{Key: key, Action: wire.Amend, Insert: [][]byte{change.Value}}, true
	case verb == "take-out":
		return wire.Change{Key: key, Action: wire.Amend, Remove: [][]byte{[]byte(state.element)}}, state.element != ""
	case verb == "erase":
		change.Action, change.Value = wire.Delete, nil
	case verb == "acquire":
		change.Action, change.TTL = wire.Acquire, leaseSeconds
	case verb == "renew":
		return wire.Change{Key: key, Action: wire.Put, Value: []byte(state.lease), TTL: leaseSeconds, If: conditionOnValue(state.lease)}, state.lease != ""
	case verb == "release":
		return wire.Change{Key: key, Action: wire.Delete, If: conditionOnValue(state.lease)}, state.lease != ""
	}
	return change, true
}

// conditionOnValue returns the condition that a key has a value, or none if value is "".
func conditionOnValue(value string) wire.Condition {
	if value == "" {
		return wire.Condition{Asked: true, Not: true}
	}
	return wire.Condition{Asked: true, Tags: []wire.Tag{wire.TagOf([]byte(value))}}
}

// recordChangeResponse updates the client's state from a response that reveals values.
func (c *client) recordChangeResponse(number int32, response *shell.Response) {
	request := &c.run.requests[number]
	c.recordValue(number, &response.Response)
	for _, key := range request.Query.Keys {
		delete(c.seen, key)
	}
	for _, e := range response.Entries {
		harness.SetMapEntry(&c.seen, string(e.Key), string(e.Value))
	}
	if request.Op != wire.OpChange {
		return
	}
	c.changes.answered = c.changes.answered || bytes.Equal(request.Value, c.changes.last)
	write, _ := wire.ReadWrite(request.Value)      // encoded by this client
	outcome, _ := wire.ReadOutcome(response.Value) // without effects if it is malformed
	if write.Changes[0].Action == wire.Acquire && len(outcome.Effects) == 1 && !outcome.Effects[0].Failed() {
		c.changes.lease = string(outcome.Effects[0].Value)
	}
}
