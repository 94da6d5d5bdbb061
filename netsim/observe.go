package netsim

import (
	"fmt"
	"strconv"
)

// ObservationKind is the kind of an Observation.
type ObservationKind uint8

// The kinds of observations.
const (
	Started    ObservationKind = iota + 1 // a process has started
	Sent                                  // a message has left its sender
	Arrived                               // a node handles a message
	Lost                                  // a message will not reach its node
	Woke                                  // the timer of a node was due
	Synced                                // a process is notified that its records are durable
	Probed                                // a node reports a probe
	Crashed                               // a process has crashed or shut down; Text has the cause
	FaultBegan                            // a fault begins
	FaultEnded                            // a fault ends
	Told                                  // a node describes its activity with Outbox.ReportActivity
	Became                                // the result of a node's String method has changed
)

// String returns a short name for the kind.
func (k ObservationKind) String() string {
	words := [...]string{"nothing", "started", "sent", "arrived", "lost", "woke", "synced", "probed",
		"crashed", "fault began", "fault ended", "told", "became"}
	if int(k) < len(words) {
		return words[k]
	}
	return "unknown"
}

// Observation is one event of a run. It is the structured counterpart of a line of Config.Trace.
type Observation struct {
	Kind ObservationKind
	// Number counts the observations of a run from 1.
	Number uint64
	// Cause is the Number of the observation that caused this one, or zero. An arrival or loss is caused by the send.
	// A send, probe or timer is caused by the event during which the node requested it, even if the message then
	// waited for a sync. A crash is caused by its fault, and the restart by the end of that fault.
	Cause uint64
	// At is the time of the event. For a message, Sent is the time at which it left its sender.
	At, Sent Time
	// Node is the node concerned: the sender for Sent, the receiver for Arrived and Lost, and NoNode for a fault.
	Node NodeID
	// Peer is the node at the other end of a message, or NoNode if the event is not about a message.
	Peer NodeID
	// Nodes holds the nodes involved in a fault.
	Nodes NodeSet
	// Fault is the index in World.Faults of the fault that begins or ends, or that dropped the message or ended the
	// process. Otherwise it is NoFault.
	Fault int
	// Why briefly explains why a message was lost.
	Why string

	text func() string
}

// NoFault is the value of Observation.Fault when no fault is involved.
const NoFault = -1

// Text describes the observation: a message as formatted by Config.Describe, the name of a probe, or a fault as a
// schedule line. The text is built on demand because that can be expensive. Call Text only during Config.Observe;
// afterward the node owns the message and may modify it.
func (o Observation) Text() string {
	if o.text == nil {
		return ""
	}
	return o.text()
}

// observer numbers observations and tracks their causes. It exists only if Config.Observe is set, and keeps its data
// separate from the World's event table so that runs without it are not slowed down.
type observer struct {
	emit func(Observation)
	last uint64
	// current is the Number of the observation for the event that is being handled. It becomes the Cause of the
	// observations that this event produces.
	current uint64
	// message identifies the observation that reported the sending of the message now being processed.
	message eventOrigin
	// These slices track causes. origins holds the observation that created each event in World.events, timers the one
	// that set each node's timer, and begun the one that began each fault.
	origins []eventOrigin
	timers  []uint64
	begun   []uint64
	// states holds the last result of each node's String method, to detect when a node's state changes.
	states []string
}

// eventOrigin is the Number and time of the observation that created an event.
type eventOrigin struct {
	cause uint64
	at    Time
}

// recordEventOrigin records which observation created the event in a new slot. It does nothing if o is nil.
func (o *observer) recordEventOrigin(slot int32, kind eventKind, now Time) {
	if o != nil {
		o.storeOrigin(slot, kind, now)
	}
}

// storeOrigin is the slow path of recordEventOrigin, which is called for every event and must stay small enough to
// inline. Merging the two would slow all runs by about 10%.
//
//go:noinline
func (o *observer) storeOrigin(slot int32, kind eventKind, now Time) {
	for int(slot) >= len(o.origins) {
		o.origins = append(o.origins, eventOrigin{})
	}
	o.origins[slot] = eventOrigin{o.current, now}
	if kind == eventDeliver {
		o.origins[slot] = o.message
	}
}

// restoreCause makes the observation that created the event in the given slot the Cause of subsequent observations.
// This gives the effects of an event a cause even if the event itself is not reported to Config.Observe.
func (o *observer) restoreCause(slot int32) {
	if o != nil {
		o.message = o.origins[slot]
		o.current = o.message.cause
	}
}

