package netsim

import (
	"fmt"
	"strconv"
)

// ObservationKind says what was observed.
type ObservationKind uint8

// The kinds of observations.
const (
	Started    ObservationKind = iota + 1 // a process has started
	Sent                                  // a message has left its sender
	Arrived                               // a node handles a message
	Lost                                  // a message will not reach its node
	Woke                                  // the timer of a node was due
	Synced                                // a process hears that its records are durable
	Probed                                // a node reports a rare situation
	Crashed                               // a process has died, or has ended in order: Text says how
	FaultBegan                            // a fault begins
	FaultEnded                            // a fault ends
	Told                                  // a node says what it does
	Became                                // what a node says of itself has changed: its method String, if it has one
)

// String is the kind in a word or two.
func (k ObservationKind) String() string {
	words := [...]string{"nothing", "started", "sent", "arrived", "lost", "woke", "synced", "probed",
		"crashed", "fault began", "fault ended", "told", "became"}
	if int(k) < len(words) {
		return words[k]
	}
	return "unknown"
}

// Observation is one thing that happened in a run, for programs what a line of
// Config.Trace is for people.
type Observation struct {
	Kind ObservationKind
	// Number counts the observations of a run from 1.
	Number uint64
	// Cause is the Number of what led to it, zero if nothing did. An arrival or a
	// loss comes from the sending; a sending, a probe and a timer from what the node
	// handled when it asked for them, also if the message had to wait for its disk; a
	// crash from its fault, and the start after it from the end of that.
	Cause uint64
	// At is when it happened. Sent is when the message left its sender.
	At, Sent Time
	// Node is whom it happened to: of a message that was sent its sender, of one that
	// arrived or was lost its receiver. NoNode for a fault.
	Node NodeID
	// Peer is the other end of the message, else NoNode.
	Peer NodeID
	// Nodes are those that a fault is about.
	Nodes NodeSet
	// Fault is the index in World.Faults of the fault that begins or ends, or that
	// took the message or the process; NoFault if none did.
	Fault int
	// Why is the reason of a loss in a few words.
	Why string

	text func() string
}

// NoFault is what Observation.Fault says where no fault is to blame.
const NoFault = -1

// Text is what was observed in words: the message as Config.Describe has it, the
// name of the situation, the fault as a line of a schedule. It is made here, for
// it may be costly, and only while Config.Observe runs: later the message is the
// node's, to change as it likes.
func (o Observation) Text() string {
	if o.text == nil {
		return ""
	}
	return o.text()
}

// observer numbers what happens and remembers what led to what. A world has one
// only if somebody observes it, and keeps it beside its tables, so that nobody
// else pays for it.
type observer struct {
	emit func(Observation)
	last uint64
	// current is what is being handled: the cause of all that comes of it.
	current uint64
	// message is the sending of the message at hand.
	message origin
	// origins are those of the slots of World.events, timers the causes of the
	// timers by node, begun the beginnings of the faults.
	origins []origin
	timers  []uint64
	begun   []uint64
	// states are what the nodes last said of themselves.
	states []string
}

// origin is the Number of what made an event, and when.
type origin struct {
	cause uint64
	at    Time
}

// slotCreated remembers the origin of a new slot, if there is an observer.
func (o *observer) slotCreated(slot int32, kind eventKind, now Time) {
	if o != nil {
		o.remember(slot, kind, now)
	}
}

// remember is not part of made, which every event passes: it would make all runs a
// tenth slower.
//
//go:noinline
func (o *observer) remember(slot int32, kind eventKind, now Time) {
	for int(slot) >= len(o.origins) {
		o.origins = append(o.origins, origin{})
	}
	o.origins[slot] = origin{o.current, now}
	if kind == eventDeliver {
		o.origins[slot] = o.message
	}
}

// resume goes on where the origin of a slot left off: what is no observation by
// itself hands its cause on.
func (o *observer) resume(slot int32) {
	if o != nil {
		o.message = o.origins[slot]
		o.current = o.message.cause
	}
}

// cause is what is being handled, zero if nobody observes.
func (w *World[M]) cause() uint64 {
	if w.observer == nil {
		return 0
	}
	return w.observer.current
}

// setCause makes something that was put off count as done by what asked for it.
func (w *World[M]) setCause(cause uint64) {
	if w.observer != nil {
		w.observer.current = cause
	}
}

// observe numbers an observation and tells it. Its cause is what is being
// handled, unless it names one.
func (w *World[M]) observe(o Observation) (number uint64) {
	w.observer.last++
	o.Number, o.At = w.observer.last, w.now
	if o.Cause == 0 {
		o.Cause = w.observer.current
	}
	w.observer.emit(o)
	return o.Number
}

