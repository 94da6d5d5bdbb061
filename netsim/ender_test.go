package netsim

import (
	"slices"
	"testing"
)

// endCounter counts the calls of End.
type endCounter struct {
	names []string
	ends  int
}

func (m *endCounter) Start(_ Clock, out *Outbox[int])          { out.Log("is up") }
func (m *endCounter) Receive(Clock, NodeID, int, *Outbox[int]) {}
func (m *endCounter) Wake(Clock, *Outbox[int])                 {}
func (m *endCounter) End()                                     { m.ends++ }

func TestEveryProcessIsNotifiedOfItsEnd(t *testing.T) {
	names := []string{"n1", "n2"}
	schedule, err := ParseSchedule("at 1s for 1s crash n1\nat 3s for 1s wipe n1", names)
	if err != nil {
		t.Fatal(err)
	}
	var processes []*endCounter
	var trace []string
	w, err := New(Config[int]{
		Names: names, End: 5 * Second, Schedule: schedule,
		Boot: func(boot Boot[int]) Node[int] {
			processes = append(processes, &endCounter{names: boot.Names})
			return processes[len(processes)-1]
		},
		Trace: func(line string) { trace = append(trace, line) },
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Run(); err != nil {
		t.Fatal(err)
	}
	w.Close()
	if len(processes) != 4 {
		t.Fatalf("%d processes, want 4: two nodes, one of which starts again twice", len(processes))
	}
	for i, p := range processes {
		if p.ends != 1 {
			t.Errorf("process %d was told %d times that it is over, want once", i, p.ends)
		}
		if !slices.Equal(p.names, names) {
			t.Errorf("process %d knows the nodes %v, want %v", i, p.names, names)
		}
	}
	if !slices.Contains(trace, "0.000s n1 is up") {
		t.Errorf("the trace lacks what n1 logged: %q", trace)
	}
}
