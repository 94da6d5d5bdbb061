package netsim

import (
	"fmt"
	"slices"
)

// disk is a node's append-only log, stored in a single buffer.
type disk struct {
	bytes []byte
	ends  []int // ends[i] is the end offset of record i in bytes
	// forgotten is the number of records dropped from the front of the log.
	forgotten Position
	// durable is the position covered by syncs that reported success.
	durable Position
	// persisted is the position that is guaranteed to survive a crash. It equals durable except after a FalseSync.
	persisted Position
	// written is the position covered by the latest sync to begin. Later records exist only in the memory of the
	// process.
	written Position
	// syncing is true from the time a sync is scheduled until the process is notified of its completion.
	syncing bool
	// syncs counts the syncs started and tears the torn crashes. They are the keys for the corresponding random
	// choices.
	syncs, tears uint64
	// torn is the partial record that a crash left after the last complete one. reportedDurable is the value of
	// durable before that crash.
	torn            []byte
	reportedDurable Position
}

func (d *disk) appended() Position { return d.forgotten + Position(len(d.ends)) }

func (d *disk) append(record []byte) Position {
	if len(record) > cap(d.bytes)-len(d.bytes) && len(d.bytes) < 1<<20 { // double it: append grows by a quarter, which would copy a small log too often
		d.bytes = slices.Grow(d.bytes, len(d.bytes)+len(record))
	}
	d.bytes = append(d.bytes, record...)
	d.ends = append(d.ends, len(d.bytes))
	return d.appended()
}

// store fills the disk of a node that has not run yet. The records are durable.
func (d *disk) store(records [][]byte) {
	for _, record := range records {
		d.append(record)
	}
	d.durable = d.appended()
	d.persisted, d.written, d.reportedDurable = d.durable, d.durable, d.durable
}

// offset returns the byte offset of the record that follows position p.
func (d *disk) offset(p Position) int {
	if p == d.forgotten {
		return 0
	}
	return d.ends[p-d.forgotten-1]
}

// forget drops the records up to upTo, which must be durable.
func (d *disk) forget(upTo Position) {
	if upTo <= d.forgotten {
		return
	}
	begin := d.offset(upTo)
	d.bytes = append([]byte(nil), d.bytes[begin:]...)
	d.ends = append([]int(nil), d.ends[upTo-d.forgotten:]...)
	for i := range d.ends {
		d.ends[i] -= begin
	}
	d.forgotten = upTo
}

// crash truncates the log to position left, and saves the first torn bytes of the next record.
func (d *disk) crash(left Position, torn int) {
	end := d.offset(left)
	d.torn = append(d.torn[:0], d.bytes[end:end+torn]...)
	d.ends, d.bytes = d.ends[:left-d.forgotten], d.bytes[:end]
	d.reportedDurable = d.durable
	d.durable, d.persisted, d.written = left, left, left
	d.syncing = false
}

// wipe empties the disk.
func (d *disk) wipe() {
	d.ends, d.bytes, d.forgotten = d.ends[:0], d.bytes[:0], 0
	d.crash(0, 0)
}

// tear randomly chooses how many of the records being synced survive a crash. Each record may have reached the disk
// completely, partly or not at all, in any order. A log with checksums ends at the first incomplete record.
func (d *disk) tear(draw Stream) (left Position, torn int) {
	d.tears++
	whole := Ratio{1, 1} // the sync finished but was not yet reported
	switch draw.Below(3) {
	case 0:
		whole = Ratio{1, 2}
	case 1:
		whole = Ratio{7, 8}
	}
	for left = d.persisted; left < d.written; left++ {
		if draw.Chance(whole) {
			continue
		}
		if length := d.offset(left+1) - d.offset(left); draw.Below(2) == 0 {
			torn = int(draw.Below(uint64(length)))
		}
		break
	}
	return left, torn
}

// records returns a copy of the log, or nil if it is empty.
func (d *disk) records() [][]byte {
	if len(d.ends) == 0 {
		return nil
	}
	whole := append([]byte(nil), d.bytes...)
	records := make([][]byte, len(d.ends))
	start := 0
	for i, end := range d.ends {
		records[i] = whole[start:end:end]
		start = end
	}
	return records
}

// startSync starts a sync of all appended records, unless there are none or a sync is in flight. It is called after
// every event that a node handles. If nothing is left to sync and the process has called Exit, the process ends.
func (w *World[M]) startSync(p *process[M]) {
	d := &p.disk
	if d.syncing {
		return
	}
	if d.appended() == d.durable {
		if p.exiting {
			w.exitProcess(p)
		}
		return
	}
	d.syncing = true
	if write := w.config.Disk.Write; write.Max > 0 {
		at := w.now + write.pick(w.keys.write.At(uint64(p.id), d.syncs))
		w.queue.push(at, w.newSlot(event[M]{kind: eventWrite, node: p.id, boot: p.boot, index: uint64(d.appended())}))
		return
	}
	w.write(p)
}

// handleWrite starts a sync after the DiskModel.Write delay has passed.
func (w *World[M]) handleWrite(slot int32) outcome {
	e := &w.events[slot]
	if p := &w.nodes[e.node]; p.alive(e.boot) {
		w.write(p)
	}
	return dropped
}

// write hands the appended records to the disk and starts their sync.
func (w *World[M]) write(p *process[M]) {
	d := &p.disk
	d.written = d.appended()
	latency := w.config.Disk.Sync.pick(w.keys.sync.At(uint64(p.id), d.syncs))
	d.syncs++
	slot := w.newSlot(event[M]{kind: eventSync, node: p.id, boot: p.boot, index: uint64(d.written)})
	w.queue.push(w.slowSync(&w.events[slot], w.now+latency), slot)
	w.reachDiskPoint(PointWriting, p.id)
}

