package record_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/record"
)

var (
	errTimeout  = errors.New("timeout")
	errRefused  = errors.New("refused")
	errNotFound = errors.New("not found")
)

func is(target error) func(error) bool { return func(err error) bool { return errors.Is(err, target) } }

// brief formats the nonzero fields of operations, except times and notes.
func brief(operations []checker.Operation) string {
	var all []string
	for _, op := range operations {
		text := fmt.Sprintf("%d %v %s", op.Session, op.Kind, op.Key)
		for _, field := range [][2]string{
			{" ", op.Version}, {" value=", op.Value}, {" expected=", op.Expected}, {" token=", op.Token},
			{" after=", op.After}, {" node=", op.Node}, {" ", strings.TrimPrefix(op.List.String(), "[]")},
			{" T", strings.TrimPrefix(fmt.Sprint(op.Transaction), "0")},
			{" ", strings.TrimPrefix(op.Outcome.String(), "acknowledged")},
		} {
			if field[1] != "" {
				text += field[0] + field[1]
			}
		}
		all = append(all, text)
	}
	return strings.Join(all, "; ")
}

// TestOperations compares the recorded operations with the calls made, in the history and in a sink.
func TestOperations(t *testing.T) {
	for _, test := range []struct {
		name     string
		versions bool
		attempts int
		do       func(a, b *record.Session)
		want     string
	}{
		{name: "kinds", do: func(a, b *record.Session) {
			_ = a.Write("x", "1").Node("n1").Done(nil)
			_, _ = b.Read("x").Got("1", nil)
			_, _ = b.Swap("x", "1", "2").Swapped(true, nil)
			_, _ = a.Swap("x", "1", "3").Swapped(false, nil)
			_ = a.Delete("x").Done(nil)
			_ = a.Write("x", "").Done(nil)
			_ = a.Append("l", "e").Done(nil)
			_, _ = b.ReadList("l").GotList([]string{"d", "e"}, nil)
		}, want: "0 write x 1 node=n1; 1 read x 1; 1 swap x 2 expected=1; 0 swap x 3 expected=1 unmet; " +
			"0 delete x; 0 delete x; 0 append l e; 1 read list l [d e]"},
		{name: "errors", do: func(a, _ *record.Session) {
			_ = a.Write("x", "1").Done(errTimeout)
			_ = a.Write("x", "2").Done(fmt.Errorf("put: %w", errRefused))
			_ = a.Delete("x").Done(errNotFound)
			_, _ = a.Swap("x", "", "3").Swapped(false, errTimeout)
			_, _ = a.Read("x").Got("junk", errTimeout)
			_, _ = a.Read("x").Got("junk", errNotFound)
		}, want: "0 write x 1 indeterminate; 0 write x 2 failed; 0 delete x indeterminate; " +
			"0 swap x 3 indeterminate; 0 read x indeterminate; 0 read x"},
		{name: "versions and tokens", versions: true, do: func(a, b *record.Session) {
			_ = a.Write("x", "v").Version("7").Token("t").Done(nil)
			_ = a.Write("x", "w").Version("0").Done(errTimeout)
			_, _ = b.Read("x").After("t").Version("8").Got("w", nil)
			_, _ = b.Read("y").Version("0").Got("", errNotFound)
			_ = a.Append("l", "e").Done(nil)
		}, want: "0 write x 7 value=v token=t; 0 write x value=w indeterminate; 1 read x 8 value=w after=t; " +
			"1 read y; 0 append l e"},
		{name: "no answer", do: func(a, _ *record.Session) { a.Write("x", "1") }, want: "0 write x 1 indeterminate"},
		{name: "an answer after the session went on", do: func(a, _ *record.Session) {
			late, next := a.Write("x", "1"), a.Read("x")
			_ = late.Done(nil)
			_, _ = next.Got("", nil)
		}, want: "0 write x 1 indeterminate; 0 read x"},
		{name: "transactions", do: func(a, b *record.Session) {
			tx := a.Begin()
			first := tx.Read("x")
			_ = tx.Write("x", "1").Done(nil)
			_ = b.Write("z", "1").Done(nil)
			_, _ = first.Got("0", nil)
			_, _ = first.Got("a second answer", nil)
			_, _ = tx.Read("y").Got("", errTimeout)
			_ = tx.Write("y", "refused").Done(errRefused)
			_, _ = tx.Swap("y", "0", "unmet").Swapped(false, nil)
			tx.Delete("y")
			_ = tx.Commit(nil)
			tx.Abort()
			tx = a.Begin()
			tx.Append("l", "1")
			tx.Abort()
			tx = a.Begin()
			_, _ = tx.ReadList("l").GotList([]string{"1"}, nil)
			_ = tx.Commit(errTimeout)
			_ = a.Begin().Commit(nil)
			a.Begin().Write("x", "2")
		}, want: "1 write z 1; 0 read x 0 T1; 0 write x 1 T1; 0 delete y T1; 0 append l 1 T2 failed; " +
			"0 read list l [1] T3 indeterminate; 0 write x 2 T5 indeterminate"},
		{name: "an error in a transaction that commits", do: func(a, _ *record.Session) {
			tx := a.Begin()
			_ = tx.Write("x", "1").Done(errTimeout)
			_, _ = tx.Read("x").Got("1", nil)
			_, _ = tx.Swap("x", "1", "2").Swapped(true, nil)
			_ = tx.Write("y", "1").Done(nil)
			_ = tx.Commit(nil)
			tx = a.Begin()
			_ = tx.Write("x", "3").Done(errTimeout)
			tx.Abort()
		}, want: "0 write x 1 indeterminate; 0 write x 2 indeterminate; 0 write y 1 T1; 0 write x 3 failed"},
		{name: "another value", versions: true, do: func(a, b *record.Session) {
			_ = a.Write("x", "v").Version("7").Done(nil)
			_ = a.Write("y", "w").Version("7").Done(nil)
			_, _ = b.Read("x").Version("7").Got("v", nil)
			_, _ = b.Read("x").Version("7").Got("w", nil)
		}, want: "0 write x 7 value=v; 0 write y 7 value=w; 1 read x 7 value=v; " +
			"1 read x 7 with the value w value=7 with the value w"},
		{name: "attempts", attempts: 2, do: func(a, _ *record.Session) {
			_ = a.Write("x", "1").Token("t").Done(nil)
			_, _ = a.Read("x").Got("1", nil)
			_, _ = a.Swap("x", "1", "2").Swapped(false, nil)
			_ = a.Write("x", "3").Attempts(1).Done(nil)
			_ = a.Append("l", "e").Done(errRefused)
			tx := a.Begin()
			_, _ = tx.Read("x").Got("3", nil)
			tx.Write("x", "4").Attempts(3)
			_ = tx.Commit(nil)
		}, want: "0 write x 1 indeterminate; 0 write x 1 token=t; 0 read x 1; 0 swap x 2 expected=1 indeterminate; " +
			"0 swap x 2 expected=1 unmet; 0 write x 3; 0 append l e indeterminate; " +
			"0 write x 4 T2 indeterminate; 0 write x 4 T3 indeterminate; 0 read x 3 T1; 0 write x 4 T1"},
		{name: "attempts with versions", attempts: 2, versions: true, do: func(a, _ *record.Session) {
			_ = a.Write("x", "v").Version("7").Done(nil)
			_ = a.Write("x", "8").Version("8").Done(nil)
		}, want: "0 write x value=v indeterminate; 0 write x 7 value=v; 0 write x value=8 indeterminate; 0 write x 8 value=8"},
	} {
		run := func(sink func([]checker.Operation)) *record.Recorder {
			rec := &record.Recorder{
				Failed: is(errRefused), Absent: is(errNotFound), Versions: test.versions, Attempts: test.attempts, Sink: sink,
			}
			test.do(rec.Session("a"), rec.Session("b"))
			return rec
		}
		if got := brief(run(nil).History().Operations); got != test.want {
			t.Errorf("%s:\n got %s\nwant %s", test.name, got, test.want)
		}
		var calls [][]checker.Operation
		rec := run(func(operations []checker.Operation) { calls = append(calls, operations) })
		rec.Flush()
		sunk := checker.History{Operations: slices.Concat(calls...)}
		if got := brief(sunk.Operations); got != test.want || len(calls) != len(sunk.Transactions()) {
			t.Errorf("%s, in %d calls of a sink:\n got %s\nwant %s", test.name, len(calls), got, test.want)
		}
		if kept := rec.History().Operations; len(kept) > 0 {
			t.Errorf("%s: kept beside the sink: %s", test.name, brief(kept))
		}
	}
}

