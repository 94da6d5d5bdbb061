package main

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
)

func entryOf(item client.Item) remote.Entry {
	return remote.Entry{Key: item.Key, Value: string(item.Value), Revision: item.Revision}
}

func (s *store) readItems(ctx context.Context, keys []string, reply *remote.Reply) error {
	if len(keys) == 1 {
		item, exists, err := s.GetItem(ctx, keys[0])
		if exists {
			reply.Entries = []remote.Entry{entryOf(item)}
		}
		return err
	}
	items, err := s.ReadItems(ctx, keys...)
	for _, key := range slices.Sorted(maps.Keys(items)) {
		reply.Entries = append(reply.Entries, entryOf(items[key]))
	}
	return err
}

func (s *store) listItems(ctx context.Context, call *remote.Call, reply *remote.Reply) error {
	for item, err := range s.List(ctx, client.Listing{Range: call.Range, Delimiter: call.Delimiter}) {
		if err != nil {
			return err
		}
		reply.Entries = append(reply.Entries, entryOf(item))
	}
	return nil
}

// valueOf returns the value of a change as an application would pass it.
func valueOf(c *oracle.Change) any {
	if !strings.HasPrefix(c.Value, `{"$bytes"`) {
		return json.RawMessage(c.Value)
	}
	var value client.Bytes
	must(json.Unmarshal([]byte(c.Value), &value))
	return value
}

// keyOutputs holds the variables that the client sets for each key of a write.
type keyOutputs map[string]*keyOutput

type keyOutput struct {
	revision client.Revision
	previous json.RawMessage
}

// options returns the options that request the outputs of a change.
func (all keyOutputs) options(call *remote.Call, c *oracle.Change) []client.Option {
	if !call.Revisions || c.Action == oracle.Verify {
		return nil
	}
	out := new(keyOutput)
	all[c.Key] = out
	return appendIf([]client.Option{client.ReturnRevision(&out.revision)}, c.Previous, client.Previous(&out.previous))
}

// fill copies the outputs for a key into its result.
func (all keyOutputs) fill(r *remote.Result) {
	if out := all[r.Key]; out != nil {
		r.Revision = out.revision
		r.Previous = string(out.previous)
	}
}
