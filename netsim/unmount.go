package netsim

// unmountedDisk is a disk that an Unmount fault keeps from its node.
type unmountedDisk[M any] struct {
	disk         disk
	node         Node[M] // the last process that ran on it
	wiped, ended bool    // as in process
	faults       int     // the number of active faults that keep it away
}

// unmountDisk restarts a process on an empty disk, and keeps its own for remountDisk.
func (w *World[M]) unmountDisk(p *process[M]) {
	if p.unmounted != nil {
		p.unmounted.faults++
		return
	}
	w.crashProcess(p, Unmount)
	p.unmounted = &unmountedDisk[M]{disk: p.disk, node: p.node, wiped: p.wiped, ended: p.ended, faults: 1}
	p.disk = disk{syncs: p.disk.syncs, tears: p.disk.tears}
	p.wiped = true
	p.booted = false
	w.scheduleRestart(p)
}

// remountDisk restarts a process on its own disk, and discards the temporary one.
func (w *World[M]) remountDisk(p *process[M]) {
	own := p.unmounted
	own.faults--
	if own.faults > 0 {
		return
	}
	w.crashProcess(p, Unmount)
	p.disk = own.disk
	p.node = own.node
	p.wiped = own.wiped
	p.ended = own.ended
	p.unmounted = nil
	p.booted = false
	w.scheduleRestart(p)
}
