package client

import (
	"context"
	"net/http"
	"net/url"
	"slices"
)

// readPath takes the keys of a read in the body of a POST.
const readPath = "/key-value-store-read"

// maxShortQueryBytes is the length of the longest query string that proxies can be expected to accept.
const maxShortQueryBytes = 4000

// Read reads up to 10,000 keys from one consistent snapshot, which contains either all or none of the changes of any
// [Store.Write]. Missing keys are omitted from the result.
func (s *Store) Read(ctx context.Context, keys ...string) (map[string]Entry, error) {
	return s.read(ctx, request{}, keys)
}

// read implements Read. r is as for sendRead.
func (s *Store) read(ctx context.Context, r request, keys []string) (map[string]Entry, error) {
	a, err := s.sendRead(ctx, r, keys)
	if err != nil {
		return nil, err
	}
	entries := make(map[string]Entry, len(a.Entries))
	for _, listed := range a.Entries {
		entries[string(listed.Key)] = listed.entry()
	}
	return entries, nil
}

// sendRead completes r as a read of keys, and sends it. It puts the keys into the body if they are too long for a URL.
func (s *Store) sendRead(ctx context.Context, r request, keys []string) (*nodeResponse, error) {
	if len(keys) == 0 {
		return new(nodeResponse), nil
	}
	if slices.Contains(keys, "") {
		return nil, &Error{Code: Invalid, Reason: emptyKeyReason}
	}
	r.scope = keys[0]
	r.slot = -1
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	if query := (url.Values{"key": keys}).Encode(); len(query) <= maxShortQueryBytes {
		r.method = http.MethodGet
		r.path = listPath + "?" + query
	} else {
		r.method = http.MethodPost
		r.path = readPath
		r.body = encodeKeyList(keys)
	}
	return s.callWithFailover(ctx, &r)
}

// encodeKeyList returns the body of a request that names keys.
func encodeKeyList(keys []string) []byte {
	encoded := make([]any, len(keys))
	for i, key := range keys {
		encoded[i] = encodeKey(key)
	}
	body, _ := marshalUnescaped(map[string]any{"keys": encoded}) // strings always encode
	return body
}
