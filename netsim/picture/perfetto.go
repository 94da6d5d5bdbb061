package picture

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Process IDs in the exported trace. Each node is a thread of nodesProcess.
const (
	nodesProcess = iota + 1
	faultsProcess
	failureProcess
)

// traceEvent is an event in the Trace Event Format.
type traceEvent struct {
	Name     string             `json:"name"`
	Category string             `json:"cat,omitempty"`
	Phase    string             `json:"ph"`
	Time     traceMicroseconds  `json:"ts"`
	Duration *traceMicroseconds `json:"dur,omitempty"`
	Process  int                `json:"pid"`
	Thread   int                `json:"tid"`
	ID       string             `json:"id,omitempty"`
	Binding  string             `json:"bp,omitempty"`
	Scope    string             `json:"s,omitempty"`
	Args     map[string]string  `json:"args,omitempty"`
}

// traceMicroseconds is a time that is encoded in JSON as microseconds, the unit of the Trace Event Format, without
// rounding.
type traceMicroseconds netsim.Time

// MarshalJSON encodes t in microseconds, with any remaining nanoseconds after the decimal point.
func (t traceMicroseconds) MarshalJSON() ([]byte, error) {
	text := strconv.AppendInt(nil, int64(t)/1000, 10)
	if fraction := int64(t) % 1000; fraction != 0 {
		text = append(text, '.')
		text = append(text, strconv.FormatInt(1000+fraction, 10)[1:]...)
	}
	return text, nil
}

// WritePerfetto writes the run in the Trace Event Format, for ui.perfetto.dev and chrome://tracing. It has a track
// per node, arrows for messages, tracks for the faults, and a track for the causal chain of the last Mark.
func (p *Picture) WritePerfetto(w io.Writer) error {
	p.limitEvents(p.eventLimit())
	t := perfettoTrace{picture: p}
	t.addProcessName(nodesProcess, "nodes")
	for node, name := range p.names {
		t.add(traceEvent{Name: "thread_name", Phase: "M", Process: nodesProcess, Thread: node + 1, Args: map[string]string{"name": name}})
	}
	t.addNodeEvents()
	t.addFaultTracks()
	t.addFailureTrack()
	err := json.NewEncoder(w).Encode(struct {
		Events []traceEvent `json:"traceEvents"`
		Unit   string       `json:"displayTimeUnit"`
	}{t.all, "ms"})
	if err != nil {
		return fmt.Errorf("picture: %w", err)
	}
	return nil
}

type perfettoTrace struct {
	picture *Picture
	all     []traceEvent
}

func (t *perfettoTrace) add(e traceEvent) { t.all = append(t.all, e) }

func (t *perfettoTrace) addProcessName(process int, name string) {
	t.add(traceEvent{Name: "process_name", Phase: "M", Process: process, Args: map[string]string{"name": name}})
}

// addNodeEvents writes the events of the nodes. Arrows can only connect slices, and slices on a track must nest rather
// than overlap. Each event therefore lasts one microsecond, or until the node's next event time if that is sooner, and
// simultaneous events nest.
func (t *perfettoTrace) addNodeEvents() {
	p := t.picture
	lasts, copies := p.sliceDurations(), p.arrivalsBySend()
	for i := range p.events {
		e := &p.events[i]
		if e.node == netsim.NoNode {
			continue
		}
		thread := int(e.node) + 1
		args := make(map[string]string)
		for _, arg := range [][2]string{{"text", e.text}, {"why", e.why}} {
			if arg[1] != "" {
				args[arg[0]] = arg[1]
			}
		}
		t.add(traceEvent{
			Name: p.describeEvent(e), Category: e.kind.String(), Phase: "X", Time: traceMicroseconds(e.at), Duration: &lasts[i],
			Process: nodesProcess, Thread: thread, Args: args,
		})
		// Each delivery of a message gets its own arrow, whose ID is the number of the arrival event. Perfetto attaches
		// each end of an arrow to the most recently written slice, which is the one for this event.
		arrow := traceEvent{Name: "message", Category: "message", Time: traceMicroseconds(e.at), Process: nodesProcess, Thread: thread}
		for _, number := range copies[e.number] {
			arrow.Phase, arrow.ID = "s", strconv.FormatUint(number, 10)
			t.add(arrow)
		}
		if e.kind == netsim.Arrived && p.indexOfEvent(e.cause) >= 0 {
			arrow.Phase, arrow.Binding, arrow.ID = "f", "e", strconv.FormatUint(e.number, 10)
			t.add(arrow)
		}
	}
}

// sliceDurations returns how long each event is drawn in the Perfetto timeline.
func (p *Picture) sliceDurations() []traceMicroseconds {
	lasts := make([]traceMicroseconds, len(p.events))
	type times struct{ at, next netsim.Time }
	behind := make([]times, len(p.names)) // each node's current and next event time
	for node := range behind {
		behind[node] = times{at: -1, next: -1}
	}
	for i := range slices.Backward(p.events) {
		e := &p.events[i]
		if e.node == netsim.NoNode {
			continue
		}
		b := &behind[e.node]
		if e.at != b.at {
			b.at, b.next = e.at, b.at
		}
		lasts[i] = traceMicroseconds(netsim.Microsecond)
		if b.next >= 0 {
			lasts[i] = traceMicroseconds(min(netsim.Microsecond, b.next-e.at))
		}
	}
	return lasts
}

// arrivalsBySend maps the event number of each sent message to the event numbers of its deliveries. A duplicated
// message has several.
func (p *Picture) arrivalsBySend() map[uint64][]uint64 {
	copies := make(map[uint64][]uint64)
	for i := range p.events {
		if e := &p.events[i]; e.kind == netsim.Arrived {
			copies[e.cause] = append(copies[e.cause], e.number)
		}
	}
	return copies
}

// addFaultTracks writes each fault on its own track, because faults overlap.
func (t *perfettoTrace) addFaultTracks() {
	d := t.picture.pageData()
	if len(d.Faults) == 0 {
		return
	}
	t.addProcessName(faultsProcess, "faults")
	for i, f := range d.Faults {
		e := traceEvent{Name: d.Texts[f.Text], Category: "fault", Process: faultsProcess, ID: strconv.Itoa(i + 1)}
		e.Phase, e.Time = "b", traceMicroseconds(f.From)
		t.add(e)
		e.Phase, e.Time = "e", traceMicroseconds(f.Until)
		t.add(e)
	}
}

// addFailureTrack writes the annotations added by Mark as global instant events. It writes the chain of events that
// caused the last annotation, the failure, as consecutive slices on a separate track.
func (t *perfettoTrace) addFailureTrack() {
	p := t.picture
	if len(p.marks) == 0 {
		return
	}
	t.addProcessName(failureProcess, "failure")
	for _, m := range p.marks {
		t.add(traceEvent{Name: m.text, Category: "mark", Phase: "i", Scope: "g", Time: traceMicroseconds(m.at), Process: failureProcess, Thread: 1})
	}
	chain := p.causalChain(p.eventAtAnnotation(p.marks[len(p.marks)-1]))
	for i, index := range chain {
		e, lasts := &p.events[index], traceMicroseconds(netsim.Microsecond)
		if i+1 < len(chain) {
			lasts = traceMicroseconds(p.events[chain[i+1]].at - e.at)
		}
		where := "simulator: "
		if e.node != netsim.NoNode {
			where = p.names[e.node] + ": "
		}
		t.add(traceEvent{Name: where + p.describeEvent(e), Category: "story", Phase: "X", Time: traceMicroseconds(e.at), Duration: &lasts, Process: failureProcess, Thread: 1})
	}
}
