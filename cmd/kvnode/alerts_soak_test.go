//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

var soakDuration = flag.Duration("soak", 0, "how long TestHealthySoak runs; 0 skips it")

const (
	soakShards   = 2
	soakReplicas = 3
)

// TestHealthySoak runs a cluster with default settings under a light load in real time. No alert may fire, and no
// request or kvnode status may fail. Alerts that were only pending are logged.
func TestHealthySoak(t *testing.T) {
	if *soakDuration == 0 {
		t.Skip("make soak-alerts runs it")
	}
	if *soakDuration < 10*time.Second {
		t.Fatalf("-soak must be at least 10s, got %v", *soakDuration)
	}
	if err := promtool(t, "check", "rules", alertsFile); err != nil {
		t.Fatal(err)
	}
	c := newClusterIn(t, t.TempDir(), soakShards*soakReplicas, fmt.Sprint("SHARD_COUNT=", soakShards))
	wantStatus(t, c.Addresses[0], exitOK)
	before := verificationCounts(t, c)
	stopLoad := startSoakLoad(t, c)
	defer stopLoad()
	interval := min(15*time.Second, *soakDuration/10).Truncate(time.Second)
	scrapes := monitorSoak(t, c, interval)
	stopLoad()

	// A node compares its keys with each other replica every 10 minutes. The last comparison may still be running.
	want := (soakReplicas - 1) * (int(*soakDuration/(10*time.Minute)) - 1)
	for i, count := range verificationCounts(t, c) {
		t.Logf("%s: %d background verifications", c.Addresses[i], count-before[i])
		if count-before[i] < want {
			t.Errorf("%s: want at least %d background verifications", c.Addresses[i], want)
		}
	}
	for state, report := range map[string]func(string, ...any){"firing": t.Errorf, "pending": t.Logf} {
		if err := replayAlerts(t, scrapes, interval, state); err != nil {
			report("alerts were %s; each value is a number of scrapes: %v", state, err)
		} else {
			t.Logf("no alert was %s at any of %d scrapes", state, len(scrapes))
		}
	}
	wantOutageNoticed(t, c, scrapes, interval)
}

// monitorSoak scrapes the nodes and runs kvnode status at each interval, until the soak ends.
func monitorSoak(t *testing.T, c *cluster, interval time.Duration) (scrapes []scrape) {
	begin, pace := time.Now(), time.Tick(interval)
	for i := range int(*soakDuration/interval) + 1 {
		if i > 0 {
			<-pace
		}
		scrapes = append(scrapes, scrapeNodes(t, c.Addresses))
		elapsed := time.Since(begin).Round(time.Second)
		if code, stdout, stderr := execute(t.Context(), nil, "status", c.Addresses[i%len(c.Addresses)]); code != exitOK {
			t.Errorf("%v: kvnode status exits with %d:\n%s%s", elapsed, code, stdout, stderr)
		}
		if i%10 == 0 {
			t.Logf("%v: scrape %d has %d series", elapsed, i+1, len(scrapes[i]))
		}
	}
	return scrapes
}

// wantOutageNoticed shows that the checks of the soak can fail. It kills a node, and puts a scrape of that state before
// the healthy ones: once, and then for longer than SequiturNodeDown waits.
func wantOutageNoticed(t *testing.T, c *cluster, healthy []scrape, interval time.Duration) {
	c.Nodes[1].Kill()
	wantStatus(t, c.Addresses[0], exitFailed)
	down := []scrape{scrapeNodes(t, c.Addresses)}
	for state, count := range map[string]int{"pending": 1, "firing": int(6 * time.Minute / interval)} {
		err := replayAlerts(t, slices.Concat(slices.Repeat(down, count), healthy), interval, state)
		if err == nil || !containsAll(err.Error(), []string{`alertname="SequiturNodeDown"`, c.Addresses[1]}) {
			t.Errorf("SequiturNodeDown is not %s for a dead node: %v", state, err)
		}
	}
}

// verificationCounts returns the number of comparisons with other replicas that each node has completed.
func verificationCounts(t *testing.T, c *cluster) (counts []int) {
	line := regexp.MustCompile(`(?m)^sequitur_verifications_total (\d+)$`)
	for _, address := range c.Addresses {
		_, text, _, err := new(nodeClient).get(t.Context(), address, "/metrics", poll.Timeout)
		found := line.FindSubmatch(text)
		if err != nil || found == nil {
			t.Errorf("%s reports no verifications_total: %v", address, err)
			counts = append(counts, 0)
			continue
		}
		count, _ := strconv.Atoi(string(found[1])) // it consists of digits
		counts = append(counts, count)
	}
	return counts
}

// startSoakLoad starts a client, a watch and periodic backups. The function that it returns stops them.
func startSoakLoad(t *testing.T, c *cluster) (stop func()) {
	store, err := client.New(client.Config{Nodes: c.Addresses})
	if err != nil {
		t.Fatal(err)
	}
	clients := load.For(t)
	rounds := clients.Repeat(time.Second, func(n int) error { return soakRound(t.Context(), store, n) })
	path := filepath.Join(t.TempDir(), "backup")
	backups := clients.Repeat(*soakDuration/8, func(n int) error {
		code, _, stderr := execute(t.Context(), nil, "backup", "--cluster", c.Addresses[n%len(c.Addresses)], path, "--overwrite")
		if code != exitOK {
			return fmt.Errorf("backup %d exits with %d: %s", n+1, code, stderr)
		}
		return nil
	})
	clients.Go(func(running context.Context) { watchSoak(running, t, store) })
	return sync.OnceFunc(func() {
		clients.Stop()
		store.Close()
		t.Logf("%d rounds of requests and %d backups succeeded", rounds.Completed(), backups.Completed())
	})
}

// watchSoak watches all keys until ctx ends.
func watchSoak(ctx context.Context, t *testing.T, store *client.Store) {
	changes := 0
	for step, err := range store.Watch(ctx, "") {
		if err != nil && ctx.Err() == nil {
			t.Errorf("watch: %v", err)
		}
		changes += len(step.Changes)
	}
	if t.Logf("%d changes watched", changes); changes == 0 {
		t.Error("the watch received no change")
	}
}

// soakRound makes one call of each kind. n numbers the rounds from 0.
func soakRound(ctx context.Context, store *client.Store, n int) error {
	errorOf := func(_ any, err error) error { return err }
	plain, once := fmt.Sprint("plain/", n%2000), fmt.Sprint("once/", n)
	available := client.WithConsistency(ctx, client.Available)
	transfer := func(map[string]client.Entry) ([]client.Part, error) {
		return []client.Part{client.Add(fmt.Sprint("account/", n%16), -1), client.Add(fmt.Sprint("account/", (n+1)%16), 1)}, nil
	}
	return errors.Join(
		store.Put(available, plain, fmt.Sprintf("%0200d", n)),
		errorOf(store.Get(ctx, plain, new(string))),
		store.Put(available, fmt.Sprint("expiring/", n), n, client.TTL(time.Duration(1+n%60)*time.Second)),
		store.Put(ctx, once, n, client.IfAbsent()),
		errorOf(store.Delete(ctx, once)),
		errorOf(store.Add(ctx, "counter", 1, client.IdempotencyKey(fmt.Sprint("add-", n/2)))), // every second one is a replay
		errorOf(store.Transact(ctx, []string{"counter"}, transfer)),
		errorOf(store.Snapshot(ctx, "expiring/")),
	)
}
