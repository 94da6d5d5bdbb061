package main

import (
	"net/http"
	"strconv"
	"time"
)

// clusterClock tracks the time of a cluster, which may differ from that of this machine.
type clusterClock struct {
	reading time.Time // the cluster's time
	readAt  time.Time // with a monotonic reading
}

// newClusterClock reads the time from the header of a list of nodes that has just arrived. A node that does not know
// the time of the majority gives only its own. ok is false if the header has neither.
func newClusterClock(header http.Header) (c clusterClock, ok bool) {
	c.readAt = time.Now()
	if millis, err := strconv.ParseInt(header.Get("Sequitur-Time"), 10, 64); err == nil && millis > 0 {
		c.reading = time.UnixMilli(millis)
		return c, true
	}
	date, err := http.ParseTime(header.Get("Date"))
	c.reading = date
	return c, err == nil
}

func (c clusterClock) now() time.Time { return c.reading.Add(time.Since(c.readAt)) }
