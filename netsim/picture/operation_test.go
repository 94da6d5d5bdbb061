package picture

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestOperationSurvivesALongRun checks that an operation keeps its messages, although it is far from the violation.
func TestOperationSurvivesALongRun(t *testing.T) {
	const ms = netsim.Millisecond
	p := New(names())
	p.Limit = 100
	p.Highlight(Operation{Client: 0, From: 501 * ms, Until: 504 * ms})
	p.Highlight(Operation{Client: netsim.NoNode})
	p.Mark(10*netsim.Second, 0, "violation")
	play(t, p, "", 10*netsim.Second)
	d := p.pageData()
	if len(d.Operations) != 1 {
		t.Fatalf("got %d operations, want 1", len(d.Operations))
	}
	want := []string{"b: ask then c: tell then a: answer", "c: tell then a: answer", "a: answer"}
	for _, indexes := range [][]int{d.Operations[0].Path, d.Operations[0].Effects} {
		var got []string
		for _, i := range indexes {
			if e := &p.events[i]; e.kind == netsim.Arrived {
				got = append(got, e.text)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("got the messages %q, want %q", got, want)
		}
	}
}
