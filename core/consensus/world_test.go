package consensus_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"hash"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/consensus"
)

const (
	heartbeat = 100 * time.Millisecond
	election  = time.Second
)

// failer is the common interface of testing.T and rapid.T.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// dice makes the random choices of a run.
type dice interface {
	// roll returns a number below n.
	roll(n int, label string) int
}

// seeded makes the same choices on every platform.
type seeded struct{ random *rand.Rand }

func (s seeded) roll(n int, _ string) int { return int(s.random.Uint64() % uint64(n)) }

// state is the application: the applied entries and the desired members.
type state struct {
	applied []consensus.Entry // without repetitions of a proposal
	members []consensus.ID    // in order of joining
}

func (s *state) apply(e consensus.Entry) {
	if slices.ContainsFunc(s.applied, func(a consensus.Entry) bool { return string(a.Data) == string(e.Data) }) {
		return
	}
	s.applied = append(slices.Clip(s.applied), e)
	s.members = slices.Clone(s.members)
	var id, other consensus.ID
	switch text := string(e.Data); {
	case scan(text, "join %d", &id):
		s.members = append(s.members, id)
	case scan(text, "leave %d", &id):
		s.members = slices.DeleteFunc(s.members, func(m consensus.ID) bool { return m == id })
	case scan(text, "replace %d by %d", &id, &other):
		if i := slices.Index(s.members, id); i >= 0 {
			s.members[i] = other
		}
	}
}

func scan(text, format string, ids ...any) bool {
	n, err := fmt.Sscanf(text, format, ids...)
	return err == nil && n == len(ids)
}

func (s *state) encode() []byte {
	buf := codec.AppendUint(nil, uint64(len(s.members)))
	for _, id := range s.members {
		buf = codec.AppendUint(buf, uint64(id))
	}
	buf = codec.AppendUint(buf, uint64(len(s.applied)))
	for _, e := range s.applied {
		buf = codec.AppendBytes(codec.AppendUint(buf, e.Index), e.Data)
	}
	return buf
}

func decodeState(data []byte) state {
	var s state
	r := codec.NewReader(data)
	for range r.Count(1) {
		s.members = append(s.members, consensus.ID(r.Uint()))
	}
	for range r.Count(2) {
		s.applied = append(s.applied, consensus.Entry{Index: r.Uint(), Data: r.Bytes()})
	}
	if r.Close() != nil {
		panic("a snapshot that no state wrote")
	}
	return s
}

// step is the output of one call. None of it leaves the node until its records and all earlier ones are durable.
type step struct {
	records  []consensus.Record
	messages []consensus.Message
	applied  []consensus.Entry
	leading  bool
	status   consensus.Status
}

// slot is a node, in which successive incarnations run.
type slot struct {
	index    int
	life     consensus.ID
	founders []consensus.ID
	log      *consensus.Log // nil while down
	state    state
	disk     map[string][]byte
	unsynced []step
	durable  consensus.Status // as of the last durable step
	boots    int
	out      consensus.Output
}

type packet struct {
	from, to consensus.ID
	source   int // index of the sending slot
	payload  []byte
}

// world runs nodes under the choices of dice, and checks the guarantees of consensus.
type world struct {
	t         failer
	dice      dice
	genesis   []byte
	compact   int
	affinity  func(a, b consensus.ID) int
	updates   bool // a proposal repeats another one that starts with the same word
	now       time.Duration
	slots     []*slot
	inFlight  []packet
	cut       map[[2]int]bool // from, to
	lives     consensus.ID    // number of incarnations so far
	dead      []consensus.ID  // incarnations that lost their data
	proposals []string        // proposals not known to be committed
	told      int             // number of proposals so far
	history   []consensus.Entry
	known     state                   // the result of applying history
	leaders   map[uint64]consensus.ID // by term
	digest    hash.Hash
	counts    map[string]int

	forgetful bool              // disks may lose durable data
	lost      func(packet) bool // selects additional packets to drop; may be nil
}

// newWorld creates a world in which dice choose the number of nodes and all events.
func newWorld(t failer, d dice) *world {
	w := newCluster(t, 1+d.roll(8, "founders"), 4+d.roll(12, "compact after"))
	w.dice = d
	return w
}

