package netsim

// A process that ends in order is asked to, goes on as long as it needs, and is over
// when its disk has all that it appended. What comes later finds nobody.

// requestStop asks a process to end; no other one starts before as many restart calls came.
func (w *World[M]) requestStop(p *process[M], kind FaultKind) (hit bool) {
	p.down++
	if !p.up {
		return kind == Replace && w.loseDisk(p)
	}
	w.queue.pushUrgent(w.now, w.newSlot(event[M]{kind: eventStop, node: p.id, boot: p.boot}))
	return true
}

// handleStop is a process hearing that it is to end.
func (w *World[M]) handleStop(slot int32) outcome {
	p := &w.nodes[w.events[slot].node]
	if !p.alive(w.events[slot].boot) || p.stopRequested {
		return dropped
	}
	if !w.admit(slot) {
		return requeued
	}
	p.stopRequested = true
	w.hashEvent(eventStop, p.id)
	if w.tracing {
		w.traceEvent(slot)
	}
	if node, ok := p.node.(Stopper[M]); ok {
		now := w.clock(p)
		p.out.open = true
		node.Stop(now, &p.out)
		p.out.open = false
	} else {
		p.exiting = true
	}
	w.startSync(p)
	return handled
}

// exitProcess ends a process that is done, and whose disk is.
func (w *World[M]) exitProcess(p *process[M]) {
	w.hashEvent(outputExit, p.id)
	if w.tracing {
		w.traceText(w.config.Names[p.id] + " ends in order")
	}
	w.endProcess(p, Stop)
	p.ended = true
}

// replaced tells whether the disk of a node goes with its process.
func (w *World[M]) replaced(id NodeID) bool {
	for _, index := range w.active[ofProcesses] {
		if f := &w.faults[index]; f.Kind == Replace && f.Nodes.Has(id) {
			return true
		}
	}
	return false
}

// loseDisk has the next process of a node find nothing; false: it never had a disk.
func (w *World[M]) loseDisk(p *process[M]) bool {
	if w.now < p.startAt {
		return false
	}
	p.disk.wipe()
	p.wiped, p.booted = true, false
	return true
}
