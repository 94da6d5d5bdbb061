// Package late has tests that fail when a goroutine is late, and some that never do.
package late

import "sync"

// Counter counts in the background.
type Counter struct {
	mutex sync.Mutex
	n     int
}

// Add increments the counter asynchronously.
func (c *Counter) Add() {
	go func() {
		c.mutex.Lock()
		defer c.mutex.Unlock()
		c.n++
	}()
}

// Sum returns the current count.
func (c *Counter) Sum() int {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.n
}
