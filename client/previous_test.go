package client_test

import (
	"errors"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

func TestResultsOfEachPart(t *testing.T) {
	t.Parallel()
	store := storetest.Start(t, 1, 1).Client()
	ctx := t.Context()
	wantErr(t, store.PutAll(ctx, map[string]any{"a": 1, "b": 2}), nil)
	var a, b int
	var revision client.Revision
	_, err := store.Write(ctx,
		client.Check("b", client.IfExists()),
		client.Put("b", 3, client.Previous(&b), client.ReturnRevision(&revision)),
		client.Delete("a", client.Previous(&a)),
		client.Check("a", client.IfExists()))
	if err != nil || a != 1 || b != 2 {
		t.Fatalf("the previous values are %d and %d, want 1 and 2: %v", a, b, err)
	}
	wantErr(t, store.Put(ctx, "b", 4, client.IfRevision(revision)), nil)
	// The conditions of two parts for one key both apply.
	_, outdated := store.Write(ctx, client.Check("b", client.IfRevision(revision)), client.Put("b", 5, client.IfValue(4)))
	wantErr(t, outdated, client.NotMet)
}

func TestPreviousValueIsNotLost(t *testing.T) {
	t.Parallel()
	store := storetest.Start(t, 1, 1).Client()
	ctx := t.Context()
	wantErr(t, store.Put(ctx, "k", "code"), nil)
	var n int
	for _, into := range []any{nil, n, (*int)(nil)} {
		wantErr(t, errOf(store.Take(ctx, "k", into)), client.Invalid)
	}
	wantErr(t, store.PutAll(ctx, map[string]any{"k": 1}, client.Previous(&n)), client.Invalid)
	wantErr(t, errOf(store.PutEntry(ctx, client.Entry{Key: "k", Value: []byte("1")}, client.Previous(&n))), client.Invalid)
	_, err := store.Take(ctx, "k", &n)
	if failure, ok := errors.AsType[*client.Error](err); !ok || failure.Code != client.TookEffect || failure.Value != `"code"` {
		t.Errorf("got %#v, want TookEffect with the value", err)
	}
}
