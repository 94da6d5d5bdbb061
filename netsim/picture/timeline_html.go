package picture

import (
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

//go:embed page
var page embed.FS

// scriptFiles lists the JavaScript files of the page, in the order in which they run.
const scriptFiles = "model.js scale.js scene.js draw.js story.js conflict.js diagram.js panel.js main.js overview.js begin.js"

// WriteHTML writes the picture as a self-contained page with the given title.
//
// Texts from the run are embedded as JSON in an element that browsers do not execute, and are displayed as plain
// text. As a second defense, the content security policy allows only the page's own script, identified by its hash,
// and forbids loading anything.
func (p *Picture) WriteHTML(w io.Writer, title string) error {
	data, err := p.MarshalJSON() // escapes <, > and &
	if err != nil {
		return err
	}
	return writePage(w, title, data)
}

func writePage(w io.Writer, title string, data []byte) error {
	style, program, body := readEmbeddedFile("style.css"), concatenateScripts(), readEmbeddedFile("page.html")
	_, err := strings.NewReplacer(
		"{{policy}}", "default-src 'none'; style-src "+cspHash(style)+"; script-src "+cspHash(program),
		"{{title}}", html.EscapeString(title),
		"{{style}}", style,
		"{{data}}", string(data),
		"{{program}}", program,
	).WriteString(w, body) // a single pass, so inserted text is not expanded again
	return err
}

// MarshalJSON returns the picture's data in the format that page/model.js reads, for use in other pages.
func (p *Picture) MarshalJSON() ([]byte, error) {
	data, err := json.Marshal(p.pageData())
	if err != nil {
		return nil, fmt.Errorf("picture: %w", err)
	}
	return data, nil
}

func concatenateScripts() string {
	var b strings.Builder
	b.WriteString("\"use strict\";\n")
	for name := range strings.FieldsSeq(scriptFiles) {
		b.WriteString(readEmbeddedFile(name))
	}
	return b.String()
}

// readEmbeddedFile returns an embedded file. It panics if the file is missing.
func readEmbeddedFile(name string) string {
	content, err := page.ReadFile("page/" + name)
	if err != nil {
		panic(err)
	}
	return string(content)
}

// cspHash returns the content security policy source that allows an element with this content.
func cspHash(content string) string {
	sum := sha256.Sum256([]byte(content))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// pageData is the input of the page's script; see model.js.
type pageData struct {
	Holds bool        `json:"holds"`
	Names []string    `json:"names"`
	Until netsim.Time `json:"until"`
	// Seen is the total number of events. Events holds those that are shown.
	Seen   uint64      `json:"seen"`
	Events []eventRow  `json:"events"`
	Texts  []string    `json:"texts"`
	Faults []faultData `json:"faults"`
	Marks  []markData  `json:"marks"`
	Gaps   [][3]int64  `json:"gaps"` // start time, end time and number of the omitted events

	Operations []operationData `json:"operations,omitempty"`
	Changes    []markData      `json:"changes,omitempty"` // without chains
	Diagram    *diagramData    `json:"diagram,omitempty"`
}

// eventRow encodes an event for the page's script. Its elements are the kind, node, peer, time, send time, the index of
// the causing event, and the indexes in Texts of the event's text and of the reason for a message loss.
type eventRow [8]int64

// Special values for the element of an eventRow that holds the index of the causing event.
const (
	noCause      = -1
	missingCause = -2 // the cause was dropped by limitEvents
)

type faultData struct {
	From  netsim.Time `json:"from"`
	Until netsim.Time `json:"until"`
	Text  int64       `json:"text"`
	Nodes []int       `json:"nodes"`
	Event int         `json:"event"`
	Words string      `json:"words,omitempty"` // see Picture.DescribeFault
}

type markData struct {
	At    netsim.Time `json:"at"`
	Node  int         `json:"node"`
	Text  int64       `json:"text"`
	Event int         `json:"event"`
	Chain []int       `json:"chain"`
}

func (p *Picture) pageData() pageData {
	p.limitEvents(p.eventLimit())
	d := pageData{
		Holds:  p.Holds,
		Names:  p.names,
		Until:  p.until,
		Seen:   p.seen,
		Gaps:   [][3]int64{},
		Faults: []faultData{},
		Marks:  []markData{},
	}
	texts := stringTable{index: make(map[string]int64)}
	d.Events = make([]eventRow, len(p.events))
	begun := make(map[int]int) // index in d.Faults, by fault
	for i := range p.events {
		e := &p.events[i]
		d.Events[i] = eventRow{
			int64(e.kind), int64(e.node), int64(e.peer), int64(e.at), int64(e.sent),
			p.causeIndex(e), texts.add(e.text), texts.add(e.why),
		}
		switch e.kind {
		case netsim.FaultBegan:
			begun[e.fault] = len(d.Faults)
			d.Faults = append(d.Faults, faultData{e.at, p.until, texts.add(e.text), nodeIndexes(e.nodes, len(p.names)), i, p.faultTexts[e.fault]})
		case netsim.FaultEnded:
			if fault, ok := begun[e.fault]; ok {
				d.Faults[fault].Until = e.at
			}
		default:
		}
	}
	for _, m := range p.marks {
		event := p.eventAtAnnotation(m)
		d.Marks = append(d.Marks, markData{m.at, int(m.node), texts.add(m.text), event, p.causalChain(event)})
	}
	for _, c := range p.changes {
		if event := p.eventAtAnnotation(c); event >= 0 && p.events[event].at == c.at {
			d.Changes = append(d.Changes, markData{At: c.at, Node: int(c.node), Text: texts.add(c.text), Event: event})
		}
	}
	for _, g := range p.omittedIntervals() {
		d.Gaps = append(d.Gaps, [3]int64{int64(g.from), int64(g.until), int64(g.missing)})
	}
	d.Operations = p.operationData()
	d.Texts = texts.all
	return d
}

func (p *Picture) causeIndex(e *event) int64 {
	if e.cause == 0 {
		return noCause
	}
	if i := p.indexOfEvent(e.cause); i >= 0 {
		return int64(i)
	}
	return missingCause
}

func nodeIndexes(set netsim.NodeSet, n int) []int {
	all := []int{}
	for id := range n {
		if set.Has(netsim.NodeID(id)) {
			all = append(all, id)
		}
	}
	return all
}

// stringTable stores each distinct string once, and identifies it by its index.
type stringTable struct {
	all   []string
	index map[string]int64
}

func (t *stringTable) add(text string) int64 {
	at, known := t.index[text]
	if !known {
		at = int64(len(t.all))
		t.index[text] = at
		t.all = append(t.all, text)
	}
	return at
}
