package httpnode

import (
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/timestamp"
)

// An entry is a key and its value, encoded as a one-line JSON object. Listings and export files use this format.

// Entry is a key with its value.
type Entry struct {
	Key     string
	Value   []byte        // JSON text
	Expires time.Time     // absolute expiry; if zero, TTL applies
	TTL     time.Duration // expiry relative to the write; 0: none. Set only by ReadEntry; Expires takes precedence
}

// AppendEntry appends an entry as JSON text.
func AppendEntry(buf []byte, e *Entry) []byte {
	buf = appendKey(append(buf, `{"key":`...), []byte(e.Key))
	buf = append(buf, `,"value":`...)
	buf = append(buf, e.Value...)
	if !e.Expires.IsZero() {
		buf = appendExpires(buf, e.Expires)
	}
	return append(buf, '}')
}

// entryFields selects the optional fields of the entries in a listing or an event.
type entryFields struct{ tag, revision bool }

// appendEnd appends the last fields of the entry e, and its closing brace.
func (f entryFields) appendEnd(buf []byte, e *wire.Entry) []byte {
	if f.revision {
		buf = appendRevisionField(buf, e.Clock)
	}
	return append(buf, '}')
}

// bufferOrWriteEntry appends an entry to buf as JSON, like AppendEntry. To avoid copying a large value, it writes buf
// and the value directly to w instead; see bufferOrWriteValue.
func bufferOrWriteEntry(w io.Writer, buf []byte, e *wire.Entry, fields entryFields) []byte {
	buf = append(appendKey(append(buf, `{"key":`...), e.Key), `,"value":`...)
	buf = bufferOrWriteValue(w, buf, e.Value)
	if e.Expires != 0 {
		buf = appendExpires(buf, hybridToWallTime(e.Expires).Truncate(time.Second))
	}
	if fields.tag {
		buf = appendJSONString(append(buf, `,"tag":`...), entityTag(e.Value))
	}
	return fields.appendEnd(buf, e)
}

// prefersTags reports whether r has the header "Prefer: tags" (RFC 7240). Tags are not the default, because
// they cost a hash of each value for each watcher.
func prefersTags(r *http.Request) bool { return prefers(r, "tags") }

// prefers reports whether the header Prefer of r has the given preference.
func prefers(r *http.Request, want string) bool {
	for _, list := range r.Header["Prefer"] {
		for list != "" {
			var preference string
			preference, list = cutListElement(list)
			preference, _, _ = strings.Cut(preference, ";") // parameters are ignored
			name, value, _ := strings.Cut(preference, "=")
			if value = strings.TrimSpace(value); strings.EqualFold(strings.TrimSpace(name), want) && (value == "" || value == `""`) {
				return true
			}
		}
	}
	return false
}

// cutListElement cuts the value of a header at its first comma outside of a quoted string.
func cutListElement(list string) (element, rest string) {
	for i, quoted := 0, false; i < len(list); i++ {
		switch c := list[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\' && quoted:
			i++
		case c == ',' && !quoted:
			return list[:i], list[i+1:]
		}
	}
	return list, ""
}

// appendExpires appends the "expires" field.
func appendExpires(buf []byte, at time.Time) []byte {
	buf = at.UTC().AppendFormat(append(buf, `,"expires":"`...), "2006-01-02T15:04:05.000Z")
	return append(buf, '"')
}

// appendKey appends a key as a JSON string. A key that is not valid UTF-8 is instead encoded as an object with the
// URL-escaped key: {"url":"%FF"}.
func appendKey(buf, key []byte) []byte {
	if utf8.Valid(key) {
		return appendJSONString(buf, key)
	}
	buf = appendJSONString(append(buf, `{"url":`...), url.PathEscape(string(key)))
	return append(buf, '}')
}

// Errors of ReadEntry, in addition to JSON syntax errors.
var (
	errNoKey             = errors.New("httpnode: the key is missing")
	errNoValue           = errors.New("httpnode: the value is missing")
	errKeyType           = errors.New(`httpnode: the key is not a string; write a key that is not UTF-8 as {"url":"%FF"}`)
	errUnpairedSurrogate = errors.New("httpnode: the key contains an unpaired surrogate")
)

const expiryHint = `use "ttl":60 for a time to live in seconds, or "expires":"2026-01-31T12:00:00Z" for an expiry time`

var errExpirySyntax = errors.New(expiryHint)

// ReadEntry parses an entry, and removes insignificant white space from its value. The expiry may be given in the
// formats of other stores. An unknown field, or an expiry that cannot be parsed, is an error, because ignoring it could
// make a temporary key, such as a login session, permanent. So is a time without a zone.
func ReadEntry(text []byte) (e Entry, err error) { return ReadEntryInZone(text, nil) }

