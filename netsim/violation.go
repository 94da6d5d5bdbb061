package netsim

import (
	"errors"
	"fmt"
	"runtime/debug"
)

// ErrSpinning is the violation reported when virtual time stops advancing, for example because a node keeps waking
// itself immediately.
var ErrSpinning = errors.New("netsim: livelock: a million events without time advancing; does a node keep setting its timer to now, or is the latency zero?")

// spinLimit is the number of events at the same virtual time above which a run is reported as a livelock.
const spinLimit = 1 << 20

// NoNode is the NodeID of events that belong to no node, such as the beginning of a fault.
const NoNode NodeID = -1

// Violation describes why a run ended early: Config.Invariant returned an error, or a node or the invariant panicked.
type Violation struct {
	At Time
	// Node is the node that handled the event, or NoNode if a fault began or ended.
	Node NodeID
	// Event is the last event, formatted as in a trace.
	Event string
	// Err is the invariant's error, or the panic value as an error.
	Err error
	// Panic is true if Err comes from a panic. Stack is then its stack trace.
	Panic bool
	Stack []byte
}

// Error returns one line with the cause, the time and the event.
func (v *Violation) Error() string {
	verb := ""
	if v.Panic {
		verb = "panic: "
	}
	return fmt.Sprintf("%s%v (at %v: %s)", verb, v.Err, v.At, v.Event)
}

// Unwrap returns Err.
func (v *Violation) Unwrap() error { return v.Err }

// failWithViolation ends the run. Only the first violation is kept.
func (w *World[M]) failWithViolation(slot int32, err error, stack []byte) {
	w.over = true
	if w.violation != nil {
		return
	}
	w.violation = &Violation{At: w.now, Node: w.events[slot].node, Err: err, Panic: stack != nil, Stack: stack}
	w.violation.Event = w.describeEventSafely(slot)
}

// describeEventSafely is like describeEvent but recovers from a panic in Config.Describe.
func (w *World[M]) describeEventSafely(slot int32) (text string) {
	defer func() {
		if recover() != nil {
			text = "an event that cannot be described"
		}
	}()
	return w.describeEvent(slot)
}

// recoverPanic turns a panic into a violation. It is deferred around each event.
func (w *World[M]) recoverPanic(slot int32) {
	cause := recover()
	if cause == nil {
		return
	}
	err, ok := cause.(error)
	if !ok {
		err = fmt.Errorf("%v", cause)
	}
	w.failWithViolation(slot, err, debug.Stack())
}
