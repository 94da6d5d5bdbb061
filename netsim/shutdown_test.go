package netsim

import (
	"errors"
	"strings"
	"testing"
)

// stopperNode is a beat that keeps running for a while after Stop, then appends a final record and exits.
type stopperNode struct {
	*beat
	after Time // shutdown delay; negative means never
	asked Time
}

func (l *stopperNode) Stop(now Clock, out *Outbox[uint64]) {
	l.asked = now.Mono
	if l.after == 0 {
		l.exit(out)
	}
}

func (l *stopperNode) Wake(now Clock, out *Outbox[uint64]) {
	l.beat.Wake(now, out)
	if l.asked != 0 && l.after > 0 && now.Mono >= l.asked+l.after {
		l.exit(out)
	}
}

func (l *stopperNode) exit(out *Outbox[uint64]) {
	out.Send(1, 1000, out.Append([]byte("last")))
	out.Exit()
	out.WakeAt(1) // must not fire after Exit
}

// withStopDelay makes n1 take the given time to shut down.
func (r *rig) withStopDelay(after Time) *rig {
	plain := r.config.Boot
	r.config.Boot = func(boot Boot[uint64]) Node[uint64] {
		node := plain(boot)
		if boot.ID != 0 {
			return node
		}
		return &stopperNode{beat: node.(*beat), after: after}
	}
	return r
}

// lastMessageAt returns the time at which n2 received n1's final message, or zero.
func (r *rig) lastMessageAt() Time {
	for _, g := range r.got(1, 0) {
		if g.count == 1000 {
			return g.at
		}
	}
	return 0
}

// TestGracefulShutdown tests graceful shutdown. Beat 20 is appended at 200 ms and durable at 203 ms, when a node with
// no shutdown work exits.
func TestGracefulShutdown(t *testing.T) {
	tests := []struct {
		name, faults string
		after        Time
		plain        bool // the node is not a Stopper
		records      int
		last         Time // arrival of its final message
		back         Time // first beat of the next process
		ended, wiped bool
	}{
		{name: "by the world", faults: "at 201ms for 100ms stop n1", plain: true, records: 20, back: at(311), ended: true},
		{name: "at once", faults: "at 201ms for 100ms stop n1", records: 21, last: at(211), back: at(311), ended: true},
		{name: "later", faults: "at 201ms for 100ms stop n1", after: at(50), records: 27, last: at(268), back: at(311), ended: true},
		{name: "never", faults: "at 201ms for 100ms stop n1", after: -1, records: 29, back: at(311)},
		{name: "replaced", faults: "at 201ms for 100ms replace n1", last: at(211), back: at(311), ended: true, wiped: true},
		{name: "replaced too early", faults: "at 201ms for 100ms replace n1", after: -1, back: at(311), wiped: true},
		{name: "while it is paused", faults: "at 201ms for 200ms stop n1\nat 190ms for 100ms pause n1", records: 20, last: at(301), back: at(411), ended: true},
		{name: "killed in a pause", faults: "at 201ms for 50ms stop n1\nat 190ms for 100ms pause n1", records: 18, back: at(300)},
		{name: "with a disk that hangs", faults: "at 201ms for 200ms stop n1\nat 190ms for 100ms slow-sync 1s n1", records: 21, last: at(298), back: at(411), ended: true},
		{name: "killed as its disk hangs", faults: "at 201ms for 50ms stop n1\nat 190ms for 100ms slow-sync 1s n1", records: 18, back: at(261)},
		{name: "crashed meanwhile", faults: "at 201ms for 100ms replace n1\nat 210ms for 10ms crash n1", after: at(50), back: at(311), wiped: true},
		{name: "replaced without a process", faults: "at 150ms for 100ms crash n1\nat 201ms for 10ms replace n1", back: at(260), wiped: true},
		{name: "twice at a time", faults: "at 201ms for 100ms stop n1\nat 250ms for 100ms stop n1", after: at(10), records: 23, last: at(228), back: at(360), ended: true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			r := newRig(t, 2, test.faults).logging()
			if !test.plain {
				r.withStopDelay(test.after)
			}
			r.run()
			if len(r.all[0]) != 2 {
				t.Fatalf("n1 booted %d times, want 2", len(r.all[0]))
			}
			boot := r.all[0][1].boot
			if len(boot.Records) != test.records || boot.Ended != test.ended || boot.Wiped != test.wiped {
				t.Errorf("n1 found %d records, ended %t, wiped %t", len(boot.Records), boot.Ended, boot.Wiped)
			}
			if last, back := r.lastMessageAt(), r.all[0][1].wakes[0].Mono; last != test.last || back != test.back {
				t.Errorf("n1 said its last word at %v and beat again at %v", last, back)
			}
			if r.touched() == 0 {
				t.Error("the fault counts as having touched nothing")
			}
		})
	}
}

// TestNoDeliveryAfterExit checks that a process receives no messages after Exit, even during its last sync.
func TestNoDeliveryAfterExit(t *testing.T) {
	r := newRig(t, 2, "at 201ms for 100ms stop n1").logging().withStopDelay(0)
	r.config.Disk.Sync = Range{at(50), at(50)}
	r.run()
	if n := between(r.got(0, 1), at(201), at(301)); n != 0 {
		t.Errorf("%d messages were handled by a process that is done", n)
	}
	if n := len(r.got(0, 1)); n != 90 {
		t.Errorf("%d of 100 messages were handled, want all but ten", n)
	}
}

func TestExitWithoutShutdownRequest(t *testing.T) {
	r := newRig(t, 2, "")
	r.config.Boot = func(boot Boot[uint64]) Node[uint64] { return &earlyExiter{} }
	w, err := New(r.config)
	if err != nil {
		t.Fatal(err)
	}
	var violation *Violation
	if err := w.Run(); !errors.As(err, &violation) || !violation.Panic || !strings.Contains(err.Error(), "without a shutdown request") {
		t.Errorf("the run ends with %v", err)
	}
}

// earlyExiter calls Exit without a shutdown request.
type earlyExiter struct{ beat }

func (*earlyExiter) Start(_ Clock, out *Outbox[uint64]) { out.Exit() }

// TestObservedEnd checks that the end of a process names its fault and shows whether it was graceful.
func TestObservedEnd(t *testing.T) {
	all, texts := observed(newRig(t, 2, "at 201ms for 100ms stop n1\nat 401ms for 100ms replace n2\nat 601ms for 10ms stop n1").logging().withStopDelay(at(30)))
	var ends []string
	for i, o := range all {
		if o.Kind != Crashed {
			continue
		}
		ends = append(ends, texts[i])
		if o.Fault != len(ends)-1 {
			t.Errorf("end %d is charged to fault %d", len(ends), o.Fault)
		}
	}
	if got := strings.Join(ends, ", "); got != "stop, stop, crash" {
		t.Errorf("the processes ended by %s", got)
	}
}
