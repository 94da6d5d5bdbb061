package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/sequitur-kv/sequitur/internal/earlier"
)

// minSince is the bar of a release: the share of the answers in a second that are left beside an earlier one.
const minSince = 0.98

// sinceCommit has a store of an earlier commit and one of today take turns.
func sinceCommit(o options, w io.Writer) (err error) {
	dir, err := os.MkdirTemp("", "loadtest-earlier")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	before := o
	before.kvnode = filepath.Join(dir, "kvnode")
	err = earlier.Tree(context.Background(), o.base, func(tree string) error {
		build := exec.Command("go", "build", "-o", before.kvnode, "./cmd/kvnode")
		build.Dir = tree
		if text, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("go build of %s: %w\n%s", o.base, err, text)
		}
		return nil
	})
	if err != nil {
		return err
	}
	p := pair{does: "is of " + o.base + ", and one of today", names: [2]string{"earlier", "today"}, bars: [2]float64{minSince, minSince}}
	return p.run(o, w, before, o)
}
