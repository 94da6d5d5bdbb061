package suite

import (
	"io"
	"path/filepath"

	"github.com/sequitur-kv/sequitur/internal/tools/checkout"
)

// minThroughputVsEarlierRelease is the lowest acceptable throughput of the current source code, as a fraction of the
// throughput of an earlier release.
const minThroughputVsEarlierRelease = 0.98

// benchAgainstEarlierCommit compares the throughput of a cluster built from the current source code with that of a
// cluster built from an earlier commit.
func benchAgainstEarlierCommit(o options, w io.Writer) error {
	before := o
	var err error
	if before.kvnode, err = buildEarlierKvnode(o); err != nil {
		return err
	}
	p := clusterComparison{description: "runs this tree while the other runs " + o.base, names: [2]string{"earlier", "current"}, targets: [2]float64{minThroughputVsEarlierRelease, minThroughputVsEarlierRelease}}
	return p.run(o, w, before, o)
}

// buildEarlierKvnode builds the kvnode of o.base, and returns its path.
func buildEarlierKvnode(o options) (string, error) {
	kvnode := filepath.Join(o.scratch, "earlier-kvnode")
	return kvnode, checkout.WithTree(o.ctx, o.base, func(tree string) error {
		return buildProgram(o.ctx, tree, "./cmd/kvnode", kvnode)
	})
}
