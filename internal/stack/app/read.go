package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
)

func (s *store) read(ctx context.Context, call *remote.Call, reply *remote.Reply) error {
	keys := call.Keys
	if call.Revisions {
		return s.readItems(ctx, keys, reply)
	}
	if len(keys) == 1 {
		var value json.RawMessage
		exists, err := s.Get(ctx, keys[0], &value)
		if exists {
			reply.Entries = []remote.Entry{{Key: keys[0], Value: string(value)}}
		}
		return err
	}
	entries, err := s.Read(ctx, keys...)
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		reply.Entries = append(reply.Entries, remote.Entry{Key: key, Value: string(entries[key].Value)})
	}
	return err
}

func (s *store) list(ctx context.Context, call *remote.Call, reply *remote.Reply) error {
	if call.Revisions {
		return s.listItems(ctx, call, reply)
	}
	for entry, err := range s.RangeEntries(ctx, call.Range) {
		if err != nil {
			return err
		}
		reply.Entries = append(reply.Entries, remote.Entry{Key: entry.Key, Value: string(entry.Value)})
	}
	return nil
}

// values is a copy of the store, by key.
type values map[string]remote.Entry

func (v values) set(key string, value []byte, revision client.Revision, deleted bool) {
	v[key] = remote.Entry{Key: key, Value: string(value), Revision: revision}
	if deleted {
		delete(v, key)
	}
}

func (v values) entries() (sorted []remote.Entry) {
	for _, key := range slices.Sorted(maps.Keys(v)) {
		sorted = append(sorted, v[key])
	}
	return sorted
}

// backup reads a backup of the cluster from the route that kvnode backup uses.
func (s *store) backup(ctx context.Context, reply *remote.Reply) error {
	scheme := "http://"
	if s.config.TLS {
		scheme = "https://"
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+s.config.Nodes+"/sequitur/snapshot", nil)
	must(err)
	if s.config.Secret != "" {
		request.Header.Set("Authorization", "Bearer "+s.config.Secret)
	}
	request.Close = true
	received, err := s.transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer received.Body.Close()
	if received.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(received.Body) // the status suffices
		return fmt.Errorf("status %d: %s", received.StatusCode, text)
	}
	reader, err := backup.NewReader(received.Body)
	for all := (values{}); err == nil; {
		switch entry, failure := reader.Next(); {
		case errors.Is(failure, io.EOF):
			reply.Entries, reply.Stale = all.entries(), reader.Header.Stale != ""
			return nil
		case errors.Is(failure, backup.ErrRestarted):
			clear(all)
		default:
			err = failure
			all.set(entry.Key, entry.Value, "", entry.Deleted)
		}
	}
	return fmt.Errorf("%w %s", err, received.Trailer.Get(backup.ErrorTrailer))
}

// follower keeps a copy of all keys with a watch.
type follower struct {
	store *store
	stop  context.CancelFunc
	steps chan watchStep // closed when the watch has failed with err
	err   error
	copy  values // nil before the first step
}

type watchStep struct {
	client.Step
	revisions []client.Revision // one for each change
}

// newFollower starts a watch that lasts as long as ctx.
func newFollower(ctx context.Context, s *store, withRevisions bool) *follower {
	f := &follower{store: s, steps: make(chan watchStep)}
	ctx, f.stop = context.WithCancel(ctx)
	go func() {
		watcher := s.NewWatcher(client.WatchConfig{Revisions: withRevisions})
		for step, err := range watcher.Steps(ctx) {
			if f.err = err; err != nil {
				close(f.steps)
				return
			}
			revisions := make([]client.Revision, len(step.Changes))
			copy(revisions, watcher.StepRevisions())
			select {
			case f.steps <- watchStep{step, revisions}:
			case <-ctx.Done():
			}
		}
	}()
	return f
}

// followerOf returns the lasting watch of a session. It starts a new one if the session has moved to another store.
func (a *app) followerOf(session context.Context, call *remote.Call, s *store) *follower {
	id := call.Session
	a.mu.Lock()
	defer a.mu.Unlock()
	if f := a.followers[id]; f == nil || f.store != s {
		if f != nil {
			f.stop()
		}
		a.followers[id] = newFollower(session, s, call.Revisions)
	}
	return a.followers[id]
}

// next waits for a step until ctx ends, and returns the keys.
func (f *follower) next(ctx context.Context, reply *remote.Reply) error {
	select {
	case step, open := <-f.steps:
		if !open {
			return f.err
		}
		if step.All {
			f.copy = values{}
		}
		for i, c := range step.Changes {
			f.copy.set(c.Key, c.Value, step.revisions[i], c.Deleted)
		}
	case <-ctx.Done():
		if reply.Unchanged = true; f.copy == nil {
			return errors.New("the watch has had no first step")
		}
	}
	reply.Entries = f.copy.entries()
	return nil
}
