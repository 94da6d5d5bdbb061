package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
)

// readPath takes the keys of a read in the body of a POST. Nodes before 0.6.0 do not have it.
const readPath = "/key-value-store-read"

const (
	// maxShortQueryBytes is the length of the longest query string that proxies can be expected to accept.
	maxShortQueryBytes = 4000

	// maxQueryBytes is the maximum length of the query string of a read. It is 4 KiB less than a node's limit for the
	// request line and headers together, to leave room for the headers.
	maxQueryBytes = 32 << 10
)

// Read reads up to 10,000 keys from one consistent snapshot, which contains either all or none of the changes of any
// [Store.Write]. Missing keys are omitted from the result.
//
// Nodes before release 0.6.0 take the keys only in the URL, where they may occupy at most 32 KiB; beyond that, Read
// fails with [Invalid].
func (s *Store) Read(ctx context.Context, keys ...string) (map[string]Entry, error) {
	entries, _, err := s.read(ctx, keys, false)
	return entries, err
}

// read implements Read, and also reports whether the read was linearizable. With verify, the setting Default makes it
// so if it can.
func (s *Store) read(ctx context.Context, keys []string, verify bool) (entries map[string]Entry, current bool, err error) {
	a, err := s.sendRead(ctx, request{verifies: verify}, keys)
	if err != nil {
		return nil, false, err
	}
	entries = make(map[string]Entry, len(a.Entries))
	for _, listed := range a.Entries {
		entries[string(listed.Key)] = listed.entry()
	}
	return entries, a.Committed, nil
}

// sendRead completes r as a read of keys, and sends it. It puts the keys into the body if they are too long for a URL.
func (s *Store) sendRead(ctx context.Context, r request, keys []string) (*nodeResponse, error) {
	if len(keys) == 0 {
		return &nodeResponse{Committed: true}, nil
	}
	if slices.Contains(keys, "") {
		return nil, &Error{Code: Invalid, Reason: emptyKeyReason}
	}
	r.scope = keys[0]
	r.slot = -1
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	query := url.Values{"key": keys}.Encode()
	if len(query) > maxShortQueryBytes {
		post := r
		post.method, post.path = http.MethodPost, readPath
		post.body = encodeKeyList(keys)
		a, err := s.callWithFailover(ctx, &post)
		mayBeOldNode := err != nil && a != nil &&
			slices.Contains([]int{http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusForbidden}, a.status)
		switch {
		case !mayBeOldNode:
			return a, err
		case len(query) > maxQueryBytes && a.status == http.StatusForbidden:
			return nil, err
		case len(query) > maxQueryBytes:
			return nil, &Error{Code: Invalid, Reason: fmt.Sprintf("before release 0.6.0, the keys must fit in %d KiB of URL, got %d bytes; read fewer keys at once", maxQueryBytes>>10, len(query))}
		}
	}
	r.method, r.path = http.MethodGet, listPath+"?"+query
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
