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

// request is an http.Request that is reused for all requests of a connection.
type request struct {
	http.Request
	blank  http.Request // the fields common to all those requests
	body   body
	values []string // backing array for the header values
}

// maxNames bounds the header fields of a plain request, because an idle connection keeps their memory.
const maxNames = 64

type body struct{ bytes.Reader }

func (*body) Close() error { return nil }

func (r *request) begin(ctx context.Context, remote string) {
	blank := &http.Request{Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{}, Body: http.NoBody, RemoteAddr: remote}
	r.blank = *blank.WithContext(ctx)
}

// parse examines the request at the start of text. It returns the request's length, or 0 unless the head is complete
// and so regular that net/http would compute the same length.
//
// A request is plain if, in addition, it has arrived completely, its path has the prefix, and it needs no special
// handling by the server. parse stores a plain request in r. If r is nil, no request is plain.
func parse(text []byte, prefix string, r *request) (length int64, plain bool) {
	end := bytes.Index(text, []byte("\r\n\r\n"))
	if end < 0 {
		return 0, false
	}
	line, fields, _ := strings.Cut(string(text[:end+2]), "\r\n")
	method, target, ok := parseLine(line)
	if !ok {
		return 0, false
	}
	if plain = r != nil && method != http.MethodHead && strings.HasPrefix(target, prefix); plain {
		r.Request, r.values = r.blank, r.values[:0]
		clear(r.Header)
	}
	content, hosts := int64(-1), 0
	for fields != "" {
		line, fields, _ = strings.Cut(fields, "\r\n")
		name, value, ok := parseField(line)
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
			plain = false
		case "Connection":
			plain = plain && strings.EqualFold(value, "keep-alive")
		case "Host":
			if hosts++; plain {
				r.Host, plain = value, allInClass(value, inHost)
			}
			continue
		}
		if plain = plain && len(r.values) < maxNames; plain {
			r.add(name, value)
		}
	}
	head := int64(end) + 4
	if length = head + max(content, 0); !plain || hosts != 1 || length > int64(len(text)) {
		return length, false
	}
	return length, r.complete(method, target, text[head:length])
}

// complete fills in everything but the header. It returns false if the target is malformed.
func (r *request) complete(method, target string, content []byte) (ok bool) {
	var err error
	r.URL, err = url.ParseRequestURI(target)
	r.Method, r.RequestURI = method, target
	if r.ContentLength = int64(len(content)); r.ContentLength > 0 {
		r.body.Reset(content)
		r.Body = &r.body
	}
	return err == nil
}

func (r *request) add(name, value string) {
	if before := r.Header[name]; before != nil {
		r.Header[name] = append(before, value)
		return
	}
	r.values = append(r.values, value)
	n := len(r.values)
	r.Header[name] = r.values[n-1 : n : n]
}

// parseLine reads the first line of a request.
func parseLine(line string) (method, target string, ok bool) {
	method, line, _ = strings.Cut(line, " ")
	switch method {
	case http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete, http.MethodHead:
		target, ok = strings.CutSuffix(line, " HTTP/1.1")
	}
	return method, target, ok && strings.HasPrefix(target, "/") && allInClass(target, inTarget)
}

// parseField parses a header line and canonicalizes its name.
func parseField(line string) (name, value string, ok bool) {
	name, value, ok = strings.Cut(line, ":")
	if !ok || name == "" || !allInClass(name, inName) || !allInClass(value, inValue) {
		return "", "", false
	}
	return textproto.CanonicalMIMEHeaderKey(name), textproto.TrimString(value), true
}

// Byte classes: the parts of a request in which a byte is allowed.
const (
	inHost = 1 << iota
	inName
	inTarget
	inValue
)

// byteClasses maps each byte to its classes. For names and hosts it allows only the common characters.
var byteClasses = func() (p [256]uint8) {
	for c := range p {
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '-', c == '_', c == '.':
			p[c] = inHost | inName | inTarget | inValue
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

// allInClass reports whether all bytes of text belong to the class.
func allInClass(text string, place uint8) bool {
	for i := range len(text) {
		if byteClasses[text[i]]&place == 0 {
			return false
		}
	}
	return true
}
