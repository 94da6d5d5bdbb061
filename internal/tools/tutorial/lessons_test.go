package main

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// traceOf runs a capsule and returns its trace, including causes, one sentence per line.
func traceOf(t *testing.T, text string) string {
	t.Helper()
	c, err := kvsim.ParseCapsule(text)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	result := c.Run(nil)
	if result.Failure != nil {
		t.Error(result.Failure)
	}
	var b strings.Builder
	var write func(story []lab.TraceEntry)
	write = func(story []lab.TraceEntry) {
		for _, s := range story {
			b.WriteString(s.Text + "\n")
			if s.Why != nil {
				write(*s.Why)
			}
		}
	}
	write(result.Story)
	return b.String()
}

// TestLessons checks that each lesson, and the edit that it suggests, behaves as its text describes.
func TestLessons(t *testing.T) {
	all := loadLessons()
	for i, test := range []struct{ shows, old, change, then string }{
		{"n5 does not own k0, so it forwards the request to n1\n", "A-2 n5", "A-2 n6", `A reads k0 at n6 with its token: "hello"`},
		{`n2 has k0 = "old", but A has seen a newer version, so the read waits for k0 = "new"`, "B-1 n2", "B-1 n3", `B begins a new session and reads k0 at n3 without a token: "new"`},
		{`A reads k0 at n1 with its token: "right"`, "at 5.5s", "at 5.7s", `B reads k0 at n2 with its token: "left"`},
		{`n2 has no value for k0, but A has seen a newer version, so the read waits for k0 = "new"`, "within 6s\nat 6s B", "within 1s\nat 6s B", "no response within 1 s"},
		{"H sends n1 a request to reshard to 3 shards: done", "faults\n", "faults\nat 5.6s for 1s crash n3\n", `A reads k0 at n4 with its token: "a"`},
		{"B reads k0 at n2 without a token: not found", "here\" within 2s", "here\" within 8s majority", `A puts k0 = "only here" at n1: no response within 8 s`},
	} {
		lesson := all[i]
		if story := traceOf(t, lesson.Capsule); !strings.Contains(story, test.shows) {
			t.Errorf("%s: no %q in\n%s", lesson.Title, test.shows, story)
		}
		if !strings.Contains(lesson.Capsule, test.old) || !strings.Contains(lesson.Text, "Try this: ") {
			t.Errorf("%s: there is nothing to change", lesson.Title)
		}
		if story := traceOf(t, strings.Replace(lesson.Capsule, test.old, test.change, 1)); !strings.Contains(story, test.then) {
			t.Errorf("%s, changed: no %q in\n%s", lesson.Title, test.then, story)
		}
	}
	if len(all) != 6 {
		t.Errorf("there are %d lessons", len(all))
	}
}
