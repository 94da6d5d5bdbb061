package core_test

import (
	"maps"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// listings adds listings to a model, and checks each response against the causal past of its session.
type listings struct {
	*model
	ops      map[core.RequestID]core.Op // operation of each write
	asked    map[core.RequestID]listingRequest
	answered int
}

type listingRequest struct {
	shard shard.ID
	knew  past
}

// write returns a model action that also records the operation.
func (l *listings) write(op core.Op) func(*rapid.T) {
	ask := l.ask(op)
	return func(t *rapid.T) {
		before := l.request
		ask(t)
		if l.request > before {
			l.ops[l.request] = op
		}
	}
}

func (l *listings) list(t *rapid.T) {
	session := rapid.IntRange(0, len(l.tokens)-1).Draw(t, "session")
	name := l.running()
	configuration := l.nodes[name].machine.Configuration()
	id := rapid.SampledFrom(configuration.Shards).Draw(t, "shard").ID
	question := wire.Listing{Epoch: configuration.Epoch, Limit: 10}
	l.asked[l.request+1] = listingRequest{id, maps.Clone(l.knows[session])}
	l.do(name, core.Request{Op: wire.OpList, Shard: id, Tokens: l.tokens[session], Value: wire.AppendListing(nil, &question)})
}

// reply checks a part. It must contain every key that the session has seen and that was never deleted, and no key
// that was never written.
func (l *listings) reply(name string, r core.Response, token string) {
	a, known := l.asked[r.ID]
	if !known {
		l.model.reply(name, r, token)
		return
	}
	if r.Status != wire.StatusAnswered {
		return
	}
	part, err := wire.ReadPart(r.Value)
	if err != nil {
		l.t.Fatalf("%s returned a malformed part: %v", name, err)
	}
	if !part.Last { // some runs use tiny parts
		return
	}
	there := map[string]bool{}
	for e, ok := part.Next(); ok; e, ok = part.Next() {
		there[string(e.Key)] = true
	}
	l.answered++
	configuration := l.nodes[name].machine.Configuration()
	for _, key := range l.keys {
		written, deleted := false, false
		for _, w := range l.accepted {
			if l.model.asked[w.Request].key == key {
				written, deleted = written || l.ops[w.Request] == wire.OpPut, deleted || l.ops[w.Request] == wire.OpDelete
			}
		}
		here := configuration.Layout.Owner(shard.SlotOf(key)) == a.shard
		if _, knows := a.knew[key]; here && knows && !deleted && !there[key] || there[key] && !(here && written) {
			l.t.Fatalf("%s lists %v of shard %v; of %s the session knew %v, it was written: %v, deleted: %v", name, there, a.shard, key, a.knew[key], written, deleted)
		}
	}
}

// TestListingAtRandom lists keys amid random operations and faults.
func TestListingAtRandom(t *testing.T) {
	answered := 0
	rapid.Check(t, func(rt *rapid.T) {
		l := &listings{model: newModel(t, rt, false), ops: map[core.RequestID]core.Op{}, asked: map[core.RequestID]listingRequest{}}
		l.hooks.replied = l.reply
		actions := l.actions()
		actions["put"], actions["put again"], actions["delete"] = l.write(wire.OpPut), l.write(wire.OpPut), l.write(wire.OpDelete)
		actions["list"], actions["list again"] = l.list, l.list
		rt.Repeat(actions)
		l.heal()
		answered += l.answered
	})
	if answered == 0 {
		t.Error("no listing was ever answered")
	}
}
