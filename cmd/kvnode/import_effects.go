package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// importMode holds the flags that determine the effect of each line.
type importMode struct {
	dryRun       bool
	skipExisting bool
}

// importEffect is the effect of one line. A preview prints it.
type importEffect string

const (
	effectCreate    importEffect = "create"
	effectOverwrite importEffect = "overwrite" // outside a preview, the key need not have existed
	effectDelete    importEffect = "delete"    // the line has expired
	effectNone      importEffect = "none"
)

func hasExpired(e *httpnode.Entry) bool { return !e.Expires.IsZero() && time.Until(e.Expires) <= 0 }

// apply imports or previews an entry.
func (m importMode) apply(ctx context.Context, store *client.Store, e *httpnode.Entry) (importEffect, error) {
	switch {
	case m.skipExisting && hasExpired(e):
		return effectNone, nil
	case m.dryRun:
		return m.preview(ctx, store, e)
	}
	entry := client.Entry{Key: e.Key, Value: e.Value, Expires: e.Expires}
	if m.skipExisting {
		return createEntry(ctx, store, entry, e.TTL)
	}
	// An expired entry deletes its key, because an earlier line or the cluster may hold a value that it has replaced.
	stored, err := store.PutEntry(ctx, entry, optionIf(e.TTL > 0, client.TTL(e.TTL)))
	if !stored {
		return effectDelete, err
	}
	return effectOverwrite, err
}

// createEntry writes an entry unless its key exists.
func createEntry(ctx context.Context, store *client.Store, entry client.Entry, ttl time.Duration) (importEffect, error) {
	if !entry.Expires.IsZero() {
		ttl = max(time.Until(entry.Expires.Truncate(time.Second)), time.Second)
	}
	err := store.Put(ctx, entry.Key, entry.Value, client.IfAbsent(), optionIf(ttl > 0, client.TTL(ttl)))
	if errors.Is(err, client.NotMet) {
		return effectNone, nil
	}
	return effectCreate, err
}

func (m importMode) preview(ctx context.Context, store *client.Store, e *httpnode.Entry) (importEffect, error) {
	current, exists, err := store.GetEntry(ctx, e.Key)
	isEqual := bytes.Equal(current.Value, e.Value) && e.TTL == 0 && current.Expires.Unix() == e.Expires.Unix()
	switch {
	case err != nil:
		return effectNone, err
	case !exists && !hasExpired(e):
		return effectCreate, nil
	case !exists, m.skipExisting, isEqual:
		return effectNone, nil
	case hasExpired(e):
		return effectDelete, nil
	}
	return effectOverwrite, nil
}

// printSummary prints the number of lines with each effect, for the named input.
func (m importMode) printSummary(w io.Writer, name string, lines map[importEffect]uint64) {
	if m.dryRun {
		fmt.Fprintf(w, "%s: %d to create, %d to overwrite, %d to delete, %d to leave alone; nothing was written\n",
			name, lines[effectCreate], lines[effectOverwrite], lines[effectDelete], lines[effectNone])
		return
	}
	fmt.Fprintf(w, "%s: %s imported\n", name, words.Counted(lines[effectCreate]+lines[effectOverwrite], "line"))
	if n := lines[effectDelete]; n > 0 {
		fmt.Fprintf(w, "%s: %s deleted\n",
			name, formatLineCountWithVerb(n, "had expired, so its key was", "had expired, so their keys were"))
	}
	if n := lines[effectNone]; n > 0 {
		fmt.Fprintf(w, "%s: %s left out, because the key exists or the line has expired\n", name, words.Counted(n, "line"))
	}
}
