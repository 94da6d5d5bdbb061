package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/tools/mutants/job"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// maxBaselineSeconds limits the processor time of a run without a mutant.
const maxBaselineSeconds = 120

// recordBaseline returns the runs without a mutant of the seeds from 1 to o.seeds that pass, by seed. It keeps all runs
// in a file that is named after the hash of the program, and runs only the seeds that this file lacks.
func recordBaseline(ctx context.Context, program string, mutants int, o options) ([]job.Result, error) {
	code, err := os.ReadFile(program)
	if err != nil {
		return nil, err
	}
	name := filepath.Join(filepath.Dir(o.record), fmt.Sprintf("mutants-baseline-%.8x.jsonl", sha256.Sum256(code)))
	file, err := os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	stored, err := readBaseline(file)
	if err != nil {
		return nil, err
	}
	var runs []job.Result
	var missing []uint64
	for seed := uint64(1); seed <= o.seeds; seed++ {
		if result, ok := stored[seed]; ok {
			runs = append(runs, result)
		} else {
			missing = append(missing, seed)
		}
	}
	fmt.Fprintf(os.Stderr, "baseline: %s to run, %d stored in %s\n", words.Counted(len(missing), "seed"), len(runs), name)

	var mutex sync.Mutex
	err = forEach(ctx, program, o.workers, missing, func(run runFunc, seed uint64) error {
		result, err := run(job.Request{Seed: seed, Record: mutants, MaxSeconds: maxBaselineSeconds})
		if err != nil {
			return err
		}
		mutex.Lock()
		defer mutex.Unlock()
		runs = append(runs, result)
		return json.NewEncoder(file).Encode(result)
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(runs, func(a, b job.Result) int { return cmp.Compare(a.Seed, b.Seed) })
	var passed []job.Result
	for _, result := range runs {
		if result.Verdict == lab.Holds {
			passed = append(passed, result)
		} else {
			fmt.Fprintf(os.Stderr, "baseline: seed %d does not count, because it fails without a mutant: %s\n", result.Seed, result.Rule)
		}
	}
	return passed, nil
}

// readBaseline returns the runs in a baseline file, by seed.
func readBaseline(file io.Reader) (map[uint64]job.Result, error) {
	text, err := io.ReadAll(file)
	runs := make(map[uint64]job.Result)
	for line := range bytes.Lines(text) {
		var result job.Result
		if json.Unmarshal(line, &result) == nil { // otherwise the tool was killed while it wrote this line
			runs[result.Seed] = result
		}
	}
	return runs, err
}
