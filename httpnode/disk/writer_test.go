package disk

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
)

func someRecords(n int) (records []core.Record) {
	for i := range n {
		records = append(records, core.Record{Key: fmt.Append(nil, "key", i), Value: []byte("v")})
	}
	return records
}

// TestLazily tells how long records wait after a group of some size, and what ends that.
func TestLazily(t *testing.T) {
	const early = lullTime / 4
	for _, test := range []struct {
		name   string
		before int
		then   func(*appender)
		want   time.Duration
	}{
		{"after a small group", busyGroup - 1, func(*appender) {}, 0},
		{"after a large group", busyGroup, func(*appender) {}, lullTime},
		{"more come", busyGroup, func(a *appender) { a.AppendLazily(someRecords(1), 3) }, lullTime},
		{"somebody waits", busyGroup, func(a *appender) { a.Hurry() }, early},
		{"others cannot wait", busyGroup, func(a *appender) { a.Append(false, someRecords(1), 3) }, early},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log, _, _ := open(t, vfs.NewMem())
				defer shut(t, log)
				log.Append(false, someRecords(test.before), 1)
				must(t, log.wait(1))
				log.Hurry() // it is about what is durable already
				synctest.Wait()
				begin := time.Now()
				log.AppendLazily(someRecords(1), 2)
				defer time.AfterFunc(early, func() { test.then(log) }).Stop()
				if must(t, log.wait(2)); time.Since(begin) != test.want {
					t.Errorf("durable after %v, want %v", time.Since(begin), test.want)
				}
			})
		})
	}
}