// TestHistoryMeanwhile takes a history while a request is open.
func TestHistoryMeanwhile(t *testing.T) {
	var rec record.Recorder
	write := rec.Session("alice").Write("x", "1")
	before := rec.History()
	if err := write.Done(nil); err != nil {
		t.Fatal(err)
	}
	if value, err := rec.Session("alice").Read("x").Got("junk", errTimeout); value != "junk" || !errors.Is(err, errTimeout) {
		t.Errorf("Got returned %q, %v", value, err)
	}
	after := rec.History()
	got := fmt.Sprint(brief(before.Operations), " | ", brief(after.Operations), after.Sessions)
	if got != "0 write x 1 indeterminate | 0 write x 1; 0 read x indeterminate[alice]" {
		t.Error(got)
	}
	w, r := after.Operations[0], after.Operations[1]
	if w.Invoked <= 0 || w.Returned <= w.Invoked || r.Invoked <= w.Returned || r.Note != "timeout" {
		t.Errorf("%+v\n%+v", w, r)
	}
}

// TestOtherValue reads a version with the value of another write, before its own write is acknowledged.
func TestOtherValue(t *testing.T) {
	for value, want := range map[string]checker.Status{"new": checker.Holds, "old": checker.Violated} {
		rec := record.Recorder{Versions: true}
		_ = rec.Session("a").Write("x", "old").Done(errTimeout)
		write := rec.Session("a").Write("x", "new")
		_, _ = rec.Session("b").Read("x").Version("7").Got(value, nil)
		_ = write.Version("7").Done(nil)
		if v, err := checker.CheckCausal(rec.History()); err != nil || v.Status != want {
			t.Errorf("a read of %q: %v, %v; want %v", value, v.Status, err, want)
		}
	}
}

