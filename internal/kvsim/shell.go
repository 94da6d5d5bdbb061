package kvsim

import (
	"cmp"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// A busy shell does more than carry messages: it reads them into memory that it uses again, it encodes them when they leave,
// which may be steps later, and it sends the writes of a stream joined. Where a scenario varies its nodes, so do their shells.

const (
	// gatherTime is how long a write waits for others to travel with.
	gatherTime = 20 * netsim.Millisecond
	// maxBatched writes travel together. A receiver holds few, see core.Config.MaxBuffered.
	maxBatched = 4
)

// shell is what the shell of one process has under way.
type shell struct {
	gathered []core.Send // a batch for a peer at most
	flushAt  netsim.Time // when they do, at the latest
	frames   []framed    // of the latest step

	listings     []*listing
	partRequests uint64 // questions for parts of listings so far
	advancing    bool   // it goes on with its listings
}

// framed is a message as it was when the machine gave it away.
type framed struct {
	message *wire.Message
	frame   []byte
}

// decode reads a message. Its memory is used for something else at once if the scenario says so.
func (r *run) decode(from netsim.NodeID, frame []byte) (*wire.Message, error) {
	if !r.scenario.Varies {
		return r.buffers.decoders[from].Decode(frame)
	}
	r.buffers.scratch = append(r.buffers.scratch[:0], frame...)
	message, err := wire.Decode(r.buffers.scratch)
	overwrite(r.buffers.scratch)
	return message, err
}

// overwrite makes something else of memory.
func overwrite(buf []byte) {
	for i := range buf {
		buf[i] ^= 0xa5
	}
}

// reuse takes the memory of records back that are written.
func (s *server) reuse(records []core.Record) {
	if !s.run.scenario.Varies {
		return
	}
	for i := range records {
		overwrite(records[i].Key)
		overwrite(records[i].Value)
	}
}

// receives notes a message that the machine is about to get.
func (s *server) receives(message *wire.Message, frame []byte) {
	if s.run.scenario.Varies {
		s.shell.frames = append(s.shell.frames, framed{message, frame})
	}
}

// send sends a message, or keeps it for a while if more may follow that it can travel with.
func (s *server) send(now netsim.Clock, send *core.Send, outbox *netsim.Outbox[Packet]) {
	r := s.run
	if !r.scenario.Varies {
		s.transmit(send, outbox)
		return
	}
	r.buffers.scratch = wire.Append(r.buffers.scratch[:0], send.Message)
	s.shell.frames = append(s.shell.frames, framed{send.Message, r.buffers.arena.keep(r.buffers.scratch)})
	at := slices.IndexFunc(s.shell.gathered, func(g core.Send) bool { return g.To == send.To })
	if at >= 0 {
		if join(&s.shell.gathered[at], send) {
			return
		}
		s.transmit(&s.shell.gathered[at], outbox) // nothing overtakes it
		s.shell.gathered = slices.Delete(s.shell.gathered, at, at+1)
	}
	if _, ok := send.Message.Body.(*wire.Batch); !ok {
		s.transmit(send, outbox)
		return
	}
	if len(s.shell.gathered) == 0 {
		s.shell.flushAt = now.Mono + gatherTime
	}
	s.shell.gathered = append(s.shell.gathered, *send)
}

// transmit encodes a message, and gives it to the network.
func (s *server) transmit(send *core.Send, outbox *netsim.Outbox[Packet]) {
	r := s.run
	if r.scenario.Varies { // bodies change when they are joined; these scenarios also test the form for earlier releases
		r.buffers.scratch = wire.Append(r.buffers.scratch[:0], send.Message)
	} else {
		r.buffers.scratch = r.buffers.encoder.Append(r.buffers.scratch[:0], send.Message)
	}
	outbox.Send(r.serverAt(send.To), Packet{frame: r.buffers.arena.keep(r.buffers.scratch)}, netsim.Position(send.After))
}

// flushBatches sends what has been gathered for long enough, and tells when that is to be looked at again: not after next.
func (s *server) flushBatches(now netsim.Clock, next netsim.Time, outbox *netsim.Outbox[Packet]) netsim.Time {
	if len(s.shell.gathered) == 0 {
		return next
	}
	if now.Mono < s.shell.flushAt {
		return min(next, s.shell.flushAt)
	}
	for i := range s.shell.gathered {
		s.transmit(&s.shell.gathered[i], outbox)
	}
	s.shell.gathered = s.shell.gathered[:0]
	return next
}

// join adds a message to one that waits, if it goes on with the same stream. What waits is shared: it gets a body of its own.
func join(waiting, next *core.Send) bool {
	first, m := waiting.Message, next.Message
	a, ok := first.Body.(*wire.Batch)
	b, also := m.Body.(*wire.Batch)
	if !ok || !also || a.Replica != b.Replica || a.To != b.From || a.Slots != b.Slots || len(a.Writes)+len(b.Writes) > maxBatched ||
		first.Cluster != m.Cluster || first.Epoch != m.Epoch || first.From != m.From || first.To != m.To {
		return false
	}
	both, body := *first, *a
	body.To, body.Writes = b.To, slices.Concat(a.Writes, b.Writes)
	both.Body = &body
	waiting.Message, waiting.After = &both, max(waiting.After, next.After)
	return true
}

// vary changes the settings of a node, always in the same way. What is as long for all nodes in practice differs, too: no node
// knows how long others wait.
func (s *Scenario) vary(seed netsim.Seed, node int, c *core.Config) {
	if !s.Varies {
		return
	}
	draw := seed.Stream("settings", uint64(node))
	for _, length := range []struct {
		field *time.Duration
		least time.Duration // at most, what the scenario has
	}{
		{&c.HeartbeatInterval, 500 * time.Millisecond},
		{&c.SuspectAfter, 2500 * time.Millisecond},
		{&c.DependencyWait, 2 * time.Second},
		{&c.ForwardTimeout, time.Second},
		{&c.RetryInterval, 200 * time.Millisecond},
		{&c.AdministrationWait, 3 * time.Second},
		{&c.ReshardPatience, 4 * time.Second},
		{&c.CopyPause, time.Millisecond},
	} {
		*length.field = draw.Between(netsim.Time(min(length.least, *length.field*5/6)), netsim.Time(*length.field)).Duration()
	}
	for _, limit := range []struct {
		field       *int
		least, most uint64
	}{
		{&c.MaxWaiting, 3, uint64(c.MaxWaiting)},
		{&c.MaxWaitingBytes, 20, 400},
		{&c.MaxBuffered, maxBatched, 3 * maxBatched},
		{&c.MaxBufferedSize, 1, 200},
		{&c.ChunkBytes, 1, 300},
		{&c.Limits.Growth, 4, 40},
		{&c.Limits.Entries, 4, 60},
		{&c.Limits.Counters, 1, 20},
		{&c.Limits.Executed, 1, 4},
		{&c.Limits.AdminRequests, 2, 6},
	} {
		if limit.most >= limit.least { // else the scenario wants the default
			*limit.field = int(limit.least + draw.Below(limit.most-limit.least+1))
		}
	}
	// Only somebody has to say how many shards there are to be, and a VIEW is a set that the node itself is part of.
	if node != int(seed.Draw("says how many shards")%uint64(s.founders())) && draw.Below(2) == 0 {
		c.ShardCount = 0
	}
	c.View = slices.Clone(c.View)
	slices.Reverse(c.View)
	if draw.Below(2) == 0 && len(c.View) > 1 {
		c.View = slices.DeleteFunc(c.View, func(address string) bool { return address == c.Address })
	}
	lowerLimits(seed, node, &c.Limits)
}

// lowerLimits draws further limits, from a stream of their own. A new limit goes to the end, so that
// the others stay as they are. A limit that the scenario sets stays, too.
func lowerLimits(seed netsim.Seed, node int, l *core.Limits) {
	draw := seed.Stream("limits", uint64(node))
	l.OrderKept = cmp.Or(l.OrderKept, draw.Between(100*netsim.Millisecond, 10*netsim.Second).Duration())
	for _, limit := range []struct {
		field       *int
		least, most uint64
	}{
		{&l.ReadOnlyCounters, 1, 8},
		{&l.Confirming, 1, 2},
		{&l.Sorted, 2, 12},
		{&l.Listed, 1, 6},
		{&l.Lapses, 1, 4},
		{&l.Expired, 1, 2},
		{&l.Tombstones, 1, 3},
		{&l.SlabBytes, 1, 12},
		{&l.ImportBatch, 2, 16},
		{&l.ImportWindow, 2, 16},
		{&l.Formers, 1, 3},
		{&l.Callers, 1, 3},
		{&l.LogBytes, 100, 2000},
		{&l.LogMessageBytes, 1, 200},
		{&l.LogUncommittedBytes, 20, 400},
		{&l.LogInflight, 1, 4},
		{&l.Changes, 1, 8},
		{&l.Contended, 1, 2},
		{&l.Recoveries, 1, 4},
	} {
		*limit.field = cmp.Or(*limit.field, int(limit.least+draw.Below(limit.most-limit.least+1)))
	}
}
