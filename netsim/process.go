package netsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/base/outbox"
)

// process holds a node's state in the simulation: its state machine, disk, timer and clock.
type process[M any] struct {
	id     NodeID
	node   Node[M]
	syncer Syncer[M] // node, if it implements Syncer
	out    Outbox[M]
	up     bool
	booted bool
	killed bool
	// boot is the number of times that the node has booted. It distinguishes the current process from earlier ones.
	boot uint64
	// startAt is the earliest start time from Config.StartAt, or zero.
	startAt Time
	// down counts the active faults that keep the process down, including permanent ones.
	down int
	// wiped is true if the next boot finds an empty disk. ended is true if the previous process shut down gracefully.
	wiped, ended bool
	// stopRequested is true once the process has received a shutdown request. exiting is true once it has finished
	// and handles no more events.
	stopRequested, exiting bool

	// unmounted holds the node's own disk during an Unmount fault.
	unmounted *unmountedDisk[M]

	disk disk
	held outbox.Queue[Position, messageAwaitingSync[M]]

	// wakeAt is the deadline of the node's timer, or zero. The event queue holds at most one valid entry for the timer;
	// wakeNumber identifies that entry, which is due at the time wakeQueued or later. Most changes postpone the timer.
	// They leave the queue unchanged, so the entry fires early and is then queued again for the new deadline.
	wakeAt, wakeQueued Time
	wakeNumber         uint64

	clock monotonicClock
	// frozen counts the active Freeze faults. frozenWall is the time that the frozen clock shows.
	frozen     int
	frozenWall int64
}

// messageAwaitingSync is a message that waits for a sync of its sender's disk.
type messageAwaitingSync[M any] struct {
	to      NodeID
	sum     uint64
	message M
	// cause is the Observation.Number of the event that the node was handling when it called Send.
	cause uint64
}

// isUpSinceBoot reports whether the process is up and has not restarted since the boot with the given number.
func (p *process[M]) isUpSinceBoot(boot uint64) bool { return p.up && p.boot == boot }

// bootNode creates the state machine of process p by calling Config.Boot.
func (w *World[M]) bootNode(p *process[M]) {
	boot := Boot[M]{
		ID:     p.id,
		Names:  w.config.Names,
		Count:  int(p.boot),
		Wiped:  p.wiped,
		Ended:  p.ended,
		Random: w.keys.boot.At(uint64(p.id), p.boot),
	}
	boot.Unmounted = p.unmounted != nil
	if (p.boot > 0 || p.disk.appendedPosition() > 0) && !p.wiped {
		boot.Records = p.disk.records()
		boot.Position = p.disk.appendedPosition()
		boot.Synced = p.disk.reportedDurable
		boot.Torn = slices.Clone(p.disk.torn)
		boot.Crashed = p.node
	}
	node := w.config.Boot(boot)
	if node == nil {
		panic(fmt.Sprintf("netsim: Config.Boot returned nil for %s", w.config.Names[p.id]))
	}
	p.node = node
	p.syncer, _ = node.(Syncer[M])
	p.disk.torn = p.disk.torn[:0]
	p.boot++
	p.booted = true
	p.wiped = false
	p.ended = false
}

// handleStart starts a node's process. It first creates the node's state machine, unless New has already done so.
func (w *World[M]) handleStart(slot int32) dispatchResult {
	p := &w.nodes[w.events[slot].node]
	if p.up || p.down > 0 || w.now < p.startAt {
		return dropped
	}
	if !w.admitOrRequeue(slot) {
		return requeued
	}
	if !p.booted {
		w.bootNode(p)
	}
	p.up = true
	w.startClock(p)
	w.hashEvent(eventStart, p.id)
	w.hashNumber(p.boot)
	if w.tracing {
		w.traceEvent(slot)
	}
	now := w.readClockForNode(p)
	p.out.open = true
	p.node.Start(now, &p.out)
	p.out.open = false
	w.startSync(p)
	return handled
}

// crashProcess kills a process and reports whether that had an effect. The node stays down until scheduleRestart has
// been called once for each crash.
func (w *World[M]) crashProcess(p *process[M], kind FaultKind) (hit bool) {
	p.down++
	hit = p.up
	if p.up {
		w.endProcess(p, kind)
	}
	return kind == Wipe && w.eraseDisk(p) || hit
}

// endProcess ends a running process.
func (w *World[M]) endProcess(p *process[M], kind FaultKind) {
	w.notifyProcessEnded(p)
	p.up, p.booted = false, false
	p.stopRequested, p.exiting = false, false
	if w.observer != nil {
		w.observeCrash(p.id, kind)
	}
	w.crashDisk(p, kind)
	clear(p.held)
	p.held = p.held[:0]
	p.wakeAt, p.wakeQueued = 0, 0
	if w.isBeingReplaced(p.id) {
		w.eraseDisk(p)
	}
}

// notifyProcessEnded calls the node's End method, if it implements ProcessEndHandler, so that it can free its
// resources.
func (w *World[M]) notifyProcessEnded(p *process[M]) {
	if node, ok := p.node.(ProcessEndHandler); ok {
		node.End()
	}
}

// crashDisk discards the records that do not survive a crash of the given kind.
func (w *World[M]) crashDisk(p *process[M], kind FaultKind) {
	d := &p.disk
	left, torn := d.persisted, 0
	if kind == Tear || kind == FailDisk {
		left, torn = d.chooseTornTail(w.keys.tear.Stream("tail", uint64(p.id), d.tears))
		w.traceSurvivingRecords(p.id, left, d.persisted, d.written)
	}
	d.truncateAfterCrash(left, torn)
}

// killPermanently crashes a process permanently. It returns false if the process was already killed.
func (w *World[M]) killPermanently(p *process[M]) bool {
	if p.killed {
		return false
	}
	p.killed = true
	w.killed |= Nodes(w.hostOf(p.id))
	w.crashProcess(p, Kill)
	return true
}

// scheduleRestart queues the restart of a process when the fault that crashed or stopped it ends. The restart is
// dropped if another fault still keeps the process down.
func (w *World[M]) scheduleRestart(p *process[M]) {
	p.down--
	w.queue.push(w.now, w.allocateSlot(event[M]{kind: eventStart, node: p.id}))
}

func (w *World[M]) queueWake(p *process[M]) {
	p.wakeNumber++
	p.wakeQueued = p.wakeAt
	w.queue.push(p.wakeAt, w.allocateSlot(event[M]{kind: eventWake, node: p.id, index: p.wakeNumber}))
}

// handleWake calls a node whose timer is due.
func (w *World[M]) handleWake(slot int32) dispatchResult {
	e := &w.events[slot]
	p := &w.nodes[e.node]
	switch {
	case e.index != p.wakeNumber || p.exiting:
		return dropped
	case p.wakeAt == 0:
		p.wakeQueued = 0
		return dropped
	case p.wakeAt > w.now:
		e.slowed = 0
		p.wakeQueued = p.wakeAt
		w.queue.push(p.wakeAt, slot)
		return requeued
	}
	if !w.admitOrRequeue(slot) {
		return requeued
	}
	p.wakeAt, p.wakeQueued = 0, 0
	now := w.readClockForNode(p)
	w.hashEvent(eventWake, p.id)
	if w.tracing {
		w.traceEvent(slot)
	}
	p.out.open = true
	p.node.Wake(now, &p.out)
	p.out.open = false
	w.startSync(p)
	return handled
}
