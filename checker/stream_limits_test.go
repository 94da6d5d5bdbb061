package checker_test

import (
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func closed(t *testing.T, bytes int64, operations []checker.Operation) checker.Verdict {
	t.Helper()
	levels := []checker.Level{checker.CausalConvergence}
	s := checker.NewStream(checker.Options{Levels: levels, Limits: checker.Limits{Bytes: bytes}})
	_ = s.Add(operations...)
	report, kept, err := s.Close()
	if err == nil {
		err = report.Explain(io.Discard, kept)
	}
	if total := int64(len(kept.Operations)) + kept.Omitted; err != nil || total != int64(len(operations)) {
		t.Fatalf("%v, %d operations", err, total)
	}
	return report.Verdicts[0]
}

func acknowledged(session int, kind checker.Kind, key, version any) checker.Operation {
	return checker.Operation{
		Session: session, Kind: kind, Key: fmt.Sprint(key), Version: fmt.Sprint(version), Outcome: checker.Acknowledged,
	}
}

// oneShot returns a history in which each operation is its own session, and reads return writes from a while ago. Its
// clocks are wide, and many of them are live at a time.
func oneShot(writes, lag int) (ops []checker.Operation) {
	ops = append(ops, acknowledged(0, checker.Write, "old", 1), acknowledged(1, checker.Write, "old", 2))
	for i := range writes {
		ops = append(ops, acknowledged(len(ops), checker.Write, i%(lag+1), i))
		if i >= lag {
			ops = append(ops, acknowledged(len(ops), checker.Read, (i-lag)%(lag+1), i-lag))
		}
	}
	return append(ops, acknowledged(len(ops), checker.Read, "old", 1))
}

func TestStreamTakesSmallerStepsIfTheCheckIsTooLarge(t *testing.T) {
	tier.Slow(t)
	const bytes = 64 << 20
	ops := oneShot(30_000, 3500)
	if v, _ := checker.CheckCausalWithin(checker.History{Operations: ops}, checker.Limits{Bytes: bytes}); v.OK() {
		t.Fatal("the whole history is decided at once")
	}
	if v := closed(t, bytes, ops); !v.OK() {
		t.Errorf("%v: %s", v.Status, v.Reason)
	}
	ops = append(ops, acknowledged(0, checker.Write, "x", 1), acknowledged(0, checker.Write, "x", 2))
	if v := closed(t, bytes, append(ops, acknowledged(0, checker.Read, "x", 1))); v.Status != checker.Violated {
		t.Errorf("with a stale read it is %v: %s", v.Status, v.Reason)
	}
	if v := closed(t, bytes, oneShot(60_000, 3500)); !v.OK() {
		t.Errorf("a history that does not fit is %v: %s", v.Status, v.Reason)
	}
}

func TestStreamOfLargeValues(t *testing.T) {
	for keys, want := range map[int]string{10: "", 2000: "the large values"} {
		var ops []checker.Operation
		for i := range 3000 {
			value := fmt.Sprint(i, strings.Repeat("v", 4000))
			ops = append(ops, acknowledged(0, checker.Write, i%keys, value), acknowledged(1, checker.Read, i%keys, value))
		}
		if v := closed(t, 4<<20, ops); v.OK() != (want == "") || !strings.Contains(v.Reason, want) {
			t.Errorf("%d keys: %v %s", keys, v.Status, v.Reason)
		}
	}
}

func TestElementsAreCountedBeforeTheyAreAllocated(t *testing.T) {
	var growing, invented []checker.Operation
	var elements []string
	for i := range 100_000 {
		if elements = append(elements, fmt.Sprint(i)); i < 1000 { // 10 MB of links
			read := acknowledged(1, checker.ReadList, "l", "")
			read.List = checker.NewList(elements...)
			growing = append(growing, acknowledged(0, checker.Append, "l", i), read)
		}
	}
	invented = append(invented, acknowledged(1, checker.ReadList, "l", ""))
	invented[0].List = checker.NewList(elements...)
	for _, test := range []struct {
		operations []checker.Operation
		level      checker.Level
		bytes      int64
		want       checker.Status
	}{
		{growing, checker.CausalConvergence, 6 << 20, checker.Undecided},
		{growing, checker.CausalConvergence, 16 << 20, checker.Holds},
		{growing, checker.Serializable, 6 << 20, checker.Holds},
		{invented, checker.Serializable, 4 << 20, checker.Undecided},
		{invented, checker.Serializable, 64 << 20, checker.Violated},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		options := checker.Options{Levels: []checker.Level{test.level}, Limits: checker.Limits{Bytes: test.bytes}}
		report, err := checker.Judge(checker.History{Operations: test.operations}, options)
		runtime.ReadMemStats(&after)
		took := int64(after.TotalAlloc - before.TotalAlloc)
		if err != nil || report.Status() != test.want || took > test.bytes {
			t.Errorf("%v within %d KiB: %v, %v, %d KiB", test.level, test.bytes>>10, report.Status(), err, took>>10)
		}
	}
}
