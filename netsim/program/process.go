//go:build !js && !wasip1

package program

import (
	"context"
	"encoding/binary"
	"errors"
	"iter"
	"math/rand/v2"

	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/sys"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program/races"
	"github.com/sequitur-kv/sequitur/netsim/program/rewrite"
)

const (
	// callTime is what a call to the host takes.
	callTime = 100 * netsim.Nanosecond
	// maxClockReadTime is the most that one look at the clock takes: each takes a hundredth more than the
	// one before it, until the process does something else. So who waits that way gets on.
	maxClockReadTime = 10 * netsim.Millisecond
	// In tests, who works can read the clock often: so many looks take no more than the first one, and none does
	// with more points than these before it.
	cheapClockReads = 100_000
	busyLoopPoints  = 8
	// maxAhead is how far the clock of a process may be before the world while it works.
	maxAhead = netsim.Millisecond
	// exitSpinning is the exit status of a process that has run out of fuel. Nobody else takes it.
	exitSpinning = 0x5350494e
)

// process is one run of a program. It is a coroutine: it runs while the node handles an
// event, until all its goroutines wait, and stands still until the next one.
type process struct {
	node          *Node
	pid           int // no other one of its machine has it
	began         netsim.Time
	clock         netsim.Time
	step          netsim.Time // what the last look took, or what a call does
	table         []descriptor
	random        *rand.ChaCha8
	callHash      netsim.Seed // a hash of all calls to the host
	mode          uint32      // of the file that it makes next
	umask         uint32      // what is taken away from that
	points        points
	parts         []api.Module    // that it has loaded
	races         *races.Detector // nil: it tells nothing
	dumpStacks    bool            // to say what its goroutines do
	clockReads    int             // at the time, since the last other call
	userReadClock bool            // at the time, and not only its runtime did
	// reseed: it is to hear, when it waits, that all it draws is another one.
	reseed bool

	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool

	// ready tells whether it need not wait any longer; until is when that may change by
	// itself, zero for never.
	ready func() bool
	until netsim.Time

	over            bool
	code            uint32   // the exit status, when it is over
	err             error    // why it ended without one
	violation       *Failure // a rule that it broke
	unsupportedCall string   // the last call that it made and that no simulated machine has
}

type processKey struct{}

// newProcess makes a process that begins with the first call of resume.
func newProcess(n *Node) *process {
	n.lastPID++
	p := &process{node: n, pid: n.lastPID, began: n.now.Mono, step: callTime, umask: defaultUmask, random: n.newRand()}
	p.table = []descriptor{devNull{}, &n.output, &n.output, &openFile{node: n, inode: n.disk.root, reads: true}}
	p.next, p.stop = iter.Pull(func(yield func(struct{}) bool) {
		p.yield = yield
		p.run(n.program.module)
		p.over = true
	})
	return p
}

// newRand is what a process draws from.
func (n *Node) newRand() *rand.ChaCha8 {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], n.random.Uint64())
	return rand.NewChaCha8(seed)
}

// resume lets the process work until it waits. One that never does ends itself: rewrite/fuel.go.
func (p *process) resume() {
	p.points.begin(p.node.out)
	if p.next(); !p.over {
		p.points.end(p.node.out)
	}
}

func (p *process) run(m *module) {
	ctx := context.WithValue(context.Background(), processKey{}, p)
	core, err := m.instantiate(ctx)
	if err == nil {
		_, err = core.ExportedFunction(rewrite.Start).Call(ctx)
		switch core.ExportedGlobal(rewrite.Fuel).Get() {
		case 0:
			err = sys.NewExitError(exitSpinning)
		case rewrite.Overflow:
			err = errors.New("stack overflow")
		}
		for _, instance := range append(p.parts, core) {
			_ = instance.Close(ctx)
		}
		p.parts = nil
	}
	p.node.mappings = nil // the memory is that of another process now
	var exit *sys.ExitError
	if errors.As(err, &exit) {
		p.code = exit.ExitCode()
	} else {
		p.err = err
	}
}

// wait lets the world go on until something is so. It ends the process if the node dies
// meanwhile.
func (p *process) wait(until netsim.Time, ready func() bool) {
	for !ready() {
		p.ready, p.until = ready, until
		if !p.yield(struct{}{}) {
			panic(sys.NewExitError(sys.ExitCodeContextCanceled))
		}
	}
	p.ready = nil
}

// chargeCall lets a call take its time.
func (p *process) chargeCall(looks, grows bool) {
	if p.node.output.capture != nil {
		return
	}
	took := callTime
	switch {
	case !looks:
		p.step, p.clockReads = callTime, 0
	case grows && (p.userReadClock || !p.node.program.Shuffles):
		p.userReadClock = false
		if p.node.program.Shuffles && p.points.since() > busyLoopPoints {
			p.step, p.clockReads = callTime, 0
		}
		if p.clockReads++; p.clockReads > cheapClockReads || !p.node.program.Shuffles {
			p.step = min(p.step+p.step/100, maxClockReadTime)
		}
		took = p.step
	default: // the wall clock, which time.Now reads beside the other one
	}
	p.spend(took)
}

// spend lets time pass for the process alone, until it is too far ahead.
func (p *process) spend(took netsim.Time) {
	if p.clock += took; p.clock > p.node.now.Mono+maxAhead {
		p.wait(p.clock, func() bool { return p.node.now.Mono >= p.clock })
	}
}

// runnable tells whether the process can go on at this time of the world.
func (p *process) runnable() bool {
	return !p.over && (p.ready == nil || p.ready())
}

// wall is what the process takes for the time, in nanoseconds since the Unix epoch.
func (p *process) wall() int64 {
	return p.node.now.Wall + int64(p.clock-p.node.now.Mono)
}

func (p *process) open(d descriptor) uint32 {
	for i, old := range p.table {
		if old == nil {
			p.table[i] = d
			return uint32(i)
		}
	}
	p.table = append(p.table, d)
	return uint32(len(p.table) - 1)
}

// descriptor is an open one; nil: there is none with this number.
func (p *process) descriptor(number uint64) descriptor {
	if number >= uint64(len(p.table)) {
		return nil
	}
	return p.table[number]
}

// file is an open file or directory.
func (p *process) file(number uint64) *openFile {
	f, _ := p.descriptor(number).(*openFile)
	return f
}

// closeAll is what the kernel does when a process ends.
func (p *process) closeAll() {
	for i, d := range p.table {
		if d != nil {
			p.table[i] = nil
			d.close()
		}
	}
}
