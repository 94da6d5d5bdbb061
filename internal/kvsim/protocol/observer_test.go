package protocol

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

const (
	writer      = 1 // the replica id of plain writes
	earlierLog  = 8
	scriptedLog = 9
)

// script plays the steps of the voters of one log, which are numbered from 1.
type script struct {
	Observer
	config   *view.Configuration
	position map[int]core.Position
	durable  map[int]core.Position
	applied  map[int]causal.Vector
}

func newScript(voters int) *script {
	log := view.ShardLog{Assignment: view.Assignment{Replica: scriptedLog, Stage: view.Serving}}
	log.Slots.Add(shard.SlotOf("k"))
	for i := range voters {
		log.Voters = append(log.Voters, view.IncarnationID(i+1))
	}
	return &script{
		config:   &view.Configuration{Logs: []view.ShardLog{log}, Assignments: []view.Assignment{{Replica: writer, Slots: log.Slots, Stage: view.Serving}}},
		position: make(map[int]core.Position), durable: make(map[int]core.Position), applied: make(map[int]causal.Vector),
	}
}

func (s *script) log() *view.ShardLog { return s.config.Log(scriptedLog) }

func (s *script) step(node int, received *wire.Message, out core.Output) {
	if len(out.Records) > 0 {
		s.position[node]++
	}
	out.Position = s.position[node]
	s.Observe(Step{
		Node: node, Incarnation: view.IncarnationID(node), Configuration: s.config, Applied: causal.Coverage{{Slots: s.log().Slots, Vector: s.applied[node]}},
		Received: received, Output: &out,
	})
}

func (s *script) sync(nodes ...int) {
	for _, node := range nodes {
		s.durable[node] = s.position[node]
		s.Sync(s)
	}
}

func (s *script) Now() netsim.Time { return 0 }

func (s *script) Durable(node netsim.NodeID) netsim.Position {
	return netsim.Position(s.durable[int(node)])
}

func (s *script) crash(node int) {
	s.position[node] = s.durable[node]
	s.Boot(0, node, s.durable[node])
}

func (s *script) vote(node int, term uint64, candidate int) {
	value := codec.AppendFixed64(codec.AppendUint(nil, term), uint64(candidate))
	s.step(node, nil, core.Output{Records: []core.Record{{Key: []byte{'h', scriptedLog}, Value: value}}})
}

// elect makes voters durably vote for the first of them.
func (s *script) elect(term uint64, voters ...int) {
	for _, node := range voters {
		s.vote(node, term, voters[0])
	}
	s.sync(voters...)
}

func (s *script) append(node int, e *wire.LogEntry) {
	s.step(node, nil, core.Output{Records: []core.Record{{Key: codec.AppendUint([]byte{'h', scriptedLog}, e.ID), Value: wire.AppendLogEntry(nil, e)}}})
}

// replicate makes nodes durably append an entry, one after the other.
func (s *script) replicate(e *wire.LogEntry, nodes ...int) {
	for _, node := range nodes {
		s.append(node, e)
		s.sync(node)
	}
}

func (s *script) apply(node int, replica causal.ReplicaID, seq uint64) {
	s.applied[node] = s.applied[node].Raise(causal.Dot{Replica: replica, Seq: seq})
	s.step(node, nil, core.Output{Records: []core.Record{{Key: []byte("s"), Value: []byte{1}}}})
}

func (s *script) receive(node, from int, body wire.Body) {
	s.step(node, &wire.Message{From: view.IncarnationID(from), To: view.IncarnationID(node), Body: body}, core.Output{})
}

func (s *script) send(node, to int, body wire.Body) {
	s.step(node, nil, core.Output{Sends: []core.OutgoingMessage{{Message: &wire.Message{To: view.IncarnationID(to), Body: body}}}})
}

func (s *script) lead(node int, term uint64) {
	s.send(node, 0, &wire.LogAppend{LogHeader: header(term)})
}

// check fails the test unless the explanation of the script's violation contains want, which is "" for none.
func (s *script) check(t *testing.T, name, want string) {
	t.Helper()
	if v := s.Violation(); (v == nil) != (want == "") || v != nil && !strings.Contains(v.Explanation, want) {
		t.Errorf("%s: got %+v, want %q", name, v, want)
	}
}

