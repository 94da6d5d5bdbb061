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

// adminSearchBudget is the maximum number of steps in the search for a linearization of the admin requests.
const adminSearchBudget = 3_000_000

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
	eventRequestDecided  adminEventKind = iota // a request is decided
	eventChangeCompleted                       // the change that a request started completes
	eventNodeJoined                            // an incarnation becomes a member
	eventFinalState                            // the state at the end of the run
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
	state  adminState // for eventFinalState
}

// adminOutput is the known result of an event. It corresponds to an output in Porcupine.
type adminOutput struct {
	result  view.Result // result of an eventRequestDecided
	maybe   bool        // the event may not have happened
	aborted bool        // the reshard was rolled back
	either  bool        // the reshard may or may not have been rolled back
}

// successors returns the states that can follow s when event e happens with output f. The result is empty if the event
// is impossible in s.
func (s adminState) successors(e *adminEvent, output *adminOutput) (next []adminState) {
	for _, from := range s.afterDepartures() {
		if output.maybe {
			next = appendUniqueState(next, from)
		}
		switch e.kind {
		case eventRequestDecided:
			next = from.applyDecision(e, output, next)
		case eventChangeCompleted:
			next = from.applyCompletion(e, output, next)
		case eventNodeJoined:
			next = from.applyJoin(e, next)
		case eventFinalState:
			if from.matchesFinalState(&e.state) {
				next = appendUniqueState(next, from)
			}
		}
	}
	return next
}

func appendUniqueState(list []adminState, s adminState) []adminState {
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

// applyDecision appends to next the states that follow when request e is decided with output f.
func (s adminState) applyDecision(e *adminEvent, output *adminOutput, next []adminState) []adminState {
	n := &s.nodes[e.server]
	if output.result != view.Done {
		if s.canDecline(e, output.result) {
			if output.result == view.Already {
				n.shard = e.shard
			}
			next = appendUniqueState(next, s)
		}
		return next
	}
	switch e.op {
	case wire.OpInvite:
		if !n.present {
			*n = adminNode{present: true}
			next = appendUniqueState(next, s)
		}
	case wire.OpRemove:
		if !n.present {
			return next
		}
		took := n.copies
		s.pendingRemovals |= e.mark
		n.leaving = true
		next = appendUniqueState(next, s)
		*n = adminNode{}
		next = appendUniqueState(next, s)
		if took {
			s.copying = 0
			next = appendUniqueState(next, s)
		}
	case wire.OpAddMember:
		if n.present && !n.leaving && s.copying == 0 && n.shard == 0 && int(e.shard) <= s.count {
			n.shard, n.seen = e.shard, true
			next = appendUniqueState(next, s)
		}
	case wire.OpReshard:
		if s.copying != 0 {
			return next
		}
		s.copying = e.number
		for m := range pointersTo(s.nodes[:]) {
			m.copies = m.present && m.seen && !m.leaving
		}
		next = appendUniqueState(next, s)
	default: // a query, which changes nothing
	}
	return next
}

// canDecline reports whether request e can be declined with the given result in this state.
func (s *adminState) canDecline(e *adminEvent, result view.Result) bool {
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

// applyCompletion appends to next the states that follow when the change started by a request completes.
func (s adminState) applyCompletion(e *adminEvent, output *adminOutput, next []adminState) []adminState {
	if e.op == wire.OpRemove {
		if s.pendingRemovals&e.mark != 0 && !s.nodes[e.server].leaving {
			s.pendingRemovals &^= e.mark
			next = appendUniqueState(next, s)
		}
		return next
	}
	if s.copying != e.number { // already aborted, along with one of its participants
		if output.aborted || output.either {
			next = appendUniqueState(next, s)
		}
		return next
	}
	s.copying = 0
	if output.aborted || output.either {
		given := s
		for i := range given.nodes {
			given.nodes[i].copies = false
		}
		next = appendUniqueState(next, given)
	}
	if output.aborted {
		return next
	}
	s.count = e.count
	for n := range pointersTo(s.nodes[:]) {
		n.shard = 0
		if n.copies {
			n.shard = unknownShard
		}
		n.copies = false
	}
	return appendUniqueState(next, s)
}

// applyJoin appends to next the states that follow when an incarnation joins or replaces a member.
func (s adminState) applyJoin(e *adminEvent, next []adminState) []adminState {
	n := &s.nodes[e.server]
	if n.copies { // a participant in the reshard was replaced
		given := s
		given.copying = 0
		next = appendUniqueState(next, given)
	}
	if !n.present {
		*n = adminNode{present: true}
	}
	n.seen = true
	return appendUniqueState(next, s)
}

// matchesFinalState reports whether s is consistent with the observed final state.
func (s *adminState) matchesFinalState(found *adminState) bool {
	for i := range s.nodes {
		n, is := &s.nodes[i], &found.nodes[i]
		if n.present != is.present || n.leaving || n.shard != is.shard && (n.shard != unknownShard || is.shard == 0) {
			return false
		}
	}
	return s.count == found.count && s.copying == 0
}
