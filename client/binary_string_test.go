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

func TestNestedBinaryStrings(t *testing.T) {
	t.Parallel()
	store := storetest.Start(t, 1, 1).Client()
	ctx := t.Context()
	type user struct{ Hash string }
	for _, value := range []any{user{"\xff"}, []string{"caf\xe9"}, map[string]int{"\xfe": 1}} {
		wantErr(t, store.Put(ctx, "k", value), client.Invalid)
		wantErr(t, store.Put(ctx, "k", 1, client.IfValue(value)), client.Invalid)
		wantErr(t, store.Insert(ctx, "k", value), client.Invalid)
	}
	wantErr(t, store.Insert(ctx, "k", "\xff"), client.Invalid)
	wantErr(t, store.Remove(ctx, "k", "\xff"), client.Invalid)

	wantErr(t, store.Put(ctx, "k", map[string]json.RawMessage{"name": json.RawMessage(`"\udc80"`)}), nil)
	const text = `{"Hash":"\udcff","Name":"\ud83d\udc80","Other":"\ufffd"}`
	wantErr(t, store.Put(ctx, "k", json.RawMessage(text)), nil)
	wantErr(t, errOf(store.Get(ctx, "k", new(user))), client.Invalid)
	wantErr(t, errOf(store.Get(ctx, "k", new(any))), client.Invalid)
	wantErr(t, errOf(client.Update(ctx, store, "k", func(u user, _ bool) (user, error) { return user{u.Hash + "!"}, nil })), client.Invalid)
	var name struct{ Name string }
	var raw json.RawMessage
	wantErr(t, errOf(store.Get(ctx, "k", &name)), nil)
	wantErr(t, errOf(store.Get(ctx, "k", &raw)), nil)
	if name.Name != "💀" || string(raw) != text {
		t.Errorf("read %q and %s from %s", name.Name, raw, text)
	}
}
