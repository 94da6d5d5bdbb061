package main

import (
	"bytes"
	"context"
	"encoding/json"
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
	effectDelete    importEffect = "delete"    // the line has expired, and replaces an earlier one
	effectLease     importEffect = "lease"     // the line is left out, because it is a lease
	effectNone      importEffect = "none"
)

// clockTolerance is by how much the time that a node reports may be ahead.
const clockTolerance = 250 * time.Millisecond

// apply imports or previews an entry.
func (w *importClient) apply(ctx context.Context, e *importEntry, mode importMode) (importEffect, error) {
	now := w.clock.now()
	hasExpired := !e.Expires.IsZero() && !e.Expires.After(now)
	switch {
	case e.TTL > httpnode.MaxTTL || e.Expires.Sub(now) > httpnode.MaxTTL:
		return effectNone, invalidRequestError{fmt.Errorf("the key expires more than %.0f years from now", httpnode.MaxTTL.Hours()/24/365)}
	case hasExpired && (mode.skipExisting || !e.isRepeated):
		return effectNone, nil
	case hasExpired && mode.dryRun:
		return effectDelete, nil
	case hasExpired:
		_, err := w.store.Delete(ctx, e.Key)
		return effectDelete, err
	case isLease(e.Value, now):
		return effectLease, nil
	case mode.dryRun:
		return w.preview(ctx, &e.Entry, mode)
	case mode.skipExisting:
		return w.create(ctx, &e.Entry)
	}
	stored, err := w.store.PutEntry(ctx, client.Entry{Key: e.Key, Value: e.Value, Expires: e.Expires}, optionIf(e.TTL > 0, client.TTL(e.TTL)))
	if !stored { // it has expired just now
		return effectDelete, err
	}
	return effectOverwrite, err
}

// create writes an entry unless its key exists.
func (w *importClient) create(ctx context.Context, e *httpnode.Entry) (importEffect, error) {
	ttl := e.TTL
	if !e.Expires.IsZero() {
		ttl = max(e.Expires.Truncate(time.Second).Sub(w.clock.now())+clockTolerance, time.Second)
	}
	err := w.store.Put(ctx, e.Key, json.RawMessage(e.Value), client.IfAbsent(), optionIf(ttl > 0, client.TTL(ttl)))
	if errors.Is(err, client.NotMet) {
		return effectNone, nil
	}
	return effectCreate, err
}

func (w *importClient) preview(ctx context.Context, e *httpnode.Entry, mode importMode) (importEffect, error) {
	current, exists, err := w.store.GetEntry(ctx, e.Key)
	isEqual := bytes.Equal(current.Value, e.Value) && e.TTL == 0 && current.Expires.Unix() == e.Expires.Unix()
	switch {
	case err != nil:
		return effectNone, err
	case !exists:
		return effectCreate, nil
	case mode.skipExisting, isEqual:
		return effectNone, nil
	}
	return effectOverwrite, nil
}

// printSummary prints the number of lines with each effect, for the named input.
func (m importMode) printSummary(w io.Writer, name string, lines map[importEffect]uint64) {
	if m.dryRun {
		fmt.Fprintf(w, "%s: %d to create, %d to overwrite, %d to delete, %d to leave alone; nothing was written\n",
			name, lines[effectCreate], lines[effectOverwrite], lines[effectDelete], lines[effectNone]+lines[effectLease])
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
	if n := lines[effectLease]; n > 0 {
		fmt.Fprintf(w, "%s: %s left out, because an old fencing token must not become valid again\n", name, words.Counted(n, "lease"))
	}
}
