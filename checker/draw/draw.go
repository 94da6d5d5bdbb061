package draw

import (
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/picture"
)

// ErrNoWitness is returned for a verdict or an anomaly that names no operations.
var ErrNoWitness = errors.New("draw: nothing to draw, because the verdict or anomaly names no violating operations")

// Verdict writes an HTML page that shows a violated verdict. h must be the history that was checked. The error is
// ErrNoWitness, checker.ErrForeign or the writer's error.
func Verdict(w io.Writer, title string, h checker.History, v checker.Verdict) error {
	if v.Status != checker.Violated {
		return ErrNoWitness
	}
	var text strings.Builder
	if err := v.Explain(&text, h); err != nil {
		return err
	}
	headline, story, _ := strings.Cut(text.String(), "\n")
	story = strings.Trim(strings.ReplaceAll("\n"+story, "\n  ", "\n"), "\n")
	edges := v.Edges
	if v.Rule == checker.WriteCOInitRead {
		edges = append(slices.Clip(edges), checker.Edge{From: checker.None, To: v.Read, Kind: checker.ReadsFrom})
	}
	if v.Rule == checker.NotLinearizable && len(edges) == 0 {
		edges = realTimeEdges(h, v.Witness)
	}
	return writePage(w, title, h, violationWitness{headline, story, edges, v.Witness, v.LabeledTransactions(h)})
}

// realTimeEdges returns an edge to each operation from the last one that returned before it was sent.
func realTimeEdges(h checker.History, operations []int) []checker.Edge {
	operations = slices.DeleteFunc(slices.Clone(operations[:min(len(operations), maxSteps)]), func(i int) bool {
		return i < 0 || i >= len(h.Operations) // buildDiagram rejects them
	})
	var edges []checker.Edge
	for _, to := range operations {
		last := checker.None
		for _, from := range operations {
			op := &h.Operations[from]
			if op.Outcome != checker.Indeterminate && op.Returned < h.Operations[to].Invoked && from != to &&
				(last == checker.None || op.Returned > h.Operations[last].Returned) {
				last = from
			}
		}
		if last != checker.None {
			edges = append(edges, checker.Edge{From: last, To: to, Kind: checker.RealTime})
		}
	}
	return edges
}

// Anomaly is like Verdict, for an anomaly.
func Anomaly(w io.Writer, title string, h checker.History, a checker.Anomaly) error {
	return writePage(w, title, h, violationWitness{"anomaly " + a.Name, a.Story, a.Edges, a.Witness, a.LabeledTransactions()})
}

type violationWitness struct {
	headline, story string
	edges           []checker.Edge
	operations      []int
	transactions    [][]int // the operations of T1, T2, … in story
}

// arrows returns one arrow for each distinct edge of the witness, including the nested edges in Edge.Past. The ends of
// the arrows are indices into the history.
func (w violationWitness) arrows() []picture.Arrow {
	var arrows []picture.Arrow
	known := make(map[[2]int]bool)
	var add func([]checker.Edge)
	add = func(edges []checker.Edge) {
		for _, e := range edges {
			if ends := [2]int{e.From, e.To}; !known[ends] && e.From != e.To {
				known[ends] = true
				text, inferred := arrowLabel(e.Kind)
				arrows = append(arrows, picture.Arrow{
					From: e.From, To: e.To, Text: text, Strong: true, Dashed: inferred,
					Along: e.Kind == checker.SessionOrder,
				})
			}
			add(e.Past)
			if e.Kind == checker.Conflict && e.Read != checker.None && e.To != checker.None {
				add([]checker.Edge{{From: e.To, To: e.Read, Kind: checker.ReadsFrom}})
			}
		}
	}
	add(w.edges)
	return arrows
}

// orderedOperations returns the operations of the witness: first those at the ends of the arrows, in that order, and
// then the others.
func (w violationWitness) orderedOperations(arrows []picture.Arrow) []int {
	var steps []int
	known := make(map[int]bool)
	add := func(operations ...int) {
		for _, i := range operations {
			if !known[i] {
				known[i], steps = true, append(steps, i)
			}
		}
	}
	for _, a := range arrows {
		add(a.From, a.To)
	}
	add(w.operations...)
	return steps
}

func writePage(w io.Writer, title string, h checker.History, wit violationWitness) error {
	d, err := buildDiagram(h, wit)
	if err != nil {
		return err
	}
	return d.WriteHTML(w, title)
}

func buildDiagram(h checker.History, wit violationWitness) (*picture.Diagram, error) {
	arrows := wit.arrows()
	steps := wit.orderedOperations(arrows)
	if len(steps) == 0 {
		return nil, ErrNoWitness
	}
	if slices.ContainsFunc(steps, func(i int) bool { return i < checker.None || i >= len(h.Operations) }) {
		return nil, checker.ErrForeign
	}
	s := selectOperations(h, steps[:min(len(steps), maxSteps)])
	d := &picture.Diagram{Verdict: wit.headline, Story: wit.story, Points: make([]picture.Point, len(s.shown))}
	lines := make(map[int]int) // by session; those of the witness come first
	for _, i := range slices.Concat(s.steps, s.shown) {
		session, name := checker.None, "initially"
		if i != checker.None {
			session = h.Operations[i].Session
			name = sessionName(h, session)
		}
		if _, known := lines[session]; !known {
			lines[session], d.Names = len(d.Names), append(d.Names, name)
		}
		p, _ := slices.BinarySearch(s.shown, i)
		d.Points[p] = labeledPoint(h, i)
		if t := slices.IndexFunc(wit.transactions, func(ops []int) bool { return slices.Contains(ops, i) }); t >= 0 {
			d.Points[p].Verb = "T" + strconv.Itoa(t+1) + " " + d.Points[p].Verb
		}
		d.Points[p].Line, d.Points[p].Step = lines[session], slices.Index(s.steps, i)+1
		d.Points[p].Group, d.Points[p].Skipped = s.group[i], s.skipped[i]
	}
	for _, a := range append(arrows, s.readsFromArrows(arrows)...) {
		from, hasFrom := slices.BinarySearch(s.shown, a.From)
		to, hasTo := slices.BinarySearch(s.shown, a.To)
		if a.From, a.To = from, to; hasFrom && hasTo {
			d.Arrows = append(d.Arrows, a)
		}
	}
	order := "ordered so that reads follow their writes"
	if layOutPoints(d, h, s.shown) {
		order = "ordered by their times, not to scale"
	}
	shown := len(s.shown)
	if s.shown[0] == checker.None {
		shown--
	}
	d.Summary = words.Grouped(uint64(shown)) + " of " + words.Counted(len(h.Operations), "operation") + " · " + order
	if len(steps) > maxSteps {
		d.Summary += " · only the beginning of a witness of " + words.Counted(len(steps), "operation")
	}
	return d, nil
}

// readsFromArrows returns an arrow from each write to the shown reads that returned it, except for the arrows that are
// already in witness.
func (s *operationSelection) readsFromArrows(witness []picture.Arrow) []picture.Arrow {
	var arrows []picture.Arrow
	for _, read := range s.shown {
		write, known := s.source[read]
		if !known || slices.ContainsFunc(witness, func(a picture.Arrow) bool { return a.From == write && a.To == read }) {
			continue
		}
		text, _ := arrowLabel(checker.ReadsFrom)
		strong := slices.Contains(s.steps, read) && slices.Contains(s.steps, write)
		arrows = append(arrows, picture.Arrow{From: write, To: read, Text: text, Strong: strong})
	}
	return arrows
}
