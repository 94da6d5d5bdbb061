package picture

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Diagram is a picture of operations that were recorded outside the simulator. The caller provides their positions
// and the arrows between them. Texts are never interpreted as markup.
type Diagram struct {
	Names   []string // labels of the horizontal lines, from the top
	Summary string   // text shown below the headline
	Verdict string   // the violation, in one line
	Story   string   // the full explanation; its layout is preserved
	Points  []Point
	Arrows  []Arrow
}

// Point is an operation in a Diagram. Positions increase from 0 to the right, and one unit is the width of a label.
type Point struct {
	Line        int         // an index into Names
	At          float64     // horizontal position
	From, Until float64     // the ends of a bar that shows how long it took; both 0 for none
	Verb, Text  string      // the two lines of its label
	Time        string      // time shown on the axis
	Facts       [][2]string // name-value pairs for the details panel
	Step        int         // position in the explanation, from 1; 0 if not part of it
	Group       int         // points in the same nonzero group are framed together
	Unsure      bool        // the operation may not have taken effect
	Skipped     int         // number of operations omitted just before this one on its line
}

// Arrow connects two operations (points) in a Diagram. If Strong is set, it is highlighted as part of the explanation.
type Arrow struct {
	From, To int // indices into Points
	Text     string
	Strong   bool
	Dashed   bool // inferred rather than observed by a client
	Along    bool // drawn straight along its line; other arrows within a line are curved
}

// unitsPerColumn converts a Point's horizontal position to the page's time axis: one column is this many time units.
const unitsPerColumn = 1e6

// diagramData is the JSON input of page/diagram.js. Points[i] describes the same operation as pageData.Events[i].
type diagramData struct {
	Summary string  `json:"summary"`
	Story   string  `json:"story"`
	Column  int     `json:"column"`
	Points  []Point `json:"points"`
	Arrows  []Arrow `json:"arrows"`
}

// WriteHTML writes the diagram as a page like that of a Picture.
func (d *Diagram) WriteHTML(w io.Writer, title string) error {
	outside := func(i, n int) bool { return i < 0 || i >= n }
	if slices.ContainsFunc(d.Points, func(p Point) bool { return outside(p.Line, len(d.Names)) }) {
		return errors.New("picture: Point.Line is not an index into Diagram.Names")
	}
	if slices.ContainsFunc(d.Arrows, func(a Arrow) bool {
		return outside(a.From, len(d.Points)) || outside(a.To, len(d.Points))
	}) {
		return errors.New("picture: Arrow.From or Arrow.To is not an index into Diagram.Points")
	}
	encoded, err := json.Marshal(d.pageData())
	if err != nil {
		return fmt.Errorf("picture: %w", err)
	}
	return writePage(w, title, encoded)
}

func (d *Diagram) pageData() pageData {
	order := make([]int, len(d.Points))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(d.Points[a].At, d.Points[b].At) })

	own := &diagramData{Summary: d.Summary, Story: d.Story, Column: unitsPerColumn, Points: []Point{}, Arrows: []Arrow{}}
	all := pageData{
		Names: append([]string{}, d.Names...), Until: unitsPerColumn, Seen: uint64(len(order)), Diagram: own,
		Events: []eventRow{}, Faults: []faultData{}, Gaps: [][3]int64{},
	}
	texts := stringTable{index: make(map[string]int64)}
	story := markData{Node: int(netsim.NoNode), Text: texts.add(truncateText(d.Verdict)), Event: -1, Chain: []int{}}
	event := make([]int, len(order)) // event index of each point
	for e, i := range order {
		p := d.Points[i]
		event[i], own.Points = e, append(own.Points, p)
		at := int64(p.At * unitsPerColumn)
		all.Until = max(all.Until, netsim.Time((max(p.At, p.Until)+0.5)*unitsPerColumn))
		all.Events = append(all.Events, eventRow{
			int64(netsim.Told), int64(p.Line), int64(netsim.NoNode), at, at, noCause,
			texts.add(p.Verb + " " + p.Text), texts.add(""),
		})
		if p.Step > 0 {
			story.Chain, story.At = append(story.Chain, e), netsim.Time(at)
		}
	}
	slices.SortFunc(story.Chain, func(a, b int) int { return own.Points[a].Step - own.Points[b].Step })
	for _, a := range d.Arrows {
		a.From, a.To = event[a.From], event[a.To]
		own.Arrows = append(own.Arrows, a)
	}
	all.Marks, all.Texts = []markData{story}, texts.all
	return all
}
