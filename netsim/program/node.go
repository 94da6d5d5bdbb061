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

// Node is a simulated host that runs a program. Its network stack and file system last until it loses power; its
// process may exit earlier.
type Node struct {
	program          *Program
	id               netsim.NodeID
	names            []string // the names of all nodes, by ID
	random           netsim.Stream
	records          [][]byte // unsynced records that survived a crash; appended to the log on start
	lost             []string // descriptions of the changes lost in that crash
	disk             *disk
	stack            *networkStack
	process          *process
	lastPID          int           // ID of the most recent process
	mappings         []fileMapping // the memory-mapped files of the process
	output           processOutput
	exchanges        []*httpExchange
	order            netsim.Seed   // determines the order of directory listings
	faultRand        netsim.Stream // randomness for a full or failing disk
	diskFullReported bool          // the disk is full and has returned a short write, so further growth fails
	spareBytes       int           // see SetSpareBytes
	copyOnWrite      bool          // see SetCopyOnWrite

	logged         netsim.Position  // the last record in the log
	durable        netsim.Position  // the last durable record
	syncing        []unsyncedRecord // the records after durable, up to logged
	lastEvent      fileEvent        // the process's latest file operation
	currentRequest string           // the request being served, if there is exactly one
	crash          []string         // the first panic or unexpected exit, for NoCrashes
	restartAt      netsim.Time      // when the exited process restarts; zero means never

	// now and out are the clock and the outbox of the simulator event that the node is currently handling.
	now netsim.Clock
	out *netsim.Outbox[Message]
}

var (
	_ netsim.Syncer[Message]   = (*Node)(nil)
	_ netsim.StateEncoder      = (*Node)(nil)
	_ netsim.ProcessEndHandler = (*Node)(nil)
	_ netsim.Reseedable        = (*Node)(nil)
)

// Boot creates a host that runs the program, as in lab.Nodes("s", 3, program.Boot).
func (p *Program) Boot(boot netsim.Boot[Message]) *Node {
	n := &Node{program: p, id: boot.ID, names: boot.Names, logged: boot.Position, durable: boot.Position, random: netsim.Seed(boot.Random).Stream("program"), order: netsim.Seed(boot.Random).Key("order"), faultRand: netsim.Seed(boot.Random).Stream("disk")}
	n.output.node = n
	n.lastPID = 1 + 1000*boot.Count
	n.stack = &networkStack{node: n, listeners: map[socketAddr]*listener{}, dialed: uint64(boot.Count) << 32, lastPort: uint16(n.random.Below(1 << 15))}
	before, crashed := boot.Crashed.(*Node)
	records := boot.Records
	if crashed {
		n.records, n.lost = before.recordsSurvivingCrash(&boot)
		records = append(records, n.records...)
	}
	n.disk = newDisk(p.Disk, p.Tree, records)
	n.disk.mediaWrite = n.writeWithDiskFaults
	if crashed {
		n.disk.copyTimestampsFrom(before.disk)
	}
	return n
}

// Start implements netsim.Node.
func (n *Node) Start(now netsim.Clock, out *netsim.Outbox[Message]) {
	n.now, n.out = now, out
	n.appendToLog(n.records, true)
	n.records, n.restartAt = nil, 0
	n.tracePowerLoss()
	n.process = newProcess(n)
	n.runUntilBlocked()
}

// Terminate sends SIGTERM to the process. The signal stays pending until the program first calls signal.Notify.
//
// It is for a state machine that wraps the Node and acts as its supervisor, and must be called while that handles an
// event. Once HasExited reports true, Start starts another process, with the Program's current code and options.
func (n *Node) Terminate(now netsim.Clock, out *netsim.Outbox[Message]) {
	n.now, n.out = now, out
	n.process.signals.count++
	n.runUntilBlocked()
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
	n.runUntilBlocked()
}

// Wake implements netsim.Node.
func (n *Node) Wake(now netsim.Clock, out *netsim.Outbox[Message]) {
	n.now, n.out = now, out
	if n.restartAt > 0 && now.Mono >= n.restartAt {
		n.restartAt = 0
		n.process = newProcess(n)
	}
	n.runUntilBlocked()
}

// Synced implements netsim.Syncer.
func (n *Node) Synced(now netsim.Clock, upTo netsim.Position, out *netsim.Outbox[Message]) {
	n.now, n.out, n.durable = now, out, upTo
	n.syncing = slices.DeleteFunc(n.syncing, func(r unsyncedRecord) bool { return r.at <= upTo })
	n.runUntilBlocked()
}

// End implements netsim.ProcessEndHandler.
func (n *Node) End() {
	if n.process != nil {
		if !n.process.exited {
			n.flushMappings(nil) // some of the mapped data may have reached the disk
		}
		n.process.stop()
		n.process.exited = true
	}
}

