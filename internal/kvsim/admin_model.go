package kvsim

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Admin requests are linearizable: some order of all requests explains all responses, and each request takes effect
// at one point between its invocation and its response. The response names that point, which is a log entry. A
// request with an unknown outcome either never took effect, or did so in a later entry that no response names.
// Changes that the cluster makes by itself (a removed node departs after its handover, a reshard ends, an incarnation
// joins) are part of the order too, but no response says when they happened.

// administrationBudget is the maximum number of search steps.
const administrationBudget = 3_000_000

// maxAdminNodes is the number of nodes that an adminState can hold.
const maxAdminNodes = 9

// adminNode is the state of one node, as implied by the responses so far.
type adminNode struct {
	present, seen, leaving bool
	copies                 bool // takes part in the running reshard
	shard                  int8 // its shard, 0 for none, or unknownShard
}

// unknownShard means that the node belongs to a shard, but no response since the last reshard has said which.
const unknownShard int8 = -1

// adminState is the state of the cluster as far as operators can know it.
type adminState struct {
	count           int   // number of shards
	copying         int32 // request that started the running reshard, from 1; zero if none
	nodes           [maxAdminNodes]adminNode
	pendingRemovals uint64 // bit set of removals that are decided but not known to be complete; see adminEvent.mark
}

// adminEventKind is the kind of an adminEvent.
type adminEventKind uint8

const (
	decision   adminEventKind = iota // a request is decided
	conclusion                       // the change that a request started completes
	joining                          // an incarnation becomes a member
	finalState                       // the state at the end of the run
)

// adminEvent is one event of the admin history. It corresponds to an input in Porcupine.
type adminEvent struct {
	kind   adminEventKind
	op     core.Op
	number int32 // request number, from 1
	server int
	shard  int8
	count  int
	mark   uint64     // unique bit for a removal whose response reports completion
	state  adminState // for finalState
}

// adminOutput is the known result of an event. It corresponds to an output in Porcupine.
type adminOutput struct {
	result  view.Result // for a decision
	maybe   bool        // the event may not have happened
	aborted bool        // the reshard was rolled back
	either  bool        // the reshard may or may not have been rolled back
}

// after returns the states that can follow s by event e with output f. The result is empty if the event is impossible
// in s.
func (s adminState) after(e *adminEvent, f *adminOutput) (next []adminState) {
	for _, from := range s.afterDepartures() {
		if f.maybe {
			next = add(next, from)
		}
		switch e.kind {
		case decision:
			next = from.decide(e, f, next)
		case conclusion:
			next = from.end(e, f, next)
		case joining:
			next = from.join(e, next)
		case finalState:
			if from.agrees(&e.state) {
				next = add(next, from)
			}
		}
	}
	return next
}

func add(list []adminState, s adminState) []adminState {
	if slices.Contains(list, s) {
		return list
	}
	return append(list, s)
}

// afterDepartures returns the states that s can reach without a request: any leaving node may have departed.
func (s adminState) afterDepartures() []adminState {
	list := []adminState{s}
	for i := range s.nodes {
		if !s.nodes[i].leaving {
			continue
		}
		for _, v := range list {
			v.nodes[i] = adminNode{}
			list = append(list, v)
		}
	}
	return list
}

// decide appends to next the states that follow when request e is decided with output f.
func (s adminState) decide(e *adminEvent, f *adminOutput, next []adminState) []adminState {
	n := &s.nodes[e.server]
	if f.result != view.Done {
		if s.declines(e, f.result) {
			if f.result == view.Already {
				n.shard = e.shard
			}
			next = add(next, s)
		}
		return next
	}
	switch e.op {
	case wire.OpInvite:
		if !n.present {
			*n = adminNode{present: true}
			next = add(next, s)
		}
	case wire.OpRemove:
		if !n.present {
			return next
		}
		took := n.copies
		s.pendingRemovals |= e.mark
		n.leaving = true
		next = add(next, s)
		*n = adminNode{}
		next = add(next, s)
		if took {
			s.copying = 0
			next = add(next, s)
		}
	case wire.OpAddMember:
		if n.present && !n.leaving && s.copying == 0 && n.shard == 0 && int(e.shard) <= s.count {
			n.shard, n.seen = e.shard, true
			next = add(next, s)
		}
	case wire.OpReshard:
		if s.copying != 0 {
			return next
		}
		s.copying = e.number
		for m := range each(s.nodes[:]) {
			m.copies = m.present && m.seen && !m.leaving
		}
		next = add(next, s)
	default: // a query, which changes nothing
	}
	return next
}

// declines reports whether request e can be declined with the given result in this state.
func (s *adminState) declines(e *adminEvent, result view.Result) bool {
	n := &s.nodes[e.server]
	switch result {
	case view.Exists:
		return n.present
	case view.NotFound:
		return !n.present && (e.op == wire.OpRemove || int(e.shard) <= s.count)
	case view.LastMember:
		return n.present && n.shard != 0
	case view.Busy:
		return s.copying != 0 && (e.op == wire.OpReshard || n.present)
	case view.NoShard:
		return int(e.shard) > s.count
	case view.NotSeen:
		return n.present && !n.seen
	case view.Down:
		return n.present && !n.leaving && n.shard == 0
	case view.Leaving:
		return n.leaving
	case view.Already:
		return n.present && (n.shard == e.shard || n.shard == unknownShard)
	case view.Elsewhere:
		return n.present && n.shard != 0 && n.shard != e.shard
	case view.TooFew:
		return s.copying == 0
	default:
		return false
	}
}

// end appends to next the states that follow when the change started by a request completes.
func (s adminState) end(e *adminEvent, f *adminOutput, next []adminState) []adminState {
	if e.op == wire.OpRemove {
		if s.pendingRemovals&e.mark != 0 && !s.nodes[e.server].leaving {
			s.pendingRemovals &^= e.mark
			next = add(next, s)
		}
		return next
	}
	if s.copying != e.number { // already aborted, along with one of its participants
		if f.aborted || f.either {
			next = add(next, s)
		}
		return next
	}
	s.copying = 0
	if f.aborted || f.either {
		given := s
		for i := range given.nodes {
			given.nodes[i].copies = false
		}
		next = add(next, given)
	}
	if f.aborted {
		return next
	}
	s.count = e.count
	for n := range each(s.nodes[:]) {
		n.shard = 0
		if n.copies {
			n.shard = unknownShard
		}
		n.copies = false
	}
	return add(next, s)
}

// join appends to next the states that follow when an incarnation joins or replaces a member.
func (s adminState) join(e *adminEvent, next []adminState) []adminState {
	n := &s.nodes[e.server]
	if n.copies { // a participant in the reshard was replaced
		given := s
		given.copying = 0
		next = add(next, given)
	}
	if !n.present {
		*n = adminNode{present: true}
	}
	n.seen = true
	return add(next, s)
}

// agrees reports whether s is consistent with the observed final state.
func (s *adminState) agrees(found *adminState) bool {
	for i := range s.nodes {
		n, is := &s.nodes[i], &found.nodes[i]
		if n.present != is.present || n.leaving || n.shard != is.shard && (n.shard != unknownShard || is.shard == 0) {
			return false
		}
	}
	return s.count == found.count && s.copying == 0
}
