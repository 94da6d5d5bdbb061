package consensus

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// This file model-checks a small Raft: a few incarnations, few terms and short logs, with every interleaving of
// events. A message and its response are one atomic event, and a node that does not respond is modeled as never
// contacted. Quorums with dead voters use the production function split. The test visits every state, and finds no
// two contradictory decisions. With any one of the rules disabled, it finds some.

const (
	smallLives = 3
	smallLog   = 5
)

// An entry packs its term and its kind.
const (
	entryFirst  = 0 // the first entry of its term
	entryPlain  = 1
	entryAdd    = 2              // + incarnation: add it as a voter
	entryRemove = 2 + smallLives // + incarnation: remove it
	termShift   = 4
)

type (
	set   uint8 // bit set of incarnations
	entry uint8
)

func (e entry) term() uint8 { return uint8(e >> termShift) }

// change applies the entry to the voters.
func (e entry) change(voters set) set {
	switch kind := int(e & (1<<termShift - 1)); {
	case kind >= entryRemove:
		return voters &^ (1 << (kind - entryRemove))
	case kind >= entryAdd:
		return voters | 1<<(kind-entryAdd)
	}
	return voters
}

// modelNode is one incarnation.
type modelNode struct {
	dead, leads           bool
	term, applied, length uint8
	log                   [smallLog]entry
	match                 [smallLives]uint8 // as leader: the index that each peer has acknowledged, including dead peers
}

// modelState holds all incarnations and the decided entries.
type modelState struct {
	lives   [smallLives]modelNode
	length  uint8
	decided [smallLog]entry
}

// rules selects which rules of the package comment apply.
type rules struct {
	pending bool // the voters after a change in the log must agree too
	settled bool // the surviving half acts only once an entry has followed the last change
	steady  bool // a leader appends nothing after an uncommitted change
	half    bool // at most half of the voters may be marked as dead
}

var allRules = rules{true, true, true, true}

// explorer visits all reachable states.
type explorer struct {
	rules
	founders set
	terms    uint8
	deaths   int
	seen     map[modelState]struct{}
	before   map[modelState]modelState // predecessor of each state; nil if no trace is needed
	todo     []modelState
	current  modelState
	wrong    string
	rests    map[[3]set]set // cached results of split
}

// voters returns the voters in l's log as of index, and whether the last change to them is settled.
func (x *explorer) voters(l *modelNode, index uint8) (voters set, settled bool) {
	voters, settled = x.founders, true
	for i := range index {
		next := l.log[i].change(voters)
		switch {
		case next != voters:
			settled = false
		case i > 0 && l.log[i].term() == l.log[i-1].term():
			settled = true
		}
		voters = next
	}
	return voters, settled
}

// rest returns the incarnations that must be unanimous if some are marked as dead, or 0 if no decision is possible.
func (x *explorer) rest(voters, next, marked set) set {
	key := [3]set{voters, next, marked}
	if rest, known := x.rests[key]; known {
		return rest
	}
	lives := func(s set) (ids []ID) {
		for i := range smallLives {
			if s&(1<<i) != 0 {
				ids = append(ids, ID(i))
			}
		}
		return ids
	}
	isMarked := func(id ID) bool { return marked&(1<<id) != 0 }
	if !x.pending {
		next = voters
	}
	_, others := splitVotersIfHalfDead(lives(voters), lives(next), isMarked)
	switch {
	case x.half:
	case marked&voters != 0:
		others = lives(voters &^ marked)
	default:
		others = nil
	}
	rest := set(0)
	for _, id := range others {
		rest |= 1 << id
	}
	x.rests[key] = rest
	return rest
}

// decides reports whether l treats agree as a quorum, for some subset of the dead that it may have marked.
func (x *explorer) decides(l *modelNode, agree set) bool {
	voters, settled := x.voters(l, l.applied)
	if 2*bits.OnesCount8(uint8(voters&agree)) > bits.OnesCount8(uint8(voters)) {
		return true
	}
	if !settled && x.settled {
		return false
	}
	next, _ := x.voters(l, l.length)
	dead := set(0)
	for i := range x.current.lives {
		if x.current.lives[i].dead {
			dead |= 1 << i
		}
	}
	for marked := dead; marked != 0; marked = (marked - 1) & dead {
		if rest := x.rest(voters, next, marked); rest != 0 && rest&^agree == 0 {
			return true
		}
	}
	return false
}