// precede adds a closed log before the scripted one. Its final is unknown if that is zero.
func (s *script) precede(final uint64) {
	earlier := view.ShardLog{Assignment: view.Assignment{Replica: earlierLog, Slots: s.log().Slots, Stage: view.Closed, Fixed: final != 0}, Voters: s.log().Voters}
	if earlier.Fixed {
		earlier.Finals = []view.FinalSeqInSlots{{Slots: earlier.Slots, Seq: final}}
	}
	s.config.Logs = []view.ShardLog{earlier, *s.log()}
}

func header(term uint64) wire.LogHeader { return wire.LogHeader{Log: scriptedLog, Term: term} }

// entry returns the entry with a number in a term, which writes a key and follows previous unless that is nil.
func entry(term, number uint64, previous *wire.LogEntry) *wire.LogEntry {
	e := &wire.LogEntry{ID: term*wire.IDsPerTerm + number}
	e.Time = hlc.Time(e.ID)
	dot := causal.Dot{Replica: scriptedLog, Seq: e.ID}
	e.Versions = []store.Version{{Key: "k", Value: []byte("1"), Dot: dot, Context: causal.Pack(causal.Context{Clock: e.Time, Vector: causal.Vector{dot}})}}
	if previous != nil {
		e.Prev = previous.ID
	}
	return e
}

