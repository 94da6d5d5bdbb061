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
	"github.com/sequitur-kv/sequitur/netsim/program/internal/races"
	"github.com/sequitur-kv/sequitur/netsim/program/internal/rewrite"
)

const (
	// callTime is the simulated duration of a host call.
	callTime = 100 * netsim.Nanosecond
	// maxClockReadTime is the longest simulated time that one read of the clock takes. Each read takes 1% longer than
	// the previous one until the process does something else, so that a loop that polls the clock makes progress.
	maxClockReadTime = 10 * netsim.Millisecond
	// clockReadsBeforeSlowdown is the number of consecutive clock reads that a test binary can make before each further
	// read takes more simulated time. Tests get this allowance because they may read the clock often while doing real
	// work. The count restarts if the process passes more than busyLoopPoints interruption points between two reads.
	clockReadsBeforeSlowdown = 100_000
	busyLoopPoints           = 8
	// maxClockLead is how far the clock of a running process may get ahead of the simulator's clock.
	maxClockLead = netsim.Millisecond
	// exitStatusBusyLoop is the exit status of a process that is stuck in a busy loop and has used up its budget of
	// iterations (see rewrite/fuel.go). Programs do not use this value.
	exitStatusBusyLoop = 0x5350494e
)

// process is one execution of a program. It is a coroutine: it runs while the node handles an event, until all its
// goroutines block, and is suspended until the next event.
type process struct {
	node          *Node
	pid           int // unique on its host
	startedAt     netsim.Time
	clock         netsim.Time
	clockReadTime netsim.Time // duration of the last clock read, or callTime
	descriptors   []descriptor
	signals       pendingSignals
	inotifies     []*inotify // the descriptors that are inotify instances
	renames       uint32     // number of renames so far; the cookie of their inotify events
	random        *rand.ChaCha8
	callHash      netsim.Seed // hash of all host calls
	mode          uint32      // mode of the next file created
	umask         uint32      // bits cleared from that mode
	points        interruptionPointCounter
	parts         []api.Module    // lazily compiled functions that it has loaded
	races         *races.Detector // nil unless built with -race
	dumpStacks    bool            // Stacks has requested a goroutine dump
	clockReads    int             // consecutive clock reads since the last host call of another kind
	userReadClock bool            // the program, not just its runtime, read the clock
	// reseed is set when the simulator's seed has changed. The next poll_oneoff call then makes the program's runtime
	// reseed its random number generators.
	reseed bool

	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool

	// ready reports whether the blocked process can continue. wakeAt is the time at which that may change without an
	// external event; zero means never.
	ready  func() bool
	wakeAt netsim.Time

	served          bool // it has received a request from a client
	exited          bool
	exitCode        uint32   // exit status, once exited is set
	err             error    // why it ended without an exit status
	violation       *Failure // a rule that it violated
	unsupportedCall string   // the last unsupported system call that it made
}

type processContextKey struct{}

// newProcess creates a process, which starts on the first call of resume.
func newProcess(n *Node) *process {
	n.lastPID++
	p := &process{node: n, pid: n.lastPID, startedAt: n.now.Mono, clockReadTime: callTime, umask: defaultUmask, random: n.newRand()}
	p.descriptors = []descriptor{devNull{}, &n.output, &n.output, &openFile{node: n, inode: n.disk.root, reads: true}}
	p.next, p.stop = iter.Pull(func(yield func(struct{}) bool) {
		p.yield = yield
		p.runModule(n.program.module)
		p.exited = true
	})
	return p
}

// newRand returns a new random source for a process.
func (n *Node) newRand() *rand.ChaCha8 {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], n.random.Uint64())
	return rand.NewChaCha8(seed)
}

// resume runs the process until it blocks. A process that never blocks uses up its budget of loop iterations and exits;
// see rewrite/fuel.go.
func (p *process) resume() {
	p.points.resetCountdown(p.node.out)
	if p.next(); !p.exited {
		p.points.reportPassedPoints(p.node.out)
	}
}

