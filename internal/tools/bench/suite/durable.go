package suite

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// maxDurableReadSlowdown limits how much durable writes may slow down reads. It is the highest acceptable ratio of p99
// GET latency during durable writes to p99 GET latency during in-memory writes at the same rate.
const maxDurableReadSlowdown = 2.0

const (
	durableKeys = 2000 // keys in the read benchmark
	syncSamples = 200
)

// benchDurable benchmarks a cluster that stores its data on disk.
func benchDurable(o options, w io.Writer) error {
	if err := measureSyncLatency(o.data, w); err != nil {
		return err
	}
	fmt.Fprintln(w)
	o.rows, o.rivals, o.keys = []string{"durable", "conditional"}, true, keyCount
	writes := printTable(o, w)
	if writes != nil && !errors.Is(writes, errTargetMissed) {
		return writes
	}
	return cmp.Or(measureReadLatency(o, w), writes)
}

// measureSyncLatency prints how long it takes to sync 200 bytes appended to a file.
func measureSyncLatency(dir string, w io.Writer) (err error) {
	f, err := os.Create(filepath.Join(dir, "sync"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	var took latencies
	for range syncSamples {
		if _, err := f.Write(make([]byte, 200)); err != nil {
			return err
		}
		begin := time.Now()
		if err := fdatasync(f); err != nil {
			return err
		}
		took = append(took, time.Since(begin))
	}
	slices.Sort(took)
	fmt.Fprintf(w, "fdatasync latency in the data directory: median %s, p99 %s\n", formatMillis(took.quantile(0.5)), formatMillis(took.quantile(0.99)))
	return nil
}
