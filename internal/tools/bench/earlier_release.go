package main

import (
	"io"
	"path/filepath"

	"github.com/sequitur-kv/sequitur/internal/tools/checkout"
)

// minVersusEarlier is the target throughput of this tree, as a fraction of an earlier release's.
const minVersusEarlier = 0.98

// benchAgainstEarlierCommit compares a cluster built from this tree with one built from an earlier commit.
func benchAgainstEarlierCommit(o options, w io.Writer) error {
	before := o
	before.kvnode = filepath.Join(o.scratch, "earlier-kvnode")
	err := checkout.WithTree(o.ctx, o.base, func(tree string) error {
		return runProgram(o.ctx, "go", "-C", tree, "build", "-o", before.kvnode, "./cmd/kvnode")
	})
	if err != nil {
		return err
	}
	p := clusterComparison{description: "runs this tree while the other runs " + o.base, names: [2]string{"earlier", "current"}, targets: [2]float64{minVersusEarlier, minVersusEarlier}}
	return p.run(o, w, before, o)
}