// currentCause returns the Number of the observation for the event being handled, or zero if Config.Observe is not set.
func (w *World[M]) currentCause() uint64 {
	if w.observer == nil {
		return 0
	}
	return w.observer.current
}

// setCause sets the Observation.Cause of subsequent observations, so that deferred work is attributed to the event that
// requested it.
func (w *World[M]) setCause(cause uint64) {
	if w.observer != nil {
		w.observer.current = cause
	}
}

// observe assigns the next number to o and passes it to Config.Observe. If o has no Cause, the event being handled is
// used.
func (w *World[M]) observe(o Observation) (number uint64) {
	w.observer.last++
	o.Number, o.At = w.observer.last, w.now
	if o.Cause == 0 {
		o.Cause = w.observer.current
	}
	w.observer.emit(o)
	return o.Number
}

// observeEvent reports the event that a node is about to handle to Config.Observe, and makes it the Cause of subsequent
// observations.
func (w *World[M]) observeEvent(slot int32) {
	e := &w.events[slot]
	o := Observation{Node: e.node, Peer: NoNode, Fault: NoFault}
	switch e.kind {
	case eventStart:
		p := &w.nodes[e.node]
		o.Kind = Started
		o.text = p.describeStart
	case eventDeliver:
		message := e.message
		o.Kind = Arrived
		o.Peer = e.from
		o.Sent = w.observer.message.at
		o.text = func() string { return w.describe(message) }
	case eventWake:
		o.Kind = Woke
		o.Cause = w.observer.timers[e.node]
	case eventSync, eventSynced:
		upTo := e.index
		o.Kind = Synced
		o.text = func() string { return "records up to " + strconv.FormatUint(upTo, 10) }
	default: // other events are observed where they are handled
		return
	}
	w.observer.current = w.observe(o)
}

// observeSend reports a sent message to Config.Observe.
func (w *World[M]) observeSend(from, to NodeID, m M) {
	number := w.observe(Observation{
		Kind: Sent, Sent: w.now, Node: from, Peer: to, Fault: NoFault,
		text: func() string { return w.describe(m) },
	})
	w.observer.message = eventOrigin{number, w.now}
}

// observeLostMessage reports the loss of the message being processed to Config.Observe.
func (w *World[M]) observeLostMessage(from, to NodeID, m M, fault int, why string) {
	w.observe(Observation{
		Kind: Lost, Cause: w.observer.message.cause, Sent: w.observer.message.at, Node: to, Peer: from,
		Fault: fault, Why: why, text: func() string { return w.describe(m) },
	})
}

// observeState reports a node's state, as returned by its String method, to Config.Observe if it has changed.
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

// observeProbe reports to Config.Observe that a node has hit a coverage probe.
func (w *World[M]) observeProbe(id NodeID, name string) {
	w.observe(Observation{Kind: Probed, Node: id, Peer: NoNode, Fault: NoFault, text: func() string { return name }})
}

// observeCrash reports to Config.Observe that the fault being handled has ended a node's process.
func (w *World[M]) observeCrash(id NodeID, kind FaultKind) {
	w.observe(Observation{Kind: Crashed, Node: id, Peer: NoNode, Fault: w.faultKeepingNodeDown(id), text: kind.String})
}

// faultKeepingNodeDown returns the newest active fault that keeps a node down. It returns NoFault if there is none,
// because the node has restarted or has not started yet.
func (w *World[M]) faultKeepingNodeDown(id NodeID) int {
	newest := uint64(0)
	index := NoFault
	for i := range w.faults {
		f := &w.faults[i]
		down := f.hasCrashed(id)
		switch f.Kind {
		case Crash, Wipe, Tear, Kill, Stop, Replace, Unmount:
			down = f.Nodes.Has(w.hostOf(id))
		default:
		}
		if down && f.number > newest && f.ended == 0 {
			newest = f.number
			index = i
		}
	}
	return index
}

// observeFault reports the beginning or end of a fault to Config.Observe, and makes it the Cause of subsequent
// observations.
func (w *World[M]) observeFault(kind eventKind, index int32) {
	f := &w.faults[index]
	o := Observation{
		Kind: FaultBegan, Node: NoNode, Peer: NoNode, Nodes: f.involvedNodes(len(w.nodes)), Fault: int(index),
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

// involvedNodes returns the nodes that f names, or all n nodes if it names none.
func (f *Fault) involvedNodes(n int) NodeSet {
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
