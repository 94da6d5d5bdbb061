package fastpath

import (
	"bytes"
	"context"
	"net/http"
	"net/textproto"
	"net/url"
	"strconv"
	"strings"
)

// reusableRequest is an http.Request that is reused for all requests of a connection.
type reusableRequest struct {
	http.Request
	blank  http.Request // the fields common to all those requests
	url    url.URL
	body   bodyReader
	values []string // backing array for the header values
}

// maxHeaderFields is the most header fields that a request on the fast path may have. It is limited because an idle
// connection keeps their memory.
const maxHeaderFields = 64

type bodyReader struct{ bytes.Reader }

func (*bodyReader) Close() error { return nil }

func (r *reusableRequest) init(ctx context.Context, remote string) {
	blank := &http.Request{Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{}, Body: http.NoBody, RemoteAddr: remote}
	r.blank = *blank.WithContext(ctx)
}

// parseRequest examines the HTTP request at the start of text and returns its length in bytes. The length is 0 if the
// request line and headers are incomplete, or so unusual that net/http might compute a different length.
//
// A request is simple, and can be served on the fast path, if its length is known, it has arrived completely, it
// passes the filter, and it needs no special handling by net/http. parseRequest stores a simple request in r. If r is
// nil, no request counts as simple.
func parseRequest(text []byte, serves Filter, r *reusableRequest) (length int64, simple bool) {
	end := bytes.Index(text, []byte("\r\n\r\n"))
	if end < 0 {
		return 0, false
	}
	line, fields, _ := strings.Cut(string(text[:end+2]), "\r\n")
	method, target, ok := parseRequestLine(line)
	if !ok {
		return 0, false
	}
	if simple = r != nil && method != http.MethodHead && serves(method, target); simple {
		r.Request, r.values = r.blank, r.values[:0]
		clear(r.Header)
	}
	content, hosts := int64(-1), 0
	for fields != "" {
		line, fields, _ = strings.Cut(fields, "\r\n")
		name, value, ok := parseHeaderLine(line)
		if !ok {
			return 0, false
		}
		switch name {
		case "Transfer-Encoding", "Upgrade":
			return 0, false
		case "Content-Length":
			n, err := strconv.ParseUint(value, 10, 62)
			if err != nil || content >= 0 {
				return 0, false
			}
			content = int64(n)
		case "Expect", "Pragma", "Trailer":
			simple = false
		case "Connection":
			simple = simple && strings.EqualFold(value, "keep-alive")
		case "Host":
			if hosts++; simple {
				r.Host, simple = value, allBytesInClass(value, inHost)
			}
			continue
		}
		if simple = simple && len(r.values) < maxHeaderFields; simple {
			r.addHeader(name, value)
		}
	}
	head := int64(end) + 4
	if length = head + max(content, 0); !simple || hosts != 1 || length > int64(len(text)) {
		return length, false
	}
	return length, r.setTargetAndBody(method, target, text[head:length])
}

// setTargetAndBody sets the request's method, URL and body. It returns false if target is not a valid request URI.
func (r *reusableRequest) setTargetAndBody(method, target string, content []byte) (ok bool) {
	var err error
	if path, query, hasQuery := strings.Cut(target, "?"); allBytesInClass(path, inPlainPath) {
		r.url = url.URL{Path: path, RawQuery: query, ForceQuery: hasQuery && query == ""}
		r.URL = &r.url
	} else {
		r.URL, err = url.ParseRequestURI(target)
	}
	r.Method, r.RequestURI = method, target
	if r.ContentLength = int64(len(content)); r.ContentLength > 0 {
		r.body.Reset(content)
		r.Body = &r.body
	}
	return err == nil
}

func (r *reusableRequest) addHeader(name, value string) {
	if before := r.Header[name]; before != nil {
		r.Header[name] = append(before, value)
		return
	}
	r.values = append(r.values, value)
	n := len(r.values)
	r.Header[name] = r.values[n-1 : n : n]
}

// parseRequestLine reads the first line of a request.
func parseRequestLine(line string) (method, target string, ok bool) {
	method, line, _ = strings.Cut(line, " ")
	switch method {
	case http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete, http.MethodHead:
		target, ok = strings.CutSuffix(line, " HTTP/1.1")
	}
	return method, target, ok && strings.HasPrefix(target, "/") && allBytesInClass(target, inTarget)
}

// parseHeaderLine parses a header line and canonicalizes its name.
func parseHeaderLine(line string) (name, value string, ok bool) {
	name, value, ok = strings.Cut(line, ":")
	if !ok || name == "" || !allBytesInClass(name, inName) || !allBytesInClass(value, inValue) {
		return "", "", false
	}
	return textproto.CanonicalMIMEHeaderKey(name), textproto.TrimString(value), true
}

// These bit flags classify a byte by the parts of an HTTP request in which it is allowed.
const (
	inHost = 1 << iota
	inName
	inPlainPath // a path that is the same with and without escaping
	inTarget
	inValue
)

// byteClasses maps each byte to the parts of an HTTP request in which it is allowed. For header names and host names it
// allows only the common characters.
var byteClasses = func() (p [256]uint8) {
	for c := range p {
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '-', c == '_', c == '.':
			p[c] = inHost | inName | inPlainPath | inTarget | inValue
		case c == '/':
			p[c] = inPlainPath | inTarget | inValue
		case c == ':', c == '[', c == ']':
			p[c] = inHost | inTarget | inValue
		case c == ' ', c == '\t':
			p[c] = inValue
		case c > ' ' && c != 0x7F:
			p[c] = inTarget | inValue
		}
	}
	return p
}()

// allBytesInClass reports whether every byte of text has the flag class in byteClasses.
func allBytesInClass(text string, class uint8) bool {
	for i := range len(text) {
		if byteClasses[text[i]]&class == 0 {
			return false
		}
	}
	return true
}