// ReadEntryInZone is like ReadEntry, but takes a time without a zone to be in local, unless that is nil.
func ReadEntryInZone(text []byte, local *time.Location) (e Entry, err error) {
	var key, value jsonSpan
	var unknown []string
	var wrong error // the first invalid expiry
	err = scanJSONObject(text, func(name []byte, field jsonSpan) {
		switch string(name) {
		case "key":
			key = field
		case "value":
			value = field
		case "tag", "revision": // of a listing; they describe the source's copy
		default:
			kind, isExpiry := expiryFields[strings.ToLower(withoutSeparators.Replace(string(name)))]
			if !isExpiry {
				unknown = append(unknown, fmt.Sprintf("%.50q", name))
			} else if err := e.parseExpiry(kind, field, local); err != nil && wrong == nil {
				wrong = fmt.Errorf("httpnode: invalid %s %.50s; %w", name, field.text, err)
			}
		}
	})
	if err == nil && len(unknown) > 0 {
		err = fmt.Errorf(`httpnode: unknown field %.300s; an entry has "key", "value", and "ttl" or "expires", so rename or remove any other`,
			strings.Join(unknown, ", "))
	}
	if err == nil {
		err = e.parseKey(key)
	}
	switch {
	case err != nil:
	case value.text == nil:
		err = errNoValue
	default:
		err = wrong
	}
	if err != nil {
		return Entry{}, err
	}
	e.Value = value.compactCopy()
	return e, nil
}

func (e *Entry) parseKey(name jsonSpan) (err error) {
	switch {
	case name.text == nil:
		return errNoKey
	case name.isString():
		if e.Key = name.stringValue(); !utf8.ValidString(e.Key) {
			return errUnpairedSurrogate
		}
	default:
		var escaped jsonSpan
		if scanJSONObject(name.text, captureJSONMember("url", &escaped)) != nil || !escaped.isString() {
			return errKeyType
		}
		if e.Key, err = url.PathUnescape(escaped.stringValue()); err != nil {
			return errKeyType
		}
	}
	if e.Key == "" {
		return errNoKey
	}
	return nil
}

// expiryKind is the meaning of a field that sets an expiry.
type expiryKind uint8

const (
	expiresAt       expiryKind = iota // a timestamp, or a Unix time in seconds or milliseconds
	expiresAtMillis                   // a Unix time in milliseconds
	expiresIn                         // a time to live in seconds
	expiresInMillis                   // a time to live in milliseconds
)

// expiryFields has the names that stores give to an expiry, in lower case and without separators.
var expiryFields = map[string]expiryKind{
	"expires": expiresAt, "expiresat": expiresAt, "expireat": expiresAt, "exat": expiresAt, "expiration": expiresAt,
	"pexpireat": expiresAtMillis, "pexpiretime": expiresAtMillis, "pxat": expiresAtMillis,
	"ttl": expiresIn, "ttlseconds": expiresIn, "expirationttl": expiresIn, "ex": expiresIn, "expiresin": expiresIn, "expirein": expiresIn,
	"pttl": expiresInMillis, "pexpire": expiresInMillis, "px": expiresInMillis, "ttlms": expiresInMillis,
}

var withoutSeparators = strings.NewReplacer("-", "", "_", "")

// parseExpiry sets the entry's expiry from a JSON field that holds a timestamp, or a Unix time or a time to
// live in seconds or milliseconds. -1 means never, as in Redis, and so does the infinity of Postgres. 0 is
// rejected, because it means "expired" to some programs and "never" to others.
func (e *Entry) parseExpiry(kind expiryKind, field jsonSpan, local *time.Location) error {
	text := string(field.text)
	if field.isString() {
		text = field.stringValue()
	}
	if field.isNull() || text == "-1" || text == "infinity" {
		return nil
	}
	n, err := strconv.ParseFloat(text, 64)
	switch kind {
	case expiresAt:
		if err != nil {
			if e.Expires, err = timestamp.Parse(text, local); errors.Is(err, timestamp.ErrSyntax) {
				return errExpirySyntax
			}
			return err
		}
		if n >= minUnixExpiry && n <= maxUnixExpiry {
			e.Expires = time.Unix(int64(n), 0)
			return nil
		}
		fallthrough // JavaScript counts milliseconds
	case expiresAtMillis:
		if err == nil && n/1000 >= minUnixExpiry && n/1000 <= maxUnixExpiry {
			e.Expires = time.UnixMilli(int64(n))
			return nil
		}
	case expiresInMillis:
		n /= 1000
		fallthrough
	case expiresIn:
		if err == nil && n > 0 && n <= maxUnixExpiry {
			e.TTL = time.Duration(math.Ceil(n)) * time.Second
			return nil
		}
	}
	return errExpirySyntax
}

// The plausible range of a Unix time in seconds. Smaller numbers are probably durations, and larger ones
// milliseconds.
const (
	minUnixExpiry = 1e9
	maxUnixExpiry = 9e9
)
