package shardlog_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const (
	heartbeatInterval = 100 * time.Millisecond
	retryInterval     = 200 * time.Millisecond
)

// logSlots holds slot 0, in which all keys are taken to be.
var logSlots = func() (s shard.Set) { s.Add(0); return s }()

// contents is a store with a single slot. A plain write is only a dot in that vector.
type contents struct {
	Applied  causal.Vector
	Versions map[string]*store.Version
}

func (c contents) clone() contents { return contents{c.Applied.Clone(), maps.Clone(c.Versions)} }

func (c contents) merge(v *store.Version) {
	if here := c.Versions[v.Key]; here != nil {
		v = store.MergeVersions(here, v)
	}
	c.Versions[v.Key] = v
}

// recordKey identifies a record of a log. entry is zero for the record of the term and vote.
type recordKey struct {
	log   causal.ReplicaID
	entry uint64
}

type record struct{ key, value []byte }

// image is what a disk holds after the writes of a step, which are atomic.
type image struct {
	life    view.IncarnationID
	config  *view.Configuration // nil until a new incarnation has joined
	store   contents
	clock   hlc.Time
	records map[recordKey]record
}

func blankImage(life view.IncarnationID, config *view.Configuration) image {
	return image{life: life, config: config, store: contents{Versions: map[string]*store.Version{}}, records: map[recordKey]record{}}
}

// holds reports whether the disk has an entry, or a store that has passed it.
func (im *image) holds(log causal.ReplicaID, id uint64) bool {
	_, ok := im.records[recordKey{log, id}]
	return ok || im.store.Applied.Get(log) >= id
}

// outgoing is a message that may leave once a position is durable.
type outgoing struct {
	to    view.IncarnationID // zero for the configuration service
	after shardlog.Position
	message
}

// replica implements shardlog.Replica. It collects the effects of a step, and its owner carries them out.
type replica struct {
	image                   // the disk, with the writes of this step
	disk  []image           // by position
	dirty bool              // this step has written something
	since shardlog.Position // position of the configuration; no message leaves before it is durable

	logs     *shardlog.Logs
	memory   contents
	hybrid   hlc.Clock
	detector detector
	random   *rand.Rand

	outbox  []outgoing
	probes  []string
	applied []*wire.LogEntry // since the last Ready
}

// newReplica starts a process on a disk.
func newReplica(disk []image, seed uint64) *replica {
	r := &replica{image: disk[len(disk)-1], disk: disk, random: rand.New(rand.NewPCG(seed, 0))}
	r.records, r.memory, r.detector = maps.Clone(r.records), r.store.clone(), detector{trusting: true}
	r.hybrid.Observe(r.clock)
	if r.logs = r.restore(); r.config != nil {
		r.logs.Adopt(r.config, r.life)
	}
	return r
}

// restore returns the logs that the records describe. The limits are low, so that short runs reach them.
func (r *replica) restore() *shardlog.Logs {
	logs := shardlog.New(shardlog.Config{
		Random: r.random, HeartbeatInterval: heartbeatInterval, RetryInterval: retryInterval, SuspectAfter: suspectAfter,
		ResendPerByte: time.Microsecond, Margin: 2,
		Uncommitted: 3, GroupCommands: 8, EntryBytes: 10, TermWrites: 12, MaxBuffered: 2, MaxBufferedSize: 100,
	}, r)
	for _, rec := range slices.SortedFunc(maps.Values(r.records), func(a, b record) int { return slices.Compare(a.key, b.key) }) {
		key, value := codec.NewReader(rec.key), codec.NewReader(rec.value)
		if logs.Restore(&key, &value); key.Close() != nil || value.Close() != nil {
			panic(fmt.Sprintf("cannot restore the record %x: %x", rec.key, rec.value))
		}
	}
	return logs
}

// adopt persists a configuration, and passes it to the logs.
func (r *replica) adopt(c *view.Configuration) {
	r.config, r.dirty = c, true
	r.since = r.Latest()
	r.logs.Adopt(c, r.life)
}

