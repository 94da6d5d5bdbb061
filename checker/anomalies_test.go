package checker

import (
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

func TestExplanationsEscapeText(t *testing.T) {
	h := anomalyParse("A: a x 1 >t\nB: r x [] <t\nB: r x [1 2]")
	const hostile = "\x1b[2J\n\u202e\xff"
	h.Sessions = []string{hostile, hostile}
	for i := range h.Operations {
		op := &h.Operations[i]
		op.Key, op.Node, op.Version = hostile, hostile, strings.ReplaceAll(op.Version, "1", hostile)
		op.Token, op.After = strings.ReplaceAll(op.Token, "t", hostile), strings.ReplaceAll(op.After, "t", hostile)
	}
	h.Operations[2].List = NewList(hostile, hostile+strings.Repeat("long", 1000))
	a := findAnomalies(h, Limits{})
	if len(a.found) != 2 {
		t.Fatalf("found %v, want a garbage read and a cycle", a.found)
	}
	for _, found := range a.found {
		odd := func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }
		raw := strings.ContainsFunc(found.Story, odd) || strings.Contains(found.Story, "J\n")
		if raw || !utf8.ValidString(found.Story) || len(found.Story) > 1500 {
			t.Errorf("%q", found.Story)
		}
	}
}

// TestManyReadsMissManyAppends has a quadratic number of anti-dependencies.
func TestManyReadsMissManyAppends(t *testing.T) {
	const n = 20_000
	var h History
	for i := range n {
		h.Operations = append(h.Operations,
			Operation{Session: i, Transaction: 1, Kind: ReadList, Outcome: Acknowledged},
			Operation{Session: i, Transaction: 1, Kind: Append, Version: strconv.Itoa(i), Outcome: Acknowledged})
	}
	a := findAnomalies(h, Limits{})
	if len(a.found) != 2 || a.found[0].Name != "lost-update" || len(a.found[1].Edges) != 2 {
		t.Errorf("found %v", a.found)
	}
}

func TestOneStaleReadInALongHistory(t *testing.T) {
	h := anomalySimulate(7, Serializable, 10_000, 10, 20)
	appends := func(op Operation) bool { return op.Kind == Append && op.Outcome == Acknowledged }
	first := slices.IndexFunc(h.Operations, appends)
	h.Operations = append(h.Operations, Operation{
		Session: 10, Kind: ReadList, Key: h.Operations[first].Key, Outcome: Acknowledged, Invoked: 1e15, Returned: 2e15,
	})
	a := findAnomalies(h, Limits{})
	if len(a.found) != 1 || a.found[0].Name != "G-single-item-realtime" || len(a.found[0].Edges) != 2 {
		t.Errorf("found %v", a.found)
	}
}

func TestJudgeNamesAnomalies(t *testing.T) {
	const skew, lost = "A: r x - | w y 1\nB: r y - | w x 1", "\nC: r z [] | a z 1\nD: r z [] | a z 2"
	for _, c := range []struct {
		history string
		levels  []Level
		status  Status
		want    string
	}{
		{"A 1-2: a x 1\nB 3-4: r x [1]", nil, Holds, ""},
		{"A 1-2: a x 1\nB 3-4: r x []", nil, Violated, "G-single-item-realtime 1,"},
		{lost, []Level{ReadCommitted}, Holds, "lost-update 1,G2-item 1,"},
		{"A: r x - | w x 1\nB: r x - | w x 2" + lost, nil, Violated, "lost-update 2,G2-item 2,"},
		{skew, nil, Violated, "G2-item 1,"},
		{skew, []Level{CausalConvergence}, Holds, ""},
		{skew, []Level{Serializable}, Violated, "G2-item 1,"},
		{skew, []Level{SnapshotIsolation}, Holds, "G2-item 1,"},
	} {
		h := anomalyParse(c.history)
		report, err := Judge(h, Options{Levels: c.levels})
		got := ""
		for _, a := range report.Anomalies {
			got += a.Name + " " + strconv.Itoa(a.Count) + ","
		}
		if err != nil || report.Status() != c.status || got != c.want || report.Explain(io.Discard, h) != nil {
			t.Errorf("%s\n%v with %q (%v), want %v with %q", c.history, report.Status(), got, err, c.status, c.want)
		}
	}
}
