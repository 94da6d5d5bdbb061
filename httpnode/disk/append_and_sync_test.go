package disk

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
)

// TestLazily checks how long postponed records wait, and which calls end the wait.
func TestLazily(t *testing.T) {
	records := []core.Record{{Key: []byte("key"), Value: []byte("v")}}
	const early = maxPostpone / 4
	for _, test := range []struct {
		name string
		then func(*appender)
		want time.Duration
	}{
		{"nobody waits", func(*appender) {}, maxPostpone},
		{"more come", func(a *appender) { a.Postpone(); a.Append(false, records, 3) }, maxPostpone},
		{"somebody waits", func(a *appender) { a.Hurry() }, early},
		{"others cannot wait", func(a *appender) { a.Append(false, records, 3) }, early},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log, _, _ := open(t, vfs.NewMem())
				defer mustClose(t, log)
				log.Append(false, records, 1)
				must(t, log.wait(1))
				log.Hurry() // no effect, since everything is durable
				synctest.Wait()
				begin := time.Now()
				log.Postpone()
				log.Append(false, records, 2)
				defer time.AfterFunc(early, func() { test.then(log) }).Stop()
				if must(t, log.wait(2)); time.Since(begin) != test.want {
					t.Errorf("durable after %v, want %v", time.Since(begin), test.want)
				}
			})
		})
	}
}
