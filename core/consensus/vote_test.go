package consensus_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/consensus"
)

// voter is one of three initial members, whose messages the test delivers.
type voter struct {
	id     consensus.ID
	log    *consensus.Log
	config consensus.Config
	disk   map[string][]byte
	sent   []consensus.Message
}

func newVoter(t *testing.T, id consensus.ID) *voter {
	t.Helper()
	v := &voter{id: id, disk: map[string][]byte{}, config: consensus.Config{
		Self: id, Founders: []consensus.ID{1, 2, 3}, Genesis: []byte("genesis"), Random: rand.New(rand.NewPCG(uint64(id), 0)),
		HeartbeatInterval: time.Second, ElectionTimeout: 10 * time.Second,
	}}
	v.start(t)
	return v
}

// start creates the log from the disk.
func (v *voter) start(t *testing.T) {
	t.Helper()
	var records []consensus.Record
	for key, value := range v.disk {
		records = append(records, consensus.Record{Key: []byte(key), Value: value})
	}
	log, err := consensus.New(v.config, records)
	if err != nil {
		t.Fatal(err)
	}
	v.log, v.sent = log, nil
	v.work()
}

// work persists the log's records and collects its messages.
func (v *voter) work() {
	var out consensus.Output
	v.log.Ready(&out)
	for _, r := range out.Records {
		if r.Value == nil {
			delete(v.disk, string(r.Key))
		} else {
			v.disk[string(r.Key)] = r.Value
		}
	}
	v.sent = append(v.sent, out.Messages...)
}

// carry delivers messages between two voters until none is left or a is the leader. The leader's messages, and those
// for other nodes, are lost.
func carry(a, b *voter) {
	for len(a.sent)+len(b.sent) > 0 && !a.log.IsLeader() {
		for _, pair := range [][2]*voter{{a, b}, {b, a}} {
			messages := pair[0].sent
			pair[0].sent = nil
			for _, m := range messages {
				if m.To == pair[1].id {
					pair[1].log.Step(pair[0].id, m.Payload)
					pair[1].work()
				}
			}
		}
	}
}

// TestVoteOutlivesRestart lets nodes 1 and 2 campaign in the same term, unaware of each other. Node 3 votes for 1,
// crashes, and then gets the request from 2. If its vote were not persisted, the term would have two leaders.
func TestVoteOutlivesRestart(t *testing.T) {
	first, second, third := newVoter(t, 1), newVoter(t, 2), newVoter(t, 3)
	stand := func(v *voter) {
		v.log.Tick(0)
		v.log.Tick(20 * time.Second)
		v.work()
		third.log.Tick(0)
		carry(v, third)
	}
	stand(first)
	if !first.log.IsLeader() {
		t.Fatal("the first candidate is not elected")
	}
	term := first.log.Status().Term
	third.start(t)
	stand(second)
	if status := second.log.Status(); second.log.IsLeader() && status.Term == term {
		t.Errorf("term %d has two leaders", term)
	}
}

// A node that learns of the leader's shutdown campaigns within a heartbeat interval.
func TestSuccession(t *testing.T) {
	w := newCluster(t, 3, 100)
	leader := w.leader()
	for _, s := range w.others(leader) {
		w.act(s, func() { s.log.ExpectShutdown(leader.life) })
		if due := s.log.NextTickTime() - w.now; due > heartbeat {
			t.Errorf("%d is due after %v, and a heartbeat takes %v", s.life, due, heartbeat)
		}
	}
}

// Two of three voters are up, so each needs the other's vote. Their timers fire at once, and their messages cross.
func TestSimultaneousCampaignsElectALeader(t *testing.T) {
	a, b := newVoter(t, 2), newVoter(t, 3)
	for _, v := range []*voter{a, b} {
		v.log.Tick(0)
		v.log.Tick(20 * time.Second)
		v.work()
	}
	deliver := func(messages []consensus.Message, from, to *voter) {
		for _, m := range messages {
			if m.To == to.id {
				to.log.Step(from.id, m.Payload)
				to.work()
			}
		}
	}
	for range 4 {
		fromA, fromB := a.sent, b.sent
		a.sent, b.sent = nil, nil
		deliver(fromA, a, b)
		deliver(fromB, b, a)
	}
	if !a.log.IsLeader() {
		t.Errorf("the lower ID does not lead after two round trips: %+v, %+v", a.log.Status(), b.log.Status())
	}
}

// A candidate that hears no responses postpones the election of another voter, but only once.
func TestPreVotePostponesElectionOnce(t *testing.T) {
	deaf, other := newVoter(t, 2), newVoter(t, 3)
	deaf.log.Tick(0)
	deaf.log.Tick(20 * time.Second)
	deaf.work()
	other.log.Tick(0)
	dueAfterRequest := func() time.Duration {
		other.log.Tick(other.log.NextTickTime() - 1)
		for _, m := range deaf.sent {
			other.log.Step(deaf.id, m.Payload)
		}
		return other.log.NextTickTime()
	}
	due := other.log.NextTickTime()
	if first, second := dueAfterRequest(), dueAfterRequest(); first <= due || second != first {
		t.Errorf("the election was due at %v, then at %v, then at %v; want one postponement", due, first, second)
	}
}
