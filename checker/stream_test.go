package checker_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/internal/oracle"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func ExampleStream() {
	stream := checker.NewStream(checker.Options{Levels: []checker.Level{checker.CausalConvergence}})
	stream.SetSessionName(0, "alice")
	for _, op := range []checker.Operation{
		{Kind: checker.Write, Key: "x", Version: "1"},
		{Kind: checker.Read, Key: "x", Version: "1"},
	} {
		op.Outcome = checker.Acknowledged
		if stream.Add(op) != nil || stream.Violated() {
			break
		}
	}
	if report, history, err := stream.Close(); err == nil {
		_ = report.Explain(os.Stdout, history)
	}
	// Output: causal consistency holds: 2 operations
}

// padded replaces each "…" with n operations of another session.
func padded(text string, n int) checker.History {
	for i := 0; strings.Contains(text, "…"); i++ {
		var filler []string
		for j := range n {
			filler = append(filler, fmt.Sprintf("Z write z %d-%d", i, j))
		}
		text = strings.Replace(text, "…", strings.Join(filler, "; "), 1)
	}
	return oracle.Parse(text)
}

func TestStreamAcrossEvictions(t *testing.T) {
	const holds, violated, undecided = checker.Holds, checker.Violated, checker.Undecided
	const unknown = "B write x 1 tx=1 indeterminate; B write y 1 tx=1 indeterminate;"
	pause := strings.Repeat("A read h -;", 7) // two of them are out of reach
	for text, want := range map[string]checker.Status{
		"A write x 1;" + pause + "B write y 2; B write x 2;" + pause + "A write y 1; …; A read y 2; B read x 1": violated,

		"A write x 1; …; B read x 1; …; C read x 1":                   holds,
		"A write x 1; B write x 2; …; C read x 1; …; B read x 1":      holds,
		"A write x 1; B write x 2; …; B read x 1; A read x 2":         violated,
		"A write x 1; A write x 2 indeterminate; …; …; A read x 2; …": holds,
		"A write x 1; A write x 2; …; A read x 1; …":                  violated,
		"A write x 1; …; A read x -; …":                               violated,
		"A write x 1; …; B read x -; …":                               undecided, // it holds, with a long lag

		unknown + "B write y 2; …; B read x 1; B read y 2":                 holds,
		"B write y 0;" + unknown + "…; B read y 0; B read x 1; B read y 0": violated,

		"A write x 1; A read x -; …; B delete x -; …; C write y 1; C write y 2; C read y 1; …": violated,

		"A read x 1; …":                                                 violated,
		"A read x 1; …; B write x 1":                                    undecided,
		"A write x 1; A read x -; …; B delete x -":                      undecided, // it holds after all
		"B delete x -; A write x 1; …; A write x 2; …; A read x -":      undecided,
		"A write x 1 tx=1; …; A write y 1 tx=1":                         undecided,
		"A read x - after=t; …; B write x 1 token=t":                    undecided, // the token makes it violated
		"B write x 1 token=t; …; A read x 1 after=t; …":                 holds,
		"A write x - value=v indeterminate; B read x 7 value=v; …":      holds,
		"A write x - indeterminate; B read x 7; …; B write x 7":         undecided, // the read came before its write
		"A append l 1; …; A list l [1]":                                 undecided,
		"A append l 1; A list l []; A list l [1]; A list l []; …; …; …": violated,
	} {
		report, _ := narrow{operations: 80, reach: 10, evictions: 1000}.check(t, padded(text, 200), nil)
		if got := report.Verdict(checker.CausalConvergence); got.Status != want {
			t.Errorf("%s: %v %s, want %v", text, got.Status, got.Reason, want)
		}
	}
}

// The verdict must not depend on when the caller calls CheckNow. The stream may have to evict before the deletion.
func TestCheckNowChangesNoVerdict(t *testing.T) {
	for n := 60; n < 90; n++ {
		h := padded(strings.Repeat("Y read y -;", n)+"A write x 1; A read x -; Y read y -; B delete x -; …", 200)
		blind, _ := narrow{operations: 80, reach: 10, evictions: 1000}.check(t, h, nil)
		looking, _ := narrow{operations: 80, reach: 10, evictions: 1000, lookEvery: 1}.check(t, h, nil)
		if blind.Status() != checker.Holds || looking.Status() != checker.Holds {
			t.Errorf("after %d operations: %v, and with looks %v", n, blind.Status(), looking.Status())
		}
	}
}

func TestStreamOutlastsAnOutage(t *testing.T) {
	h := oracle.Parse("A write x 1;" + strings.Repeat("A write x 2 failed; A read x - indeterminate;", 300) + "A read x 1")
	report, forgot := narrow{operations: 80, reach: 10, evictions: 10}.check(t, h, nil)
	if !forgot || report.Status() != checker.Holds {
		t.Errorf("%+v", report)
	}
}

func TestStreamWithTooMuchIsUndecided(t *testing.T) {
	tier.Slow(t)
	const limit = 2 << 20
	for name, next := range map[string]func(i int) checker.Operation{
		"keys": func(i int) checker.Operation { return checker.Operation{Key: fmt.Sprint(i)} },
		"texts": func(i int) checker.Operation {
			return checker.Operation{Key: fmt.Sprint(i % 200), Note: strings.Repeat("n", 10_000)}
		},
		"sessions": func(i int) checker.Operation { return checker.Operation{Session: i, Transaction: 1} },
	} {
		before := liveHeap()
		s := checker.NewStream(checker.Options{Limits: checker.Limits{Bytes: limit}})
		for i := range 30_000 {
			op := next(i)
			op.Kind, op.Version, op.Outcome = checker.Write, fmt.Sprint(i), checker.Acknowledged
			_ = s.Add(op)
		}
		alive := liveHeap() - before
		report, _, err := s.Close()
		v := report.Verdict(checker.CausalConvergence)
		if err != nil || alive > limit || !strings.Contains(v.Reason, "Limits.Bytes") {
			t.Errorf("%s: %v, %v %s; %d KiB", name, err, v.Status, v.Reason, alive>>10)
		}
	}
}

func TestStreamPinsNoBuffer(t *testing.T) {
	before := liveHeap()
	s := checker.NewStream(checker.Options{})
	for range 20 {
		buffer := strings.Repeat("x", 1<<20)
		s.SetSessionName(0, buffer[:1])
		_ = s.Add(checker.Operation{Kind: checker.Read, Key: buffer[:1], Version: buffer[:0], Outcome: checker.Acknowledged})
	}
	if alive := liveHeap() - before; alive > 1<<19 || s.Violated() {
		t.Errorf("%d KiB are alive", alive>>10)
	}
}

func TestStreamRejectsMalformedInput(t *testing.T) {
	for text, want := range map[string]string{
		"…; A write x -": "operation 200: acknowledged write",
		"…; A write x 1 tx=1; A write y 1 tx=1 failed": "operation 201: the operation is failed",
		"exact; …; A write x 1; A write x 1":           "a unique version",
	} {
		h := padded(text, 200)
		s := checker.NewStream(checker.Options{Limits: checker.Limits{Operations: 80}})
		s.Exact = h.Exact
		_ = s.Add(h.Operations...)
		if _, _, err := s.Close(); !errors.Is(err, checker.ErrMalformed) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
	s := checker.NewStream(checker.Options{})
	_, _, _ = s.Close()
	s.SetSessionName(0, "late")
	s.EndSession(0)
	if err := s.Add(checker.Operation{}); !errors.Is(err, checker.ErrClosed) || s.CheckNow() {
		t.Errorf("after Close: %v", err)
	}
}
