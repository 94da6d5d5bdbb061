package main

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httputil"
	"slices"
	"time"
)

const (
	watchedPrefix = "watched/"

	// meanPause is the mean time between an event and the next write. Pauses are random, so that writes do not
	// synchronize with a timer in the server.
	meanPause = 4 * time.Millisecond
)

// watchPair is a writer on one node of a durable cluster and a watcher of watchedPrefix on another.
type watchPair struct {
	write func(key string) error
	event func() ([]byte, error) // blocks for the next event, which contains the changed keys
}

// setupWatch sets up the row that measures the latency from a write to its watch event.
func setupWatch(e *system) (roundFunc, error) {
	start := watchStore
	switch e.column {
	case colEtcd:
		start = watchEtcd
	case colRedis:
		start = watchRedis
	default:
	}
	w, err := start(e)
	if err != nil {
		return nil, err
	}
	return w.newRound(e, requestTimeout), nil
}

// arrival is an event, or the error that ended the stream.
type arrival struct {
	text []byte
	at   time.Time
	err  error
}

// newRound returns a round that makes one write at a time. The results are the median and 99th percentile latency in
// ms.
func (w watchPair) newRound(e *system, limit time.Duration) roundFunc {
	arrivals, over := make(chan arrival, 64), make(chan struct{})
	e.onCleanup(func() { close(over) })
	go func() {
		for a := (arrival{}); a.err == nil; {
			text, err := w.event()
			a = arrival{at: time.Now(), text: slices.Clone(text), err: err}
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
	return func(length time.Duration) (outcome, error) {
		var took latencies
		if _, err := repeat(1, length, func(_, _ int) (bool, error) {
			time.Sleep(meanPause/2 + rand.N(meanPause))
			writes++
			delay, err := w.once(watchedKey(writes), arrivals, limit)
			took = append(took, delay)
			return true, err
		}); err != nil {
			return outcome{}, err
		}
		slices.Sort(took)
		return outcome{values: []float64{1000 * took.quantile(0.5).Seconds(), 1000 * took.quantile(0.99).Seconds()}, done: len(took)}, nil
	}
}

// once writes a key, and returns the time from sending the write to the arrival of its event.
func (w watchPair) once(key string, arrivals <-chan arrival, limit time.Duration) (time.Duration, error) {
	late := time.After(limit)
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
			return 0, fmt.Errorf("no watch event for %s after %v", key, limit)
		}
	}
}

func watchStore(e *system) (watchPair, error) {
	s, err := e.startCluster(replicas, 1, true)
	if err != nil {
		return watchPair{}, err
	}
	return watchNodes(e, s.addresses[0], s.addresses[1])
}

func watchNodes(e *system, writerAddress, watcherAddress string) (watchPair, error) {
	writer, err := e.connect(writerAddress)
	if err != nil {
		return watchPair{}, err
	}
	watcher, err := e.connect(watcherAddress)
	if err != nil {
		return watchPair{}, err
	}
	// The response has no Content-Length, so do reads only its header.
	if err := watcher.do(rawRequest(http.MethodGet, listingPath+"?prefix="+watchedPrefix, "Accept: text/event-stream\r\n", "")); err != nil {
		return watchPair{}, err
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
		return watchPair{}, err
	}
	write := func(key string) error { return writer.do(rawRequest(http.MethodPut, keysPath+key, "", value)) }
	return watchPair{write, event}, watcher.conn.SetDeadline(time.Time{})
}
