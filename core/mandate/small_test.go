package mandate_test

import (
	"fmt"
	"hash/maphash"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// This file model-checks the lease for one key. Two of its three owners each try to create the key if it is absent.
// Requests and replies may be delayed, duplicated or lost, clocks are arbitrary, and owners may restart. The test
// visits every reachable state, and checks that the two writes never both succeed.

const (
	owners  = 3
	holders = 2 // the first owners request the lease, and make one write each
	writes  = 4 // one per holder, and one rewrite of each
	lasts   = 2 // duration of a lease, in clock ticks
)

// rules selects the safety rules of the protocol. Each can be disabled.
type rules struct {
	order   bool // a voter rejects ballots earlier than its last vote
	ends    bool // a holder uses no timestamp after the end of its lease
	begins  bool // a holder uses no timestamp before the end of earlier leases
	learns  bool // a holder first fetches the writes of a majority
	votes   bool // a write succeeds once a majority has it and still votes for its ballot
	rewrite bool // a holder rewrites an earlier holder's write before it returns the value
}

var all = rules{true, true, true, true, true, true}

// owner is the state of one replica. All fields except held survive a restart.
type owner struct {
	mandate.Voter
	clock hlc.Time
	has   uint8 // bit set of the writes that it has received
	held  held
}

// held is the volatile state of a leaseholder.
type held struct {
	ballot  mandate.Ballot
	until   hlc.Time         // end of the lease that a majority has granted
	before  [owners]hlc.Time // each voter's Before plus one, or zero if it has not voted
	need    uint8            // writes that it must have before it decides
	ballots uint8
	reads   uint8 // the write that it is about to return to its client
	hasRead bool
}

// after returns the time that the holder's timestamps must exceed.
func (h *held) after() hlc.Time {
	var before [owners]hlc.Time
	for i, reported := range h.before {
		if before[i] = reported - 1; reported == 0 {
			before[i] = mandate.Unknown
		}
	}
	return mandate.Begins(before[:])
}

// reply is a vote in flight. It is never removed, so it can arrive at any time, and repeatedly.
type reply struct {
	ballot        mandate.Ballot
	until, before hlc.Time
	has           uint8
}

// state is the global state. Its replies are indexed by holder and by voter.
type state struct {
	owners  [owners]owner
	written [writes]hlc.Time // timestamp of each write, or zero if it has not been made
	under   [writes]mandate.Ballot
	done    uint8 // bit set of the writes that were acknowledged or returned to a client
	replies [holders][owners][2]reply
}

type search struct {
	rules
	times     hlc.Time // exclusive upper bound on timestamps
	seed      maphash.Seed
	seen      map[uint64]struct{} // by a hash of the state
	todo      []state
	violation string
}

func (x *search) reach(s state) {
	hash := maphash.Comparable(x.seed, s)
	if _, known := x.seen[hash]; !known {
		x.seen[hash] = struct{}{}
		x.todo = append(x.todo, s)
	}
}

// run visits all reachable states, and stops at the first violation.
func (x *search) run() {
	x.seed, x.seen = maphash.MakeSeed(), make(map[uint64]struct{})
	x.reach(state{})
	for len(x.todo) > 0 && x.violation == "" {
		s := x.todo[len(x.todo)-1]
		x.todo = x.todo[:len(x.todo)-1]
		x.step(&s)
	}
}

func (x *search) step(s *state) {
	for i := range holders {
		x.request(*s, i)
		x.decide(*s, i)
		x.read(*s, i)
		if s.owners[i].held != (held{}) {
			next := *s
			next.owners[i].held = held{ballots: s.owners[i].held.ballots} // it restarts
			x.reach(next)
		}
		for from := range owners {
			for k := range s.replies[i][from] {
				x.receive(*s, i, from, k)
			}
		}
	}
	for to := range owners { // replicate a write
		for w := range writes {
			if s.written[w] != 0 && s.owners[to].has&(1<<w) == 0 {
				next := *s
				next.owners[to].has |= 1 << w
				next.owners[to].clock = max(next.owners[to].clock, s.written[w])
				x.reach(next)
			}
		}
	}
}

// request starts a ballot, or delivers its request to another owner. Requests in flight need no state, because a
// delayed request is equivalent to one that is sent later.
func (x *search) request(s state, i int) {
	o := &s.owners[i]
	if o.held.ballot == (mandate.Ballot{}) {
		if int(o.held.ballots) == holders-i || // the first holder may start two ballots
			max(o.clock, o.Ballot.Time)+1 >= x.times {
			return
		}
		o.clock = max(o.clock, o.Ballot.Time) + 1
		o.held.ballots++
		o.held.ballot = mandate.Ballot{Time: o.clock, Replica: causal.ReplicaID(i + 1)}
		until := o.clock + lasts
		o.Vote(o.held.ballot, until)
		o.held.before[i] = o.Before + 1
		x.reach(s)
		return
	}
	for to := range owners {
		if to != i {
			x.vote(s, i, to)
		}
	}
}

// vote delivers the request of holder i to an owner, which replies.
func (x *search) vote(s state, i, to int) {
	o, v := &s.owners[i], &s.owners[to]
	before := v.Voter
	agrees, _ := v.Vote(o.held.ballot, o.held.ballot.Time+lasts)
	if !agrees {
		if x.order {
			return
		}
		v.Voter = before
	} else if v.held.ballot != (mandate.Ballot{}) {
		v.held = held{ballots: v.held.ballots} // it gives up its own ballot
	}
	reported := reply{o.held.ballot, v.Until, v.Before, v.has}
	replies := &s.replies[i][to]
	for k := range replies {
		if replies[k] == reported {
			break
		}
		if replies[k] == (reply{}) {
			replies[k] = reported
			break
		}
	}
	x.reach(s)
}

// receive delivers a reply to holder i.
func (x *search) receive(s state, i, from, k int) {
	a := s.replies[i][from][k]
	o := &s.owners[i]
	if a.ballot == (mandate.Ballot{}) || a.ballot != o.held.ballot {
		return
	}
	if o.held.until == 0 {
		o.held.need = a.has
		o.held.until = mandate.Lent([]hlc.Time{o.Until, a.until, 0})
	}
	o.held.before[from] = a.before + 1
	if w := o.held.reads; w != 0 && a.has&w != 0 {
		o.held.reads = 0
		s.done |= w
		x.check(&s)
	}
	if w := uint8(1) << i; s.written[i] != 0 && o.has&w != 0 && (a.has&w != 0 && s.under[i] == a.ballot || !x.votes) {
		s.done |= w
		x.check(&s)
	}
	x.reach(s)
}

// decide makes the write of holder i, if the key is absent there.
func (x *search) decide(s state, i int) {
	o := &s.owners[i]
	if o.held.until == 0 || s.written[i] != 0 || x.learns && o.held.need&^o.has != 0 || o.has != 0 {
		return
	}
	begin := o.clock + 1
	if x.begins {
		begin = max(begin, o.held.after()+1)
	}
	for t := begin; t < x.times && (t <= o.held.until || !x.ends); t++ {
		next := s
		next.written[i], next.under[i] = t, o.held.ballot
		next.owners[i].has |= 1 << i
		next.owners[i].clock = t
		x.check(&next)
		x.reach(next)
	}
}

// read makes holder i find an existing write. It returns that write to its client once a majority has it.
func (x *search) read(s state, i int) {
	o := &s.owners[i]
	if o.held.until == 0 || x.learns && o.held.need&^o.has != 0 || o.has == 0 || o.held.hasRead {
		return
	}
	w := s.wins(o.has)
	if s.written[w] <= o.held.after() && x.rewrite {
		again, t := w|holders, max(o.clock, o.held.after())+1
		if s.written[again] != 0 || t >= x.times || t > o.held.until {
			return
		}
		w = again
		o.has |= 1 << w
		s.written[w], s.under[w], o.clock = t, o.held.ballot, t
		x.check(&s)
	}
	o.held.reads, o.held.hasRead = 1<<w, true
	x.reach(s)
}

// wins returns the latest write in a bit set.
func (s *state) wins(of uint8) int {
	last := -1
	for w := range writes {
		if of&(1<<w) != 0 && (last < 0 || s.written[w] > s.written[last] ||
			s.written[w] == s.written[last] && s.under[w].Replica > s.under[last].Replica) {
			last = w
		}
	}
	return last
}

// check records a violation if a write that a client has observed loses to the other holder's write.
func (x *search) check(s *state) {
	made := uint8(0)
	for w := range writes {
		if s.written[w] != 0 {
			made |= 1 << w
		}
	}
	winner := s.wins(made)
	for w := range writes {
		if s.done&(1<<w) != 0 && w%holders != winner%holders {
			x.violation = fmt.Sprintf("write %d was observed, but loses to write %d: %+v", w, winner, *s)
		}
	}
}

func TestEveryStateInTheSmall(t *testing.T) {
	tier.Slow(t)
	x := search{rules: all, times: tier.Size[hlc.Time](5, 6)}
	x.run()
	if x.violation != "" {
		t.Fatal(x.violation)
	}
	t.Logf("%d states", len(x.seen))
	if len(x.seen) < 10_000 {
		t.Errorf("visited %d states, want at least 10,000", len(x.seen))
	}
}

func TestEachRuleIsNeeded(t *testing.T) {
	tier.Slow(t)
	for name, disable := range map[string]func(r *rules){
		"order":   func(r *rules) { r.order = false },
		"ends":    func(r *rules) { r.ends = false },
		"begins":  func(r *rules) { r.begins = false },
		"learns":  func(r *rules) { r.learns = false },
		"votes":   func(r *rules) { r.votes = false },
		"rewrite": func(r *rules) { r.rewrite = false },
	} {
		t.Run(name, func(t *testing.T) {
			x := search{rules: all, times: 6}
			disable(&x.rules)
			if x.run(); x.violation == "" {
				t.Errorf("no violation in %d states with the rule disabled", len(x.seen))
			}
		})
	}
}

// TestLent checks that a lease lasts until the latest time that a majority has granted.
func TestLent(t *testing.T) {
	for _, test := range []struct {
		until []hlc.Time
		lent  hlc.Time
	}{
		{nil, 0},
		{[]hlc.Time{3}, 3},
		{[]hlc.Time{9, 0}, 0},
		{[]hlc.Time{9, 0, 5}, 5},
		{[]hlc.Time{9, 8, 0, 0}, 0},
		{[]hlc.Time{9, 8, 0, 7, 0}, 7},
	} {
		if lent := mandate.Lent(test.until); lent != test.lent {
			t.Errorf("%v: %d, want %d", test.until, lent, test.lent)
		}
	}
}

// TestBegins checks that a lease begins once the earlier leases that a majority reports have ended.
func TestBegins(t *testing.T) {
	for _, test := range []struct {
		before []hlc.Time
		begins hlc.Time
	}{
		{[]hlc.Time{3}, 3},
		{[]hlc.Time{9, 3}, 9},
		{[]hlc.Time{9, 3, 5}, 5},
		{[]hlc.Time{mandate.Unknown, 3, 0}, 3},
		{[]hlc.Time{9, 3, 5, 7}, 7},
		{[]hlc.Time{mandate.Unknown, 3, 5, 7, mandate.Unknown}, 7},
	} {
		if begins := mandate.Begins(test.before); begins != test.begins {
			t.Errorf("%v: %d, want %d", test.before, begins, test.begins)
		}
	}
}
