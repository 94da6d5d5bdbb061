package netsim

import (
	"iter"
	"slices"
)

// runningFault is a scheduled fault with its run-time state.
type runningFault struct {
	// Fault is the fault as scheduled. Once its trigger has fired, it holds the actual start time and nodes instead.
	Fault
	// triggerNode is the node that triggered the fault, and probe is the name of the probe that it reported. For a
	// timed fault, and until the trigger fires, triggerNode is NoNode.
	triggerNode NodeID
	probe       string
	// skipped counts how often the trigger's probe was hit without starting the fault, up to Trigger.Skip.
	skipped uint32
	// until is the time at which the fault ends. It is no later than Config.ChaosEnd.
	until Time
	// number is 1 for the first fault to begin, 2 for the second, and so on. It is zero until the fault begins.
	number       uint64
	began, ended Time
	cuts         bool // cached from faultKindInfo
	refused      bool // by Config.Admit
	// crashed holds the nodes that this fault, if it is a FailDisk, has crashed by failing their sync.
	crashed []NodeID
	touched uint64
	// checks counts the operations for which a probabilistic fault has randomly decided whether to fail them. For an
	// Interrupt fault, it instead counts the preemption points that the program passed in the most recent event that
	// passed any.
	checks    uint64
	countedAt Time // time of that event
}

func (f *runningFault) hasCrashed(id NodeID) bool { return slices.Contains(f.crashed, id) }

// FaultReport describes the effect of a fault.
type FaultReport struct {
	// Fault is the fault as scheduled.
	Fault Fault
	// Effect is the fault as it actually began. It equals Fault, except that for a triggered fault it has a fixed time
	// and concrete nodes instead of the trigger. Its Kind is zero until the fault begins.
	Effect Fault
	// Met is the node that triggered the fault by hitting a coverage probe. It is NoNode if the trigger has not fired
	// or the fault has none.
	Met NodeID
	// Began and Ended are zero until the fault begins and ends. A Kill never ends.
	Began, Ended Time
	// Touched is the number of messages, events, syncs, clock readings, full-disk checks and processes that the fault
	// affected. If it is zero, the fault tested nothing.
	Touched uint64
}

// Faults returns a report on the effect of each fault, in the order of the schedule.
func (w *World[M]) Faults() []FaultReport { return w.UpdateFaults(nil) }

// UpdateFaults is like Faults but reuses reports, which must be nil or an earlier result for this world. It is meant
// for invariants that call it often.
func (w *World[M]) UpdateFaults(reports []FaultReport) []FaultReport {
	if reports == nil || len(reports) != len(w.faults) {
		reports = make([]FaultReport, len(w.faults))
		for i := range reports {
			reports[i].Fault = w.config.Schedule[i]
		}
	}
	for i := range w.faults {
		f, report := &w.faults[i], &reports[i]
		report.Met, report.Began, report.Ended, report.Touched = f.triggerNode, f.began, f.ended, f.touched
		if f.number != 0 && report.Effect.Kind == 0 { // the effect does not change once set
			report.Effect = f.Fault
		}
	}
	return reports
}

// scheduleFaults queues the beginnings and ends of faults. They are queued first, so that a fault takes effect before
// other events at the same time.
func (w *World[M]) scheduleFaults() {
	w.faults = make([]runningFault, len(w.config.Schedule))
	for i, fault := range w.config.Schedule {
		w.faults[i] = runningFault{Fault: fault, triggerNode: NoNode}
		switch {
		case fault.hasTrigger():
			w.awaitTrigger(int32(i))
		case fault.At < w.chaosEnd:
			w.queueFault(int32(i), w.queue.push)
		}
	}
	w.queue.push(w.chaosEnd, w.allocateSlot(event[M]{kind: eventHeal, node: NoNode}))
}

// queueFault queues the events for the beginning and the end of a fault. The fault must begin before Config.ChaosEnd.
func (w *World[M]) queueFault(index int32, push func(at Time, slot int32)) {
	push(w.faults[index].At, w.allocateSlot(event[M]{kind: eventBegin, node: NoNode, index: uint64(index)}))
	w.queueFaultEnd(index, push)
}

