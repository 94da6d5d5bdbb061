package store

import "strings"

// ChildOf returns the child of a directory listing to which key belongs: key up to the end of the first Delimiter after
// Prefix. It returns "" if there is none.
func (r *Range) ChildOf(key string) string {
	if r.Delimiter == "" || !strings.HasPrefix(key, r.Prefix) {
		return ""
	}
	at := strings.Index(key[len(r.Prefix):], r.Delimiter)
	if at < 0 {
		return ""
	}
	return key[:len(r.Prefix)+at+len(r.Delimiter)]
}

// SkippedChild returns the child whose remaining keys a listing of r skips after it has yielded key, or "". A key with an
// intent does not prove that its child exists, because the reader may find that the transaction has deleted it.
func (s *Store) SkippedChild(r *Range, key string) string {
	child := r.ChildOf(key)
	if child != "" {
		for range s.IntentsOn(key) {
			return ""
		}
	}
	return child
}

// seekPastChild moves the walk to the last key of w.child, in its order.
func (w *keyWalk) seekPastChild() {
	rest := w.keys
	rest.Prefix = w.child
	w.child = ""
	w.passed = w.store.index.root.edgeIn(rest.interval(), !rest.Reverse)
	if rest.Reverse {
		w.keys.End = string(w.passed.key())
	} else {
		w.keys.After = string(w.passed.key())
	}
}
