package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// What nodes owe each other, and their clients, when one of them hands a request to another one.

// link leads from one life to another one.
type link struct{ from, to view.LifeID }

// handsOn notes the number of a forward that a server has received. It tells whether the same one cannot have come before.
func (r *run) handsOn(m *wire.Message) bool {
	f, ok := m.Body.(*wire.Forward)
	if !ok || !f.Op.Writes() {
		return ok
	}
	way := link{m.From, m.To}
	if f.Counter <= r.handed[way] {
		return false
	}
	r.handed[way] = f.Counter
	return true
}

// forwardsAreAnswered: who gets a request from another node answers it, or says that it waits, in the step that takes it. Only a write
// with a condition waits for others first.
func forwardsAreAnswered(r *run, o *observation) error {
	s := o.server
	if r.received == nil || !r.first || s.former == nil || r.received.To != r.receiver || r.received.Cluster != s.former.Cluster ||
		s.former.MemberOf(r.received.From) < 0 {
		return nil
	}
	f := r.received.Body.(*wire.Forward)
	question, _ := wire.ReadListing(f.Value)
	if f.If.Asked || f.Op == wire.OpList && question.Since != nil && question.Since.Wait ||
		r.answers(func(body wire.Body) bool { reply, ok := body.(*wire.Reply); return ok && reply.Counter == f.Counter }) {
		return nil
	}
	return fmt.Errorf("%s does not answer forward %d, %s, nor says that it waits", r.names[s.index], f.Counter, f.Op)
}

// answersArePassedOn: what another node says of a request ends it, if it is what the client wants to know. A page whose shards have moved
// is begun anew at once.
func answersArePassedOn(r *run, o *observation) error {
	s := o.server
	if r.received == nil || r.received.To != r.receiver || s.adopted == nil || s.adopted != s.former {
		return nil
	}
	reply, ok := r.received.Body.(*wire.Reply)
	if !ok {
		return nil
	}
	way, ok := r.forwards[forward{r.received.To, reply.Counter}]
	if !ok || way.sent < max(s.changed, s.waits.backAt(&s.settings)) { // it has been looked at anew since
		return nil
	}
	ends := reply.Status.Tells()
	if way.op == wire.OpList {
		ends = ends && len(reply.Value) > 0 || reply.Status == wire.StatusMoved && r.received.Epoch > s.adopted.Epoch
	}
	if !ends || !s.waitsFor(core.RequestID(way.request)) ||
		slices.ContainsFunc(r.output.Replies, func(response core.Response) bool { return response.ID == core.RequestID(way.request) }) {
		return nil
	}
	return fmt.Errorf("%s gets the answer \"%s\" to a %s, and lets its client wait", r.names[s.index], reply.Status, way.op)
}

// waitsFor tells whether a request waits for nothing but its answer.
func (s *server) waitsFor(id core.RequestID) bool {
	if id >= firstPart {
		return slices.ContainsFunc(s.listings, func(l *listing) bool { return slices.Contains(l.asked, id) || slices.Contains(l.waits, id) })
	}
	number := int(id) - 1
	if number < 0 || number >= len(s.run.plan) {
		return false
	}
	open := slices.ContainsFunc(s.waits.open, func(request wait) bool { return int(request.number) == number })
	return open && s.run.fates[number].replies == 0 && s.run.plan[number].Copies == core.CopiesOne
}

// ownersAskForWhatIsThere: an owner that hands a request on takes what the other one has, or both could wait for each other.
func ownersAskForWhatIsThere(r *run, o *observation) error {
	s := o.server
	if s.adopted == nil || s.adopted != s.former || s.machine.Full(s.adopted.MemberOf(s.life)) {
		return nil // or it may have become an owner after it had asked
	}
	for i := range r.output.Sends {
		if f, ok := r.output.Sends[i].Message.Body.(*wire.Forward); ok && !f.Final && f.Op.OnKey() && s.owns(shard.SlotOf(f.Key)) {
			if _, again := r.forwards[forward{s.life, f.Counter}]; again {
				continue // it was no owner the first time
			}
			return fmt.Errorf("%s owns %s, and has %s answer a %s", r.names[s.index], f.Key, r.output.Sends[i].To, f.Op)
		}
	}
	return nil
}

