package client

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"iter"
	"net/http"
	"net/url"
	"time"
)

const listPath = "/key-value-store-keys"

// Entry is a key with its value.
type Entry struct {
	Key     string
	Value   json.RawMessage
	Expires time.Time // zero: never
}

// Decode reads the value into what into points to, as encoding/json does.
func (e *Entry) Decode(into any) error { return json.Unmarshal(e.Value, into) }

// Tag names the value, for IfMatch. It is the ETag of the HTTP API, with its quotes.
func (e *Entry) Tag() string { return tagOf(e.Value) }

// tagOf computes a tag as SPEC §34 has it. Proxies change the header that tells it, or drop it.
func tagOf(value json.RawMessage) string {
	sum := sha256.Sum256(value)
	return `"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`
}

// listedKey is a key as a listing has it: a text, or how a URL has it if it is none.
type listedKey string

// UnmarshalJSON reads both.
func (k *listedKey) UnmarshalJSON(text []byte) error {
	if len(text) > 0 && text[0] == '"' {
		return json.Unmarshal(text, (*string)(k))
	}
	var escaped struct{ URL string }
	if err := json.Unmarshal(text, &escaped); err != nil {
		return err
	}
	key, err := url.PathUnescape(escaped.URL)
	*k = listedKey(key)
	return err
}

// UnmarshalJSON reads an entry of a listing.
func (e *Entry) UnmarshalJSON(text []byte) error {
	var listed struct {
		Key     listedKey
		Value   json.RawMessage
		Expires time.Time
	}
	err := json.Unmarshal(text, &listed)
	*e = Entry{Key: string(listed.Key), Value: listed.Value, Expires: listed.Expires}
	return err
}

// Keys goes through the keys that begin with a prefix, in the order of their bytes. An error is the last thing that it yields.
//
// The keys come in pages of up to 1,000 keys or 1 MiB, and pages are of different moments: a reply may be listed without its post.
// Snapshot has all keys of one moment.
func (s *Store) Keys(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for a, err := range s.pages(ctx, prefix, false) {
			if err != nil {
				yield("", err)
				return
			}
			for _, key := range a.Keys {
				if !yield(string(key), nil) {
					return
				}
			}
		}
	}
}

// Entries is Keys with their values.
func (s *Store) Entries(ctx context.Context, prefix string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		for a, err := range s.pages(ctx, prefix, true) {
			if err != nil {
				yield(Entry{}, err)
				return
			}
			for _, entry := range a.Entries {
				if !yield(entry, nil) {
					return
				}
			}
		}
	}
}

// Snapshot returns all keys that begin with a prefix as of one moment, in the order of their bytes: no
// value is there without what it follows. If the store cannot tell that in time, the error is Unavailable.
func (s *Store) Snapshot(ctx context.Context, prefix string) ([]Entry, error) {
	for a, err := range s.pages(ctx, prefix, true) {
		if err != nil {
			return nil, err
		}
		if a.Next != "" || a.Torn {
			break
		}
		return a.Entries, nil
	}
	w := &watch{Watcher: s.Watcher(prefix), deadline: time.Now().Add(s.timeout)} // its first step has all keys, however many they are
	for step, err := range w.steps(ctx) {
		return step.entries(), err
	}
	return nil, &Error{Code: Unavailable, Reason: "no node has told all keys of one moment in time" + w.lastFailure, Cause: ctx.Err()}
}

func (s *Store) pages(ctx context.Context, prefix string, values bool) iter.Seq2[*nodeResponse, error] {
	query := url.Values{"prefix": {prefix}}
	if values {
		query.Set("values", "true")
	}
	return func(yield func(*nodeResponse, error) bool) {
		for path := listPath + "?" + query.Encode(); path != ""; {
			a, err := s.call(ctx, &request{method: http.MethodGet, path: path, scope: prefix, slot: -1})
			if !yield(a, err) || err != nil {
				return
			}
			path = a.Next
		}
	}
}
