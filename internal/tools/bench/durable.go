package main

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

// maxSlowerRead is the target for GET latency during durable writes: its 99th percentile relative to that during the
// same rate of in-memory writes.
const maxSlowerRead = 2.0

const (
	durableKeys = 2000 // keys in the read benchmark
	syncs       = 200
)

// benchDurable benchmarks a cluster that stores its data on disk.
func benchDurable(o options, w io.Writer) error {
	if err := measureSync(o.data, w); err != nil {
		return err
	}
	fmt.Fprintln(w)
	o.rows, o.rivals, o.keys = []string{"durable", "conditional"}, true, keyCount
	writes := printTable(o, w)
	if writes != nil && !errors.Is(writes, errMissed) {
		return writes
	}
	return cmp.Or(measureReads(o, w), writes)
}

// measureSync prints how long it takes to sync 200 bytes appended to a file.
func measureSync(dir string, w io.Writer) (err error) {
	f, err := os.Create(filepath.Join(dir, "sync"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	var took latencies
	for range syncs {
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
	fmt.Fprintf(w, "fdatasync latency in the data directory: median %s, p99 %s\n", ms(took.quantile(0.5)), ms(took.quantile(0.99)))
	return nil
}