// TestMisuse expects a panic wherever a recording would be wrong.
func TestMisuse(t *testing.T) {
	s := new(record.Recorder).Session("a")
	versioned := (&record.Recorder{Versions: true}).Session("a")
	for want, do := range map[string]func(){
		"Request.Version must be called":        func() { _, _ = versioned.Read("x").Got("1", nil) },
		"Recorder.Versions is not set":          func() { s.Write("x", "1").Version("7") },
		"Done was called for a successful read": func() { _ = s.Read("x").Done(nil) },
		"this request is a write":               func() { _, _ = s.Write("x", "1").Got("1", nil) },
	} {
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("got %s, want %s", got, want)
				}
			}()
			do()
		}()
	}
}

// TestRepeated adds attempts to a history whose transactions are interleaved.
func TestRepeated(t *testing.T) {
	const ok = checker.Acknowledged
	h := checker.History{Exact: true, Operations: []checker.Operation{
		{Session: 0, Kind: checker.Read, Key: "x", Transaction: 4, Outcome: ok},
		{Session: 1, Kind: checker.Append, Key: "l", Version: "e", Outcome: checker.Failed},
		{Session: 0, Kind: checker.Write, Key: "x", Version: "1", Transaction: 4, Outcome: ok},
		{Session: 1, Kind: checker.Write, Key: "x", Version: "7", Value: "v", Outcome: ok},
	}}
	before := brief(h.Operations)
	got := record.WithPossibleRetries(h, 2)
	want := "0 write x 1 T5 indeterminate; 0 read x T4; 1 append l e indeterminate; 0 write x 1 T4; " +
		"1 write x value=v indeterminate; 1 write x 7 value=v"
	if brief(got.Operations) != want || got.Exact || brief(h.Operations) != before {
		t.Errorf("got %s\nwant %s\nof %s", brief(got.Operations), want, brief(h.Operations))
	}
}

func TestSwapToEmptyValue(t *testing.T) {
	for i, c := range []struct {
		want checker.Status
		swap func(*record.Session)
	}{
		{checker.Holds, func(s *record.Session) { _, _ = s.Swap("x", "1", "").Swapped(true, nil) }},
		{checker.Violated, func(s *record.Session) { _, _ = s.Swap("x", "2", "").Swapped(true, nil) }},
		{checker.Violated, func(s *record.Session) { _, _ = s.Swap("x", "1", "").Swapped(false, nil) }},
		{checker.Holds, func(s *record.Session) { _, _ = s.Swap("x", "1", "").Attempts(2).Swapped(false, nil) }},
		{checker.Holds, func(s *record.Session) { _ = s.Swap("x", "1", "").Done(errTimeout) }},
		{checker.Holds, func(s *record.Session) { tx := s.Begin(); _ = tx.Commit(tx.Swap("x", "1", "").Done(nil)) }},
		{checker.Holds, func(s *record.Session) { tx := s.Begin(); _ = tx.Commit(tx.Swap("x", "1", "").Done(errTimeout)) }},
	} {
		var rec record.Recorder
		s := rec.Session("a")
		_ = s.Write("x", "1").Done(nil)
		c.swap(s)
		_, _ = s.Read("x").Got("", nil)
		if v, err := checker.CheckCausal(rec.History()); err != nil || v.Status != c.want {
			t.Errorf("case %d: %v, %v; want %v for %s", i, v.Status, err, c.want, brief(rec.History().Operations))
		}
	}
}
