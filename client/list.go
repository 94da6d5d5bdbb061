package client

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const listPath = "/key-value-store-keys"

// maxPageKeys is the maximum number of keys on a page of a listing.
const maxPageKeys = 1000

// Range selects the keys of a listing. The zero Range selects all keys in byte order.
type Range struct {
	Prefix  string // only keys that start with Prefix
	After   string // if set, only keys greater than After
	End     string // if set, only keys less than End
	Limit   int    // if positive, only the first Limit keys
	Reverse bool   // list the keys in descending order; After and End remain the lower and upper bounds
}

// Entry is a key with its value and expiry time.
type Entry struct {
	Key     string
	Value   json.RawMessage
	Expires time.Time // zero if the key does not expire
}

// Decode decodes the entry's value as [Store.Get] does, and stores it in the variable that the argument points to.
func (e *Entry) Decode(into any) error { return unmarshalValue(e.Value, into) }

// Tag returns the ETag of the value, including its quotes, for use with [IfMatch].
func (e *Entry) Tag() string { return etagOf(e.Value) }

// etagOf computes an ETag as specified in SPEC §22. The client does not rely on the ETag header, because proxies may
// change or drop it.
func etagOf(value json.RawMessage) string {
	sum := sha256.Sum256(value)
	return `"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`
}

// listedKey is a key as it is encoded in a listing: a JSON string, or an object with the URL-escaped key if the key
// is not valid UTF-8.
type listedKey string

// UnmarshalJSON decodes a key from a JSON string, or from an object that holds the URL-escaped key.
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

// listedEntry is an entry as it is encoded in a listing or a watch event.
type listedEntry struct {
	Key      listedKey
	Value    json.RawMessage
	Expires  time.Time
	Revision Revision
	Deleted  bool
}

func (l *listedEntry) entry() Entry {
	return Entry{Key: string(l.Key), Value: l.Value, Expires: l.Expires}
}

func (l *listedEntry) item() Item { return Item{Entry: l.entry(), Revision: l.Revision} }

// entries returns the entries of a page.
func (a *nodeResponse) entries() []Entry {
	entries := make([]Entry, len(a.Entries))
	for i := range entries {
		entries[i] = a.Entries[i].entry()
	}
	return entries
}

// UnmarshalJSON decodes an entry of a listing.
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

// Keys returns an iterator over the keys that start with prefix, in byte order. The iteration stops after it yields
// an error.
//
// Keys are fetched in pages of up to 1,000 keys or 1 MiB, and each page is read at a different time. The listing as a
// whole is therefore not causally consistent: it may contain a reply but not the post that it replies to. Use
// [Store.Snapshot] for a consistent listing.
func (s *Store) Keys(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return s.RangeKeys(ctx, Range{Prefix: prefix})
}

// RangeKeys is like [Store.Keys], but yields the keys that r selects.
func (s *Store) RangeKeys(ctx context.Context, r Range) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for a, err := range s.listPages(ctx, listing{Range: r}) {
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

// Entries is like [Store.Keys], but also yields the values.
func (s *Store) Entries(ctx context.Context, prefix string) iter.Seq2[Entry, error] {
	return s.RangeEntries(ctx, Range{Prefix: prefix})
}

// RangeEntries is like [Store.RangeKeys], but also yields the values.
func (s *Store) RangeEntries(ctx context.Context, r Range) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		for a, err := range s.listPages(ctx, listing{Range: r, values: true}) {
			if err != nil {
				yield(Entry{}, err)
				return
			}
			for _, listed := range a.Entries {
				if !yield(listed.entry(), nil) {
					return
				}
			}
		}
	}
}

// Page is a page of a listing.
type Page struct {
	Entries []Entry

	// Torn is always false, because the client requests a torn page again.
	Torn bool
}

// Pages is like [Store.Entries], but yields whole pages. Each is causally consistent.
func (s *Store) Pages(ctx context.Context, prefix string) iter.Seq2[Page, error] {
	return func(yield func(Page, error) bool) {
		for a, err := range s.listPages(ctx, listing{Prefix: prefix, values: true}) {
			if err != nil {
				yield(Page{}, err)
				return
			}
			if !yield(Page{Entries: a.entries()}, nil) {
				return
			}
		}
	}
}

// Snapshot returns all entries whose key starts with prefix, in byte order. The result is a causally consistent
// snapshot: it contains no value without the writes that the value depends on. If the cluster cannot produce a
// snapshot in time, Snapshot fails with [Unavailable].
func (s *Store) Snapshot(ctx context.Context, prefix string) ([]Entry, error) {
	for a, err := range s.listPages(ctx, listing{Prefix: prefix, values: true}) {
		if err != nil {
			return nil, err
		}
		if a.Next != "" {
			break
		}
		return a.entries(), nil
	}
	// Use a watch to get the snapshot: the first batch of a watch is a consistent snapshot of any size.
	w := &watchIteration{Watcher: s.Watcher(prefix), deadline: time.Now().Add(s.timeout)}
	for step, err := range w.steps(ctx) {
		return step.entriesAfterChanges(), err
	}
	return nil, &Error{Code: Unavailable, Reason: "no node returned a consistent snapshot in time" + w.lastFailure, Cause: ctx.Err()}
}

// listing describes the requests for the pages of a range.
type listing struct {
	Range
	delimiter string
	values    bool // the pages include the values
	revisions bool // they also include the revisions
}

// firstQuery returns the query for the first page, without its limit.
func (l *listing) firstQuery() url.Values {
	query := url.Values{"prefix": {l.Prefix}}
	for name, value := range map[string]string{"after": l.After, "end": l.End, "delimiter": l.delimiter} {
		if value != "" {
			query.Set(name, value)
		}
	}
	for name, on := range map[string]bool{"values": l.values, "reverse": l.Reverse} {
		if on {
			query.Set(name, "true")
		}
	}
	return query
}

// listPages returns an iterator that requests one page at a time, and yields each response.
func (s *Store) listPages(ctx context.Context, l listing) iter.Seq2[*nodeResponse, error] {
	return func(yield func(*nodeResponse, error) bool) {
		if l.Limit < 0 {
			yield(nil, &Error{Code: Invalid, Reason: fmt.Sprintf("the limit of a listing must not be negative, got %d", l.Limit)})
			return
		}
		for query, left := l.firstQuery(), l.Limit; l.Limit == 0 || left > 0; {
			if l.Limit > 0 {
				query.Set("limit", strconv.Itoa(min(left, maxPageKeys)))
			}
			a, err := s.callWithFailover(ctx, &request{
				method:    http.MethodGet,
				path:      listPath + "?" + query.Encode(),
				scope:     l.Prefix,
				slot:      -1,
				revisions: l.revisions,
			})
			if err == nil {
				left -= a.itemCount()
			}
			if !yield(a, err) || err != nil || a.Next == "" {
				return
			}
			_, next, _ := strings.Cut(a.Next, "?")
			if query, err = url.ParseQuery(next); err != nil {
				yield(nil, &Error{Code: Invalid, Reason: "the link to the next page is malformed: " + err.Error(), Cause: err})
				return
			}
			query.Del("quorum") // each call decides that for itself
		}
	}
}
