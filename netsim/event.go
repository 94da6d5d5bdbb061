package netsim

// eventKind is the kind of a simulation event, or of a node's output such as a send. The values are hashed into the
// digest of a run, so changing them changes all digests.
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

// event is a pending simulation event, such as a message delivery or a timer. It is stored in a slot of World.events.
// Slots are reused, so a run allocates only as many as are pending at one time.
type event[M any] struct {
	kind eventKind
	// arrived is true if the event is partly processed. For a message, it has crossed its link and is waiting for the
	// node to handle it. For a disk sync, the process has been notified but has not yet sent all messages that waited
	// for the sync.
	arrived bool
	node    NodeID
	from    NodeID
	// boot is the node's boot count when the event was created. The event is dropped if that process has since died.
	boot uint64
	// seen and slowed keep a fault from being applied to this event twice. Faults are numbered in the order in which
	// they begin. seen is the number of the newest link or disk fault already applied, and slowed is the number of the
	// newest Slow fault already applied.
	seen, slowed uint64
	// The meaning of index depends on the event's kind. It is a message's sequence number on its link, the log position
	// that a sync makes durable, or a fault's index in World.faults.
	index uint64
	// sum is the hash of the encoded message when it was sent.
	sum     uint64
	message M
}

// allocateSlot stores e in a free slot of the event table and returns the slot's index. It may reallocate the table,
// which invalidates pointers into it.
func (w *World[M]) allocateSlot(e event[M]) int32 {
	slot := w.takeSlot(e.kind)
	w.events[slot] = e
	return slot
}

// takeSlot is like allocateSlot, but the caller must set all fields of the event.
func (w *World[M]) takeSlot(kind eventKind) (slot int32) {
	if last := len(w.free) - 1; last >= 0 {
		slot, w.free = w.free[last], w.free[:last]
	} else {
		slot, w.events = int32(len(w.events)), append(w.events, event[M]{})
	}
	w.observer.recordEventOrigin(slot, kind, w.now)
	return slot
}

// freeSlot returns a slot of the event table for reuse, and drops the reference to its message.
func (w *World[M]) freeSlot(slot int32) {
	var none M
	w.events[slot].message = none
	w.free = append(w.free, slot)
}

// dispatchResult says what dispatch did with an event: handled it, dropped it or queued it again.
type dispatchResult uint8

const (
	handled  dispatchResult = iota
	dropped                 // stale, lost or internal: not counted as an event
	requeued                // back in the queue
)

// dispatch runs the event stored at index slot of World.events. The caller frees the slot unless the event was
// requeued.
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
		index := int32(w.events[slot].index)
		if !w.admitFault(index) {
			return dropped
		}
		w.beginFault(index)
	case eventEnd:
		index := int32(w.events[slot].index)
		if w.faults[index].refused {
			return dropped
		}
		w.endFault(index)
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

// admitOrRequeue reports whether an event may be handled now. If its node is paused or slow, it requeues the event for
// a later time and returns false.
func (w *World[M]) admitOrRequeue(slot int32) bool {
	if len(w.active[ofHandling]) == 0 {
		return true
	}
	e := &w.events[slot]
	at := w.now
	for _, index := range w.active[ofHandling] {
		fault := &w.faults[index]
		if !fault.Nodes.Has(w.hostOf(e.node)) {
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