// install merges a state transfer. It shows the times of versions, but not those of empty entries.
func (r *replica) install(c *contents) {
	if r.memory.Applied.CoversAll(c.Applied) {
		return
	}
	for _, v := range c.Versions {
		r.memory.merge(v)
		r.hybrid.Observe(v.Clock())
	}
	r.memory.Applied = r.memory.Applied.RaiseAll(c.Applied)
	r.PersistState()
}

// endStep writes the changes of a step to the disk, and reports whether there were any.
func (r *replica) endStep() (wrote bool) {
	if wrote, r.dirty = r.dirty, false; wrote {
		r.disk = append(r.disk, r.image)
		r.records = maps.Clone(r.records)
	}
	return wrote
}

func (r *replica) post(to view.IncarnationID, after shardlog.Position, m message) {
	if m.From, m.To = r.life, to; r.config != nil {
		m.Epoch = r.config.Epoch
	}
	r.outbox = append(r.outbox, outgoing{to, max(after, r.since), m})
}

func (r *replica) Applied() causal.Coverage {
	return causal.Coverage{{Slots: logSlots, Vector: r.memory.Applied}}
}

func (r *replica) Missing(_ *shard.Set, have, need causal.Vector) (causal.Dot, bool) {
	return r.config.Missing(0, have, need)
}

func (r *replica) Apply(log *view.ShardLog, e *wire.LogEntry) {
	if have := r.memory.Applied.Get(log.Replica); have < e.Prev {
		panic(fmt.Sprintf("entry %d follows %d, but the store is at %d", e.ID, e.Prev, have))
	}
	for i := range e.Versions {
		r.memory.merge(&e.Versions[i])
	}
	r.memory.Applied = r.memory.Applied.Raise(causal.Dot{Replica: log.Replica, Seq: e.ID})
	r.applied = append(r.applied, e)
}

func (r *replica) Fetch(_ causal.Dot, _ shard.Slot, source view.IncarnationID) {
	r.post(source, 0, message{Kind: kindFetch})
}

func (r *replica) Persist(key, value []byte) {
	reader := codec.NewReader(key)
	k := recordKey{log: causal.ReplicaID(reader.Uint())}
	if reader.Remaining() > 0 {
		k.entry = reader.Uint()
	}
	if r.dirty = true; value == nil {
		delete(r.records, k)
	} else {
		r.records[k] = record{slices.Clone(key), slices.Clone(value)}
	}
}

func (r *replica) PersistState() {
	r.store, r.clock, r.dirty = r.memory.clone(), r.hybrid.Highest(), true
}

func (r *replica) Latest() shardlog.Position {
	if r.dirty {
		return shardlog.Position(len(r.disk))
	}
	return shardlog.Position(len(r.disk) - 1)
}

func (*replica) Reached() int64 { return 0 }

func (r *replica) Clock() *hlc.Clock { return &r.hybrid }

func (r *replica) ObserveTime(t hlc.Time, _ view.IncarnationID) { r.hybrid.Observe(t) }

func (r *replica) Voter(id view.IncarnationID) shardlog.Voter {
	if id == 0 || r.config.HasEnded(id) {
		return shardlog.Voter{}
	}
	return r.detector.describe(id, id == r.life)
}

func (r *replica) Send(to view.IncarnationID, after shardlog.Position, body wire.Body) {
	r.post(to, after, message{Kind: kindLog, Body: body.(shardlog.Message)})
}

// ProposeSeal sometimes finds no leader of the configuration log.
func (r *replica) ProposeSeal(seal view.Seal) bool {
	if r.random.IntN(4) == 0 {
		return false
	}
	r.ProposeSealViaPeer(seal)
	return true
}

func (r *replica) ProposeSealViaPeer(seal view.Seal) {
	r.post(0, r.Latest(), message{Kind: kindSeal, Seal: &seal})
}

var eventProbes = map[shardlog.Event]string{
	shardlog.Campaigned: "campaigned", shardlog.SteppedDown: "stepped_down", shardlog.SealReported: "seal_reported",
	shardlog.Transferred: "transferred",
}

func (r *replica) Note(e shardlog.Event) {
	if name, ok := eventProbes[e]; ok {
		r.probes = append(r.probes, name)
	}
}