// reach records a state, and queues it if it is new.
func (x *explorer) reach(s modelState) {
	if _, known := x.seen[s]; known {
		return
	}
	x.seen[s] = struct{}{}
	if x.before != nil {
		x.before[s] = x.current
	}
	x.todo = append(x.todo, s)
}

// run explores all states, stopping at the first contradiction.
func (x *explorer) run() {
	x.seen, x.rests, x.todo, x.wrong = make(map[modelState]struct{}), make(map[[3]set]set), nil, ""
	x.reach(modelState{})
	for len(x.todo) > 0 && x.wrong == "" {
		x.current = x.todo[0]
		x.todo = x.todo[1:]
		dead := 0
		for i := range x.current.lives {
			if x.current.lives[i].dead {
				dead++
			}
		}
		for i := range x.current.lives {
			if x.current.lives[i].dead {
				continue
			}
			x.elect(i)
			if x.current.lives[i].leads {
				x.append(i)
				x.commit(i)
				for j := range x.current.lives {
					x.send(i, j)
				}
			}
			if dead < x.deaths {
				s := x.current
				s.lives[i] = modelNode{dead: true}
				x.reach(s)
			}
		}
	}
}

// elect makes an incarnation campaign, with every subset of the nodes that may vote for it.
func (x *explorer) elect(i int) {
	candidate := &x.current.lives[i]
	if voters, _ := x.voters(candidate, candidate.applied); voters&(1<<i) == 0 || candidate.term == x.terms || candidate.leads {
		return
	}
	term, may := candidate.term+1, set(0)
	for j := range x.current.lives {
		if l := &x.current.lives[j]; j != i && !l.dead && l.term < term && !newer(l, candidate) {
			may |= 1 << j
		}
	}
	for votes := may; ; votes = (votes - 1) & may {
		s := x.current
		for j := range s.lives {
			if l := &s.lives[j]; j == i || votes&(1<<j) != 0 {
				l.term, l.leads, l.match = term, false, [smallLives]uint8{}
			}
		}
		if l := &s.lives[i]; l.length < smallLog && x.decides(candidate, votes|1<<i) {
			for j := range s.lives {
				if other := &s.lives[j]; j != i && other.leads && other.term == term {
					x.wrong = fmt.Sprintf("term %d has two leaders", term)
				}
			}
			l.leads = true
			l.log[l.length] = entry(term<<termShift | entryFirst)
			l.length++
		}
		x.reach(s)
		if votes == 0 {
			return
		}
	}
}

// newer reports whether l has a newer log than candidate.
func newer(l, candidate *modelNode) bool {
	last := func(l *modelNode) uint8 {
		if l.length == 0 {
			return 0
		}
		return l.log[l.length-1].term()
	}
	return last(l) > last(candidate) || last(l) == last(candidate) && l.length > candidate.length
}

// append makes a leader append a normal entry, or a change of voters if none is pending.
func (x *explorer) append(i int) {
	leader := &x.current.lives[i]
	if leader.length == smallLog {
		return
	}
	now, _ := x.voters(leader, leader.applied)
	next, _ := x.voters(leader, leader.length)
	if now != next && x.steady {
		return
	}
	kinds := []int{entryPlain}
	for j := range smallLives {
		switch {
		case now != next || j == i: // one change at a time
		case next&(1<<j) != 0:
			kinds = append(kinds, entryRemove+j)
		case !x.current.lives[j].dead:
			kinds = append(kinds, entryAdd+j)
		}
	}
	for _, kind := range kinds {
		s := x.current
		l := &s.lives[i]
		l.log[l.length] = entry(leader.term<<termShift | uint8(kind))
		l.length++
		x.reach(s)
	}
}

// commit makes a leader commit the entries that a quorum has acknowledged.
func (x *explorer) commit(i int) {
	leader := &x.current.lives[i]
	for index := leader.applied + 1; index <= leader.length; index++ {
		if leader.log[index-1].term() != leader.term {
			continue
		}
		agree := set(1 << i)
		for j, match := range leader.match {
			if match >= index {
				agree |= 1 << j
			}
		}
		if !x.decides(leader, agree) {
			continue
		}
		s := x.current
		s.lives[i].applied = index
		for k := range index {
			if k < s.length && s.decided[k] != leader.log[k] {
				x.wrong = fmt.Sprintf("entry %d was decided twice", k+1)
			}
			s.decided[k] = leader.log[k]
		}
		s.length = max(s.length, index)
		if voters, _ := x.voters(leader, index); voters&(1<<i) == 0 {
			s.lives[i].leads = false // a leader that has removed itself steps down
		}
		x.reach(s)
	}
}

