package loader

import (
	"slices"

	"github.com/cespare/xxhash/v2"
)

// IsWrongRead reports whether value differs from the one that the read with the given id seeks at index i.
func (l *Loader) IsWrongRead(id uint64, i int, value []byte) bool {
	at := slices.IndexFunc(l.reads, func(r read) bool { return r.id == id })
	return at >= 0 && i < len(l.reads[at].jobs) && !l.reads[at].jobs[i].identifies(value)
}

// IsWrongFetch reports whether id identifies a fetch that expects a different value.
func (l *Loader) IsWrongFetch(id uint64, value []byte) bool {
	f, ok := l.fetches[id]
	return ok && !f.job.identifies(value)
}

func (v version) identifies(value []byte) bool {
	return len(value) == v.size && xxhash.Sum64(value) == v.hash
}
