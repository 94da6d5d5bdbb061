package inlinehttp

import (
	"bytes"
	"fmt"
	"net/http"
	"strconv"
)

// maxRequestBytes is so small that a request fits into the socket's buffer. Writing it therefore cannot block if the
// server responds without reading it.
const maxRequestBytes = 8 << 10

// encodeHead writes the request line and the header of r. It returns false if r must be left to net/http.
func encodeHead(w *bytes.Buffer, r *http.Request) bool {
	target := r.URL.RequestURI()
	if !isOrdinary(r) || !targetBytes.containsAll(target) {
		return false
	}
	write(w, r.Method, " ", target, " HTTP/1.1\r\nHost: ", r.Host, "\r\nUser-Agent: Go-http-client/1.1\r\nAccept-Encoding: gzip\r\n")
	if r.ContentLength > 0 || r.Method == http.MethodPut || r.Method == http.MethodPost {
		write(w, "Content-Length: ", strconv.FormatInt(r.ContentLength, 10), "\r\n")
	}
	for name, values := range r.Header {
		if !isOrdinaryField(name) || len(values) != 1 || !valueBytes.containsAll(values[0]) {
			return false
		}
		write(w, name, ": ", values[0], "\r\n")
	}
	write(w, "\r\n")
	return r.ContentLength <= int64(maxRequestBytes-w.Len())
}

// encodeBody writes and closes the body of r.
func encodeBody(w *bytes.Buffer, r *http.Request) error {
	if r.ContentLength == 0 {
		return nil
	}
	defer r.Body.Close()
	n, err := w.ReadFrom(r.Body)
	if err == nil && n != r.ContentLength {
		return fmt.Errorf("the request has ContentLength %d, but its body has %d bytes", r.ContentLength, n)
	}
	return err
}

func write(w *bytes.Buffer, texts ...string) {
	for _, text := range texts {
		w.WriteString(text)
	}
}

func isOrdinary(r *http.Request) bool {
	knownMethod := r.Method == http.MethodGet || r.Method == http.MethodPut || r.Method == http.MethodPost || r.Method == http.MethodDelete
	knownScheme := r.URL.Scheme == "http" || r.URL.Scheme == "https"
	plainHost := r.Host != "" && r.Host == r.URL.Host && hostBytes.containsAll(r.Host)
	hasBody := r.Body != nil && r.Body != http.NoBody
	knownLength := hasBody && r.ContentLength > 0 || !hasBody && r.ContentLength == 0
	return knownMethod && knownScheme && plainHost && knownLength && !r.Close && r.TransferEncoding == nil
}

// isOrdinaryField reports whether name is valid, and has no meaning for net/http.
func isOrdinaryField(name string) bool {
	switch name {
	case "", "Accept-Encoding", "Connection", "Content-Length", "Expect", "Host", "Range", "Trailer", "Transfer-Encoding", "User-Agent":
		return false
	}
	return nameBytes.containsAll(name)
}

type byteSet [256]bool

var (
	nameBytes   = newByteSet("az", "AZ", "09", "-")
	hostBytes   = newByteSet("az", "AZ", "09", "-", "_", ".", ":", "[", "]")
	targetBytes = newByteSet("!~")
	valueBytes  = newByteSet(" ~")
)

// newByteSet returns the union of ranges, each of which is given by its first and last byte.
func newByteSet(ranges ...string) *byteSet {
	s := new(byteSet)
	for _, r := range ranges {
		for c := r[0]; c <= r[len(r)-1]; c++ {
			s[c] = true
		}
	}
	return s
}

func (s *byteSet) containsAll(text string) bool {
	for i := range len(text) {
		if !s[text[i]] {
			return false
		}
	}
	return true
}