// slowSync returns the completion time of a sync after applying the SlowSync faults that have not been applied to it
// yet. A fault never delays a sync beyond its own end.
func (w *World[M]) slowSync(e *event[M], due Time) Time {
	at := due
	for _, index := range w.active[ofDisks] {
		fault := &w.faults[index]
		if fault.Kind == SlowSync && fault.number > e.seen && fault.Nodes.Has(e.node) {
			if later := min(due+fault.Amount, fault.until); later > due {
				at = max(at, later)
				fault.touched++
			}
		}
	}
	e.seen = w.begun
	return at
}

// diskFault returns an active fault of the given kind on a node's disk, or nil. It increments the fault's touched
// count.
func (w *World[M]) diskFault(kind FaultKind, id NodeID) *runningFault {
	for _, index := range w.active[ofDisks] {
		if fault := &w.faults[index]; fault.Kind == kind && fault.Nodes.Has(id) {
			fault.touched++
			return fault
		}
	}
	return nil
}

// sync completes a sync on the disk. From now on the records survive a crash, even if the process is paused and is
// not notified.
func (w *World[M]) sync(slot int32) outcome {
	e := &w.events[slot]
	p := &w.nodes[e.node]
	if !p.alive(e.boot) {
		return dropped
	}
	if at := w.slowSync(e, w.now); at > w.now {
		w.queue.push(at, slot)
		return requeued
	}
	if len(w.active[ofDisks]) > 0 {
		if fault := w.diskFault(FailDisk, p.id); fault != nil {
			w.failDisk(p, fault)
			return handled
		}
		if w.diskFault(FalseSync, p.id) == nil {
			p.disk.persisted = Position(e.index)
		}
	} else {
		p.disk.persisted = Position(e.index)
	}
	p.disk.durable = Position(e.index)
	e.kind = eventSynced
	if w.reachDiskPoint(PointDurable, p.id) { // a triggered fault begins before the process is notified
		w.queue.push(w.now, slot)
		return requeued
	}
	return w.synced(slot)
}

// failDisk crashes a process whose write failed. It stays down until the fault ends.
func (w *World[M]) failDisk(p *process[M], fault *runningFault) {
	w.hashEvent(eventSync, p.id)
	if w.tracing {
		w.traceText(w.config.Names[p.id] + " exits after a write error")
	}
	fault.crashed |= Nodes(p.id)
	w.crash(p, FailDisk)
}

// synced notifies a process of a completed sync: it sends the held messages, then calls Syncer.Synced.
func (w *World[M]) synced(slot int32) outcome {
	e := &w.events[slot]
	p := &w.nodes[e.node]
	if !p.alive(e.boot) {
		return dropped
	}
	if !w.admit(slot) {
		return requeued
	}
	if e.arrived { // resuming after a triggered fault interrupted sendHeld
		e.arrived = false
	} else {
		w.hashEvent(eventSynced, p.id)
		w.hashNumber(e.index)
		if w.tracing {
			w.traceEvent(slot)
		}
	}
	if !w.sendHeld(p) {
		again := w.newSlot(w.events[slot])
		w.events[again].arrived = true
		w.queue.push(w.now, again)
		return handled
	}
	p.disk.syncing = false
	now := w.clock(p)
	if p.syncer != nil && !p.exiting {
		p.out.open = true
		p.syncer.Synced(now, p.disk.durable, &p.out)
		p.out.open = false
	}
	w.reachDiskPoint(PointSynced, p.id)
	w.startSync(p)
	return handled
}

// sendHeld sends the held messages whose records are now durable, in the order of the Send calls. It returns false if
// a triggered fault must begin before the rest are sent.
func (w *World[M]) sendHeld(p *process[M]) bool {
	if len(p.held) == 0 {
		return true
	}
	synced := w.cause()
	whole := p.held.Release(p.disk.durable, func(s *heldSend[M]) bool {
		w.setCause(s.cause)
		w.transmit(p.id, s.to, s.message, s.sum)
		return !w.reachDiskPoint(PointReleased, p.id)
	})
	w.setCause(synced)
	return whole
}

// Disk points are stages of a disk's work. A Trigger can wait for them as for a probe, but they are not counted as
// probes.
const (
	PointAppended = "disk.appended" // a record is appended
	PointWriting  = "disk.writing"  // a sync begins
	PointDurable  = "disk.durable"  // a sync is complete, but the process is not yet notified
	PointReleased = "disk.released" // one held message has been sent, and the next has not
	PointSynced   = "disk.synced"   // the process has been notified of a sync
)

// DiskPoints returns the disk points in the order in which a record passes them.
func DiskPoints() []string {
	return []string{PointAppended, PointWriting, PointDurable, PointReleased, PointSynced}
}

// reachDiskPoint passes a disk point to the waiting triggers and reports whether any of them fired.
func (w *World[M]) reachDiskPoint(point string, id NodeID) bool {
	waiting := len(w.waitingFaults)
	if waiting > 0 {
		w.fireTriggers(point, id)
	}
	return len(w.waitingFaults) < waiting
}

// traceTail traces how many unsynced records survived a torn crash.
func (w *World[M]) traceTail(id NodeID, left, kept, written Position) {
	if w.tracing && written > kept {
		w.traceText(fmt.Sprintf("%s keeps %d of %d unsynced records", w.config.Names[id], left-kept, written-kept))
	}
}