// observeEvent tells of what a node is about to handle; what the node does then
// comes of it.
func (w *World[M]) observeEvent(slot int32) {
	e := &w.events[slot]
	o := Observation{Node: e.node, Peer: NoNode, Fault: NoFault}
	switch e.kind {
	case eventStart:
		boot := w.nodes[e.node].boot - 1
		o.Kind, o.text = Started, func() string { return "boot " + strconv.FormatUint(boot, 10) }
	case eventDeliver:
		message := e.message
		o.Kind, o.Peer, o.Sent = Arrived, e.from, w.observer.message.at
		o.text = func() string { return w.describe(message) }
	case eventWake:
		o.Kind, o.Cause = Woke, w.observer.timers[e.node]
	case eventSync, eventSynced:
		upTo := e.index
		o.Kind, o.text = Synced, func() string { return "records up to " + strconv.FormatUint(upTo, 10) }
	default: // the world does the rest, and tells of it where it does
		return
	}
	w.observer.current = w.observe(o)
}

// observeSend tells of a message that leaves its sender now.
func (w *World[M]) observeSend(from, to NodeID, m M) {
	number := w.observe(Observation{
		Kind: Sent, Sent: w.now, Node: from, Peer: to, Fault: NoFault,
		text: func() string { return w.describe(m) },
	})
	w.observer.message = origin{number, w.now}
}

// observeLost tells of the end of the message at hand.
func (w *World[M]) observeLost(from, to NodeID, m M, fault int, why string) {
	w.observe(Observation{
		Kind: Lost, Cause: w.observer.message.cause, Sent: w.observer.message.at, Node: to, Peer: from,
		Fault: fault, Why: why, text: func() string { return w.describe(m) },
	})
}

// observeState tells what a node says of itself, if that has changed.
func (w *World[M]) observeState(id NodeID) {
	if id == NoNode {
		return
	}
	node, speaks := w.nodes[id].node.(fmt.Stringer)
	if !speaks {
		return
	}
	if text := node.String(); text != w.observer.states[id] {
		w.observer.states[id] = text
		w.observe(Observation{Kind: Became, Node: id, Peer: NoNode, Fault: NoFault, text: func() string { return text }})
	}
}

// observeProbe tells of a rare situation.
func (w *World[M]) observeProbe(id NodeID, name string) {
	w.observe(Observation{Kind: Probed, Node: id, Peer: NoNode, Fault: NoFault, text: func() string { return name }})
}

// observeCrash tells of the end of a process; it comes of the fault at hand.
func (w *World[M]) observeCrash(id NodeID, kind FaultKind) {
	w.observe(Observation{Kind: Crashed, Node: id, Peer: NoNode, Fault: w.downBy(id), text: kind.String})
}

// downBy is the newest fault in effect that keeps a node without a process;
// NoFault if there is none, for it has started since, or not yet.
func (w *World[M]) downBy(id NodeID) int {
	newest, index := uint64(0), NoFault
	for i := range w.faults {
		f := &w.faults[i]
		down := f.crashed
		switch f.Kind {
		case Crash, Wipe, Tear, Kill, Stop, Replace:
			down = f.Nodes
		default:
		}
		if down.Has(id) && f.number > newest && f.ended == 0 {
			newest, index = f.number, i
		}
	}
	return index
}

// observeFault tells of the beginning or the end of a fault; what it does to
// processes comes of it.
func (w *World[M]) observeFault(kind eventKind, index int32) {
	f := &w.faults[index]
	o := Observation{
		Kind: FaultBegan, Node: NoNode, Peer: NoNode, Nodes: f.involved(len(w.nodes)), Fault: int(index),
		text: func() string { return w.faultText(f) },
	}
	for int(index) >= len(w.observer.begun) {
		w.observer.begun = append(w.observer.begun, 0)
	}
	if kind == eventEnd {
		o.Kind, o.Cause = FaultEnded, w.observer.begun[index]
	}
	w.observer.current = w.observe(o)
	if kind == eventBegin {
		w.observer.begun[index] = w.observer.current
	}
}

// involved is the set of nodes that a fault names; all of a world with n nodes when
// it names none.
func (f *Fault) involved(n int) NodeSet {
	nodes := f.Nodes | f.Peers
	for _, group := range f.Groups {
		nodes |= group
	}
	if f.Kind == Bridge {
		nodes |= Nodes(f.Via)
	}
	if nodes == 0 {
		return FirstNodes(n)
	}
	return nodes
}
