//go:build !js && !wasip1

package program

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Node is a machine that runs a program: a node of the world. Its network and its disk
// live as long as it has power, its process as long as it likes.
type Node struct {
	program   *Program
	id        netsim.NodeID
	names     []string // of all nodes
	random    netsim.Stream
	records   [][]byte // that were never synced and survived; the log gets them at the start
	lost      []string // what did not
	disk      *disk
	stack     *stack
	process   *process
	lastPID   int       // the number of the last process
	mappings  []mapping // of the process
	output    output
	exchanges []*exchange
	order     netsim.Seed   // in which it lists directories
	faultRand netsim.Stream // of it comes what a disk does that is full, or fails
	full      bool          // the disk has taken the last that it can

	logged         netsim.Position // the last record in the log
	durable        netsim.Position // the last one that the disk has
	syncing        []pendingRecord // those between them
	lastEvent      fileEvent       // the last thing that the process did to its files
	currentRequest string          // the only request that it answers now
	restartAt      netsim.Time     // when a process that ended starts again; zero: never

	// now and out are those of the event that is handled.
	now netsim.Clock
	out *netsim.Outbox[Message]
}

var (
	_ netsim.Syncer[Message] = (*Node)(nil)
	_ netsim.Stater          = (*Node)(nil)
	_ netsim.Ender           = (*Node)(nil)
	_ netsim.Redrawer        = (*Node)(nil)
)

// Boot switches a machine on that runs the program: lab.Nodes("s", 3, program.Boot).
func (p *Program) Boot(boot netsim.Boot[Message]) *Node {
	n := &Node{program: p, id: boot.ID, names: boot.Names, logged: boot.Position, durable: boot.Position, random: netsim.Seed(boot.Random).Stream("program"), order: netsim.Seed(boot.Random).Key("order"), faultRand: netsim.Seed(boot.Random).Stream("disk")}
	n.output.node = n
	n.lastPID = 1 + 1000*boot.Count
	n.stack = &stack{node: n, listeners: map[address]*listener{}, dialed: uint64(boot.Count) << 32, lastPort: uint16(n.random.Below(1 << 15))}
	before, crashed := boot.Crashed.(*Node)
	records := boot.Records
	if crashed {
		n.records, n.lost = before.survivingRecords(&boot)
		records = append(records, n.records...)
	}
	n.disk = newDisk(p.Disk, p.Tree, records)
	n.disk.mediaWrite = n.faultyWrite
	if crashed {
		n.disk.keepTimes(before.disk)
	}
	return n
}

// Start implements netsim.Node.
func (n *Node) Start(now netsim.Clock, out *netsim.Outbox[Message]) {
	n.now, n.out = now, out
	n.log(n.records, true)
	n.records = nil
	n.traceLoss()
	n.process = newProcess(n)
	n.run()
}

// Receive implements netsim.Node.
func (n *Node) Receive(now netsim.Clock, from netsim.NodeID, m Message, out *netsim.Outbox[Message]) {
	n.now, n.out = now, out
	switch {
	case m.Segment.Kind != 0:
		n.stack.receive(from, &m.Segment)
	case m.Status == 0:
		n.handleRequest(from, m)
	}
	n.run()
}

// Wake implements netsim.Node.
func (n *Node) Wake(now netsim.Clock, out *netsim.Outbox[Message]) {
	n.now, n.out = now, out
	if n.restartAt > 0 && now.Mono >= n.restartAt {
		n.restartAt = 0
		n.process = newProcess(n)
	}
	n.run()
}

// Synced implements netsim.Syncer.
func (n *Node) Synced(now netsim.Clock, upTo netsim.Position, out *netsim.Outbox[Message]) {
	n.now, n.out, n.durable = now, out, upTo
	n.syncing = slices.DeleteFunc(n.syncing, func(r pendingRecord) bool { return r.at <= upTo })
	n.run()
}

// End implements netsim.Ender.
func (n *Node) End() {
	if n.process != nil {
		if !n.process.over {
			n.flushMappings(nil) // some of it may be on the platter
		}
		n.process.stop()
		n.process.over = true
	}
}

// Redraw implements netsim.Redrawer: the disk, and the process with its goroutines, draw anew.
func (n *Node) Redraw(random uint64) {
	n.random, n.faultRand = netsim.Seed(random).Stream("program"), netsim.Seed(random).Stream("disk")
	if n.process != nil && !n.process.over {
		n.process.random, n.process.reseed = n.newRand(), true
	}
}

