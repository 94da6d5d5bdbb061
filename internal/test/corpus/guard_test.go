package corpus

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/sequitur-kv/sequitur/checker"
)

func TestFind(t *testing.T) {
	files := fstest.MapFS{
		"c/a.edn": {}, "c/README.md": {}, "c/.git/a.txt": {}, "c/etcd_1.log": {},
		"c/cobra/T1.log": {}, "c/cobra/T1.debug": {}, "c/cobra/T2.log": {},
	}
	found, err := collection{"c", "c", 3}.find(files)
	if want := []string{"c/a.edn", "c/cobra", "c/etcd_1.log"}; err != nil || !slices.Equal(found, want) {
		t.Errorf("found %q, %v; want %q", found, err, want)
	}
	for _, incomplete := range []collection{{"c", "c", 4}, {"d", "d", 0}} {
		if _, err := incomplete.find(files); err == nil {
			t.Errorf("%v is accepted", incomplete)
		}
	}
}

func TestFaultsAreNoticed(t *testing.T) {
	// A read of two halves: read committed holds, read atomic does not.
	directory := t.TempDir()
	const fractured = "w(1,1,0,1)\nw(2,1,0,1)\nw(1,2,1,2)\nw(2,2,1,2)\nr(1,1,2,3)\nr(2,2,2,3)\n"
	if err := os.CopyFS(directory, fstest.MapFS{"c/h.txt": {Data: []byte(fractured)}}); err != nil {
		t.Fatal(err)
	}
	judged := checkHistory(directory, "c/h.txt", []checker.Level{snapshot})
	unread := result{path: "c/h.txt", err: errors.New("no operations")}
	open := result{path: "c/h.txt"}
	wrong := []fact{{"c/h", ra, holds, ""}}
	excuse := []difference{{"c/h", ra, violated, "a reason"}}

	for name, test := range map[string]struct {
		result result
		tables expectations
		fault  string
	}{
		"same verdict":        {judged, expectations{facts: []fact{{"c/h", rc, holds, ""}}}, ""},
		"needless fact":       {judged, expectations{facts: []fact{{"c/x", rc, holds, ""}}}, "no history needs"},
		"stronger level":      {judged, expectations{facts: []fact{{"c/h", snapshot, violated, ""}}}, ""},
		"other verdict":       {judged, expectations{facts: wrong}, "violated, want holds"},
		"no verdict":          {open, expectations{facts: wrong}, "undecided, want holds"},
		"explained":           {judged, expectations{facts: wrong, differences: excuse}, ""},
		"explained otherwise": {open, expectations{facts: wrong, differences: excuse}, "undecided, want holds"},
		"needless reason":     {judged, expectations{differences: excuse}, "no history needs"},
		"same total":          {judged, expectations{totals: []total{{"c/", ra, 1, ""}}}, ""},
		"other total":         {judged, expectations{opinions: []total{{"c/", ra, 0, ""}}}, "1 violated"},
		"undecided in total":  {open, expectations{totals: []total{{"c/", ra, 0, ""}}}, "1 undecided"},
		"total of nothing":    {judged, expectations{totals: []total{{"c/x", ra, 0, ""}}}, "0 hold"},
		"unread":              {unread, expectations{}, "no operations"},
		"refused":             {unread, expectations{rejections: []rejection{{"c/h", "no operations"}}}, ""},
		"refused otherwise":   {unread, expectations{rejections: []rejection{{"c/h", "bank"}}}, "no operations"},
		"not refused":         {judged, expectations{rejections: []rejection{{"c/h", "bank"}}}, "was read"},
	} {
		c := newComparison(test.tables)
		c.compare("c", []result{test.result})
		if got := strings.Join(c.faults, "\n"); !strings.Contains(got, test.fault) || test.fault == "" && got != "" {
			t.Errorf("%s: the faults are %q, want %q", name, got, test.fault)
		}
	}
}