// Redraw implements netsim.Reseedable. It reseeds the random numbers of the disk, the process and its goroutine
// scheduler.
func (n *Node) Redraw(random uint64) {
	n.random, n.faultRand = netsim.Seed(random).Stream("program"), netsim.Seed(random).Stream("disk")
	if n.process != nil && !n.process.exited {
		n.process.random, n.process.reseed = n.newRand(), true
	}
}

// AppendState implements netsim.StateEncoder. The state is a hash of all host calls of the process.
func (n *Node) AppendState(buf []byte) []byte {
	if n.process == nil {
		return buf
	}
	return binary.LittleEndian.AppendUint64(buf, uint64(n.process.callHash))
}

// Output returns the last lines that the program printed.
func (n *Node) Output() []string { return n.output.lines }

// runUntilBlocked runs the process until it blocks, sends the resulting network traffic, and schedules the next
// wake-up.
func (n *Node) runUntilBlocked() {
	p := n.process
	p.clock = max(p.clock, n.now.Mono)
	n.disk.now = n.now.Mono
	if due := n.disk.nextWriteback(); due > 0 && due <= n.disk.now {
		n.flushMappings(nil)
		n.appendToLog(n.disk.writeback(), false)
	}
	for again := true; again; again = n.stack.sendPending(n.now.Mono) {
		for n.stack.deliverLocal(); p.isRunnable(); n.stack.deliverLocal() {
			if p.resume(); p.exited {
				n.handleExit(p)
			}
		}
	}
	n.sendResponses()
	n.flushFileEvent()
	next := earlierTime(earlierTime(n.stack.nextTimer(), n.restartAt), n.disk.nextWriteback())
	if !p.exited {
		next = earlierTime(next, p.wakeAt)
	}
	n.out.WakeAt(next)
}

// earlierTime returns the earlier of two times, where zero means never.
func earlierTime(a, b netsim.Time) netsim.Time {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// handleExit handles a process that exited while its host stays up. Its connections are closed and its files are left
// as they are.
func (n *Node) handleExit(p *process) {
	p.closeDescriptors()
	n.recordUnexpectedExit(p)
	n.out.Log(fmt.Sprintf("exit status %d", p.exitCode))
	if tail := n.output.lastLines(p.exitCode); p.err == nil && p.violation == nil {
		n.traceText(fmt.Sprintf("exited with status %d; last output: %q", p.exitCode, strings.Join(tail[max(0, len(tail)-3):], "\n")))
	}
	switch {
	case p.violation != nil:
		panic(*p.violation)
	case p.err != nil:
		why, _, _ := strings.Cut(p.err.Error(), "\n") // drop the simulator's own stack trace
		if strings.Contains(why, "stack overflow") {
			why = "stack overflow: probably infinite recursion"
		}
		panic(Failure{"program", fmt.Sprintf("%s aborted: %s", n.names[n.id], why)})
	case p.exitCode == exitStatusBusyLoop:
		panic(Failure{"spins", n.names[n.id] + " is stuck in a busy loop: four billion iterations without a system call. If the loop waits for another goroutine, call runtime.Gosched() in it"})
	case n.program.Restart > 0:
		n.restartAt = n.now.Mono + n.program.Restart
	case p.exitCode != 0:
		panic(n.exitFailure(fmt.Sprintf("exit status %d", p.exitCode)))
	}
}

// unsupportedErrors are the standard library's messages for operations that a simulated host does not support.
var unsupportedErrors = []string{"not implemented on wasip1", "function not implemented", "not supported", errors.ErrUnsupported.Error(), "executable file not found"}

// exitFailure returns the failure for a process that exited with an error and is not restarted.
func (n *Node) exitFailure(status string) Failure {
	tail := strings.Join(n.output.lastLines(n.process.exitCode), "\n")
	rule, why := status, "; set Program.Restart to restart it"
	if slices.ContainsFunc(unsupportedErrors, func(text string) bool { return strings.Contains(tail, text) }) {
		rule, why = "unsupported", ", probably because it needs a feature that the simulator does not support"
		if n.process.unsupportedCall != "" {
			why += "; the last unsupported call was " + n.process.unsupportedCall
		}
	}
	return Failure{rule, strings.TrimSpace(n.names[n.id] + " ended with " + status + why + "\n" + tail)}
}

// appendToLog appends file system records to the node's log. If onMedia is set, they count as already written to the
// physical medium, and survive any crash without a sync.
func (n *Node) appendToLog(records [][]byte, onMedia bool) {
	for _, record := range records {
		n.logged = n.out.Append(record)
		n.syncing = append(n.syncing, unsyncedRecord{n.logged, record, onMedia})
	}
}

// Failure is the error that ends a run when a program violates a rule or exits with a nonzero status.
type Failure struct {
	rule, text string
}

// Error returns a description of the failure.
func (f Failure) Error() string { return f.text }

// Rule returns the name of the violated rule.
func (f Failure) Rule() string { return f.rule }

// Slow reports whether the run failed because the program was stuck in a busy loop. Such a run takes too much real time
// to be repeated hundreds of times.
func (f Failure) Slow() bool { return f.rule == "spins" }