// send makes a leader send its commit index and the next entry that another node lacks.
func (x *explorer) send(from, to int) {
	leader, l := &x.current.lives[from], &x.current.lives[to]
	if from == to || l.dead || l.term > leader.term {
		return
	}
	s := x.current
	follower := &s.lives[to]
	if follower.term < leader.term {
		follower.leads, follower.match = false, [smallLives]uint8{}
	}
	follower.term = leader.term
	same := uint8(0)
	for same < min(l.length, leader.length) && l.log[same] == leader.log[same] {
		same++
	}
	if same < leader.length {
		if follower.applied > same {
			x.wrong = fmt.Sprintf("life %d is to forget entry %d, which was decided", to+1, same+1)
		}
		follower.log, follower.length = [smallLog]entry{}, same+1
		copy(follower.log[:same+1], leader.log[:same+1])
		same++
	}
	s.lives[from].match[to] = same
	follower.applied = max(follower.applied, min(leader.applied, same))
	x.reach(s)
}

// trace describes the path to the current state, with one state per line.
func (x *explorer) trace() string {
	var lines []string
	for s := x.current; s != (modelState{}); s = x.before[s] {
		var lives []string
		for i := range s.lives {
			lives = append(lives, fmt.Sprintf("%d %s", i+1, s.lives[i]))
		}
		lines = append(lines, strings.Join(lives, "; "))
	}
	slices.Reverse(lines)
	return strings.Join(lines, "\n")
}

// String shows each entry's term, and the incarnation that it adds or removes.
func (l modelNode) String() string {
	if l.dead {
		return "is dead"
	}
	var b strings.Builder
	if l.leads {
		fmt.Fprintf(&b, "leads term %d, ", l.term)
	}
	if b.WriteString("has"); l.length == 0 {
		b.WriteString(" nothing")
	}
	for _, e := range l.log[:l.length] {
		fmt.Fprintf(&b, " %d", e.term())
		switch kind := int(e & (1<<termShift - 1)); {
		case kind >= entryRemove:
			fmt.Fprintf(&b, "-%d", kind-entryRemove+1)
		case kind >= entryAdd:
			fmt.Fprintf(&b, "+%d", kind-entryAdd+1)
		}
	}
	fmt.Fprintf(&b, ", %d decided", l.applied)
	return b.String()
}

// TestSmallLogs explores all states of small logs while incarnations end.
func TestSmallLogs(t *testing.T) {
	tier.Slow(t)
	explorers := []explorer{{founders: 0b001, terms: 2}, {founders: 0b011, terms: 2}}
	if tier.IsFull() { // takes a minute
		explorers = append(explorers, explorer{founders: 0b111, terms: 3})
	}
	for _, x := range explorers {
		x.rules, x.deaths = allRules, 2
		x.run()
		t.Logf("founders %03b, %d terms: %d situations", x.founders, x.terms, len(x.seen))
		if x.wrong != "" {
			x.before = make(map[modelState]modelState)
			x.run()
			t.Errorf("%s\n%s", x.wrong, x.trace())
		}
	}
}

// TestSmallLogsNeedTheRules disables each rule in turn, and expects a contradiction.
func TestSmallLogsNeedTheRules(t *testing.T) {
	tier.Slow(t)
	for name, leave := range map[string]func(*rules){
		"pending": func(r *rules) { r.pending = false }, "settled": func(r *rules) { r.settled = false },
		"steady": func(r *rules) { r.steady = false }, "half": func(r *rules) { r.half = false },
	} {
		found := false
		for _, founders := range []set{0b001, 0b011} {
			x := explorer{rules: allRules, founders: founders, terms: 2, deaths: 2, before: make(map[modelState]modelState)}
			leave(&x.rules)
			x.run()
			if x.wrong != "" {
				found = true
				t.Logf("without %s, founders %03b: %s\n%s", name, founders, x.wrong, x.trace())
			}
		}
		if !found {
			t.Errorf("%s: nothing goes wrong without this rule", name)
		}
	}
}
