package main

import (
	"io"
	"path/filepath"

	"github.com/sequitur-kv/sequitur/internal/earlier"
)

// minSince is the bar of a release: the share of the answers in a second that are left beside an earlier one.
const minSince = 0.98

// sinceCommit has a store of an earlier commit and one of today take turns.
func sinceCommit(o options, w io.Writer) error {
	before := o
	before.kvnode = filepath.Join(o.scratch, "earlier-kvnode")
	err := earlier.Tree(o.ctx, o.base, func(tree string) error {
		return execute(o.ctx, "go", "-C", tree, "build", "-o", before.kvnode, "./cmd/kvnode")
	})
	if err != nil {
		return err
	}
	p := pair{does: "is of " + o.base + ", and one of today", names: [2]string{"earlier", "today"}, bars: [2]float64{minSince, minSince}}
	return p.run(o, w, before, o)
}
