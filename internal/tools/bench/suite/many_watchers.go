package suite

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"
)

// minWatchedThroughput is the target throughput of a node with many watchers, relative to one without.
const minWatchedThroughput = 0.95

// watchedWriteInterval is the time between two writes to watched keys.
const watchedWriteInterval = 10 * time.Millisecond

// benchWatchers compares a cluster with many watchers with one that has none.
func benchWatchers(o options, w io.Writer) error {
	p := clusterComparison{
		description: fmt.Sprintf("has %d watchers of separate prefixes, with a write to one of them every %v", o.keys, watchedWriteInterval), names: [2]string{"unwatched", "watched"},
		targets: [2]float64{minWatchedThroughput, minWatchedThroughput},
	}
	return p.withClusters(o, o, func() error { return p.compareWithWatchers(o, w) })
}

func (p *clusterComparison) compareWithWatchers(o options, w io.Writer) error {
	s := p.clusters[1]
	watchers, err := dialLoadGenerator(s.Addresses[0], o.keys, nil)
	if err != nil {
		return err
	}
	defer watchers.close()
	for i, c := range watchers.clients {
		watch := rawRequest("GET", fmt.Sprintf("%s?prefix=%s", listingPath, watchedKey(i)), acceptEvents, "")
		if _, err := c.conn.Write(watch); err != nil {
			return err
		}
	}
	for _, c := range watchers.clients {
		for line := []byte(nil); !bytes.HasPrefix(line, []byte("data: ")); {
			line, err = c.reader.ReadSlice('\n')
			isRefusal := bytes.HasPrefix(line, []byte("HTTP/")) && !bytes.Contains(line, []byte(" 200 "))
			if err != nil || isRefusal {
				return fmt.Errorf("cannot start a watch: the last line read is %q: %w", line, err)
			}
		}
	}
	changes := time.NewTicker(watchedWriteInterval)
	over := make(chan struct{})
	told := make(chan error, 1)
	go func() { told <- writeWatchedKeys(p.clusters, watchers.clients, changes.C, over) }()
	missed, err := p.compareWorkloads(o, w)
	changes.Stop()
	close(over)
	return cmp.Or(errors.Join(err, <-told), errIfTargetMissed(missed))
}

func watchedKey(i int) string { return fmt.Sprintf("%s%d/", watchedPrefix, i) }

// writeWatchedKeys writes a watched key in both clusters at each tick, and reads the event from the key's watcher.
func writeWatchedKeys(stores [2]*cluster, watchers []*rawClient, ticks <-chan time.Time, stop <-chan struct{}) error {
	for i := 0; ; i++ {
		select {
		case <-stop:
			return nil
		case <-ticks:
		}
		k := i % len(watchers)
		for _, s := range stores {
			if err := s.requestJSON(nil, "PUT", s.Addresses[0], keysPath+watchedKey(k)+"x", fmt.Sprintf(`{"value":%d}`, i)); err != nil {
				return err
			}
		}
		want := fmt.Appendf(nil, `"value":%d`, i)
		for line := []byte(nil); !bytes.Contains(line, want); {
			var err error
			if line, err = watchers[k].reader.ReadSlice('\n'); err != nil {
				return fmt.Errorf("cannot read a watch event: %w", err)
			}
		}
	}
}
