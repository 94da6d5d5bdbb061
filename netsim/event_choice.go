package netsim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// ChoiceKind is the kind of a pending event (a Choice), such as a message delivery or a timer.
type ChoiceKind uint8

// The kinds of pending events that a caller can choose to run next.
const (
	Starts   ChoiceKind = iota + 1 // a process starts
	Delivers                       // a message is delivered, or lost if the node is down
	Wakes                          // the timer of a node is due
	Syncs                          // a node's disk completes a sync
	Recovers                       // a fault ends
	Stops                          // a process receives a shutdown request
)

// Choice is an event that can run next when the caller, rather than the seed, decides the order of events.
type Choice struct {
	Kind ChoiceKind
	// Nodes holds the affected nodes: exactly one, except for the end of a fault. Two simultaneous events that affect
	// different nodes have the same result in either order.
	Nodes NodeSet
	// From is the sender of a message.
	From NodeID
	// The meaning of Index depends on Kind. It is a message's sequence number on its link, the log position that a sync
	// makes durable, or the index of the fault that ends.
	Index uint64
	// Due is the time at which World.Step would run the event. It is in the past if the caller has run later events
	// first.
	Due Time
	// Sequence is the event's sequence number in the queue. It is unique among the pending events, and breaks ties
	// between those with the same Due time.
	Sequence uint64

	slot int32
}

// Choices finds the events that can run next and appends them to the slice into, in the order in which Step would run
// them. They are the oldest message of each link (all messages with Network.Reorder), each pending sync, process start
// and end of a fault, and each timer that is due before Config.ChaosEnd. The beginning of a scheduled fault is not
// included; use InjectFault to inject a fault. If the result is empty, only Step can advance the simulation.
func (w *World[M]) Choices(into []Choice) []Choice {
	if len(w.nodes) > MaxNodes {
		panic("netsim: the order of events cannot be chosen in a world with more than MaxNodes nodes")
	}
	first := len(into)
	into = w.appendChoices(into)
	if w.over {
		return into[:first]
	}
	if w.config.Network.Reorder {
		return into
	}
	kept := into[:first]
	for _, c := range into[first:] {
		behind := c.Kind == Delivers && slices.ContainsFunc(kept[first:], func(other Choice) bool {
			return other.Kind == Delivers && other.From == c.From && other.Nodes == c.Nodes
		})
		if !behind {
			kept = append(kept, c)
		}
	}
	return kept
}

// appendChoices appends a Choice for each queued event that a caller may run out of order. Unlike Choices, it includes
// messages that are behind others on their link.
func (w *World[M]) appendChoices(into []Choice) []Choice {
	first := len(into)
	for _, e := range w.queue.all() {
		if c, ok := w.choiceForEntry(e); ok {
			into = append(into, c)
		}
	}
	slices.SortFunc(into[first:], func(a, b Choice) int {
		return cmp.Or(cmp.Compare(a.Due, b.Due), cmp.Compare(a.Sequence, b.Sequence))
	})
	return into
}

// choiceForEntry converts a queue entry to a Choice. It returns false if the entry is stale or cannot be chosen.
func (w *World[M]) choiceForEntry(e queueEntry) (Choice, bool) {
	event := &w.events[e.slot]
	c := Choice{From: NoNode, Index: event.index, Due: e.at, Sequence: e.sequence, slot: e.slot}
	if event.kind == eventEnd {
		c.Kind, c.Nodes = Recovers, w.faults[event.index].Nodes
		if w.faults[event.index].Kind.info().target != onNodes {
			c.Nodes = FirstNodes(len(w.nodes))
		}
		return c, true
	}
	if event.kind == eventBegin || event.kind == eventHeal {
		return c, false
	}
	p := &w.nodes[event.node]
	c.Nodes = Nodes(event.node)
	switch event.kind {
	case eventStart:
		c.Kind = Starts
		return c, !p.up && p.down == 0 && w.now >= p.startAt
	case eventDeliver:
		c.Kind, c.From = Delivers, event.from
		return c, true
	case eventStop:
		c.Kind = Stops
		return c, p.isUpSinceBoot(event.boot) && !p.stopRequested
	case eventWake:
		c.Kind, c.Due, c.Index = Wakes, max(e.at, p.wakeAt), 0
		return c, event.index == p.wakeNumber && p.wakeAt != 0 && c.Due < w.chaosEnd
	default:
		c.Kind = Syncs
		return c, p.isUpSinceBoot(event.boot)
	}
}

// RunChoice runs the event c instead of the one that Step would run. c must come from the latest call of Choices. Like
// Step, RunChoice returns false when the run is over. Messages and syncs complete immediately; only a timer advances
// the time, to its deadline. Skipped events stay queued, and run late if their time has passed.
func (w *World[M]) RunChoice(c Choice) bool {
	at := slices.IndexFunc(w.queue.all(), func(e queueEntry) bool { return e.slot == c.slot && e.sequence == c.Sequence })
	if at < 0 || w.over {
		panic("netsim: RunChoice was called with an event that is no longer pending; call Choices again after each RunChoice")
	}
	w.queue.remove(at)
	if c.Kind == Wakes && c.Due > w.now {
		w.now, w.spin = c.Due, 0
	}
	w.runEvent(c.slot)
	return !w.over
}

// DescribeChoice returns a description of c.
func (w *World[M]) DescribeChoice(c Choice) string { return w.describeEventSafely(c.slot) }

// InjectFault injects the fault f now, ignoring f.At. The fault ends at Config.ChaosEnd at the latest. InjectFault
// returns an error if f is invalid or has a trigger, or if Config.ChaosEnd has passed.
func (w *World[M]) InjectFault(f Fault) error {
	f.At = 0
	if err := f.validate(len(w.nodes)); err != nil {
		return fmt.Errorf("netsim: InjectFault: %w", err)
	}
	if f.hasTrigger() || w.over || w.now >= w.chaosEnd {
		return errors.New("netsim: InjectFault requires a fault without a trigger, and a run that has not ended or reached Config.ChaosEnd")
	}
	f.At = w.now
	index := len(w.faults)
	w.config.Schedule = append(slices.Clip(w.config.Schedule), f)
	w.faults = append(w.faults, runningFault{Fault: f, triggerNode: NoNode})
	w.setCause(0) // injected faults have no cause in the run
	w.queueFaultEnd(int32(index), w.queue.push)
	w.beginFault(int32(index))
	w.count++
	w.flushDigestBuffer()
	return nil
}
