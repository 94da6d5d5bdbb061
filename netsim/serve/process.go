package serve

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/outbox"
	"github.com/sequitur-kv/sequitur/netsim"
)

// While the disk is this far behind, the machine gets no messages and no timers.
const (
	maxUnsyncedBytes = 64 << 20 // of records and of the messages that wait for them
	maxHeldMessages  = 1 << 16
)

// process runs the machine on one goroutine, and is its netsim.Host.
type process[M any] struct {
	config  *Config[M]
	machine netsim.Node[M]
	out     *netsim.Outbox[M]
	log     *machineLog
	network *network
	inbox   chan received[M]

	started   time.Time
	firstMono netsim.Time // the value of Clock.Mono at that time
	timer     *time.Timer

	held      outbox.Queue[netsim.Position, envelope]
	heldBytes int

	stopping, exited bool
}

// received is a message for the machine.
type received[M any] struct {
	from    netsim.NodeID
	message M
}

// boot records the start of the process, and creates the machine from its records.
func (p *process[M]) boot(records [][]byte, random uint64, create func(netsim.Boot[M]) netsim.Node[M]) error {
	before := p.log.state
	if p.started = time.Now(); before.Boots > 0 { // Mono keeps running while the process is down
		p.firstMono = before.Mono + netsim.Time(max(0, p.started.UnixNano()-before.Wall))
	}
	p.log.state.Boots, p.log.state.Ended = before.Boots+1, false
	if err := p.log.writeAndWait(p.now()); err != nil {
		return err
	}
	names := make([]string, p.config.Nodes)
	for i := range names {
		names[i] = nodeName(netsim.NodeID(i))
	}
	p.timer, p.out = time.NewTimer(0), netsim.NewOutbox[M](p)
	p.timer.Stop()
	p.machine = create(netsim.Boot[M]{
		ID: p.config.ID, Names: names, Count: int(before.Boots), Records: records, Position: before.Position, Synced: before.Position,
		Ended: before.Ended, Random: random,
	})
	return nil
}

func (p *process[M]) now() netsim.Clock {
	t := time.Now()
	return netsim.Clock{Mono: p.firstMono + netsim.Time(t.Sub(p.started)), Wall: t.UnixNano()}
}

// run passes events to the machine until it has exited after stop, abort is closed, or the disk fails.
func (p *process[M]) run(stop, abort <-chan struct{}) error {
	defer p.timer.Stop()
	p.machine.Start(p.now(), p.out)
	for {
		if len(p.log.records) > 0 {
			p.log.write(p.now())
		}
		if p.exited && len(p.log.batches) == 0 {
			p.log.state.Ended = true
			return p.log.writeAndWait(p.now())
		}
		inbox, wake := p.inbox, p.timer.C
		if p.exited || p.log.unsynced+p.heldBytes > maxUnsyncedBytes || len(p.held)+len(p.log.batches) > maxHeldMessages {
			inbox, wake = nil, nil
		}
		select {
		case in := <-inbox:
			p.machine.Receive(p.now(), in.from, in.message, p.out)
		case <-wake:
			p.machine.Wake(p.now(), p.out)
		case <-p.log.progress:
			if err := p.handleSync(); err != nil {
				return err
			}
		case <-stop:
			stop = nil
			p.handleStop()
		case <-abort:
			return nil
		}
	}
}

func (p *process[M]) handleSync() error {
	before := p.log.durable
	if err := p.log.advance(); err != nil || p.log.durable == before {
		return err
	}
	p.held.Release(p.log.durable, func(e *envelope) bool {
		p.heldBytes -= len(e.data)
		p.transmit(*e)
		return true
	})
	if syncer, ok := p.machine.(netsim.Syncer[M]); ok && !p.exited {
		syncer.Synced(p.now(), p.log.durable, p.out)
	}
	return nil
}

func (p *process[M]) handleStop() {
	p.stopping = true
	if stopper, ok := p.machine.(netsim.Stopper[M]); ok {
		stopper.Stop(p.now(), p.out)
	} else {
		p.exited = true
	}
}

// transmit sends e to its receiver or, for a client, to the node that the client has contacted.
func (p *process[M]) transmit(e envelope) { p.network.send(e.to%netsim.NodeID(p.config.Nodes), e) }

// Send implements netsim.Host.
func (p *process[M]) Send(to netsim.NodeID, m M, after netsim.Position) {
	if to < 0 || after > p.log.state.Position {
		panic(fmt.Sprintf("serve: Send to node %d after position %d; %d records were appended", to, after, p.log.state.Position))
	}
	data, err := p.config.Marshal(m)
	switch e := (envelope{from: p.config.ID, to: to, data: data}); {
	case err != nil:
		p.network.warn("dropped a message that cannot be encoded", "error", err)
	case after > p.log.durable:
		p.held.Add(after, e)
		p.heldBytes += len(data)
	default:
		p.transmit(e)
	}
}

// Append implements netsim.Host.
func (p *process[M]) Append(record []byte) netsim.Position { return p.log.append(record) }

// ForgetRecords implements netsim.Host.
func (p *process[M]) ForgetRecords(upTo netsim.Position) {
	if upTo > p.log.durable {
		panic(fmt.Sprintf("serve: ForgetRecords up to position %d; only %d records are durable", upTo, p.log.durable))
	}
	p.log.forget(upTo)
}

// DiskFull implements netsim.Host.
func (p *process[M]) DiskFull() bool { return p.log.isFull() }

// WakeAt implements netsim.Host.
func (p *process[M]) WakeAt(t netsim.Time) {
	if t == 0 {
		p.timer.Stop()
	} else {
		p.timer.Reset((max(t, 0) - p.now().Mono).Duration())
	}
}

// Exit implements netsim.Host.
func (p *process[M]) Exit() {
	if !p.stopping {
		panic("serve: Exit called without a shutdown request")
	}
	p.exited = true
}

// Log implements netsim.Host.
func (p *process[M]) Log(line string) { p.config.Logger.Info(line) }
