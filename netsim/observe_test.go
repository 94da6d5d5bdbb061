package netsim

import (
	"fmt"
	"strings"
	"testing"
)

// observed runs a rig and returns the observations and their texts.
func observed(r *rig) (all []Observation, texts []string) {
	r.config.Describe = func(count uint64) string { return fmt.Sprint("beat ", count) }
	r.config.Observe = func(o Observation) {
		all = append(all, o)
		texts = append(texts, o.Text())
	}
	r.run()
	return all, texts
}

func TestObservingChangesNothing(t *testing.T) {
	r := stormRig(t)
	all, _ := observed(r)
	if plain := stormRig(t).run(); r.world.Digest() != plain.world.Digest() || r.world.Events() != plain.world.Events() {
		t.Error("observing changes the run")
	}
	if len(all) < int(r.world.Events()) {
		t.Errorf("%d observations of %d events", len(all), r.world.Events())
	}
}

// TestObservationCauses checks under many faults that every cause matches the documentation of
// Observation.Cause.
func TestObservationCauses(t *testing.T) {
	r := stormRig(t)
	all, texts := observed(r)
	met := make(map[ObservationKind]int)
	waited := 0
	for i, o := range all {
		met[o.Kind]++
		if o.Number != uint64(i+1) || o.Cause >= o.Number || i > 0 && o.At < all[i-1].At {
			t.Fatalf("observation %d: %+v", i, o)
		}
		cause := Observation{}
		if o.Cause != 0 {
			cause = all[o.Cause-1]
		}
		var ok bool
		switch o.Kind {
		case Sent:
			ok = cause.Node == o.Node && o.Sent == o.At && (cause.Kind == Woke || cause.Kind == Started)
			if cause.At < o.At {
				waited++ // for its disk
			}
		case Arrived, Lost:
			ok = cause.Kind == Sent && cause.Node == o.Peer && cause.Peer == o.Node && o.Sent == cause.At && texts[i] == texts[o.Cause-1]
		case Woke:
			ok = cause.Node == o.Node && (cause.Kind == Woke || cause.Kind == Started)
		case Synced:
			ok = cause.Node == o.Node
		case Crashed:
			ok = cause.Kind == FaultBegan && cause.Fault == o.Fault && cause.Nodes.Has(o.Node) && texts[i] == "crash"
		case Started:
			ok = o.Cause == 0 && texts[i] == "boot 0" || cause.Kind == FaultEnded && cause.Nodes.Has(o.Node)
		case FaultBegan:
			ok = o.Cause == 0 && o.Node == NoNode && strings.Contains(storm, strings.TrimSpace(texts[i]))
		case FaultEnded:
			ok = cause.Kind == FaultBegan && cause.Fault == o.Fault && texts[i] == texts[o.Cause-1]
		default:
			ok = false
		}
		if !ok {
			t.Errorf("%v %q %+v comes of %+v", o.Kind, texts[i], o, cause)
		}
	}
	for kind := Started; kind <= FaultEnded; kind++ {
		if met[kind] == 0 && kind != Probed {
			t.Errorf("nothing %v", kind)
		}
	}
	if waited == 0 {
		t.Error("no message waited for its disk")
	}
}

// TestLossesNameTheirCause checks that a loss is attributed to the network, to a link fault, or to the fault that
// keeps the receiver down.
func TestLossesNameTheirCause(t *testing.T) {
	r := newRig(t, 2, `
		at 100ms for 100ms block n1 -> n2
		at 300ms for 100ms crash n2
	`)
	r.config.Network.Loss = Ratio{1, 10}
	all, _ := observed(r)
	reasons := make(map[string]int)
	for _, o := range all {
		if o.Kind == Lost {
			reasons[fmt.Sprint(o.Why, " ", o.Fault)]++
		}
	}
	for _, want := range []string{"by the network -1", "by a fault 0", "the receiver is down 1"} {
		if reasons[want] == 0 {
			t.Errorf("no loss %q in %v", want, reasons)
		}
	}
}

// TestCauseOfTriggeredFault checks that a triggered fault is caused by an event of the node that triggered
// it.
func TestCauseOfTriggeredFault(t *testing.T) {
	r := newRig(t, 2, "when 3rd disk.durable at n2 then crash met for 50ms").logging()
	all, texts := observed(r)
	for i, o := range all {
		if o.Kind == FaultBegan {
			if cause := all[o.Cause-1]; cause.Node != 1 || !strings.HasSuffix(texts[i], "(n2 reached disk.durable)") {
				t.Errorf("%q comes of %+v", texts[i], cause)
			}
			return
		}
	}
	t.Error("no fault began")
}

// stringerNode is a node whose String method reflects the last message received.
type stringerNode struct {
	Node[uint64]
	heard uint64
}

func (s *stringerNode) Receive(_ Clock, _ NodeID, count uint64, _ *Outbox[uint64]) { s.heard = count }
func (s *stringerNode) String() string                                             { return fmt.Sprint("heard ", s.heard/10) }

// TestBecameReportsStateChanges checks that each change of a node's String result is observed once, caused by the event that
// it handled.
func TestBecameReportsStateChanges(t *testing.T) {
	r := newRig(t, 2, "")
	boot := r.config.Boot
	r.config.Boot = func(b Boot[uint64]) Node[uint64] {
		if b.ID == 1 {
			return &stringerNode{Node: boot(b)}
		}
		return boot(b)
	}
	all, texts := observed(r)
	last, changes := "", 0
	for i, o := range all {
		if o.Kind != Became {
			continue
		}
		if changes++; o.Node != 1 || texts[i] == last || changes > 1 && all[o.Cause-1].Kind != Arrived {
			t.Errorf("%q after %q, of %+v", texts[i], last, all[o.Cause-1])
		}
		last = texts[i]
	}
	if changes < 2 {
		t.Errorf("%d changes are told", changes)
	}
}
