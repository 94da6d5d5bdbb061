package main

import (
	"io"
	"path/filepath"

	"github.com/sequitur-kv/sequitur/internal/earlier"
)

// minVersusEarlier is the bar of a release: the share of the answers in a second that are left beside an earlier one.
const minVersusEarlier = 0.98

// benchEarlier has a store of an earlier commit and one of today take turns.
func benchEarlier(o options, w io.Writer) error {
	before := o
	before.kvnode = filepath.Join(o.scratch, "earlier-kvnode")
	err := earlier.Tree(o.ctx, o.base, func(tree string) error {
		return execute(o.ctx, "go", "-C", tree, "build", "-o", before.kvnode, "./cmd/kvnode")
	})
	if err != nil {
		return err
	}
	p := pair{description: "is of " + o.base + ", and one of today", names: [2]string{"earlier", "today"}, targets: [2]float64{minVersusEarlier, minVersusEarlier}}
	return p.run(o, w, before, o)
}
