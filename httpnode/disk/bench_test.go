package disk

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// BenchmarkLog runs concurrent writers in the temporary directory. Each appends a step as soon as its previous one is
// durable. The benchmark reports how many steps share a sync.
func BenchmarkLog(b *testing.B) {
	for _, writers := range []int{1, 32, 256} {
		b.Run(fmt.Sprint(writers), func(b *testing.B) {
			log, err := Open(filepath.Join(b.TempDir(), "data"), Options{})
			if err != nil {
				b.Fatal(err)
			}
			a, _, _ := begin(b, log)
			var mu sync.Mutex
			var position core.Position
			version, state := make([]byte, 70), make([]byte, 60)
			var group sync.WaitGroup
			b.ResetTimer()
			for i := range writers {
				group.Go(func() {
					for n := i; n < b.N; n += writers {
						mu.Lock()
						position++
						own := position
						a.Append(false, []core.Record{
							{Key: []byte("s"), Value: state}, {Key: fmt.Appendf(nil, "vkey-%d", n%1000), Value: version},
						}, own)
						mu.Unlock()
						if err := a.wait(own); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			group.Wait()
			b.StopTimer()
			b.ReportMetric(float64(b.N)/float64(max(1, a.advances)), "steps/sync")
			mustClose(b, log)
		})
	}
}

// BenchmarkBulkWrites appends incompressible values at 100 MB/s in steps of 1 MB, with at most eight steps not yet
// durable, like a state transfer. It reports the longest sync, for which a node's responses and messages would wait.
// Compactions fall behind only with much data, so run it with -benchtime 1000x.
func BenchmarkBulkWrites(b *testing.B) {
	const stepBytes, window, interval = 1e6, 8, 10 * time.Millisecond
	for _, valueBytes := range []int{1000, 100_000} {
		b.Run(fmt.Sprint(valueBytes), func(b *testing.B) {
			log, err := Open(filepath.Join(b.TempDir(), "data"), Options{})
			if err != nil {
				b.Fatal(err)
			}
			var longest time.Duration
			log.ObserveSyncs(func(took time.Duration) { longest = max(longest, took) })
			a, _, _ := begin(b, log)
			random, values := rand.NewChaCha8([32]byte{}), make([]byte, stepBytes)
			_, _ = random.Read(values) // never fails
			pace := time.NewTicker(interval)
			defer pace.Stop()
			b.SetBytes(stepBytes)
			b.ResetTimer()
			for step := range b.N {
				<-pace.C
				var records []core.Record
				for value := range slices.Chunk(values, valueBytes) {
					records = append(records, core.Record{Key: fmt.Appendf(nil, "v%016x", random.Uint64()), Value: value})
				}
				a.Append(false, records, core.Position(step+1))
				if err := a.wait(core.Position(max(0, step+1-window))); err != nil {
					b.Fatal(err)
				}
			}
			b.StopTimer()
			mustClose(b, log)
			b.ReportMetric(float64(longest.Milliseconds()), "longest-sync-ms")
		})
	}
}
