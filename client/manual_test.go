package client_test

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

var errNotMine = errors.New("somebody else has it")

// coordinate is what docs/applications.md shows of locks, counters and queues, line by line.
func coordinate(ctx context.Context, store *client.Store, me string) (has bool, err error) {
	// A counter.
	_, err = client.Update(ctx, store, "visits", func(n int, _ bool) (int, error) { return n + 1, nil })
	if err != nil {
		return false, err
	}
	// A job of a queue, which lists "job/": one client gets it, for a minute.
	err = store.Put(ctx, "taken/7", me, client.IfAbsent(), client.TTL(time.Minute))
	if errors.Is(err, client.NotMet) { // somebody else has it
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if err := store.Put(ctx, "lock", me, client.IfAbsent(), client.TTL(time.Minute)); err != nil {
		return false, err
	}
	// A lock is taken like a job. Who has it lets it go, unless it has expired, and another one has it now.
	_, err = client.Update(ctx, store, "lock", func(holder string, _ bool) (string, error) {
		if holder != me {
			return "", errNotMine
		}
		return "", client.ErrDelete
	})
	return true, err
}

func TestManual(t *testing.T) {
	nodes := storetest.Start(t, 3, 1).Nodes
	store := open(t, client.Config{Nodes: []string{nodes[0].Address}})
	ctx := client.WithSession(t.Context())
	for i, want := range []bool{true, false, false} {
		if has, err := coordinate(ctx, store, "client "+strconv.Itoa(i)); has != want || err != nil {
			t.Errorf("client %d has the job: %t %v", i, has, err)
		}
	}
	var visits int
	if _, err := store.Get(ctx, "visits", &visits); visits != 3 || err != nil {
		t.Errorf("%d visits: %v", visits, err)
	}
	if exists, err := store.Get(ctx, "lock", nil); exists || err != nil {
		t.Errorf("the lock is held still: %v", err)
	}
}

// TestManualIsRun wants every line of that code to be in this file.
func TestManualIsRun(t *testing.T) {
	manual, err := os.ReadFile("../docs/applications.md")
	if err != nil {
		t.Fatal(err)
	}
	own, err := os.ReadFile("manual_test.go")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(manual), "### Locks, counters, queues")
	_, code, _ := strings.Cut(section, "```go\n")
	code, _, found := strings.Cut(code, "```")
	if !found || len(code) < 500 {
		t.Fatalf("the manual has no code: %q", code)
	}
	for line := range strings.Lines(code) {
		if line = strings.Replace(strings.TrimSpace(line), "err := ", "err = ", 1); !strings.Contains(strings.ReplaceAll(string(own), "err := ", "err = "), line) {
			t.Errorf("the manual has a line that is not run: %s", line)
		}
	}
}
