// Command session uses a store by package client, and says when a session goes back in time.
//
//	session counter       counts in a key of its own, and watches those of others
//	session watcher       follows a key that it writes
//	session writer        writes, and counts its delays
//	session back          writes what it is asked to
//	session front [plain] has back write, and reads itself; plain: without passing its session on
package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/netsim/program/sim"
)

const pause = 100 * time.Millisecond // between two rounds

var counters = []string{"c1", "c2"}

func main() {
	name, err := os.Hostname()
	if err != nil {
		panic(err)
	}
	store, err := client.New(client.Config{Nodes: []string{"n1:8085", "n2:8085"}})
	if err != nil {
		panic(err)
	}
	switch os.Args[1] {
	case "counter":
		count(store, name)
	case "watcher":
		watch(store, name)
	case "writer":
		write(store, name)
	case "back":
		panic(http.ListenAndServe(":8080", client.Handler(back(store))))
	case "front":
		front(store, len(os.Args) == 2)
	}
}

// count writes 1, 2, 3 and so on. Nobody else writes the key, so it must be there after each of them, and never go back.
func count(store *client.Store, name string) {
	ctx := client.WithSession(context.Background())
	time.Sleep(4 * time.Second) // what an earlier life of this process has sent has been made by now, or never will be
	seen := map[string]int{}
	for {
		var last int
		if _, err := store.Get(ctx, name, &last); err == nil {
			seen[name] = last
			break
		}
	}
	if name == counters[0] { // the other counter repeats its writes, and hardly meets Unknown
		// Only a causal write is settled once it has returned Unknown. A command may be committed later.
		ctx = client.WithConsistency(ctx, client.Available)
	}
	for next := seen[name] + 1; ; next++ {
		switch err := store.Put(ctx, name, next); {
		case errors.Is(err, client.Unknown):
			sim.Reached("client.unknown")
			var now int
			if _, err := store.Get(ctx, name, &now); err != nil {
				continue // the next write says it
			}
			sim.Always(now == next || now == seen[name], "undone", "%s is %d after %d and perhaps %d", name, now, seen[name], next)
			seen[name] = now
		case err == nil:
			sim.Reached("client.written")
			seen[name] = next
		}
		for _, other := range counters {
			var now int
			if _, err := store.Get(ctx, other, &now); err != nil {
				continue
			}
			sim.Always(now >= seen[other], "back in time", "%s sees %s at %d after %d", name, other, now, seen[other])
			sim.Always(other != name || now <= next, "from nowhere", "%s is %d, and %d was written last", name, now, next)
			seen[other] = now
		}
		time.Sleep(pause)
	}
}

func back(store *client.Store) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n, err := strconv.Atoi(r.URL.Query().Get("n"))
		if err == nil {
			// Replicas get a command so early that a read without the session would hardly ever be stale.
			err = store.Put(client.WithConsistency(r.Context(), client.Available), "shared", n)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
}

func front(store *client.Store, passes bool) {
	asking := http.Client{Timeout: 10 * time.Second}
	if passes {
		asking.Transport = client.Transport{}
	}
	ctx := client.WithSession(client.WithConsistency(context.Background(), client.Available))
	written := 0
	for next := 1; ; next++ {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprint("http://b1:8080/?n=", next), nil)
		if err != nil {
			panic(err)
		}
		response, err := asking.Do(r)
		if err != nil {
			continue
		}
		response.Body.Close()
		if response.StatusCode == http.StatusOK {
			written = next
		}
		var now int
		if _, err := store.Get(ctx, "shared", &now); err == nil {
			sim.Reached("client.shared")
			sim.Always(now >= written, "stale", "front sees %d after back has written %d", now, written)
		}
		time.Sleep(pause)
	}
}