// queueFaultEnd queues the end of a fault, if it has one.
func (w *World[M]) queueFaultEnd(index int32, push func(at Time, slot int32)) {
	f := &w.faults[index]
	if f.Kind == Kill {
		f.until = w.config.End
		return
	}
	f.until = min(f.At+min(f.For, w.chaosEnd), w.chaosEnd)
	if f.Kind == Interrupt { // it stays active until a goroutine reaches the chosen preemption point
		f.until = w.chaosEnd
	}
	push(f.until, w.allocateSlot(event[M]{kind: eventEnd, node: NoNode, index: uint64(index)}))
}

// recordFault adds the beginning or end of a fault to the digest and the trace.
func (w *World[M]) recordFault(kind eventKind, index int32, word string) {
	f := &w.faults[index]
	w.hashFault(kind, f)
	if w.observer != nil {
		w.observeFault(kind, index)
	}
	if w.tracing {
		w.traceText(word + w.faultText(f))
	}
}

// processesHitBy iterates over the processes that the fault f targets (f.Nodes), in order of node ID.
func (w *World[M]) processesHitBy(f *runningFault) iter.Seq[*process[M]] {
	return func(yield func(*process[M]) bool) {
		for i := range w.nodes {
			if p := &w.nodes[i]; f.Nodes.Has(w.hostOf(p.id)) && !yield(p) {
				return
			}
		}
	}
}

// admitFault reports whether Config.Admit lets a fault begin.
func (w *World[M]) admitFault(index int32) bool {
	f := &w.faults[index]
	f.refused = w.config.Admit != nil && !w.config.Admit(f.Fault)
	if f.refused && w.tracing {
		w.traceText("skipped: " + w.faultText(f))
	}
	return !f.refused
}

// beginFault activates the fault with the given index. Crashes, shutdowns and clock freezes take effect immediately.
func (w *World[M]) beginFault(index int32) {
	f := &w.faults[index]
	w.begun++
	f.number = w.begun
	f.began = w.now
	f.cuts = f.Kind.info().cuts
	w.recordFault(eventBegin, index, "begins: ")
	for p := range w.processesHitBy(f) {
		switch f.Kind {
		case Crash, Wipe, Tear:
			if w.crashProcess(p, f.Kind) {
				f.touched++
			}
		case Stop, Replace:
			if w.requestStop(p, f.Kind) {
				f.touched++
			}
		case Unmount:
			w.unmountDisk(p)
			f.touched++
		case Kill:
			if w.killPermanently(p) {
				f.touched++
			}
		case Freeze:
			if p.frozen == 0 {
				p.frozenWall = w.readClockForNode(p).Wall
			}
			p.frozen++
		default: // the fault acts on individual messages, events, clock readings or syncs
		}
	}
	list := &w.active[f.Kind.info().class]
	w.changes++
	*list = append(*list, index)
}

// endFault deactivates the fault with the given index, and restarts the processes that it kept down.
func (w *World[M]) endFault(index int32) {
	f := &w.faults[index]
	w.recordFault(eventEnd, index, "ends: ")
	for p := range w.processesHitBy(f) {
		if (f.Kind == Stop || f.Kind == Replace) && p.up {
			w.endProcess(p, Crash) // the shutdown timed out
		}
		if f.Kind == Unmount {
			w.remountDisk(p)
		}
	}
	f.ended = w.now
	list := &w.active[f.Kind.info().class]
	w.changes++
	kept := (*list)[:0]
	for _, other := range *list {
		if other != index {
			kept = append(kept, other)
		}
	}
	*list = kept
	for p := range w.processesHitBy(f) {
		switch f.Kind {
		case Crash, Wipe, Tear, Stop, Replace:
			w.scheduleRestart(p)
		case FailDisk:
			if f.hasCrashed(p.id) {
				w.scheduleRestart(p)
			}
		case Freeze:
			p.frozen--
		default:
		}
	}
}