func (p *process) runModule(m *compiledModule) {
	ctx := context.WithValue(context.Background(), processContextKey{}, p)
	core, err := m.instantiate(ctx)
	if err == nil {
		if t := p.testRun(); t != nil {
			t.fuel = core.ExportedGlobal(rewrite.FuelGlobalName)
		}
		_, err = core.ExportedFunction(rewrite.StartFunctionName).Call(ctx)
		switch core.ExportedGlobal(rewrite.FuelGlobalName).Get() {
		case 0:
			err = sys.NewExitError(exitStatusBusyLoop)
		case rewrite.StackOverflowMarker:
			err = errors.New("stack overflow")
		}
		for _, instance := range append(p.parts, core) {
			_ = instance.Close(ctx)
		}
		p.parts = nil
	}
	p.node.mappings = nil // the memory may be reused by another process
	var exit *sys.ExitError
	if errors.As(err, &exit) {
		p.exitCode = exit.ExitCode()
	} else {
		p.err = err
	}
}

// suspendUntil suspends the process until ready returns true. It terminates the process if the node dies in the
// meantime.
func (p *process) suspendUntil(until netsim.Time, ready func() bool) {
	for !ready() {
		p.ready, p.wakeAt = ready, until
		if !p.yield(struct{}{}) {
			panic(sys.NewExitError(sys.ExitCodeContextCanceled))
		}
	}
	p.ready = nil
}

// advanceClockForHostCall advances the process's clock by the simulated duration of a host call. isPolling is set if
// the call is one that a busy-waiting process repeats, such as reading the clock. mayGrow is set if such a call takes
// longer with each repetition.
func (p *process) advanceClockForHostCall(isPolling, mayGrow bool) {
	if p.node.output.capture != nil {
		return
	}
	took := callTime
	switch {
	case !isPolling:
		p.clockReadTime, p.clockReads = callTime, 0
	case mayGrow && (p.userReadClock || !p.node.program.Shuffles):
		p.userReadClock = false
		if p.node.program.Shuffles && p.points.pointsPassedSinceLastCall() > busyLoopPoints {
			p.clockReadTime, p.clockReads = callTime, 0
		}
		if p.clockReads++; p.clockReads > clockReadsBeforeSlowdown || !p.node.program.Shuffles {
			p.clockReadTime = min(p.clockReadTime+p.clockReadTime/100, maxClockReadTime)
		}
		took = p.clockReadTime
	default: // the wall clock, which time.Now reads along with the monotonic one
	}
	p.advanceClock(took)
}

// advanceClock advances the process's clock. If that gets too far ahead of the simulator's clock, it suspends the
// process until the simulator has caught up.
func (p *process) advanceClock(took netsim.Time) {
	if p.clock += took; p.clock > p.node.now.Mono+maxClockLead {
		p.suspendUntil(p.clock, func() bool { return p.node.now.Mono >= p.clock })
	}
}

// isRunnable reports whether the process can continue now.
func (p *process) isRunnable() bool {
	return !p.exited && (p.ready == nil || p.ready())
}

// wallClock returns the process's wall clock time, in nanoseconds since the Unix epoch.
func (p *process) wallClock() int64 {
	return p.node.now.Wall + int64(p.clock-p.node.now.Mono)
}

func (p *process) addDescriptor(d descriptor) uint32 {
	for i, old := range p.descriptors {
		if old == nil {
			p.descriptors[i] = d
			return uint32(i)
		}
	}
	p.descriptors = append(p.descriptors, d)
	return uint32(len(p.descriptors) - 1)
}

// descriptor returns the open descriptor with the given number, or nil.
func (p *process) descriptor(number uint64) descriptor {
	if number >= uint64(len(p.descriptors)) {
		return nil
	}
	return p.descriptors[number]
}

// openFileByFD returns the open file or directory with the given number, or nil.
func (p *process) openFileByFD(number uint64) *openFile {
	f, _ := p.descriptor(number).(*openFile)
	return f
}

// closeDescriptors closes all descriptors, as the kernel does when a process exits.
func (p *process) closeDescriptors() {
	for i, d := range p.descriptors {
		if d != nil {
			p.descriptors[i] = nil
			d.close()
		}
	}
}
