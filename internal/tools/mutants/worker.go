package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"github.com/sequitur-kv/sequitur/internal/tools/mutants/job"
	"github.com/sequitur-kv/sequitur/internal/tools/planted"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

const searchPackage = "internal/tools/mutants/search"

// builder builds programs from instrumented source code.
type builder struct {
	root    string // of the module
	dir     string // temporary; holds the source code and the programs
	overlay string
}

// newBuilder writes the instrumented texts to a new directory in parent.
func newBuilder(root, parent string, texts map[string]string) (*builder, error) {
	dir, err := os.MkdirTemp(parent, "")
	if err != nil {
		return nil, err
	}
	overlay, err := planted.WriteOverlay(texts, dir)
	return &builder{root: root, dir: dir, overlay: overlay}, err
}

// build builds the worker program or the tests of a package, unless it has done so before, and returns the path.
func (b *builder) build(ctx context.Context, pkgDir string) (string, error) {
	program := filepath.Join(b.dir, strings.ReplaceAll(pkgDir, "/", "-")+".exe")
	if _, err := os.Stat(program); err == nil {
		return program, nil
	}
	args := []string{"test", "-c", "-vet=off"}
	if pkgDir == searchPackage {
		args = []string{"build", "-buildvcs=false"} // a commit alone must not invalidate the baseline
	}
	command := exec.CommandContext(ctx, "go", append(args, "-overlay="+b.overlay, "-o", program, "./"+pkgDir)...)
	command.Dir = b.root
	if output, err := command.CombinedOutput(); err != nil {
		return "", fmt.Errorf("mutants: package %s does not compile after the mutants were inserted: %w\n%s", pkgDir, err, output)
	}
	return program, nil
}

// runFunc runs one seed.
type runFunc func(job.Request) (job.Result, error)

// worker runs seeds in a subprocess, which it restarts if a run has ended it.
type worker struct {
	program  string
	process  *exec.Cmd // nil if none is running
	requests io.WriteCloser
	results  *json.Decoder
}

func (w *worker) run(ctx context.Context, request job.Request) (job.Result, error) {
	if w.process == nil {
		if err := w.start(ctx); err != nil {
			return job.Result{}, err
		}
	}
	if err := json.NewEncoder(w.requests).Encode(request); err != nil {
		return job.Result{}, err
	}
	var result job.Result
	if err := w.results.Decode(&result); err != nil {
		state := w.stop()
		if !state.Exited() { // a signal says nothing about the mutant
			return result, fmt.Errorf("mutants: the worker for seed %d ended with %v", request.Seed, state)
		}
		// The runtime has found a fatal error, such as a stack overflow.
		return job.Result{Seed: request.Seed, Verdict: lab.Violated, Rule: "the process crashes", Exited: true}, nil
	}
	if result.Exited {
		w.stop()
	}
	return result, nil
}

func (w *worker) start(ctx context.Context) (err error) {
	process := exec.CommandContext(ctx, w.program)
	process.Stderr = os.Stderr
	if w.requests, err = process.StdinPipe(); err != nil {
		return err
	}
	output, err := process.StdoutPipe()
	if err != nil {
		return err
	}
	w.results = json.NewDecoder(output)
	if err := process.Start(); err != nil {
		return err
	}
	w.process = process
	return nil
}

// stop ends the subprocess and returns its final state, or nil if none is running.
func (w *worker) stop() *os.ProcessState {
	process := w.process
	if process == nil {
		return nil
	}
	w.process = nil
	_ = w.requests.Close()
	_ = process.Wait()
	return process.ProcessState
}

// forEach calls do for all items, in parallel on the given number of workers. It stops at the first error.
func forEach[T any](ctx context.Context, program string, workers int, items []T, do func(runFunc, T) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	queue := make(chan T, len(items))
	for _, item := range items {
		queue <- item
	}
	close(queue)
	var group sync.WaitGroup
	for range workers {
		group.Go(func() {
			w := &worker{program: program}
			defer w.stop()
			run := func(request job.Request) (job.Result, error) { return w.run(ctx, request) }
			for item := range queue {
				if err := do(run, item); err != nil {
					cancel(err)
					return
				}
			}
		})
	}
	group.Wait()
	return context.Cause(ctx)
}
