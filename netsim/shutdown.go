package netsim

// In a graceful shutdown, the process receives a stop request, keeps running until it calls Exit, and ends once all
// its records are durable. Messages that arrive after Exit are lost.

// requestStop asks a process to shut down gracefully. As after a crash, the node does not start again before a matching
// call of scheduleRestart.
func (w *World[M]) requestStop(p *process[M], kind FaultKind) (hit bool) {
	p.down++
	if !p.up {
		return kind == Replace && w.eraseDisk(p)
	}
	w.queue.pushUrgent(w.now, w.allocateSlot(event[M]{kind: eventStop, node: p.id, boot: p.boot}))
	return true
}

// handleStop delivers a shutdown request to a process.
func (w *World[M]) handleStop(slot int32) dispatchResult {
	p := &w.nodes[w.events[slot].node]
	if !p.isUpSinceBoot(w.events[slot].boot) || p.stopRequested {
		return dropped
	}
	if !w.admitOrRequeue(slot) {
		return requeued
	}
	p.stopRequested = true
	w.hashEvent(eventStop, p.id)
	if w.tracing {
		w.traceEvent(slot)
	}
	if node, ok := p.node.(Stopper[M]); ok {
		now := w.readClockForNode(p)
		p.out.open = true
		node.Stop(now, &p.out)
		p.out.open = false
	} else {
		p.exiting = true
	}
	w.startSync(p)
	return handled
}

// exitProcess ends a process that has called Exit and has nothing left to sync.
func (w *World[M]) exitProcess(p *process[M]) {
	w.hashEvent(outputExit, p.id)
	if w.tracing {
		w.traceText(w.config.Names[p.id] + " shuts down gracefully")
	}
	w.endProcess(p, Stop)
	p.ended = true
}

// isBeingReplaced reports whether an active Replace fault erases the node's disk when its process ends.
func (w *World[M]) isBeingReplaced(id NodeID) bool {
	for _, index := range w.active[ofProcesses] {
		if f := &w.faults[index]; f.Kind == Replace && f.Nodes.Has(w.hostOf(id)) {
			return true
		}
	}
	return false
}

// eraseDisk erases a node's disk. It does nothing and returns false before the node's first start time
// (Config.StartAt).
func (w *World[M]) eraseDisk(p *process[M]) bool {
	if w.now < p.startAt {
		return false
	}
	p.disk.wipe()
	p.wiped, p.booted = true, false
	return true
}
