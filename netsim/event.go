package netsim

// eventKind is the kind of an event or output. The values are part of the digest.
type eventKind uint8

const (
	eventStart   eventKind = iota + 1 // a process boots and starts
	eventDeliver                      // a message reaches a node
	eventWake                         // the timer of a node is due
	eventSync                         // a disk has made records durable
	eventSynced                       // the process is notified of a sync
	eventBegin                        // a fault begins
	eventEnd                          // a fault ends
	eventHeal                         // the chaos phase is over
	outputSend
	outputAppend
	outputWakeAt
	outputProbe
	eventWrite // the disk accepts appended records and starts a sync
	outputForget
	eventStop  // a process receives a shutdown request
	outputExit // a process has shut down gracefully
)

// event is a slot in the world's event table. Slots are reused, so a run allocates only as many as are pending at one
// time.
type event[M any] struct {
	kind eventKind
	// arrived is set on a message that has crossed its link and is waiting for the node, and on a sync whose process
	// has been notified but still has held messages to send.
	arrived bool
	node    NodeID
	from    NodeID
	// boot ties the event to one process. The event is dropped if that process has died.
	boot uint64
	// seen and slowed are the numbers of the newest faults already applied, to the link or disk and to event handling
	// respectively. They keep a fault from applying twice.
	seen, slowed uint64
	// index is the number of the message on its link, the position that becomes
	// durable, or the index of the fault.
	index uint64
	// sum is the hash of the encoded message when it was sent.
	sum     uint64
	message M
}

// newSlot stores e in a free slot and returns the slot. It may reallocate the table, which invalidates pointers into
// it.
func (w *World[M]) newSlot(e event[M]) int32 {
	if last := len(w.free) - 1; last >= 0 {
		slot := w.free[last]
		w.free = w.free[:last]
		w.events[slot] = e
		w.observer.slotCreated(slot, e.kind, w.now)
		return slot
	}
	w.events = append(w.events, e)
	slot := int32(len(w.events) - 1)
	w.observer.slotCreated(slot, e.kind, w.now)
	return slot
}

// release frees a slot and drops the reference to its message.
func (w *World[M]) release(slot int32) {
	var none M
	w.events[slot].message = none
	w.free = append(w.free, slot)
}

// outcome is the result of dispatching a queue entry.
type outcome uint8

const (
	handled  outcome = iota
	dropped          // stale, lost or internal: not counted as an event
	requeued         // back in the queue
)

// dispatch performs one event; the caller releases the slot unless requeued.
func (w *World[M]) dispatch(slot int32) outcome {
	w.observer.resume(slot)
	switch w.events[slot].kind {
	case eventStart:
		return w.start(slot)
	case eventDeliver:
		return w.arrive(slot)
	case eventWake:
		return w.wake(slot)
	case eventWrite:
		return w.handleWrite(slot)
	case eventSync:
		return w.sync(slot)
	case eventSynced:
		return w.synced(slot)
	case eventStop:
		return w.handleStop(slot)
	case eventBegin:
		w.begin(int32(w.events[slot].index))
	case eventEnd:
		w.end(int32(w.events[slot].index))
	case eventHeal:
		w.healed = true
		w.hashEvent(eventHeal, NoNode)
		if w.tracing {
			w.traceText("all faults end")
		}
	default: // outputs are never queued
	}
	return handled
}

// admit reports whether an event may be handled now. If its node is paused or slow, admit requeues the event and
// returns false.
func (w *World[M]) admit(slot int32) bool {
	if len(w.active[ofHandling]) == 0 {
		return true
	}
	e := &w.events[slot]
	at := w.now
	for _, index := range w.active[ofHandling] {
		fault := &w.faults[index]
		if !fault.Nodes.Has(e.node) {
			continue
		}
		switch {
		case fault.Kind == Pause:
			at = max(at, fault.until)
			fault.touched++
		case fault.number > e.slowed:
			at = max(at, min(w.now+fault.Amount, fault.until))
			fault.touched++
		}
	}
	e.slowed = w.begun
	if at == w.now {
		return true
	}
	w.queue.push(at, slot)
	return false
}
