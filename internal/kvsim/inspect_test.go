package kvsim

import (
	"os"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func TestInspectDescribesNodesInWords(t *testing.T) {
	for _, test := range []struct{ name, capsule, moment, want string }{
		{"a cold value", "failed-sources-recover-during-a-search", "33s", `k36 = "D-9"`},
		{"an operator", "rival-entries-in-one-term", "3s", "waiting for the response to remove n4\n"},
	} {
		text, err := os.ReadFile("testdata/holds/" + test.capsule + ".capsule")
		if err != nil {
			t.Fatal(err)
		}
		capsule, err := ParseCapsule(string(text))
		if err != nil {
			t.Fatal(err)
		}
		breakpoint, err := lab.ParseBreakpoint(test.moment)
		if err != nil {
			t.Fatal(err)
		}
		got := capsule.System.Runner().Replay(&capsule.Case, lab.Options{Look: &breakpoint}).Inside
		if !strings.Contains(got, test.want) || strings.Contains(got, "k36 = deleted") {
			t.Errorf("%s: want %q in\n%s", test.name, test.want, got)
		}
	}
}
