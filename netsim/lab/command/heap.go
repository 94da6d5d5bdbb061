package command

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// The heap of a sweep.
const (
	ballastPerWorker = 16 << 20
	maxBallast       = 512 << 20
	sweepGCPercent   = 200
)

// sweepWithSteadyHeap is like lab.Sweep, but keeps the size of the heap steady, unless the environment configures the
// garbage collector. The live heap of a sweep is small, and varies widely between seeds. A heap goal that is a large
// multiple of it makes the runtime return pages to the kernel, and fault them in again soon after. So most of the goal
// comes from a ballast, which is never touched.
func sweepWithSteadyHeap(ctx context.Context, system lab.System, options lab.SweepOptions) lab.SweepResult {
	if os.Getenv("GOMEMLIMIT") == "" {
		defer runtime.KeepAlive(make([]byte, min(options.Workers, maxBallast/ballastPerWorker)*ballastPerWorker))
	}
	if os.Getenv("GOGC") == "" {
		defer debug.SetGCPercent(debug.SetGCPercent(sweepGCPercent))
	}
	return lab.Sweep(ctx, system, options)
}
