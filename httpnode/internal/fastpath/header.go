package fastpath

import (
	"net/http"
	"unsafe"
)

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
		fast.header[name] = fast.storage.add(value)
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
