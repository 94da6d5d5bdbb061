package checker_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/format"
)

func readText(t *testing.T, text string) checker.History {
	t.Helper()
	r, err := format.NewReader(strings.NewReader(text+"\n"), format.Text)
	if err != nil {
		t.Fatal(err)
	}
	h, err := r.ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// TestLevels checks the histories in testdata/levels against the levels listed after the command.
func TestLevels(t *testing.T) {
	datadriven.Walk(t, "testdata/levels", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			var options checker.Options
			for _, argument := range d.CmdArgs {
				level, err := checker.ParseLevel(argument.Key)
				if err != nil {
					return err.Error()
				}
				options.Levels = append(options.Levels, level)
			}
			h := readText(t, d.Input)
			report, err := checker.Judge(h, options)
			if err != nil {
				return err.Error()
			}
			var b strings.Builder
			if err := report.Explain(&b, h); err != nil {
				t.Fatal(err)
			}
			return strings.ReplaceAll(b.String(), "\n\n", "\n.\n")
		})
	})
}

// failures is a fake test that records its failure messages.
type failures struct{ text string }

func (*failures) Helper() {}

func (f *failures) Errorf(format string, arguments ...any) {
	f.text += fmt.Sprintf(format, arguments...)
}

func TestCheck(t *testing.T) {
	const stale = "a write x 1\nb read x 1\nb read x -"
	for _, c := range []struct {
		history checker.History
		levels  []checker.Level
		want    string
	}{
		{readText(t, "a write x 1\nb read x 1"), nil, ""},
		{readText(t, stale), nil, "causal consistency is violated: monotonic reads"},
		{readText(t, stale), []checker.Level{checker.LevelReadYourWrites}, ""},
		{readText(t, "a write x 1"), []checker.Level{checker.Linearizable}, "undecided: Options.Linearizer is nil"},
		{readText(t, "a write x 1"), []checker.Level{99}, "unknown level 99"},
		{readText(t, "a write x 1 unknown"), nil, "no acknowledged operation"},
		{checker.History{}, nil, "no acknowledged operation"},
		{checker.History{Operations: []checker.Operation{{Outcome: checker.Acknowledged}}}, nil, "malformed"},
	} {
		var f failures
		passed := checker.Check(&f, c.history, c.levels...)
		if passed != (c.want == "") || passed != (f.text == "") || !strings.Contains(f.text, c.want) {
			t.Errorf("passed %v with %q, want %q", passed, f.text, c.want)
		}
	}
}
