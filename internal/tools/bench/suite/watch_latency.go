package suite

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httputil"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

const (
	watchedPrefix = "watched/"
	acceptEvents  = "Accept: text/event-stream\r\n"

	// meanPause is the mean time between receiving a watch event and sending the next write. Pauses are random, so that
	// writes do not synchronize with a timer in the server.
	meanPause = 4 * time.Millisecond
)

// writerAndWatcher is a pair of clients of a durable cluster. One writes keys at one node, and the other watches the
// keys under watchedPrefix at another node.
type writerAndWatcher struct {
	write func(key string) error
	event func() ([]byte, error) // blocks for the next event, which contains the changed keys
}

// setupWatchLatency sets up the benchmark that measures the latency from a write to its watch event.
func setupWatchLatency(sys *systemUnderTest) (roundFunc, error) {
	start := startSequiturWatch
	switch sys.column {
	case colEtcd:
		start = startEtcdWatch
	case colRedis:
		start = startRedisWatch
	default:
	}
	w, err := start(sys)
	if err != nil {
		return nil, err
	}
	return w.newRoundFunc(sys, requestTimeout), nil
}

// receivedEvent is a watch event with the time of its arrival, or the error that ended the stream of events.
type receivedEvent struct {
	text []byte
	at   time.Time
	err  error
}

// newRoundFunc returns a function that runs one benchmark round, sending one write at a time. The round's results are
// the median and the 99th percentile, in ms, of the time from a write to its watch event.
func (w writerAndWatcher) newRoundFunc(sys *systemUnderTest, timeout time.Duration) roundFunc {
	arrivals := make(chan receivedEvent, 64)
	over := make(chan struct{})
	sys.onCleanup(func() { close(over) })
	go func() {
		for a := (receivedEvent{}); a.err == nil; {
			text, err := w.event()
			a = receivedEvent{at: time.Now(), text: slices.Clone(text), err: err}
			if err == nil && !bytes.Contains(text, []byte(watchedPrefix)) {
				continue
			}
			select {
			case arrivals <- a:
			case <-over:
				return
			}
		}
	}()
	writes := 0
	return func(length time.Duration) (roundResult, error) {
		var took latencies
		if _, err := load.ForDuration(1, length, func(_, _ int) (bool, error) {
			time.Sleep(meanPause/2 + rand.N(meanPause))
			writes++
			delay, err := w.measureOneWrite(watchedKey(writes), arrivals, timeout)
			took = append(took, delay)
			return true, err
		}); err != nil {
			return roundResult{}, err
		}
		slices.Sort(took)
		return roundResult{
			values: []float64{1000 * took.quantile(0.5).Seconds(), 1000 * took.quantile(0.99).Seconds()},
			done:   len(took),
		}, nil
	}
}

// measureOneWrite writes a key, and returns the time from sending the write to the arrival of its event.
func (w writerAndWatcher) measureOneWrite(key string, arrivals <-chan receivedEvent, timeout time.Duration) (time.Duration, error) {
	late := time.After(timeout)
	sent := time.Now()
	if err := w.write(key); err != nil {
		return 0, err
	}
	for {
		select {
		case a := <-arrivals:
			if a.err != nil || bytes.Contains(a.text, []byte(key)) {
				return a.at.Sub(sent), a.err
			}
		case <-late:
			return 0, fmt.Errorf("no watch event for %s after %v", key, timeout)
		}
	}
}

func startSequiturWatch(sys *systemUnderTest) (writerAndWatcher, error) {
	s, err := sys.startCluster(replicas, 1, true)
	if err != nil {
		return writerAndWatcher{}, err
	}
	return connectWriterAndWatcher(sys, s.Addresses[0], s.Addresses[1])
}

func connectWriterAndWatcher(sys *systemUnderTest, writerAddress, watcherAddress string) (writerAndWatcher, error) {
	writer, err := sys.connect(writerAddress)
	if err != nil {
		return writerAndWatcher{}, err
	}
	watcher, err := sys.connect(watcherAddress)
	if err != nil {
		return writerAndWatcher{}, err
	}
	// The response has no Content-Length, so this reads only its header.
	if err := watcher.roundTripWithTimeout(rawRequest(http.MethodGet, listingPath+"?prefix="+watchedPrefix, acceptEvents, "")); err != nil {
		return writerAndWatcher{}, err
	}
	stream := watcher.reader
	if watcher.chunked {
		stream = bufio.NewReader(httputil.NewChunkedReader(stream))
	}
	event := func() (data []byte, err error) { // an empty line ends an event
		for {
			line, err := stream.ReadBytes('\n')
			if err != nil || len(bytes.TrimSpace(line)) == 0 && data != nil {
				return data, err
			}
			if text, ok := bytes.CutPrefix(line, []byte("data:")); ok {
				data = append(data, text...)
			}
		}
	}
	if _, err := event(); err != nil { // the initial event, with the existing keys
		return writerAndWatcher{}, err
	}
	write := func(key string) error {
		return writer.roundTripWithTimeout(rawRequest(http.MethodPut, keysPath+key, "", putBody))
	}
	return writerAndWatcher{write, event}, watcher.conn.SetDeadline(time.Time{})
}
