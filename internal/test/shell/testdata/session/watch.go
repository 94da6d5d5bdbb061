package main

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/netsim/program/sim"
)

// watch writes the time again and again, and follows its key. It is for runs in which one node at a time
// hangs or is cut off: the watch has to leave that node, and to tell its age truly.
func watch(store *client.Store, name string) {
	// A watch cannot leave a node for another one that lacks its writes. So they are made where no fault is.
	// As commands they would be made by the leader of the shard, which may be any node.
	writer, err := client.New(client.Config{Nodes: []string{"n3:8085"}, Consistency: client.Available, Transport: &http.Transport{Proxy: http.ProxyURL(&url.URL{Scheme: "http", Host: "n3:8085"})}})
	if err != nil {
		panic(err)
	}
	var told atomic.Int64
	w := store.Watcher(name)
	go func() {
		for step, err := range w.Steps(client.WithSession(context.Background())) {
			sim.Always(err == nil, "ended", "the watch ends: %v", err)
			for _, change := range step.Changes {
				var at int64
				sim.Always(change.Decode(&at) == nil && at >= told.Load(), "back in time", "told of %d after %d", at, told.Load())
				told.Store(at)
			}
		}
	}()
	var mu sync.Mutex
	var answered [][2]time.Time // values that most nodes have, and since when
	go func() {
		for ; ; time.Sleep(3 * pause) {
			at := time.Now()
			if writer.Put(context.Background(), name, at.UnixMilli(), client.WaitForMajority()) == nil {
				mu.Lock()
				answered = append(answered, [2]time.Time{at, time.Now()})
				mu.Unlock()
			}
		}
	}()
	for told.Load() == 0 {
		time.Sleep(pause)
	}
	for time.Sleep(pause); ; time.Sleep(pause) {
		age := w.Age()
		sim.Always(age < 6*time.Second, "silent", "the watch is %v old", age)
		if age > 2500*time.Millisecond {
			sim.Reached("watch.old")
		}
		mu.Lock()
		for len(answered) > 0 && time.Since(answered[0][1]) > age+time.Second {
			sim.Always(told.Load() >= answered[0][0].UnixMilli(), "too young", "the watch is %v old, and lacks a write of %v ago", age, time.Since(answered[0][1]))
			answered = answered[1:]
		}
		mu.Unlock()
	}
}

// write is for the same runs: a node that hangs may delay one write, whose outcome is then unknown. It fails no other.
func write(store *client.Store, name string) {
	causal := client.WithConsistency(context.Background(), client.Available) // a command fails over without that delay
	for late := 0; ; time.Sleep(3 * pause) {
		begin := time.Now()
		err := store.Put(client.WithSession(causal), name, 1)
		took := time.Since(begin)
		sim.Always(err == nil || errors.Is(err, client.Unknown) && took >= 3*time.Second, "fails", "a write fails: %v", err)
		if took >= 3*time.Second {
			sim.Reached("write.late")
			late++
			sim.Always(late == 1, "sticks", "a second write takes %v", took)
		}
	}
}
