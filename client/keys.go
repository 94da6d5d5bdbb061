package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"path"
	"strings"
)

const (
	keyPath  = "/key-value-store/"
	emptyKey = "the key is empty"
)

// Get reads a key into what into points to, as encoding/json does: a *json.RawMessage takes any value as it is, and nil none. It
// tells whether the key exists.
func (s *Store) Get(ctx context.Context, key string, into any) (exists bool, err error) {
	a, err := s.get(ctx, key)
	if err != nil || !a.Exists || into == nil {
		return err == nil && a.Exists, err
	}
	return true, decode(key, a.Value, into)
}

func (s *Store) get(ctx context.Context, key string) (*nodeResponse, error) {
	if key == "" {
		return nil, &Error{Code: Invalid, Reason: emptyKey}
	}
	return s.call(ctx, keyRequest(http.MethodGet, key))
}

func decode(key string, value json.RawMessage, into any) error {
	if err := json.Unmarshal(value, into); err != nil {
		return &Error{Code: Invalid, Key: key, Reason: "its value does not fit: " + err.Error(), Cause: err}
	}
	return nil
}

// GetEntry is Get with the time at which the key expires, and with the tag of its value.
func (s *Store) GetEntry(ctx context.Context, key string) (entry Entry, exists bool, err error) {
	a, err := s.get(ctx, key)
	if err != nil || !a.Exists {
		return Entry{}, false, err
	}
	return Entry{Key: key, Value: a.Value, Expires: a.Expires}, true, nil
}

// Put writes a value, which encoding/json makes a text of.
func (s *Store) Put(ctx context.Context, key string, value any, options ...Option) error {
	_, err := s.write(ctx, newKeyWrite(putChange(key, value), options))
	return err
}

// Delete deletes a key, and tells whether it existed.
func (s *Store) Delete(ctx context.Context, key string, options ...Option) (existed bool, err error) {
	a, err := s.write(ctx, newKeyWrite(deleteChange(key), options))
	return err == nil && a.Exists, err
}

// escape writes a key as a path. Slashes stay, since Apache refuses %2F by default, unless a proxy would
// tidy them up.
func escape(key string) string {
	if path.Clean("/"+key) != "/"+key {
		return url.PathEscape(key)
	}
	return strings.ReplaceAll(url.PathEscape(key), "%2F", "/")
}
