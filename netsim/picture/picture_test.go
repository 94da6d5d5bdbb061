package picture

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

// relay forwards a message along the route in its text: "b: ask then c: tell" goes to b, which sends "c: tell" to c.
type relay struct{ names []string }

func (r relay) Start(_ netsim.Clock, out *netsim.Outbox[string]) { out.WakeAt(netsim.Millisecond) }

func (r relay) Wake(now netsim.Clock, out *netsim.Outbox[string]) {
	out.WakeAt(now.Mono + 10*netsim.Millisecond)
	r.pass("b: ask then c: tell then a: answer", out)
}

func (r relay) Receive(_ netsim.Clock, _ netsim.NodeID, message string, out *netsim.Outbox[string]) {
	if _, rest, more := strings.Cut(message, " then "); more {
		r.pass(rest, out)
	}
}

func (r relay) pass(message string, out *netsim.Outbox[string]) {
	for id, name := range r.names {
		if strings.HasPrefix(message, name+":") {
			out.Send(netsim.NodeID(id), message, 0)
		}
	}
}

// idle does nothing.
type idle struct{ relay }

func (idle) Start(netsim.Clock, *netsim.Outbox[string]) {}

// play sends a message from a to b to c and back to a every ten milliseconds.
func play(t *testing.T, p *Picture, schedule string, end netsim.Time) {
	t.Helper()
	names := []string{"a", "b", "c"}
	faults, err := netsim.ParseSchedule(schedule, names)
	if err != nil {
		t.Fatal(err)
	}
	w, err := netsim.New(netsim.Config[string]{
		Seed: 1, Names: names, Schedule: faults, End: end, Observe: p.Observe,
		Boot: func(boot netsim.Boot[string]) netsim.Node[string] {
			if boot.ID == 0 {
				return relay{names}
			}
			return idle{relay{names}}
		},
		Network:  netsim.Network{Latency: netsim.Range{Min: netsim.Millisecond, Max: netsim.Millisecond}},
		Describe: func(m string) string { return m },
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Run(); err != nil {
		t.Fatal(err)
	}
}

const twoFaults = `
	at 20ms for 15ms crash b
	at 45ms for 10ms partition a | b,c
`

func names() []string { return []string{"a", "b", "c"} }

func TestChainLeadsFromTheBeginningToTheMark(t *testing.T) {
	p := New(names())
	play(t, p, twoFaults, 100*netsim.Millisecond)
	p.Mark(85*netsim.Millisecond, 0, "a is wrong")
	var steps []string
	for _, i := range p.causalChain(p.eventAtAnnotation(p.marks[0])) {
		steps = append(steps, fmt.Sprint(p.events[i].at, " ", p.names[p.events[i].node], " ", p.describeEvent(&p.events[i])))
	}
	want := `81ms a woke
81ms a sent to b: b: ask then c: tell then a: answer
82ms b arrived from a: b: ask then c: tell then a: answer
82ms b sent to c: c: tell then a: answer
83ms c arrived from b: c: tell then a: answer
83ms c sent to a: a: answer
84ms a arrived from c: a: answer`
	if got := strings.Join(steps, "\n"); got != want {
		t.Errorf("the chain is\n%s\nwant\n%s", got, want)
	}
}

func TestMarkWithoutAnEvent(t *testing.T) {
	p := New(names())
	p.Mark(netsim.Second, 1, "nothing ran")
	if err := p.WriteHTML(&bytes.Buffer{}, "empty"); err != nil {
		t.Error(err)
	}
	if d := p.pageData(); len(d.Events) != 0 || d.Marks[0].Event != -1 || len(d.Marks[0].Chain) != 0 {
		t.Errorf("data %+v", d)
	}
}

// TestLongRunKeepsRelevantEvents checks that thinning keeps the faults and the events near the mark, and that the gap
// counts add up.
func TestLongRunKeepsRelevantEvents(t *testing.T) {
	for _, marked := range []bool{false, true} {
		p := New(names())
		p.Limit = 200
		if marked {
			p.Mark(5001*netsim.Millisecond, 0, "known from the run before")
		}
		play(t, p, twoFaults, 10*netsim.Second)
		d := p.pageData()
		missing := uint64(0)
		for _, g := range d.Gaps {
			missing += uint64(g[2])
		}
		if len(d.Events) > 200 || len(d.Events) < 190 || missing+uint64(len(d.Events)) != d.Seen || d.Seen < 6000 {
			t.Errorf("%d events shown and %d missing of %d", len(d.Events), missing, d.Seen)
		}
		if len(d.Faults) != 2 {
			t.Errorf("%d faults are left", len(d.Faults))
		}
		near := 0 // events shortly before the mark, or the end
		at := 10 * netsim.Second
		if marked {
			at = 5001 * netsim.Millisecond
		}
		for _, e := range p.events {
			if at-100*netsim.Millisecond <= e.at && e.at <= at {
				near++
			}
		}
		if near < 60 {
			t.Errorf("marked %v: %d events are left of the time before %v", marked, near, at)
		}
	}
}

// TestTextsAreEscaped checks that hostile texts cannot inject elements into the page.
func TestTextsAreEscaped(t *testing.T) {
	hostile := "</script><script>alert(1)</script><!--<script>{{program}}{{title}}\u2028\x00\xff"
	p := New([]string{hostile, "b", "c"})
	play(t, p, "", 20*netsim.Millisecond)
	for i := range p.events {
		p.events[i].text, p.events[i].why = hostile, hostile
	}
	p.Mark(10*netsim.Millisecond, 0, hostile)
	var page bytes.Buffer
	if err := p.WriteHTML(&page, hostile); err != nil {
		t.Fatal(err)
	}
	text := page.String()
	if n := strings.Count(text, "<script"); n != 2 || strings.Count(text, "</script") != 2 || strings.Contains(text, "<!--") {
		t.Errorf("the page has %d scripts, want 2", n)
	}
	_, rest, _ := strings.Cut(text, `id="data">`)
	content, _, _ := strings.Cut(rest, "</script>")
	var d struct{ Texts []string }
	if err := json.Unmarshal([]byte(content), &d); err != nil {
		t.Fatal(err)
	}
	if want := strings.ReplaceAll(hostile, "\xff", "\ufffd"); d.Texts[0] != want {
		t.Errorf("the text arrives as %q, want %q", d.Texts[0], want)
	}
	if strings.Contains(text, "http://") || strings.Contains(text, "https://") {
		t.Error("the page names an address")
	}
}

func TestLongTextsAreCut(t *testing.T) {
	text := truncateText(strings.Repeat("ä", maxEventTextBytes))
	if len(text) > maxEventTextBytes+3 || !strings.HasSuffix(text, "ä…") {
		t.Errorf("%d bytes, ending in %q", len(text), text[len(text)-8:])
	}
}
