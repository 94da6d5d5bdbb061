package httpnode

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// maxReaders limits the concurrent calls of recordReader.Read, each of which can block a thread.
const maxReaders = 64

// readerPool is the state of the goroutines that serve the machine's loads. They start on demand, and then stay, because
// a read needs a large stack. The engine's mutex guards it.
type readerPool struct {
	started     int
	idle        []chan core.Load
	queue       []core.Load // waiting for a reader; the machine bounds their size
	nextWarning time.Time
}

// startLoad passes load to a reader, or queues it. The caller holds the mutex.
func (e *engine) startLoad(load core.Load) {
	p := &e.readers
	switch {
	case len(p.idle) > 0:
		last := len(p.idle) - 1
		p.idle[last] <- load
		p.idle = p.idle[:last]
	case p.started < maxReaders:
		p.started++
		inbox := make(chan core.Load, 1)
		inbox <- load
		go e.runReader(inbox)
	default:
		p.queue = append(p.queue, load)
	}
}

// runReader serves loads until the engine is closed. Nothing waits for it to end, since a read may hang.
func (e *engine) runReader(inbox chan core.Load) {
	for {
		select {
		case load := <-inbox:
			e.serveLoad(&load, inbox)
		case <-e.ended:
			return
		}
	}
}

// serveLoad reads the records of load, and passes them to the machine. It makes the reader with inbox available again.
func (e *engine) serveLoad(load *core.Load, inbox chan core.Load) {
	var err error
	begin := time.Now()
	if e.reader != nil {
		err = e.reader.Read(load.Records)
	}
	end := time.Now()
	e.loadTimes.observe(end.Sub(begin))

	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.isRunning() {
		return
	}
	if err != nil {
		e.stats.failedLoads++
	}
	p := &e.readers
	if err != nil && end.After(p.nextWarning) {
		p.nextWarning = end.Add(time.Minute)
		e.logger.Warn("cannot read a value from the disk", "error", err.Error())
	}
	if len(p.queue) > 0 {
		inbox <- p.queue[0]
		p.queue[0] = core.Load{}
		p.queue = p.queue[1:]
	} else {
		p.idle = append(p.idle, inbox)
	}
	e.stepAndFlush(core.Input{Kind: core.InputLoaded, Load: load})
}