// AppendState implements netsim.Stater: a hash of every call that the process made.
func (n *Node) AppendState(buf []byte) []byte {
	if n.process == nil {
		return buf
	}
	return binary.LittleEndian.AppendUint64(buf, uint64(n.process.callHash))
}

// Output is what the program printed last, in lines.
func (n *Node) Output() []string { return n.output.lines }

// run lets the process work until it waits, and the network say what came of it.
func (n *Node) run() {
	p := n.process
	p.clock = max(p.clock, n.now.Mono)
	n.disk.now = n.now.Mono
	if due := n.disk.due(); due > 0 && due <= n.disk.now {
		n.flushMappings(nil)
		n.log(n.disk.writeback(), false)
	}
	for again := true; again; again = n.stack.flush(n.now.Mono) {
		for n.stack.deliverLocal(); p.runnable(); n.stack.deliverLocal() {
			if p.resume(); p.over {
				n.handleExit(p)
			}
		}
	}
	n.sendResponses()
	n.flushEvent()
	next := earlier(earlier(n.stack.due(), n.restartAt), n.disk.due())
	if !p.over {
		next = earlier(next, p.until)
	}
	n.out.WakeAt(next)
}

// earlier is the first of two times, where zero is never.
func earlier(a, b netsim.Time) netsim.Time {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// handleExit is for a process that ended by itself, on a machine that goes on: its
// connections are closed, its files are as it left them.
func (n *Node) handleExit(p *process) {
	p.closeAll()
	n.out.Log(fmt.Sprintf("exit status %d", p.code))
	if said := n.output.tail(p.code); p.err == nil && p.violation == nil {
		n.traceText(fmt.Sprintf("ended with exit status %d after the words %q", p.code, strings.Join(said[max(0, len(said)-3):], "\n")))
	}
	switch {
	case p.violation != nil:
		panic(*p.violation)
	case p.err != nil:
		why, _, _ := strings.Cut(p.err.Error(), "\n") // the stack that follows is that of the simulator
		if strings.Contains(why, "stack overflow") {
			why = "stack overflow: a function that calls itself without end?"
		}
		panic(Failure{"program", fmt.Sprintf("%s cannot go on: %s", n.names[n.id], why)})
	case p.code == exitSpinning:
		panic(Failure{"spins", n.names[n.id] + " computes for ever: it made four billion loops without a call of the system. Does one of them wait for another goroutine? runtime.Gosched() in it lets others run"})
	case n.program.Restart > 0:
		n.restartAt = n.now.Mono + n.program.Restart
	case p.code != 0:
		panic(n.exitFailure(fmt.Sprintf("exit status %d", p.code)))
	}
}

// unsupportedErrors are errors of the standard library about what a simulated machine cannot do.
var unsupportedErrors = []string{"not implemented on wasip1", "function not implemented", "not supported", errors.ErrUnsupported.Error(), "executable file not found"}

// exitFailure is the failure of a process that nothing starts again.
func (n *Node) exitFailure(status string) Failure {
	tail := strings.Join(n.output.tail(n.process.code), "\n")
	rule, why := status, "; Program.Restart would start it again"
	if slices.ContainsFunc(unsupportedErrors, func(text string) bool { return strings.Contains(tail, text) }) {
		rule, why = "unsupported", ", perhaps for want of something that simulated machines lack: that is no fault of the program"
		if n.process.unsupportedCall != "" {
			why += "; the last one was the call " + n.process.unsupportedCall
		}
	}
	return Failure{rule, strings.TrimSpace(n.names[n.id] + " ended with " + status + why + "\n" + tail)}
}

// log appends records to the log of the node. Those of the platter are there whatever happens.
func (n *Node) log(records [][]byte, platter bool) {
	for _, record := range records {
		n.logged = n.out.Append(record)
		n.syncing = append(n.syncing, pendingRecord{n.logged, record, platter})
	}
}

// Failure ends a run: a program broke a rule, or ended with an exit status that is not
// zero.
type Failure struct {
	rule, text string
}

// Error says what happened.
func (f Failure) Error() string { return f.text }

// Rule names what was broken.
func (f Failure) Rule() string { return f.rule }

// Slow tells whether a run that ends this way takes long, so that nobody should try hundreds of them.
func (f Failure) Slow() bool { return f.rule == "spins" }
