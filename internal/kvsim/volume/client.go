package volume

import (
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// call is a request and its response. Its number is its index in run.calls plus one.
type call struct {
	session  *session
	node     int
	keys     []int
	isWrite  bool
	isDelete bool
	// isCommand is set for a write that requires a quorum.
	isCommand bool
	// mayVanish is set for a deletion and a write with a time to live.
	mayVanish      bool
	sent, returned netsim.Time
	status         wire.Status
	outcome        checker.Outcome
	found          []int // for a read, by key: the number of the write, or zero if the key is absent
}

// session is a sequence of calls that pass on a token.
type session struct {
	number int
	token  string
	keys   []int // of its last write
}

// stream is an operation in progress.
type stream struct {
	lab.Operation
	request
	draw        netsim.Stream
	sent, total int
}

// due returns the time of the next request.
func (s *stream) due() netsim.Time { return s.At + s.Timeout*netsim.Time(s.sent)/netsim.Time(s.total) }

// client sends the requests of its operations when they are due, whether or not earlier ones have had a response. It
// never retries. It implements netsim.Node.
type client struct {
	*run
	streams []*stream
	idle    []*session // the others are waiting for a response, perhaps forever
	recent  [][]int    // the keys of the latest acknowledged writes
}

func (r *run) newClient(index int) *client {
	c := &client{run: r}
	for _, o := range r.operations {
		s := &stream{
			Operation: o,
			request:   o.Request.(request),
			draw:      netsim.Seed(r.Seed).Stream("operation", uint64(o.Client), uint64(o.Number)),
		}
		s.total = map[kind]int{fill: s.count, mix: int(netsim.Time(s.count) * o.Timeout * 3 / 2 / second), reshard: 1}[s.kind]
		if o.Client == index && s.total > 0 {
			c.streams = append(c.streams, s)
		}
	}
	return c
}

// Start implements netsim.Node.
func (c *client) Start(now netsim.Clock, out *shell.Outbox) { c.Wake(now, out) }

// Wake implements netsim.Node.
func (c *client) Wake(now netsim.Clock, out *shell.Outbox) {
	next := c.stopAt
	for _, s := range c.streams {
		for ; s.sent < s.total && s.due() <= now.Mono && now.Mono < c.stopAt; s.sent++ {
			c.sendNext(s, out)
		}
		if s.sent < s.total {
			next = min(next, s.due())
		}
	}
	if next < c.stopAt {
		out.WakeAt(next)
	}
}

func (c *client) sendNext(s *stream, out *shell.Outbox) {
	request, next := &shell.Request{}, call{node: s.Node, session: c.takeSession(s.kind == mix), sent: c.world.Now(), outcome: checker.Indeterminate}
	request.ID, request.Tokens = core.RequestID(len(c.calls)+1), next.session.token
	switch {
	case s.kind == reshard:
		request.Op, request.Count = wire.OpReshard, s.count
	case s.kind == fill:
		next.keys = []int{s.first + s.sent}
		ttl := 0
		if s.lifetime > 0 {
			ttl = s.lifetime + int((s.At+s.Timeout-s.due())/second)
		}
		c.encodeWrite(&next, request, ttl, false)
	case s.draw.Below(3) == 0:
		c.drawRead(&s.draw, &next, request)
	default:
		c.drawWrite(&s.draw, &next, request)
	}
	c.calls = append(c.calls, next)
	out.Send(netsim.NodeID(next.node), shell.Packet{Request: request}, 0)
}

// takeSession returns a new session or, if reuse is set, the one that has been idle for the longest time. Sessions thus
// move from node to node.
func (c *client) takeSession(reuse bool) *session {
	if !reuse || len(c.idle) == 0 {
		return c.newSession()
	}
	s := c.idle[0]
	c.idle = c.idle[1:]
	return s
}

// drawRead makes a request read keys that the session or another one has just written, or any key.
func (c *client) drawRead(draw *netsim.Stream, next *call, request *shell.Request) {
	switch choice := draw.Below(3); {
	case choice == 0 && next.session.keys != nil:
		next.keys = next.session.keys
	case choice == 1 && c.recent != nil:
		next.keys = c.recent[draw.Below(uint64(len(c.recent)))]
	default:
		next.keys = c.drawKeys(draw, draw.Below(4) == 0)
	}
	if len(next.keys) == 1 || draw.Below(2) == 0 {
		i := draw.Below(uint64(len(next.keys)))
		next.keys = next.keys[i : i+1]
		request.Op, request.Key = wire.OpGet, c.keys.names[next.keys[0]]
		return
	}
	request.Op, request.Query = wire.OpList, page.Query{Limit: len(next.keys), Values: true}
	for _, key := range next.keys {
		request.Query.Keys = append(request.Query.Keys, c.keys.names[key])
	}
	slices.Sort(request.Query.Keys)
}

// drawWrite makes a request a write of any kind. Only some keys are deleted or expire, because a read that finds
// nothing proves little about such a key.
func (c *client) drawWrite(draw *netsim.Stream, next *call, request *shell.Request) {
	isTransaction, ttl := draw.Below(16) == 0, 0
	next.keys, next.isCommand = c.drawKeys(draw, isTransaction), isTransaction || draw.Below(8) == 0
	if !isTransaction && next.keys[0]%4 == 0 {
		next.isDelete, ttl = draw.Below(3) == 0, int(draw.Below(3))
	}
	c.encodeWrite(next, request, ttl, next.isCommand && draw.Below(2) == 0)
}

// drawKeys returns a random key, or a pair. Each key belongs to one pair, so that reads meet transactions.
func (c *client) drawKeys(draw *netsim.Stream, pair bool) []int {
	key := int(draw.Below(uint64(len(c.keys.names))))
	if pair {
		return []int{key, key ^ 1}
	}
	return []int{key}
}

func (c *client) encodeWrite(next *call, request *shell.Request, ttl int, idempotent bool) {
	next.isWrite, next.mayVanish = true, next.isDelete || ttl > 0
	change, op := wire.Change{Action: wire.Delete}, wire.OpDelete
	if !next.isDelete {
		change, op = wire.Change{Action: wire.Put, Value: newValue(int(request.ID), c.scale.valueBytes), TTL: uint32(ttl)}, wire.OpPut
	}
	c.written += len(next.keys) * len(change.Value)
	if !next.isCommand {
		request.Op, request.Key, request.Value, request.TTL = op, c.keys.names[next.keys[0]], change.Value, change.TTL
		return
	}
	var write wire.Write
	if idempotent {
		write.ID = strconv.Itoa(int(request.ID))
	}
	for _, key := range next.keys {
		change.Key = c.keys.names[key]
		write.Changes = append(write.Changes, change)
	}
	request.Op, request.Value = wire.OpChange, wire.AppendWrite(nil, &write)
}

// Receive implements netsim.Node.
func (c *client) Receive(now netsim.Clock, _ netsim.NodeID, p shell.Packet, _ *shell.Outbox) {
	const remembered = 32
	done, response := &c.calls[p.Response.ID-1], p.Response
	if done.returned != 0 { // a duplicate
		return
	}
	c.harness.ObserveResponse(response)
	done.returned, done.status, done.outcome = now.Mono, response.Status, outcomeOf(done, response)
	if c.idle = append(c.idle, done.session); !response.Status.Succeeded() {
		return
	}
	done.session.token = string(response.Token)
	switch {
	case done.isWrite:
		done.session.keys, c.recent = done.keys, append(c.recent[max(0, len(c.recent)-remembered):], done.keys)
	case len(done.keys) == 1:
		done.found = []int{numberOf(response.Value)}
	case len(done.keys) > 1 && !response.Torn:
		done.found = make([]int, len(done.keys))
		for _, e := range response.Entries {
			done.found[slices.Index(done.keys, c.keys.indexes[string(e.Key)])] = numberOf(e.Value)
		}
	}
}
