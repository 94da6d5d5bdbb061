package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

// TestUpdate runs several clients at different nodes that increment a counter, claim jobs and take a lock.
func TestUpdate(t *testing.T) {
	const clients, rounds = 6, 12
	nodes := storetest.Start(t, 4, 2).Nodes
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex
	taken := map[int]string{}
	inside := 0
	for i := range clients {
		store := open(t, client.Config{Nodes: []string{nodes[i%len(nodes)].Address}})
		ctx, name := client.WithSession(ctx), fmt.Sprint("client ", i)
		wg.Go(func() {
			for round := range rounds {
				err := store.Update(ctx, "count", func(old json.RawMessage) (any, error) {
					n := 0
					if old != nil {
						_ = json.Unmarshal(old, &n)
					}
					return n + 1, nil
				})
				if err != nil {
					t.Errorf("%s counts: %v", name, err)
				}
				err = store.Put(ctx, fmt.Sprint("job/", round), name, client.IfAbsent(), client.TTL(time.Minute))
				switch mu.Lock(); {
				case err == nil && taken[round] != "":
					t.Errorf("job %d is taken by %s and by %s", round, taken[round], name)
				case err == nil:
					taken[round] = name
				case !errors.Is(err, client.NotMet):
					t.Errorf("%s takes job %d: %v", name, round, err)
				}
				mu.Unlock()
				if !tryLock(ctx, store, name) {
					continue
				}
				mu.Lock()
				if inside++; inside != 1 {
					t.Errorf("%d clients hold the lock", inside)
				}
				mu.Unlock()
				var holder string
				if _, err := store.Get(ctx, "lock", &holder); holder != name || err != nil {
					t.Errorf("%s has acquired the lock, but its value is %q: %v", name, holder, err)
				}
				mu.Lock()
				inside--
				mu.Unlock()
				err = store.Update(ctx, "lock", func(old json.RawMessage) (any, error) { return nil, nil })
				if err != nil {
					t.Errorf("%s lets the lock go: %v", name, err)
				}
			}
		})
	}
	wg.Wait()
	var count int
	store := open(t, client.Config{Nodes: []string{nodes[0].Address}})
	if err := store.Update(ctx, "count", func(old json.RawMessage) (any, error) { return old, json.Unmarshal(old, &count) }); err != nil {
		t.Fatal(err)
	}
	if count != clients*rounds || len(taken) != rounds {
		t.Errorf("%d clients counted %d times each, to %d; %d of %d jobs are taken", clients, rounds, count, len(taken), rounds)
	}
	wrong := errors.New("no")
	if err := store.Update(ctx, "count", func(json.RawMessage) (any, error) { return nil, wrong }); !errors.Is(err, wrong) {
		t.Errorf("the error of an update that was given up is %v", err)
	}
}

func tryLock(ctx context.Context, store *client.Store, name string) bool {
	return store.Put(ctx, "lock", name, client.IfAbsent()) == nil
}

// TestNoOpUpdate checks that an update that returns its input preserves the key's expiry time, and does not create a
// missing key.
func TestNoOpUpdate(t *testing.T) {
	t.Parallel()
	store, ctx := storetest.New(t).Client(), t.Context()
	look := func(old json.RawMessage) (any, error) { return old, nil }
	_, err := client.Update(ctx, store, "lease", func(u user, _ bool) (user, error) { return u, nil })
	if err := errors.Join(err, store.Update(ctx, "lease", look)); err != nil {
		t.Fatal(err)
	}
	if err := store.Put(ctx, "lease", json.RawMessage(`{"more":1,"Name":"<me>"}`), client.IfAbsent(), client.TTL(time.Hour)); err != nil {
		t.Fatal(err)
	}
	before, _, _ := store.GetEntry(ctx, "lease")
	holder, err := client.Update(ctx, store, "lease", func(u user, _ bool) (user, error) { return u, nil })
	if err := errors.Join(err, store.Update(ctx, "lease", look)); err != nil || holder.Name != "<me>" {
		t.Fatal(holder, err)
	}
	after, _, err := store.GetEntry(ctx, "lease")
	if time.Until(after.Expires) < 50*time.Minute || after.Expires.Sub(before.Expires) > 2*time.Second || after.Tag() != before.Tag() {
		t.Errorf("%s after %s: %v", after, before, err)
	}
	if err := store.Update(ctx, "lease", look, client.TTL(2*time.Hour)); err != nil {
		t.Fatal(err)
	}
	if renewed, _, err := store.GetEntry(ctx, "lease"); time.Until(renewed.Expires) < 110*time.Minute {
		t.Errorf("renewed: %s, %v", renewed, err)
	}
	for _, want := range []error{nil, client.NotMet} {
		if err := store.Put(ctx, "lease", "you", client.IfMatch(before.Tag())); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
	if _, err := client.Update(ctx, store, "lease", func(n int, _ bool) (int, error) { return n + 1, nil }); !errors.Is(err, client.Invalid) {
		t.Errorf("a text is taken for a number: %v", err)
	}
}

func TestConflictsEndWithPatience(t *testing.T) {
	t.Parallel()
	cluster := storetest.Start(t, 1, 1)
	other := cluster.Client()
	store := open(t, client.Config{Nodes: cluster.Addresses(), Patience: 2 * time.Second})
	ctx := t.Context()
	interfere := func(key string) error { return errOf(other.Add(ctx, key, 1)) }
	var errs [2]error
	var wg sync.WaitGroup
	wg.Go(func() {
		errs[0] = store.Update(ctx, "a", func(json.RawMessage) (any, error) { return -1, interfere("a") })
	})
	_, errs[1] = store.Transact(ctx, []string{"b"}, func(map[string]client.Entry) ([]client.Part, error) {
		return []client.Part{client.Put("b", -1)}, interfere("b")
	})
	wg.Wait()
	for _, err := range errs {
		if !errors.Is(err, client.Unavailable) || !strings.Contains(err.Error(), "kept changing") {
			t.Errorf("got %v, want Unavailable because of conflicts", err)
		}
	}
}

func TestTimeToLiveMustBePositive(t *testing.T) {
	t.Parallel()
	store := storetest.Start(t, 1, 1).Client()
	ctx := t.Context()
	wantErr(t, store.Put(ctx, "k", 1), nil)
	for _, ttl := range []time.Duration{0, -time.Millisecond} {
		wantErr(t, store.Put(ctx, "k", 2, client.TTL(ttl)), client.Invalid)
		wantErr(t, errOf(store.Add(ctx, "k", 1, client.SlidingTTL(ttl))), client.Invalid)
		wantErr(t, errOf(store.Touch(ctx, "k", ttl)), client.Invalid)
		wantErr(t, errOf(store.TryAcquire(ctx, "lease", "ada", ttl)), client.Invalid)
	}
	if entry, _, err := store.GetEntry(ctx, "k"); err != nil || string(entry.Value) != "1" || !entry.Expires.IsZero() {
		t.Errorf("got %+v, %v; want 1 without an expiry time", entry, err)
	}
}
