package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"
)

const (
	keyPath        = "/key-value-store/"
	emptyKeyReason = "the key must not be empty"
)

// Get reads a key and reports whether it exists. If it does, Get decodes the value as json.Unmarshal does, and stores
// it in the variable that the last argument points to. Pass a *json.RawMessage to receive the value undecoded, or nil
// to test only for existence. See [Store.Put] for strings that are not valid UTF-8.
func (s *Store) Get(ctx context.Context, key string, into any) (exists bool, err error) {
	a, err := s.get(ctx, key, false)
	if err != nil || !a.Exists || into == nil {
		return err == nil && a.Exists, err
	}
	return true, decodeValue(key, a.Value, into)
}

// get reads a key and returns the node's response. forUpdate means that a command will follow.
func (s *Store) get(ctx context.Context, key string, forUpdate bool) (*nodeResponse, error) {
	if key == "" {
		return nil, &Error{Code: Invalid, Reason: emptyKeyReason}
	}
	r := newSingleKeyRequest(http.MethodGet, key)
	r.needsQuorum = forUpdate
	return s.callWithFailover(ctx, r)
}

// decodeValue decodes the JSON value of key, and stores it in the variable that the last argument points to. On failure
// it returns an Error with the code Invalid.
func decodeValue(key string, value json.RawMessage, into any) error {
	if target, ok := into.(*string); ok && target != nil {
		if text, plain := decodePlainString(value); plain {
			*target = text
			return nil
		}
	}
	if err := unmarshalValue(value, into); err != nil {
		return &Error{Code: Invalid, Key: key, Reason: fmt.Sprintf("cannot decode the value into %T: %v", into, err), Cause: err}
	}
	return nil
}

// GetEntry is like [Store.Get], but returns an [Entry], which also provides the key's expiry time and the ETag of its
// value.
func (s *Store) GetEntry(ctx context.Context, key string) (entry Entry, exists bool, err error) {
	item, exists, err := s.GetItem(ctx, key)
	return item.Entry, exists, err
}

// Put sets a key to the JSON encoding of value. Use [Bytes] for a file.
//
// A value of a string type without its own marshaler is read back unchanged, even if it is not valid UTF-8. Any
// other such string, for example a field of a struct, makes the write [Invalid], so use []byte there.
func (s *Store) Put(ctx context.Context, key string, value any, options ...Option) error {
	_, err := s.sendWrite(ctx, newSingleKeyWrite(newPutChange(key, value), options))
	return err
}

// Delete deletes a key and reports whether it existed.
func (s *Store) Delete(ctx context.Context, key string, options ...Option) (existed bool, err error) {
	a, err := s.sendWrite(ctx, newSingleKeyWrite(newDeleteChange(key), options))
	return err == nil && a.Exists, err
}

// Touch makes a key expire after ttl, rounded up to whole seconds, without changing its value. It reports whether the
// key exists; a missing key stays missing. ttl must be positive. Touch needs a quorum.
func (s *Store) Touch(ctx context.Context, key string, ttl time.Duration, options ...Option) (exists bool, err error) {
	w := newSingleKeyWrite(newTouchChange(key, ttl), options)
	w.asTransaction = true
	a, err := s.sendWrite(ctx, w)
	return err == nil && a.Exists, err
}

// escapeKeyPath encodes a key as a URL path. It normally leaves slashes unescaped, because Apache rejects %2F by
// default. It escapes them only if a proxy would otherwise normalize the path, and so change the key.
func escapeKeyPath(key string) string {
	if path.Clean("/"+key) != "/"+key {
		return url.PathEscape(key)
	}
	return strings.ReplaceAll(url.PathEscape(key), "%2F", "/")
}
