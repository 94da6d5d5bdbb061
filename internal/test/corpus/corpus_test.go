package corpus

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/format"
	"github.com/sequitur-kv/sequitur/checker/linear"
)

// TestPublicHistories has a subtest for each collection, which logs its row of docs/tool-results.md.
func TestPublicHistories(t *testing.T) {
	directory := os.Getenv("SEQUITUR_HISTORIES")
	if directory == "" {
		t.Skip("it needs other repositories: make test-with WHAT=histories")
	}
	for _, from := range collections(t) {
		t.Run(from.name, func(t *testing.T) {
			paths, err := from.find(os.DirFS(directory))
			if err != nil {
				t.Fatalf("in %s: %v", directory, err)
			}
			c := newComparison(expectations{published, publishedTotals, secondOpinions, differences, rejections})
			results := make([]result, len(paths))
			var running sync.WaitGroup
			places := make(chan struct{}, min(runtime.GOMAXPROCS(0), 4))
			for i, path := range paths {
				levels := c.levelsOf(path)
				places <- struct{}{}
				running.Go(func() {
					results[i] = checkHistory(directory, path, levels)
					<-places
				})
			}
			running.Wait()
			c.compare(from.name, results)
			for _, fault := range c.faults {
				t.Error(fault)
			}
			t.Logf("%+v; undecided: %v", c.tally, c.undecided)
		})
	}
}

// checkHistory reads a history, and checks and explains the applicable levels and the given ones.
func checkHistory(directory, path string, levels []checker.Level) result {
	r := result{path: path, verdicts: map[checker.Level]checker.Status{}}
	history, err := read(filepath.Join(directory, path))
	if err != nil {
		r.err = err
		return r
	}
	r.err = r.add(history, nil)
	levels = slices.DeleteFunc(levels, func(level checker.Level) bool {
		_, judged := r.verdicts[level]
		return judged
	})
	if r.err == nil && len(levels) > 0 {
		r.err = r.add(history, levels)
	}
	return r
}

func read(path string) (checker.History, error) {
	r, err := format.Open(path, format.Auto)
	if err != nil {
		return checker.History{}, err
	}
	defer func() { _ = r.Close() }()
	return r.ReadAll()
}

func (r result) add(history checker.History, levels []checker.Level) error {
	report, err := checker.Judge(history, checker.Options{Levels: levels, Linearizer: linear.Judge})
	if err != nil {
		return err
	}
	for _, v := range report.Verdicts {
		if v.Status == violated && len(v.Witness) == 0 {
			return fmt.Errorf("%v is violated without a witness", v.Level)
		}
		r.verdicts[v.Level] = v.Status
	}
	return report.Explain(io.Discard, history)
}
