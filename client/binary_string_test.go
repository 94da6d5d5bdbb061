package client_test

import (
	"encoding/json"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

func TestBinaryStrings(t *testing.T) {
	t.Parallel()
	store := storetest.Start(t, 1, 1).Client()
	ctx := t.Context()
	wantString := func(want string) {
		t.Helper()
		var text string
		var value any
		wantErr(t, errOf(store.Get(ctx, "k", &text)), nil)
		wantErr(t, errOf(store.Get(ctx, "k", &value)), nil)
		if text != want || value != want {
			t.Errorf("read %q and %q, want %q", text, value, want)
		}
	}
	for _, text := range []string{"\x08\x96\x01\xff", `\udc80`, "\\\x80\"<\ufffd💀\xf0\x9f", "\xfe"} {
		wantErr(t, store.Put(ctx, "k", text), nil)
		wantString(text)
	}
	wantErr(t, errOf(client.Update(ctx, store, "k", func(string, bool) (string, error) { return "\xff", nil })), nil)
	wantString("\xff")
	wantErr(t, store.Put(ctx, "k", json.RawMessage(`"\ud83d\udc80\udc80"`)), nil)
	wantString("💀\x80")
}

// redacted is a string type with its own encoding.
type redacted string

func (*redacted) MarshalText() ([]byte, error) { return []byte("encoded"), nil }

func (r *redacted) UnmarshalText([]byte) error {
	*r = "decoded"
	return nil
}

func TestNamedBinaryStrings(t *testing.T) {
	t.Parallel()
	store := storetest.Start(t, 1, 1).Client()
	ctx := t.Context()
	type name string
	var plain name
	var custom redacted
	wantErr(t, store.Put(ctx, "k", name("a\xff")), nil)
	wantErr(t, errOf(store.Get(ctx, "k", &plain)), nil)
	wantErr(t, errOf(store.Get(ctx, "k", &custom)), nil)
	if plain != "a\xff" || custom != "decoded" {
		t.Errorf(`read %q and %q, want "a\xff" and "decoded"`, plain, custom)
	}
	custom = "\xff"
	wantErr(t, store.Put(ctx, "k", &custom), nil)
	wantErr(t, errOf(store.Get(ctx, "k", &plain)), nil)
	if plain != "encoded" {
		t.Errorf(`read %q, want "encoded"`, plain)
	}
}
