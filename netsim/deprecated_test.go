package netsim

import (
	"reflect"
	"testing"
)

func wantSame(t *testing.T, results map[string][2]any) {
	t.Helper()
	for name, r := range results {
		if !reflect.DeepEqual(r[0], r[1]) {
			t.Errorf("%s gives %v, want %v", name, r[0], r[1])
		}
	}
}

// TestFormerNames checks that each deprecated function behaves like its successor.
func TestFormerNames(t *testing.T) {
	var trace string
	node := &actor{
		start: func(_ Clock, out *Outbox[string]) {
			out.Probe("started")
			out.Send(0, "held", out.Append([]byte("first")))
		},
		receive: func(_ Clock, _ NodeID, _ string, out *Outbox[string]) {
			out.Forget(1)
			out.Tell("told")
			next, _ := out.Pass(0)
			want, _ := out.PassPreemptionPoints(0)
			wantSame(t, map[string][2]any{"Breaks": {out.Breaks(), true}, "Heard": {out.Heard(), true}, "Pass": {next, want}})
		},
	}
	w, err := New(Config[string]{
		Names: names(1), End: Second, Boot: func(Boot[string]) Node[string] { return node },
		Network: Network{Latency: Range{Millisecond, Millisecond}}, Disk: DiskModel{Sync: Range{Millisecond, Millisecond}},
		Encode: func(buf []byte, m string) []byte { return append(buf, m...) },
		Trace: func(line string) {
			if line[len(line)-4:] == "told" {
				trace = line
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	wantSame(t, map[string][2]any{"Take": {w.Take(w.Choices(nil)[0]), true}})
	wantSame(t, map[string][2]any{
		"DiskPoints":  {DiskPoints(), DiskWriteStages()},
		"Disturb":     {w.Disturb(Fault{Kind: Break, Nodes: 1, For: Second, Chance: Ratio{1, 1}}), nil},
		"Healed":      {w.Healed(), false},
		"Held":        {len(w.Held(0)), 1},
		"Log":         {w.Log(0), [][]byte{[]byte("first")}},
		"Met":         {w.Met("started"), uint64(1)},
		"Prose":       {Crash.Prose(), Crash.DescriptionTemplate()},
		"Recoverable": {Recoverable(), RecoverableFaultKinds()},
		"Upcoming":    {w.Upcoming(), w.DescribePendingEvents()},
	})
	err = w.Run()
	wantSame(t, map[string][2]any{"Run": {err, nil}, "Forget": {len(w.Log(0)), 0}, "Healed": {w.Healed(), true}, "Tell": {trace, "0.002s n1 told"}})
}
