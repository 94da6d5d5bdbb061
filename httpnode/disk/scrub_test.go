package disk

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// TestNoFalseDamage checks the files while Pebble writes, recycles and removes them.
func TestNoFalseDamage(t *testing.T) {
	log, err := Open(t.TempDir(), Options{MaxMemory: 64 << 20})
	must(t, err)
	a, _, _ := begin(t, log)
	defer mustClose(t, log)
	log.CheckNow() // for full speed
	stop := checkContinuously(log)
	appendRandom(t, a, 100, 100)
	stop()
	must(t, log.checkFiles(t.Context()))
	if log.isDamaged() {
		t.Errorf("status %+v", log.CheckStatus())
	}
}

func checkContinuously(log *Log) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var checking sync.WaitGroup
	checking.Go(func() {
		for ctx.Err() == nil {
			_ = log.checkFiles(ctx) // it fails when it is stopped
		}
	})
	return func() {
		cancel()
		checking.Wait()
	}
}

// appendRandom commits groups of incompressible values of 1 KB, with 16,384 different keys.
func appendRandom(t fataler, a *appender, groups, size int) {
	random := rand.NewChaCha8([32]byte{byte(a.reached())})
	values := make([]byte, size*1000)
	_, _ = random.Read(values) // never fails
	for range groups {
		var records []core.Record
		for value := range slices.Chunk(values, 1000) {
			records = append(records, core.Record{Key: fmt.Appendf(nil, "v%d", random.Uint64()%(1<<14)), Value: value})
		}
		position := a.reached() + 1
		a.Append(false, records, position)
		if err := a.wait(position); err != nil {
			t.Fatal(err)
		}
	}
}

// BenchmarkScrub times pairs of equal runs of commits, one of them while a background check is reading. It reports the
// median loss of throughput. A node reads for at most a tenth of the time. Run it with -benchtime 40x.
func BenchmarkScrub(b *testing.B) {
	log, err := Open(b.TempDir(), Options{})
	if err != nil {
		b.Fatal(err)
	}
	a, _, _ := begin(b, log)
	defer mustClose(b, log)
	appendRandom(b, a, 30, 1000)
	var losses []float64
	for b.Loop() {
		took := make(map[bool]float64)
		checksFirst := len(losses)%2 == 0
		for _, checks := range []bool{checksFirst, !checksFirst} {
			stop := func() {}
			if checks {
				stop = checkContinuously(log)
			}
			start := time.Now()
			appendRandom(b, a, 1000, 2)
			took[checks] = time.Since(start).Seconds()
			stop()
		}
		losses = append(losses, 100*(1-took[false]/took[true]))
	}
	slices.Sort(losses)
	b.ReportMetric(losses[len(losses)/2], "%-lost-while-reading")
}
