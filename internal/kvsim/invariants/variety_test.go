package invariants

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestVarietyRoundTrips checks that the operations of several seeds, and their simplified forms, round-trip through
// capsules.
func TestVarietyRoundTrips(t *testing.T) {
	system := scenarioNamed("membership+conditions+listings+watches+variety").System()
	for seed := range uint64(13) {
		drawn := system.Draw(seed)
		for i := range drawn.Operations {
			if simpler := drawn.Operations[i].Request.(capsuleRequest).Simpler(); int(seed) < len(simpler) && simpler[seed] != nil {
				drawn.Operations[i].Request = simpler[seed]
			}
		}
		written := lab.Capsule{System: system, Case: drawn, Verdict: lab.Holds}
		read, err := parseCapsule(written.Format())
		if err != nil {
			t.Fatal(err)
		}
		for i, o := range drawn.Operations {
			if read.Operations[i] != o {
				t.Fatalf("seed %d: %.200v is read as %.200v", seed, o, read.Operations[i])
			}
		}
	}
}

func TestKeysAsWords(t *testing.T) {
	keys := slices.Concat(oddKeys, []string{"", `""`, "%41", "~{3}", "~~~~{2}~~~~~", "#"})
	for _, key := range keys {
		if word := escapeKey(key); unescapeKey(word) != key || shell.EscapeUnprintable(word) != word {
			t.Errorf("%q is written %s, and read as %q", key, word, unescapeKey(word))
		}
	}
	if got := parseKeyList(formatKeyList(keys)); !slices.Equal(got, slices.Sorted(slices.Values(keys))) {
		t.Errorf("the list is read as %q", got)
	}
}

func TestInvalidVarietyIsRejected(t *testing.T) {
	s := scenarioSystem{scenarioNamed("standard+conditions+variety")}
	for _, words := range [][]string{
		{"ask", "nothing"}, {"ask", "count"}, {"ask", "count", "x"}, {"ask", "view", "damaged"}, {"watch", "k", "foreign"},
		{"get", "k1", "bare"}, {"get", "k1", "tags=1/2"}, {"delete", "k1", "tags=3/2"}, {"delete", "k1", "tags=1/257"},
		{"read", "k1", "after=k"}, {"list", "k", "1", "bytes=0"}, {"watch-keys", "k1,k2"}, {"get", "k1~{5}"},
	} {
		if r, err := s.ParseRequest(&lab.Operation{}, words, nil); err == nil {
			t.Errorf("%q is read as %v", words, r)
		}
	}
}
