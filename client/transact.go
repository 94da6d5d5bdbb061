package client

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"time"
)

// maxQuery is what a node takes as the line and the headers of a request. Its slack of 4 KiB is left for the headers.
const maxQuery = 32 << 10

// Read reads several keys as of one moment: it has all of a Write or none of it. Keys that do not exist are not in the result.
//
// The keys travel in a URL, and may take 32 KiB there; else the call is Invalid. A key takes 5 bytes more than its length, and a byte
// other than a letter or digit of ASCII up to 3. A proxy may allow less.
func (s *Store) Read(ctx context.Context, keys ...string) (map[string]Entry, error) {
	entries := make(map[string]Entry, len(keys))
	if len(keys) == 0 {
		return entries, nil
	}
	if slices.Contains(keys, "") {
		return nil, &Error{Code: Invalid, Reason: emptyKey}
	}
	query := url.Values{"key": slices.Compact(slices.Sorted(slices.Values(keys)))}.Encode()
	if len(query) > maxQuery {
		return nil, &Error{Code: Invalid, Reason: fmt.Sprintf("the keys take %d bytes in a URL, and the limit is %d KiB; read fewer at once", len(query), maxQuery>>10)}
	}
	a, err := s.call(ctx, &request{method: http.MethodGet, path: listPath + "?" + query, scope: keys[0], slot: -1})
	if err != nil {
		return nil, err
	}
	for _, entry := range a.Entries {
		entries[entry.Key] = entry
	}
	return entries, nil
}

// Transact is Update for several keys. It reads the keys as one, and gives those that exist to decide. Then it writes the parts that
// decide returns, if none of the keys has changed meanwhile. Else it reads again, and calls decide again. An error of decide ends the
// call, and nothing is written. The limits of Read and Write apply: 128 keys, which take at most 32 KiB in a URL.
//
// The parts may change other keys too, and have conditions on those. If such a condition or a bound fails, the error is NotMet.
func (s *Store) Transact(ctx context.Context, keys []string, decide func(read map[string]Entry) ([]Part, error)) (map[string]Result, error) {
	for pause := time.Millisecond; ; pause = min(2*pause, minBackoff) {
		read, err := s.Read(ctx, keys...)
		if err != nil {
			return nil, err
		}
		unchanged := make(map[string]change, len(keys)) // before decide gets the values, which it may write to
		for _, key := range keys {
			entry, exists := read[key]
			unchanged[key] = change{key: key}.with([]Option{ifUnchanged(entry.Value, exists)})
		}
		parts, err := decide(read)
		if err != nil {
			return nil, err
		}
		w := newWrite(parts)
		for _, key := range keys {
			unchanged[key].addTo(w)
		}
		w.rejectCallerID("Transact")
		w.listed = true
		a, err := s.write(ctx, w)
		if err == nil {
			return w.results(a), nil
		}
		if key, failed := unmetKey(err); !failed || !slices.Contains(keys, key) || !w.changeOf(key).failedOnCondition(a) {
			return nil, err
		}
		sleep(ctx, rand.N(pause)) // so that two callers do not collide for ever
	}
}

// failedOnCondition tells of a change that has failed whether its condition is the cause, and not its bounds or its lease.
func (c *change) failedOnCondition(a *nodeResponse) bool {
	now := change{}.with([]Option{ifUnchanged(a.Value, a.Exists)})
	return now.condition != c.condition || !c.bounded() && c.lease == nil
}
