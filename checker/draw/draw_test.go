package draw

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/netsim/picture"
)

func op(session int, kind checker.Kind, key, version string) checker.Operation {
	return checker.Operation{Session: session, Kind: kind, Key: key, Version: version, Outcome: checker.Acknowledged}
}

// outline lists the points from left to right, and then the arrows.
func outline(d *picture.Diagram) string {
	var b strings.Builder
	points := slices.Clone(d.Points)
	slices.SortStableFunc(points, func(p, q picture.Point) int { return int(1000 * (p.At - q.At)) })
	for _, p := range points {
		fmt.Fprintf(&b, "%s %s %s: step %d, group %d, skipped %d\n", d.Names[p.Line], p.Verb, p.Text, p.Step, p.Group, p.Skipped)
	}
	for _, a := range d.Arrows {
		fmt.Fprintf(&b, "%s %s %s: strong %t\n", d.Points[a.From].Text, a.Text, d.Points[a.To].Text, a.Strong)
	}
	return b.String()
}

// TestDiagram draws a witness in a history that has one session after the other.
func TestDiagram(t *testing.T) {
	h := checker.History{Operations: []checker.Operation{
		op(0, checker.Write, "far", "1"), op(0, checker.Write, "far", "2"),
		op(0, checker.Read, "z", "1"), op(0, checker.Read, "twice", "1"), op(0, checker.Read, "x", "1"),
		op(1, checker.Write, "x", "1"), op(1, checker.Delete, "y", ""),
		op(2, checker.Write, "z", "1"), op(2, checker.Write, "twice", "1"), op(2, checker.Write, "twice", "1"),
	}}
	h.Operations[5].Transaction, h.Operations[6].Transaction = 9, 9
	past := []checker.Edge{{From: 6, To: 4, Kind: checker.Handed}}
	d, err := buildDiagram(h, violationWitness{
		edges: []checker.Edge{{From: 6, To: 5, Kind: checker.Conflict, Read: 4, Past: past}},
	})
	if err != nil {
		t.Fatal(err)
	}
	want := `B write x = 1: step 2, group 6, skipped 0
C write z = 1: step 0, group 0, skipped 0
A read z = 1: step 0, group 0, skipped 2
B delete y: step 1, group 6, skipped 0
A read twice = 1: step 0, group 0, skipped 0
A read x = 1: step 3, group 0, skipped 0
y must be older than x = 1: strong true
y passes its token to x = 1: strong true
x = 1 is read by x = 1: strong true
z = 1 is read by z = 1: strong false
`
	if got := outline(d); got != want || !strings.HasPrefix(d.Summary, "6 of 10 operations") {
		t.Errorf("%s\n%s\nwant\n%s", d.Summary, got, want)
	}
}

// stale is a history of a store that is correct until its last read. Requests overlap in time.
func stale(random *rand.Rand, n int, timed bool) checker.History {
	var h checker.History
	latest := make(map[string]string)
	for i := range n {
		o := op(i%7, checker.Read, strconv.Itoa(random.IntN(5)), "")
		if random.IntN(2) == 0 {
			o.Kind, latest[o.Key] = checker.Write, strconv.Itoa(i)
		}
		o.Version = latest[o.Key]
		h.Operations = append(h.Operations, o)
	}
	h.Operations = append(h.Operations, op(0, checker.Read, "0", ""))
	for i := range h.Operations {
		if timed {
			h.Operations[i].Invoked, h.Operations[i].Returned = int64(100*i+300-random.IntN(300)), int64(100*i+301+random.IntN(300))
		}
	}
	slices.SortStableFunc(h.Operations, func(a, b checker.Operation) int { return b.Session - a.Session })
	return h
}

// TestPlaces checks that arrows point right, labels have room, and requests are in time order.
func TestPlaces(t *testing.T) {
	for seed := range uint64(200) {
		timed := seed%2 == 0
		h := stale(rand.New(rand.NewPCG(seed, 0)), 210, timed)
		v, err := checker.CheckCausal(h)
		if err != nil || v.Status != checker.Violated {
			t.Fatal(seed, v.Status, err)
		}
		wit := violationWitness{edges: v.Edges}
		d, err := buildDiagram(h, wit)
		if err != nil || strings.Contains(d.Summary, "times") != timed {
			t.Fatal(seed, d.Summary, err)
		}
		for _, a := range d.Arrows {
			if d.Points[a.From].At >= d.Points[a.To].At {
				t.Fatalf("seed %d: %+v leads back\n%s", seed, a, outline(d))
			}
		}
		shown := selectOperations(h, wit.orderedOperations(wit.arrows())).shown
		for i, p := range d.Points {
			for j, q := range d.Points {
				if i < j && p.Line == q.Line && q.At-p.At < 0.999 {
					t.Fatalf("seed %d: %+v is too near to %+v", seed, p, q)
				}
				if timed && shown[i] >= 0 && shown[j] >= 0 &&
					(h.Operations[shown[i]].Returned < h.Operations[shown[j]].Invoked && p.Until >= q.From ||
						h.Operations[shown[i]].Returned > h.Operations[shown[j]].Invoked && p.Until <= q.From) {
					t.Fatalf("seed %d: the bars of %+v and %+v belie their times", seed, p, q)
				}
			}
		}
	}
}

// TestSmall draws a violation in a long history, and a witness that is too long to show.
func TestSmall(t *testing.T) {
	h := stale(rand.New(rand.NewPCG(1, 0)), 70_000, true)
	v, err := checker.CheckCausal(h)
	var page strings.Builder
	if err = errors.Join(err, Verdict(&page, "<b>", h, v)); err != nil || page.Len() > 100<<10 {
		t.Errorf("%d bytes, %v", page.Len(), err)
	}
	if !strings.Contains(page.String(), "of 70,001 operations") || strings.Contains(page.String(), "<b>") {
		t.Error("the summary is missing, or the title is markup")
	}
	long := checker.Anomaly{Witness: rand.New(rand.NewPCG(1, 0)).Perm(70_000)}
	page.Reset()
	if err := Anomaly(&page, "", h, long); err != nil || page.Len() > 500<<10 || !strings.Contains(page.String(), "only the beginning") {
		t.Errorf("%d bytes, %v", page.Len(), err)
	}
}

func TestNothingToDraw(t *testing.T) {
	h := checker.History{Operations: []checker.Operation{op(0, checker.Read, "x", "")}}
	for i, test := range []struct{ got, want error }{
		{Verdict(io.Discard, "", h, checker.Verdict{Status: checker.Holds}), ErrNoWitness},
		{Anomaly(io.Discard, "", h, checker.Anomaly{}), ErrNoWitness},
		{Anomaly(io.Discard, "", h, checker.Anomaly{Witness: []int{1}}), checker.ErrForeign},
	} {
		if !errors.Is(test.got, test.want) {
			t.Errorf("%d: got %v, want %v", i, test.got, test.want)
		}
	}
}

// TestRealTime expects an arrow from the last response before a request, and none from an unacknowledged request.
func TestRealTime(t *testing.T) {
	var h checker.History
	for i, times := range [][2]int64{{1, 2}, {1, 4}, {3, 5}, {6, 7}} {
		h.Operations = append(h.Operations, op(i, checker.Write, "x", "1"))
		h.Operations[i].Invoked, h.Operations[i].Returned = times[0], times[1]
	}
	h.Operations[2].Outcome = checker.Indeterminate
	var got []int
	for _, e := range realTimeEdges(h, []int{0, 1, 2, 3}) {
		got = append(got, e.From, e.To)
	}
	if !slices.Equal(got, []int{0, 2, 1, 3}) {
		t.Error(got)
	}
}
