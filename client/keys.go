package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/shard"
)

const keyPath = "/key-value-store/"

// Get reads a key into what into points to, as encoding/json does: a *json.RawMessage takes any value as it is, and nil none. It
// tells whether the key exists.
func (s *Store) Get(ctx context.Context, key string, into any) (exists bool, err error) {
	a, err := s.call(ctx, s.onKey(http.MethodGet, key, nil))
	if err != nil || !a.Exists || into == nil {
		return err == nil && a.Exists, err
	}
	return true, decode(key, a.Value, into)
}

func decode(key string, value json.RawMessage, into any) error {
	if err := json.Unmarshal(value, into); err != nil {
		return &Error{Code: Invalid, Key: key, Reason: "its value does not fit: " + err.Error(), Cause: err}
	}
	return nil
}

// GetEntry is Get with the time at which the key expires, and with the tag of its value.
func (s *Store) GetEntry(ctx context.Context, key string) (entry Entry, exists bool, err error) {
	a, err := s.call(ctx, s.onKey(http.MethodGet, key, nil))
	if err != nil || !a.Exists {
		return Entry{}, false, err
	}
	return Entry{Key: key, Value: a.Value, Expires: a.Expires}, true, nil
}

// Put writes a value, which encoding/json makes a text of. If it fails, errors.Is(err, Unknown) tells whether the value may have
// been written all the same.
func (s *Store) Put(ctx context.Context, key string, value any, options ...Option) error {
	_, err := s.put(ctx, key, value, options)
	return err
}

func (s *Store) put(ctx context.Context, key string, value any, options []Option) (*answer, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return nil, &Error{Code: Invalid, Key: key, Reason: "its value is no JSON: " + err.Error(), Cause: err}
	}
	r := s.onKey(http.MethodPut, key, options)
	r.body = fmt.Appendf(nil, `{"value":%s`, text)
	if r.ttl != "" { // nodes of the first release look for it here alone
		r.body = fmt.Appendf(r.body, `,"ttl":%s`, r.ttl)
	}
	r.body = append(r.body, '}')
	return s.call(ctx, r)
}

// Delete deletes a key, and tells whether it existed.
func (s *Store) Delete(ctx context.Context, key string, options ...Option) (existed bool, err error) {
	a, err := s.call(ctx, s.onKey(http.MethodDelete, key, options))
	return err == nil && a.Exists, err
}

func (s *Store) onKey(method, key string, options []Option) *request {
	r := &request{method: method, path: keyPath + escape(key), key: key, slot: int(shard.SlotOf(key))}
	query := url.Values{}
	for _, option := range options {
		if option.apply != nil {
			option.apply(r, query)
		}
	}
	if len(query) > 0 {
		r.path += "?" + query.Encode()
	}
	return r
}

// escape writes a key as a path. Slashes stay, since Apache refuses %2F by default, unless a proxy would
// tidy them up.
func escape(key string) string {
	if path.Clean("/"+key) != "/"+key {
		return url.PathEscape(key)
	}
	return strings.ReplaceAll(url.PathEscape(key), "%2F", "/")
}

// Option is what a write is to have. The zero value is nothing.
type Option struct {
	apply func(*request, url.Values)
}

// TTL has a key deleted after a time, which is rounded up to seconds, unless it is written again.
func TTL(after time.Duration) Option {
	return Option{func(r *request, _ url.Values) { r.ttl = strconv.FormatInt(int64((after-1)/time.Second+1), 10) }}
}

// OnMajority has the answer wait until more than half of the replicas have a write.
func OnMajority() Option { return copies("majority") }

// OnAll has the answer wait until all replicas have a write, also those that are down.
func OnAll() Option { return copies("all") }

func copies(w string) Option {
	return Option{func(_ *request, query url.Values) { query.Set("w", w) }}
}

// Repeatable says that a write may be made twice, and some time apart: nobody else writes this key, or all write the same. Then it
// goes to another node if nobody knows what has become of it.
func Repeatable() Option { return Option{func(r *request, _ url.Values) { r.repeat = true }} }
