// Package picture draws what happened in a simulated run: nodes as lines, time to the right, messages as arrows,
// faults as bands, and in one strong colour the way that led to where it went wrong.
//
//	p := picture.New(config.Names)
//	config.Observe = p.Observe
//	…
//	if violation != nil {
//		p.Mark(violation.At, violation.Node, violation.Err.Error())
//	}
//	err := p.WriteHTML(file, "seed 4711")
//
// The page is one file that needs no network. The same run can be written for
// ShiViz (WriteShiViz) and for Perfetto (WritePerfetto).
//
// Whatever a machine writes into its messages stays text in all three.
//
// A Diagram is the same page for operations that were recorded elsewhere.
//
// # Reading order
//
//	picture.go             collecting a run, and marking what went wrong
//	chain.go, thin.go      what led to an event; which events of a long run are kept
//	html.go                the page, and the data that its program gets
//	diagram.go             that page for points and arrows
//	shiviz.go, perfetto.go the formats of other viewers
package picture

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/netsim"
)

// DefaultLimit is how many events a picture shows if Limit is zero.
const DefaultLimit = 20_000

// maxText bounds the text of one event, in bytes.
const maxText = 2000

// Picture collects the observations of one run.
type Picture struct {
	// Limit is how many events are shown at most; zero: DefaultLimit. Of a longer run
	// those are kept that led to the marks, that lie around marks and faults, and the
	// end as long as there is no mark; the picture says where some are missing. A mark
	// that comes after a much longer run may find its surroundings gone: set it before
	// the run and repeat that, the same seed gives the same.
	Limit int
	// Holds says that nothing went wrong: the marks only tell what happened.
	Holds bool

	names []string
	// events are those that are kept, in the order of their numbers.
	events []event
	marks  []mark
	// faults are the texts of those that began, by their index.
	faults map[int]string
	// seen is the number of the latest event, until is when it was.
	seen  uint64
	until netsim.Time
}

// event is an observation with its text made.
type event struct {
	kind          netsim.ObservationKind
	number, cause uint64
	at, sent      netsim.Time
	node, peer    netsim.NodeID
	nodes         netsim.NodeSet
	fault         int
	text, why     string
}

// mark is where something went wrong.
type mark struct {
	at   netsim.Time
	node netsim.NodeID
	text string
}

// New makes an empty picture of nodes with the given names, those of the
// netsim.Config.
func New(names []string) *Picture {
	return &Picture{names: slices.Clone(names), faults: make(map[int]string)}
}

// Observe takes an observation; it is for netsim.Config.Observe.
func (p *Picture) Observe(o netsim.Observation) {
	if limit := p.limit(); len(p.events) >= 8*limit {
		p.thin(4 * limit)
	}
	e := event{
		kind: o.Kind, number: o.Number, cause: o.Cause, at: o.At, sent: o.Sent,
		node: o.Node, peer: o.Peer, nodes: o.Nodes, fault: o.Fault, why: o.Why,
	}
	if cause := p.find(o.Cause); cause >= 0 && (o.Kind == netsim.Arrived || o.Kind == netsim.Lost) {
		e.text = p.events[cause].text // the message is described once
	} else {
		e.text = truncate(o.Text())
	}
	if o.Kind == netsim.FaultBegan {
		p.faults[o.Fault] = e.text
	}
	if fault, known := p.faults[o.Fault]; known && (o.Kind == netsim.Lost || o.Kind == netsim.Crashed) {
		e.why = strings.TrimPrefix(e.why+": "+fault, ": ")
	}
	p.events = append(p.events, e)
	p.seen, p.until = o.Number, o.At
}

// Mark says that something went wrong at a node (netsim.NoNode: nowhere in
// particular) at a time, and what. The last mark is the violation; those before it
// are what one has to know to understand it.
func (p *Picture) Mark(at netsim.Time, node netsim.NodeID, text string) {
	p.marks = append(p.marks, mark{at, node, truncate(text)})
}

func (p *Picture) limit() int {
	if p.Limit <= 0 {
		return DefaultLimit
	}
	return p.Limit
}

// find is the index of the event with a number, -1 if it is not kept.
func (p *Picture) find(number uint64) int {
	i, found := slices.BinarySearchFunc(p.events, number, func(e event, number uint64) int {
		switch {
		case e.number < number:
			return -1
		case e.number > number:
			return 1
		}
		return 0
	})
	if !found {
		return -1
	}
	return i
}

// truncate cuts a text that is too long, between two characters.
func truncate(text string) string {
	if len(text) <= maxText {
		return text
	}
	end := maxText
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return strings.Clone(text[:end]) + "…"
}
