package kvsim

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestPictureOfAMissedWrite checks the operations that the picture of a failure highlights, and its wording.
func TestPictureOfAMissedWrite(t *testing.T) {
	text, err := os.ReadFile("testdata/missed-write.capsule")
	if err != nil {
		t.Fatal(err)
	}
	capsule, err := ParseCapsule(string(text))
	if err != nil {
		t.Fatal(err)
	}
	_, drawn := lab.DrawTimeline(&capsule)
	data, err := drawn.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	var page struct {
		Names, Texts []string
		Operations   []struct {
			Client   int
			Text     string
			Violates bool
		}
	}
	if err := json.Unmarshal(data, &page); err != nil || len(page.Operations) != 2 {
		t.Fatalf("got %+v (%v), want the write and the deletion", page.Operations, err)
	}
	for i, want := range []string{"puts k0", "deletes k0"} {
		o := page.Operations[i]
		if lane := page.Names[o.Client]; !strings.HasPrefix(o.Text, lane+" ") || !strings.Contains(o.Text, want) || o.Violates != (i == 1) {
			t.Errorf("lane %s has %+v, want that client's %q", lane, o, want)
		}
	}
	if want := "n2 has no value for k0, so it writes nothing and responds: not found"; !slices.Contains(page.Texts, want) {
		t.Errorf("the picture does not say %q", want)
	}
}