func TestObserver(t *testing.T) {
	first := entry(1, 1, nil)
	var slots shard.Set
	slots.Add(shard.SlotOf("k"))
	for _, test := range []struct {
		name   string
		voters int
		play   func(s *script) // after 1 was elected in term 1 by all voters
		want   string
	}{
		{"commit on append", 3, func(s *script) { s.replicate(first, 1); s.apply(2, scriptedLog, first.ID) }, ""},
		{"new term before the sync of such a commit", 3, func(s *script) {
			s.replicate(first, 1)
			s.apply(2, scriptedLog, first.ID)
			s.vote(2, 2, 0)
			s.apply(2, writer, 1)
		}, ""},
		{"commit on append without a quorum", 5, func(s *script) { s.replicate(first, 1); s.apply(2, scriptedLog, first.ID) }, "applies entry 1.1, which is not committed"},
		{"commit by a follower's copy that is not durable", 3, func(s *script) {
			s.replicate(first, 1)
			s.append(2, first)
			s.apply(1, scriptedLog, first.ID)
		}, "not committed"},
		{"commit by the half that is left", 2, func(s *script) { s.config.Ended = []view.IncarnationID{2}; s.apply(1, scriptedLog, first.ID) }, ""},
		{"an ended voter appends an entry that the other half has committed", 2, func(s *script) {
			s.replicate(first, 1)
			both := *s.config
			s.config.Ended = []view.IncarnationID{2}
			s.elect(2, 1)
			s.apply(1, scriptedLog, entry(2, 1, first).ID)
			s.sync(1)
			s.config = &both
			s.replicate(first, 2)
		}, ""},
		{"transfer up to an earlier entry of a sole voter", 1, func(s *script) {
			s.apply(1, scriptedLog, entry(1, 2, nil).ID)
			s.sync(1)
			s.apply(2, scriptedLog, first.ID)
		}, ""},
		{"transfer beyond the last entry of a sole voter", 1, func(s *script) {
			s.apply(1, scriptedLog, first.ID)
			s.sync(1)
			s.apply(2, scriptedLog, entry(1, 2, nil).ID)
		}, "applies entry 1.2, which is not committed"},
		{"transfer up to a term in which a sole voter had no entry", 1, func(s *script) {
			s.elect(2, 1)
			s.apply(1, scriptedLog, entry(2, 1, nil).ID)
			s.sync(1)
			s.apply(2, scriptedLog, first.ID)
		}, "applies entry 1.1, which is not committed"},
		{"commit by one of two", 2, func(s *script) { s.apply(1, scriptedLog, first.ID) }, "not committed"},
		{"figure 8 of the Raft paper", 5, func(s *script) {
			s.replicate(first, 1, 2)
			s.elect(2, 1, 2, 3)
			s.replicate(first, 3)
			s.apply(1, scriptedLog, first.ID)
		}, "not committed"},
		{"commit with an entry of a later term", 5, func(s *script) {
			s.replicate(first, 1, 2)
			s.elect(2, 1, 2, 3)
			s.replicate(first, 3)
			s.replicate(entry(2, 1, first), 1, 2, 3)
			s.apply(4, scriptedLog, first.ID)
		}, ""},
		{"uncommitted entry replaced", 3, func(s *script) { s.replicate(first, 1); s.elect(2, 2, 3); s.replicate(entry(2, 1, nil), 2, 3) }, ""},
		{"committed entry replaced", 3, func(s *script) { s.replicate(first, 1, 2); s.elect(2, 3, 2); s.replicate(entry(2, 1, nil), 3) }, "without the committed entry 1.1"},
		{"two commits", 3, func(s *script) { s.replicate(first, 1, 2); s.replicate(entry(1, 2, nil), 1, 3) }, "neither follows the other"},
		{"two entries with one id", 3, func(s *script) {
			other := entry(1, 1, nil)
			other.Time++
			s.replicate(first, 1)
			s.replicate(other, 2)
		}, "two different entries"},
		{"time goes back", 3, func(s *script) {
			next := entry(1, 2, first)
			next.Time = first.Time
			s.replicate(first, 1)
			s.replicate(next, 1)
		}, "but the entry before it has"},
		{"second vote", 3, func(s *script) { s.elect(1, 2, 3) }, "changes its vote"},
		{"second vote after a crash lost the first", 3, func(s *script) { s.vote(2, 2, 1); s.crash(2); s.elect(2, 3, 2) }, ""},
		{"earlier term", 3, func(s *script) { s.elect(3, 2); s.elect(2, 2) }, "goes back from term 3"},
		{"two leaders", 3, func(s *script) { s.lead(1, 1); s.lead(2, 1) }, "both"},
		{"leader without votes", 3, func(s *script) { s.elect(2, 2); s.vote(3, 2, 2); s.lead(2, 2) }, "without the durable votes"},
		{"vote before the sync", 3, func(s *script) {
			s.vote(3, 2, 2)
			s.receive(2, 3, &wire.LogVote{LogHeader: header(2), Response: true, Granted: true})
		}, "not on its disk"},
		{"campaign before the sync", 3, func(s *script) { s.vote(3, 2, 3); s.receive(2, 3, &wire.LogVote{LogHeader: header(2)}) }, "not on its disk"},
		{"entry before the sync", 3, func(s *script) {
			s.append(1, first)
			s.receive(2, 1, &wire.LogAppend{LogHeader: header(1), Entry: first})
		}, "before it was on its disk"},
		{"acknowledgment before the sync", 3, func(s *script) {
			s.replicate(first, 1)
			s.append(2, first)
			s.receive(1, 2, &wire.LogAck{LogHeader: header(1), Match: first.ID})
		}, "has acknowledged entry 1.1"},
		{"missing dependency", 3, func(s *script) {
			e := entry(1, 1, nil)
			e.Needs = causal.Coverage{{Slots: slots, Vector: causal.Vector{{Replica: writer, Seq: 4}}}}
			s.replicate(e, 1)
			s.apply(2, writer, 3)
			s.append(2, e)
		}, "on which it depends"},
		{"command in a closed log", 3, func(s *script) { s.log().Stage = view.Closed; s.append(1, first) }, "knows that it is closed"},
		{"command after the final", 3, func(s *script) {
			s.replicate(first, 1, 2)
			s.replicate(entry(1, 2, first), 1, 2)
			s.log().Fixed, s.log().Finals = true, []view.FinalSeqInSlots{{Slots: slots, Seq: first.ID}}
			s.apply(3, writer, 1)
		}, "the later entry 1.2 is committed"},
		{"command before the earlier log is sealed", 3, func(s *script) { s.precede(0); s.append(1, first) }, "has a final"},
		{"command before the earlier log is applied", 3, func(s *script) { s.precede(first.ID); s.append(1, first) }, "before it has applied"},
	} {
		s, all := newScript(test.voters), []int{1, 2, 3, 4, 5}
		s.elect(1, all[:test.voters]...)
		test.play(s)
		s.check(t, test.name, test.want)
	}
}
