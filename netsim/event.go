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
	// seen is the number of the newest link or disk fault that was applied to this event, and slowed is that of the
	// newest Slow fault. They keep a fault from applying twice.
	seen, slowed uint64
	// index depends on kind. It is the message's number on its link, the log position that the sync makes durable, or
	// the index of the fault.
	index uint64
	// sum is the hash of the encoded message when it was sent.
	sum     uint64
	message M
}

// allocateSlot stores e in a free slot of the event table and returns the slot's index. It may reallocate the table,
// which invalidates pointers into it.
func (w *World[M]) allocateSlot(e event[M]) int32 {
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

// freeSlot returns a slot of the event table for reuse, and drops the reference to its message.
func (w *World[M]) freeSlot(slot int32) {
	var none M
	w.events[slot].message = none
	w.free = append(w.free, slot)
}

// dispatchResult is the result of dispatching a queue entry.
type dispatchResult uint8

const (
	handled  dispatchResult = iota
	dropped                 // stale, lost or internal: not counted as an event
	requeued                // back in the queue
)

// dispatch runs the event in a slot. The caller frees the slot unless the event was requeued.
func (w *World[M]) dispatch(slot int32) dispatchResult {
	w.observer.restoreCause(slot)
	switch w.events[slot].kind {
	case eventStart:
		return w.handleStart(slot)
	case eventDeliver:
		return w.handleArrival(slot)
	case eventWake:
		return w.handleWake(slot)
	case eventWrite:
		return w.handleWrite(slot)
	case eventSync:
		return w.completeSync(slot)
	case eventSynced:
		return w.notifySynced(slot)
	case eventStop:
		return w.handleStop(slot)
	case eventBegin:
		w.beginFault(int32(w.events[slot].index))
	case eventEnd:
		w.endFault(int32(w.events[slot].index))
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

// admitOrRequeue reports whether an event may be handled now. If its node is paused or slow, admit requeues the event
// and returns false.
func (w *World[M]) admitOrRequeue(slot int32) bool {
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