// owns tells whether a server is in charge of a slot, and serves it.
func (s *server) owns(slot shard.Slot) bool {
	return slices.ContainsFunc(s.adopted.AssignmentsOf(s.life), func(a *view.Assignment) bool { return a.Stage == view.Serving && a.Slots.Has(slot) })
}

// writesToOthers: a message among members is for another one that is there.
func writesToOthers(r *run, o *observation) error {
	for i := range r.output.Sends {
		m := r.output.Sends[i].Message
		if _, ok := m.Body.(*wire.Hello); !ok && (m.To == 0 || m.To == m.From) {
			return fmt.Errorf("%s sends a message to %s, and nobody else is there", r.names[o.server.index], r.output.Sends[i].To)
		}
	}
	return nil
}

// shardIsDown: nobody says that all owners of a key are down who takes one of them for up.
func shardIsDown(r *run, o *observation) error {
	c := o.server.adopted
	if o.response.Status != wire.StatusShardDown || r.turned || c == nil || c != o.server.former || !r.plan[o.number].Op.OnKey() {
		return nil // or it may have gone by the configuration of before
	}
	if r.received != nil {
		if reply, ok := r.received.Body.(*wire.Reply); ok && reply.Status == wire.StatusShardDown {
			return nil // another one says so
		}
	}
	for _, member := range c.Shard(c.Layout.Owner(shard.SlotOf(r.plan[o.number].Key))).Serving {
		if o.server.machine.Up(member) && (r.received == nil || r.received.From != c.Members[member].Life) { // else it is heard of at last
			return fmt.Errorf("%s answers %s with \"%s\", and takes %s for up, which owns the key", r.names[o.server.index], r.plan[o.number].name(),
				o.response.Status, c.Members[member].Address)
		}
	}
	return nil
}

// met is what a server had of a key before the step in which it was asked to write it.
type met struct {
	key           string
	there, passes bool // passes: it may have expired by now
}

// looksBefore notes what a server has of a key that it is about to write.
func (s *server) looksBefore(input *core.Input) {
	s.met = met{}
	switch {
	case input.Kind == core.InputRequest && input.Request.Op.Writes():
		s.met.key = input.Request.Key
	case input.Kind == core.InputMessage:
		if f, ok := input.Message.Body.(*wire.Forward); ok && f.Op.Writes() {
			s.met.key = f.Key
		}
	}
	if v := s.machine.Lookup(s.met.key); v != nil {
		s.met.there, s.met.passes = !v.Deleted, v.TTL != 0
	}
}

// tellsWhatItReplaced: the answer to a write says whether the key had a value.
func tellsWhatItReplaced(r *run, o *observation) error {
	s := o.server
	if o.accepted.Anew != nil || s.met.key != o.minted.key || s.met.passes || len(r.output.Accepted) > 1 {
		return nil
	}
	status := r.told(o.accepted)
	if status == wire.StatusCreated && s.met.there || status == wire.StatusReplaced && !s.met.there {
		return fmt.Errorf("%s writes %s, and says \"%s\", which is not so", r.names[s.index], o.minted.key, status)
	}
	return nil
}

// told is what a step answers about a write that it has made; zero: nothing yet.
func (r *run) told(a *core.Accepted) wire.Status {
	for i := range r.output.Replies {
		if r.output.Replies[i].Dot == a.Dot {
			return r.output.Replies[i].Status
		}
	}
	for i := range r.output.Sends {
		if reply, ok := r.output.Sends[i].Message.Body.(*wire.Reply); ok && reply.Dot == a.Dot {
			return reply.Status
		}
	}
	return 0
}

// isConfirmed: what has retired has reached all owners, so that nobody says of a write that too few of them are known to have it.
func isConfirmed(r *run, o *observation) error {
	c, of := o.server.adopted, r.shadow.replica(o.response.Dot.Replica)
	if o.response.Status != wire.StatusUnconfirmed || c == nil || of == nil || c.HasEnded(of.life) {
		return nil
	}
	if id := o.response.Dot.Replica; id >= c.NextReplica || c.Assignment(id) != nil {
		return nil // it writes still, or this node has not heard of it yet
	}
	return fmt.Errorf("%s says of %s that too few replicas have it, and all have: %s", r.names[o.server.index], r.plan[o.number].name(), o.response.Reason)
}
