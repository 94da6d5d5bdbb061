package netsim

import "fmt"

// Outbox is how a node acts. The world owns it; it is valid during the call that
// it was passed to. Misuse (an unknown node, a position never appended, use
// after the call) panics, which the world reports as a violation.
type Outbox[M any] struct {
	world *World[M]
	id    NodeID
	open  bool
}

// Send sends m to a node once the own disk is durable up to the position after;
// at once for zero. A crash before that loses it.
func (o *Outbox[M]) Send(to NodeID, m M, after Position) {
	w, p := o.check("Send")
	if to < 0 || int(to) >= len(w.nodes) {
		panic(fmt.Sprintf("netsim: Send to node %d; the world has nodes 0 to %d", to, len(w.nodes)-1))
	}
	if after > p.disk.appended() {
		panic(fmt.Sprintf("netsim: Send after position %d; only %d records were appended", after, p.disk.appended()))
	}
	if w.config.Clone != nil {
		m = w.config.Clone(m)
	}
	sum := w.hashSend(o.id, to, m, after)
	if after > p.disk.durable {
		p.held.Add(after, heldSend[M]{to: to, sum: sum, message: m, cause: w.cause()})
		return
	}
	w.transmit(o.id, to, m, sum)
}

// Append adds a copy of the record to the node's log and returns its position.
// It survives a crash once that position is durable.
func (o *Outbox[M]) Append(record []byte) Position {
	w, p := o.check("Append")
	w.hashEvent(outputAppend, o.id)
	w.hashNumber(uint64(len(record)))
	w.scratch = append(w.scratch, record...)
	position := p.disk.append(record)
	w.reachDiskPoint(PointAppended, o.id)
	return position
}

// Forget drops the records of the log up to a position, for good: a snapshot behind
// them has what they said. They have to be durable, and so has the snapshot, before
// it is safe to call. Positions stay what they are.
func (o *Outbox[M]) Forget(upTo Position) {
	w, p := o.check("Forget")
	if upTo > p.disk.persisted {
		panic(fmt.Sprintf("netsim: Forget up to position %d; only %d records are durable", upTo, p.disk.persisted))
	}
	w.hashEvent(outputForget, o.id)
	w.hashNumber(uint64(upTo))
	p.disk.forget(upTo)
}

// DiskFull reports whether the node's disk is nearly full: what is appended still
// fits, and the node should keep that for what it has to finish.
func (o *Outbox[M]) DiskFull() bool {
	w, _ := o.check("DiskFull")
	return len(w.active[ofDisks]) > 0 && w.diskFault(FillDisk, o.id) != nil
}

// DiskFails reports whether a fault of a kind hits what the node does with a file now:
// FailSync, FailFiles, FlipBit, LoseWrite or MisplaceWrite. The node has it happen.
func (o *Outbox[M]) DiskFails(kind FaultKind) bool {
	w, _ := o.check("DiskFails")
	return o.hits(w, kind)
}

// Breaks reports whether a fault Break hits the connection that the node serves now. The node has it happen.
func (o *Outbox[M]) Breaks() bool {
	w, _ := o.check("Breaks")
	return o.hits(w, Break)
}

// hits draws whether a fault with a probability hits the node now.
func (o *Outbox[M]) hits(w *World[M], kind FaultKind) bool {
	for _, index := range w.active[ofDisks] {
		f := &w.faults[index]
		if f.Kind != kind || !f.Nodes.Has(o.id) {
			continue
		}
		f.checks++
		if f.Chance.Hits(w.config.Seed.Draw("disk fails", uint64(kind), uint64(o.id), uint64(w.now), f.checks)) {
			f.touched++
			return true
		}
	}
	return false
}

// MemoryShort reports whether the node is to do without what needs more memory and
// can be refused.
func (o *Outbox[M]) MemoryShort() bool {
	w, _ := o.check("MemoryShort")
	return len(w.active[ofDisks]) > 0 && w.diskFault(ShortMemory, o.id) != nil || o.MemoryFull()
}

// MemoryFull reports whether the node is to do without all that needs more memory.
func (o *Outbox[M]) MemoryFull() bool {
	w, _ := o.check("MemoryFull")
	return len(w.active[ofDisks]) > 0 && w.diskFault(FillMemory, o.id) != nil
}

// WakeAt sets the node's only timer to a time of Clock.Mono, in place of what
// was set before; a time in the past means now, zero means never. The timer is
// spent when Wake is called, and gone after a crash.
func (o *Outbox[M]) WakeAt(t Time) {
	w, p := o.check("WakeAt")
	w.hashEvent(outputWakeAt, o.id)
	w.hashNumber(uint64(t))
	if w.observer != nil && p.wakeAt != max(t, w.now) { // else it was set before
		w.observer.timers[o.id] = w.observer.current
	}
	if t == 0 {
		p.wakeAt = 0
		return
	}
	p.wakeAt = max(t, w.now)
	if p.wakeAt == 0 {
		p.wakeAt = 1 // zero would mean never
	}
	if p.wakeQueued == 0 || p.wakeQueued > p.wakeAt {
		w.queueWake(p)
	}
}

// Exit ends the process, which has been asked to end (see Stopper). The node is not
// called again. As soon as the disk has all that was appended, and what waited for
// that is sent, the process is over; a crash may come before.
func (o *Outbox[M]) Exit() {
	_, p := o.check("Exit")
	if !p.stopRequested {
		panic("netsim: Exit of a process that nobody has asked to end")
	}
	p.exiting = true
}

// Probe counts one occurrence of a rare situation under its name. Faults that
// wait for it begin after this call to the node, see Trigger.
func (o *Outbox[M]) Probe(name string) {
	w, _ := o.check("Probe")
	w.hashEvent(outputProbe, o.id)
	w.hashNumber(uint64(len(name)))
	w.scratch = append(w.scratch, name...)
	w.countProbe(name)
	if w.observer != nil {
		w.observeProbe(o.id, name)
	}
	if w.tracing {
		w.traceText(w.config.Names[o.id] + " probe " + name)
	}
	if len(w.waitingFaults) > 0 {
		w.fireTriggers(name, o.id)
	}
}

// Log adds a line to the trace, if there is one. No digest covers it.
func (o *Outbox[M]) Log(line string) {
	if w, _ := o.check("Log"); w.tracing {
		w.traceText(w.config.Names[o.id] + " " + line)
	}
}

// Tell says in a few words what the node does, for stories and pictures: "wrote log (3
// bytes)". A story joins such texts until the next request, or until one ends with a line break. No digest covers it.
func (o *Outbox[M]) Tell(text string) {
	w, _ := o.check("Tell")
	if w.observer != nil {
		w.observe(Observation{Kind: Told, Node: o.id, Peer: NoNode, Fault: NoFault, text: func() string { return text }})
	}
	if w.tracing {
		w.traceText(w.config.Names[o.id] + " " + text)
	}
}

// Heard reports whether anybody hears what Tell says.
func (o *Outbox[M]) Heard() bool {
	w, _ := o.check("Heard")
	return w.tracing
}

func (o *Outbox[M]) check(method string) (*World[M], *process[M]) {
	if !o.open {
		panic("netsim: Outbox." + method + " outside of the call that the outbox was passed to")
	}
	return o.world, &o.world.nodes[o.id]
}
