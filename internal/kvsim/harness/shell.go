package harness

import (
	"cmp"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Under load, the IO layer (shell) of a production node does more than deliver messages. It reads them into reused
// buffers, encodes them only when they leave, possibly several steps later, and merges consecutive writes of a stream.
// Simulated shells do the same when Cluster.VariesSettings is set.

// The batching of writes.
const (
	// BatchDelay is how long a write waits to be batched with others.
	BatchDelay = 20 * netsim.Millisecond
	// maxBatchedWrites is the maximum number of writes in a merged batch. Receivers buffer only a few; see
	// core.Config.MaxBuffered.
	maxBatchedWrites = 4
)

// heldBatches holds the batches that a process has not sent yet.
type heldBatches struct {
	gathered []core.OutgoingMessage // at most one per peer
	flushAt  netsim.Time            // deadline for sending them
}

// decodeFrame decodes a frame. If Cluster.VariesSettings is set, the input buffer is overwritten immediately
// afterwards.
func (r *Run) decodeFrame(from netsim.NodeID, frame []byte) (*wire.Message, error) {
	if !r.Cluster.VariesSettings {
		return r.buffers.decoders[from].Decode(frame)
	}
	r.buffers.scratch = append(r.buffers.scratch[:0], frame...)
	message, err := wire.Decode(r.buffers.scratch)
	scrambleBuffer(r.buffers.scratch)
	return message, err
}

// scrambleBuffer scrambles buf, to expose code that retains it.
func scrambleBuffer(buf []byte) {
	for i := range buf {
		buf[i] ^= 0xa5
	}
}

// scrambleWrittenRecords overwrites the memory of records that have been written, if Cluster.VariesSettings is set.
func (s *Server) scrambleWrittenRecords(records []core.Record) {
	if !s.Run.Cluster.VariesSettings {
		return
	}
	for i := range records {
		scrambleBuffer(records[i].Key)
		scrambleBuffer(records[i].Value)
	}
}

// sendOrBatch sends a message, or holds it briefly if it can be batched with later ones.
func (s *Server) sendOrBatch(now netsim.Clock, send *core.OutgoingMessage, outbox *shell.Outbox) {
	if !s.Run.Cluster.VariesSettings {
		s.transmit(send, outbox)
		return
	}
	at := slices.IndexFunc(s.batches.gathered, func(g core.OutgoingMessage) bool { return g.To == send.To })
	if at >= 0 {
		if tryMergeBatches(&s.batches.gathered[at], send) {
			return
		}
		s.transmit(&s.batches.gathered[at], outbox) // preserve the order
		s.batches.gathered = slices.Delete(s.batches.gathered, at, at+1)
	}
	if _, ok := send.Message.Body.(*wire.Batch); !ok {
		s.transmit(send, outbox)
		return
	}
	if len(s.batches.gathered) == 0 {
		s.batches.flushAt = now.Mono + BatchDelay
	}
	s.batches.gathered = append(s.batches.gathered, *send)
}

// Transmission is a frame that a server has sent.
type Transmission struct {
	To    netsim.NodeID
	Bytes int
}

// transmit encodes a message and hands it to the network.
func (s *Server) transmit(send *core.OutgoingMessage, outbox *shell.Outbox) {
	r := s.Run
	if r.Cluster.VariesSettings { // merging changes bodies, so the encoder's cache cannot be used
		r.buffers.scratch = wire.Append(r.buffers.scratch[:0], send.Message)
	} else {
		r.buffers.scratch = r.buffers.encoder.Append(r.buffers.scratch[:0], send.Message)
	}
	to := r.ServerAt(send.To)
	s.Sent = append(s.Sent, Transmission{to, len(r.buffers.scratch)})
	outbox.Send(to, shell.Packet{Frame: r.buffers.arena.clone(r.buffers.scratch)}, netsim.Position(send.After))
}

// flushBatches sends the held batches if they are due. It returns the next wake-up time, which is at most next.
func (s *Server) flushBatches(now netsim.Clock, next netsim.Time, outbox *shell.Outbox) netsim.Time {
	if len(s.batches.gathered) == 0 {
		return next
	}
	if now.Mono < s.batches.flushAt {
		return min(next, s.batches.flushAt)
	}
	for i := range s.batches.gathered {
		s.transmit(&s.batches.gathered[i], outbox)
	}
	s.batches.gathered = s.batches.gathered[:0]
	return next
}

// tryMergeBatches merges next into a held batch if it continues the same stream, and reports whether it did. The held
// message is shared, so it is copied.
func tryMergeBatches(waiting, next *core.OutgoingMessage) bool {
	first, m := waiting.Message, next.Message
	a, ok := first.Body.(*wire.Batch)
	b, also := m.Body.(*wire.Batch)
	if !ok || !also || a.Replica != b.Replica || a.To != b.From || a.Slots != b.Slots || len(a.Writes)+len(b.Writes) > maxBatchedWrites ||
		first.Cluster != m.Cluster || first.Epoch != m.Epoch || first.From != m.From || first.To != m.To || !isSameRoute(first.Route, m.Route) {
		return false
	}
	both, body := *first, *a
	body.To, body.Writes = b.To, slices.Concat(a.Writes, b.Writes)
	both.Body = &body
	waiting.Message, waiting.After = &both, max(waiting.After, next.After)
	return true
}

func isSameRoute(a, b *wire.Route) bool {
	return a == b || a != nil && b != nil && slices.Equal(a.Via, b.Via)
}

// VaryNodeSettings gives a node its own settings, which are the same at every start. Even timeouts that are normally
// uniform differ, so no node can rely on how long its peers wait.
func (s *Cluster) VaryNodeSettings(seed netsim.Seed, node int, c *core.Config) {
	if !s.VariesSettings {
		return
	}
	draw := seed.Stream("settings", uint64(node))
	for _, length := range []struct {
		field *time.Duration
		least time.Duration // the scenario's value is the maximum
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
		{&c.MaxBuffered, maxBatchedWrites, 3 * maxBatchedWrites},
		{&c.MaxBufferedSize, 1, 200},
		{&c.ChunkBytes, 1, 300},
		{&c.Limits.Growth, 4, 40},
		{&c.Limits.Entries, 4, 60},
		{&c.Limits.Counters, 1, 20},
		{&c.Limits.Executed, 1, 4},
		{&c.Limits.AdminRequests, 2, 6},
	} {
		if limit.most >= limit.least { // otherwise the scenario uses the default
			*limit.field = int(limit.least + draw.Below(limit.most-limit.least+1))
		}
	}
	// Only one node needs the shard count, and a VIEW is an unordered set that implicitly includes the node itself.
	if node != int(seed.Draw("says how many shards")%uint64(s.NumInitialMembers())) && draw.Below(2) == 0 {
		c.ShardCount = 0
	}
	c.View = slices.Clone(c.View)
	slices.Reverse(c.View)
	if draw.Below(2) == 0 && len(c.View) > 1 {
		c.View = slices.DeleteFunc(c.View, func(address string) bool { return address == c.Address })
	}
	lowerLimits(seed, node, &c.Limits)
}

// lowerLimits picks low values for further limits, from a separate random stream. Limits that the scenario sets are
// kept. Add new limits at the end, so that the others keep their values.
func lowerLimits(seed netsim.Seed, node int, l *core.Limits) {
	draw := seed.Stream("limits", uint64(node))
	l.OrderKept = cmp.Or(l.OrderKept, draw.Between(100*netsim.Millisecond, 10*netsim.Second).Duration())
	if seed%4 == 1 { // the same on all nodes
		l.FullMesh = cmp.Or(l.FullMesh, 4)
	}
	l.BriefWindow = cmp.Or(l.BriefWindow, 10*time.Second)
	l.Probation = cmp.Or(l.Probation, 5*time.Second)
	l.DeletionsKept = cmp.Or(l.DeletionsKept, 10*time.Second)
	l.VerifyPeriod = cmp.Or(l.VerifyPeriod, 20*time.Second)
	l.ResendPerByte = cmp.Or(l.ResendPerByte, time.Nanosecond)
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
		{&l.Uncommitted, 1, 4},
		{&l.CommandBytes, 100, 1000},
		{&l.TermWrites, 10, 200},
		{&l.Replies, 1, 8},
		{&l.ReplyBytes, 1, 40},
		{&l.Dropped, 1, 2},
		{&l.UnsyncedBytes, 1, 2000},
		{&l.PartBytes, 1, 1000},
		{&l.Scanned, 1, 8},
		{&l.WindowBytes, 1, 2000},
		{&l.Pulls, 1, 8},
		{&l.PartScale, 1, 3},
		{&l.ResumedBytes, 1, 16 << 10},
		{&l.Compared, 2, 32},
		{&l.GroupCommands, 1, 3},
		{&l.DeletionBytes, 1, 1000},
		{&l.Intents, 1, 8},
		{&l.MinColdBytes, 1, 8},
		{&l.Ejected, 1, 4},
		{&l.LoadBytes, 1, 30000},
		{&l.LoadBatch, 1, 4},
	} {
		*limit.field = cmp.Or(*limit.field, int(limit.least+draw.Below(limit.most-limit.least+1)))
	}
}
