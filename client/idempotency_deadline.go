package client

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// The record of a stream lasts until the stream's end, which is after the last retry of its calls. Each attempt has a
// much earlier deadline, after which the cluster does not apply it. Close lets the records expire at the last deadline.

const (
	timeHeader     = "Sequitur-Time"
	deadlineHeader = "Sequitur-Deadline"
	releasePath    = "/sequitur/release"

	attemptLifetime = 5 * time.Second // from an attempt to its deadline; it grows by this much with each late attempt
	maxRetryTime    = 24 * time.Hour  // keeps the end of a stream in range, whatever Config.Patience is
	releaseTimeout  = time.Second
	maxReleases     = 1024 // in one request
)

// clusterClock advances the last time that a node has reported by the time that has elapsed since. An error in it
// can make an attempt late, but cannot make the cluster apply a write twice.
type clusterClock struct {
	mu       sync.Mutex
	reported int64
	at       time.Time
}

// update takes the time from a value of timeHeader, and reports whether that has one.
func (c *clusterClock) update(text string) bool {
	millis, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reported = millis
	c.at = time.Now()
	return true
}

// now returns the cluster's time in Unix milliseconds, or zero if the cluster accepts no deadlines.
func (c *clusterClock) now() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reported <= 0 {
		return 0
	}
	now := time.Now()
	elapsed := max(now.Sub(c.at), now.Round(0).Sub(c.at)) // only the wall clock counts a suspension
	return c.reported + elapsed.Milliseconds()
}

// takeStream gives the write a generated idempotency key, if it still needs one.
func (c *writeCall) takeStream() {
	if !c.needsStream {
		return
	}
	keep := min(c.store.timeout, maxRetryTime) + attemptLifetime
	if c.request.acquires {
		keep += abandonedLeaseTimeout
	}
	now := c.store.clock.now()
	slot := c.request.recordSlot
	if now != 0 { // the stream has an end
		slot = c.request.homeSlot
	}
	c.stream = c.store.streams.take(slot, now, keep)
	c.id = c.stream.nextKey()
	c.needsStream = false
}

// leaveStream makes the next attempt use another stream. No earlier attempt may have been applied.
func (c *writeCall) leaveStream() {
	c.stream = nil
	c.needsStream = true
}

// appendDeadline appends the deadline for an attempt whose body needs the time upload, if its stream has an end.
func (c *writeCall) appendDeadline(headers [][2]string, upload time.Duration) [][2]string {
	k := c.stream
	if k == nil || k.end == 0 {
		return headers
	}
	deadline := k.end
	if now := c.store.clock.now(); now != 0 {
		deadline = min(deadline, now+(attemptLifetime+c.extraLifetime+upload).Milliseconds())
	}
	k.deadline = max(k.deadline, deadline)
	return append(headers, [2]string{deadlineHeader, strconv.FormatInt(deadline, 10)})
}

// handleLateAttempt turns the outcome of a late attempt into a rejection. Unlike the node, the call knows whether an
// earlier attempt may have been applied.
func (c *writeCall) handleLateAttempt(o *attemptOutcome) {
	if c.stream == nil || o.response == nil || !o.response.late {
		return
	}
	o.err.Code = Unavailable
	o.err.Reason = "the write reached its shard after its deadline"
	c.extraLifetime += attemptLifetime
	if !c.maybeApplied {
		c.leaveStream() // it may have ended
	} else if c.store.clock.now() >= c.stream.end {
		c.retryDeadline = time.Now()
	}
}

// releaseRequest is the body of a POST to releasePath.
type releaseRequest struct {
	Streams []releasedStream `json:"streams"`
}

type releasedStream struct {
	Key      string     `json:"key"`
	Slot     shard.Slot `json:"slot"`
	Checksum uint64     `json:"checksum,string"`
}

// releaseStreams releases the records of the idle streams. If that fails, they expire at the ends of their streams.
func (s *Store) releaseStreams() {
	now := s.clock.now()
	needsNoRelease := func(k *keyStream) bool { return k.deadline == 0 || k.end <= max(now, k.deadline) }
	streams := slices.DeleteFunc(s.streams.removeAll(), needsNoRelease)
	ctx, cancel := context.WithTimeout(context.Background(), releaseTimeout)
	defer cancel()
	for batch := range slices.Chunk(streams, maxReleases) {
		var release releaseRequest
		var deadline int64
		for _, k := range batch {
			deadline = max(deadline, k.deadline)
			release.Streams = append(release.Streams, releasedStream{Key: k.lastKey(), Slot: k.slot, Checksum: k.checksum})
		}
		body, _ := json.Marshal(release) // numbers and strings always encode
		s.sendRelease(ctx, body, deadline)
	}
}

// sendRelease tries each node once, until one has accepted the release.
func (s *Store) sendRelease(ctx context.Context, body []byte, deadline int64) {
	nodes := route{store: s, slot: -1}
	for n := nodes.next(); n != nil && ctx.Err() == nil; n = nodes.next() {
		header := [2]string{deadlineHeader, strconv.FormatInt(deadline, 10)}
		response, err := s.sendHTTP(ctx, n, http.MethodPost, releasePath, body, nil, header)
		if err != nil {
			continue
		}
		response.Body.Close()
		if response.StatusCode < http.StatusInternalServerError {
			return
		}
	}
}