// newCluster starts a cluster for a test that makes its own choices.
func newCluster(t failer, founders, compact int) *world {
	return newZonedCluster(t, founders, compact, nil)
}

func newZonedCluster(t failer, founders, compact int, affinity func(a, b consensus.ID) int) *world {
	w := &world{
		t: t, cut: map[[2]int]bool{}, leaders: map[uint64]consensus.ID{},
		digest: sha256.New(), counts: map[string]int{}, compact: compact, affinity: affinity,
	}
	for range founders {
		w.lives++
		w.known.members = append(w.known.members, w.lives)
	}
	w.genesis = w.known.encode()
	for _, id := range w.known.members {
		w.add(id, w.known.members)
	}
	return w
}

func (w *world) add(life consensus.ID, founders []consensus.ID) {
	s := &slot{index: len(w.slots), life: life, founders: founders, disk: map[string][]byte{}}
	w.slots = append(w.slots, s)
	w.boot(s)
}

// boot starts a slot from its disk, and compares the restored state with its earlier state.
func (w *world) boot(s *slot) {
	w.t.Helper()
	var records []consensus.Record
	keys := make([]string, 0, len(s.disk))
	for key := range s.disk {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	for _, key := range keys {
		records = append(records, consensus.Record{Key: []byte(key), Value: s.disk[key]})
	}
	s.boots++
	l, err := consensus.New(consensus.Config{
		Self: s.life, Founders: s.founders, Genesis: w.genesis, HeartbeatInterval: heartbeat, ElectionTimeout: election,
		Random: rand.New(rand.NewPCG(uint64(s.life), uint64(s.boots))), CompactAfter: w.compact, Affinity: w.affinity,
		Repeats: func(proposal, earlier []byte) bool {
			return w.updates && bytes.Equal(bytes.Fields(proposal)[0], bytes.Fields(earlier)[0])
		},
	}, records)
	if err != nil {
		w.t.Fatalf("node %d does not start again: %v", s.life, err)
	}
	s.log, s.state, s.unsynced = l, state{}, nil
	w.act(s, func() {})
	if had, has := s.durable, l.Status(); len(records) > 0 &&
		(has.Term != had.Term || has.Last != had.Last || has.LastTerm != had.LastTerm || has.Applied != had.Applied ||
			has.Settled != had.Settled || has.Lost != had.Lost || !slices.Equal(has.Voters, had.Voters) || !slices.Equal(has.Learners, had.Learners)) {
		w.t.Fatalf("node %d starts again with %+v, had %+v", s.life, has, had)
	}
}

// act runs one step of a node.
func (w *world) act(s *slot, call func()) {
	w.t.Helper()
	s.out.Reset()
	s.log.Tick(w.now)
	call()
	s.log.Ready(&s.out)
	w.applyOutput(s)
	if s.log.ReconcileMembers(s.state.members) {
		w.counts["change"]++
		s.log.Ready(&s.out)
		w.applyOutput(s)
	}
	if s.out.Compact {
		w.counts["compaction"]++
		s.log.Compact(s.state.encode(), &s.out)
	}
	w.finish(s)
}

// applyOutput applies a node's snapshot and committed entries, each once.
func (w *world) applyOutput(s *slot) {
	w.t.Helper()
	if i := s.out.Installed; i.Index != 0 {
		if s.boots > 0 && len(s.state.members) > 0 {
			w.counts["snapshot"]++
		}
		s.state = decodeState(i.Data)
		s.out.Installed = consensus.Snapshot{}
		for _, e := range s.state.applied {
			w.compare(s, e)
		}
		w.pending(s).applied = append(w.pending(s).applied, s.state.applied...)
	}
	for _, e := range s.out.Committed {
		w.compare(s, e)
		if n := len(s.state.applied); n > 0 && s.state.applied[n-1].Index >= e.Index {
			w.t.Fatalf("node %d applies index %d after %d", s.life, e.Index, s.state.applied[n-1].Index)
		}
		s.state.apply(e)
	}
	w.pending(s).applied = append(w.pending(s).applied, s.out.Committed...)
	s.out.Committed = s.out.Committed[:0]
}

// pending returns the step in progress.
func (w *world) pending(s *slot) *step {
	if len(s.unsynced) == 0 || s.unsynced[len(s.unsynced)-1].status.Term != 0 {
		s.unsynced = append(s.unsynced, step{})
	}
	return &s.unsynced[len(s.unsynced)-1]
}

func (w *world) finish(s *slot) {
	w.t.Helper()
	p := w.pending(s)
	p.records, p.messages = slices.Clone(s.out.Records), slices.Clone(s.out.Messages)
	p.status, p.leading = s.log.Status(), s.log.IsLeader()
	if p.status.Term == 0 {
		p.status.Term = 1 // marks the step as complete; such a node has no records
		if len(p.records) > 0 {
			w.t.Fatalf("node %d has records in term 0", s.life)
		}
	}
	if len(p.status.Voters) == consensus.MaxVoters+1 && w.affinity != nil {
		w.counts["extra voter"]++
	} else if len(p.status.Voters) > consensus.MaxVoters {
		w.t.Fatalf("node %d has %d voters", s.life, len(p.status.Voters))
	}
	buf := codec.AppendUint(nil, uint64(s.life))
	for _, r := range p.records {
		buf = codec.AppendBytes(codec.AppendBytes(buf, r.Key), r.Value)
	}
	for _, m := range p.messages {
		buf = codec.AppendBytes(codec.AppendUint(buf, uint64(m.To)), m.Payload)
	}
	for _, e := range p.applied {
		buf = codec.AppendBytes(codec.AppendUint(buf, e.Index), e.Data)
	}
	buf = codec.AppendUint(buf, uint64(s.log.NextTickTime()))
	w.digest.Write(codec.AppendBytes(nil, buf))
}

// compare checks an entry that a node applies against the entry that others applied at its index.
func (w *world) compare(s *slot, e consensus.Entry) {
	w.t.Helper()
	for _, h := range w.history {
		if h.Index == e.Index && string(h.Data) != string(e.Data) {
			w.t.Fatalf("node %d applies %q at index %d, others have %q", s.life, e.Data, e.Index, h.Data)
		}
	}
	for _, other := range w.slots {
		if other.log == nil {
			continue
		}
		for _, a := range other.state.applied {
			if a.Index == e.Index && string(a.Data) != string(e.Data) {
				w.t.Fatalf("node %d applies %q at index %d, node %d has %q", s.life, e.Data, e.Index, other.life, a.Data)
			}
		}
	}
}

// sync makes the oldest count unsynced steps of a slot durable. A running node then releases their output.
func (w *world) sync(s *slot, count int) {
	w.t.Helper()
	for _, done := range s.unsynced[:count] {
		for _, r := range done.records {
			if r.Value == nil {
				delete(s.disk, string(r.Key))
			} else {
				s.disk[string(r.Key)] = r.Value
			}
		}
		s.durable = done.status
		if s.log != nil {
			w.release(s, done)
		}
	}
	s.unsynced = slices.Delete(s.unsynced, 0, count)
}

func (w *world) release(s *slot, done step) {
	w.t.Helper()
	for _, m := range done.messages {
		w.inFlight = append(w.inFlight, packet{from: s.life, to: m.To, source: s.index, payload: m.Payload})
	}
	for _, e := range done.applied {
		w.compare(s, e)
		if n := len(w.history); n == 0 || w.history[n-1].Index < e.Index {
			w.remember(e)
		}
	}
	if done.leading {
		term := done.status.Term
		if other, known := w.leaders[term]; known && other != s.life {
			w.t.Fatalf("nodes %d and %d both lead in term %d", other, s.life, term)
		}
		w.leaders[term] = s.life
	}
}

// remember adds an entry to the history of revealed entries.
func (w *world) remember(e consensus.Entry) {
	w.history = append(w.history, e)
	w.known.apply(e)
	w.proposals = slices.DeleteFunc(w.proposals, func(wish string) bool { return wish == string(e.Data) })
}

// deliver delivers a packet, unless its link is cut or its receiver is gone.
func (w *world) deliver(p packet) {
	w.t.Helper()
	for _, s := range w.slots {
		if s.life != p.to || s.log == nil || w.cut[[2]int{p.source, s.index}] || w.lost != nil && w.lost(p) {
			continue
		}
		w.act(s, func() {
			switch result := s.log.Step(p.from, p.payload); result {
			case consensus.Malformed, consensus.Misdirected:
				w.t.Fatalf("node %d gets a message of %d: %d", s.life, p.from, result)
			case consensus.Rollback:
				w.counts["rollback"]++
				if !w.forgetful {
					w.t.Fatalf("node %d finds that it forgot what it told %d", s.life, p.from)
				}
			default:
			}
		})
	}
}

// runFor runs the world for d without new faults. Cut links and stopped nodes stay as they are.
func (w *world) runFor(d time.Duration) {
	w.t.Helper()
	const turn = 25 * time.Millisecond
	for end := w.now + d; w.now < end; {
		w.now += turn
		for _, s := range w.slots {
			if s.log != nil && w.now >= s.log.NextTickTime() {
				w.act(s, func() {})
			}
			w.sync(s, len(s.unsynced))
		}
		arriving := w.inFlight
		w.inFlight = nil
		for _, p := range arriving {
			w.deliver(p)
		}
	}
	for _, s := range w.slots {
		w.sync(s, len(s.unsynced))
	}
}

func (w *world) propose(s *slot, wish string) {
	w.t.Helper()
	w.act(s, func() {
		if s.log.Propose([]byte(wish)) {
			w.counts["proposal"]++
		}
	})
}

// markDead calls MarkDead on a node for each dead incarnation.
func (w *world) markDead(s *slot, dead ...consensus.ID) {
	w.t.Helper()
	w.act(s, func() {
		for _, id := range dead {
			s.log.MarkDead(id)
		}
	})
}

// settled reports whether some leader's membership matches the history.
func (w *world) settled() (*slot, bool) {
	for _, s := range w.slots {
		if s.log == nil || !s.log.IsLeader() || len(s.unsynced) > 0 {
			continue
		}
		status := s.log.Status()
		all := slices.Concat(status.Voters, status.Learners)
		wanted := slices.Clone(w.known.members)
		slices.Sort(all)
		slices.Sort(wanted)
		if slices.Equal(all, wanted) && len(status.Voters) == min(len(wanted), consensus.MaxVoters) &&
			slices.Equal(s.state.members, w.known.members) && !slices.ContainsFunc(w.proposals, aboutMembers) {
			return s, true
		}
	}
	return nil, false
}

func aboutMembers(wish string) bool { return !strings.HasPrefix(wish, "op ") }

// heal ends all faults, and checks that all proposals are committed within a bounded time.
func (w *world) heal() {
	w.t.Helper()
	clear(w.cut)
	for _, s := range w.slots {
		if s.log == nil {
			w.boot(s)
		}
	}
	const bound = 60 * time.Second
	for begin := w.now; !w.complete(); {
		if w.now-begin > bound {
			w.t.Fatalf("not live again %v after the world healed:\n%s", bound, w.describe())
		}
		for _, s := range w.slots {
			w.markDead(s, w.dead...)
		}
		for _, wish := range slices.Clone(w.proposals) {
			for _, s := range w.slots {
				w.propose(s, wish)
			}
		}
		w.runFor(500 * time.Millisecond)
	}
}

// complete reports whether all members have applied all proposals.
func (w *world) complete() bool {
	w.t.Helper()
	if _, ok := w.settled(); !ok || len(w.proposals) > 0 {
		return false
	}
	for _, s := range w.slots {
		if !slices.Contains(w.known.members, s.life) {
			continue
		}
		if len(s.state.applied) < len(w.known.applied) {
			return false
		}
		if string(s.state.encode()) != string(w.known.encode()) {
			w.t.Fatalf("node %d ends with %v, others with %v", s.life, s.state, w.known)
		}
	}
	return true
}

func (w *world) describe() string {
	var b strings.Builder
	fmt.Fprintf(&b, "wishes %v, members %d\n", w.proposals, w.known.members)
	for _, s := range w.slots {
		fmt.Fprintf(&b, "slot %d, node %d, boots %d", s.index, s.life, s.boots)
		if s.log != nil {
			fmt.Fprintf(&b, ": leading %v %+v, applied %d of %d", s.log.IsLeader(), s.log.Status(), len(s.state.applied), len(w.history))
		}
		b.WriteString("\n")
	}
	return b.String()
}
