package fastpath

import (
	"net/http"
	"slices"
	"strings"
	"unsafe"
)

// responseHeader holds the header of a response. It is a sorted list until the handler asks for the map, which is much
// slower to fill, sort and clear. The zero value is empty.
type responseHeader struct {
	fields  []headerField // sorted by name
	byName  http.Header
	usesMap bool // byName has replaced fields
}

type headerField struct {
	name   string
	values []string
}

func (h *responseHeader) set(name string, values []string) {
	if h.usesMap {
		h.byName[name] = values
		return
	}
	at := 0
	for at < len(h.fields) && h.fields[at].name < name {
		at++
	}
	if at == len(h.fields) || h.fields[at].name != name {
		h.fields = append(h.fields, headerField{})
		copy(h.fields[at+1:], h.fields[at:])
	}
	h.fields[at] = headerField{name, values}
}

// asMap returns the header as a map, which the caller may modify until the next reset.
func (h *responseHeader) asMap() http.Header {
	if h.usesMap {
		return h.byName
	}
	if h.byName == nil {
		h.byName = http.Header{}
	}
	for _, field := range h.fields {
		h.byName[field.name] = field.values
	}
	h.usesMap = true
	return h.byName
}

// sorted returns the fields in the order in which net/http writes them.
func (h *responseHeader) sorted() []headerField {
	if h.usesMap {
		h.clearFields()
		for name, values := range h.byName {
			h.fields = append(h.fields, headerField{name, values})
		}
		slices.SortFunc(h.fields, func(a, b headerField) int { return strings.Compare(a.name, b.name) })
	}
	return h.fields
}

func (h *responseHeader) reset() {
	h.clearFields()
	if h.usesMap {
		clear(h.byName)
		h.usesMap = false
	}
}

func (h *responseHeader) clearFields() {
	clear(h.fields) // an idle connection must not retain the values
	h.fields = h.fields[:0]
}

// SetHeaderValues is equivalent to w.Header()[name] = values, but cheaper on the fast path.
func SetHeaderValues(w http.ResponseWriter, name string, values []string) {
	if fast, ok := w.(*responseWriter); ok {
		fast.header.set(name, values)
	} else {
		w.Header()[name] = values
	}
}

// headerStorage holds short header values until their response has been sent.
type headerStorage struct {
	text       [212]byte
	values     [3]string
	size, used int // of text and values
}

// SetHeader sets a header of the response to a copy of value. name must be in canonical form. On the fast path, the
// copy usually needs no allocation, and must not be used after the handler has returned.
func SetHeader(w http.ResponseWriter, name string, value []byte) {
	if fast, ok := w.(*responseWriter); ok {
		fast.header.set(name, fast.storage.add(value))
	} else {
		w.Header()[name] = []string{string(value)}
	}
}

// add returns a copy of value, in the form of an http.Header's values.
func (s *headerStorage) add(value []byte) []string {
	if s.used == len(s.values) || len(value) > len(s.text)-s.size {
		return []string{string(value)}
	}
	text := append(s.text[s.size:s.size], value...)
	s.values[s.used] = unsafe.String(unsafe.SliceData(text), len(text))
	s.size, s.used = s.size+len(text), s.used+1
	return s.values[s.used-1 : s.used : s.used]
}

func (s *headerStorage) reset() { s.size, s.used = 0, 0 }
