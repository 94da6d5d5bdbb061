// Package bytesvalue converts between bytes with a content type and the JSON value in which the store keeps them:
//
//	{"$bytes":"aGVsbG8=","content-type":"text/plain"}
//
// Every JSON object with exactly these two fields is such a value, provided that "$bytes" is standard base64 with
// padding, and the content type passes CheckType.
package bytesvalue

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const (
	// DefaultType is the content type of bytes that were written without one.
	DefaultType = "application/octet-stream"
	// MaxTypeLength is the length of the longest content type.
	MaxTypeLength = 255
)

const (
	dataField = "$bytes"
	typeField = "content-type"

	beforeData = `{"` + dataField + `":"`
	beforeType = `","` + typeField + `":`

	maxOverhead = len(beforeData+beforeType+`""}`) + 2*MaxTypeLength
)

// CheckType returns an error unless contentType is short enough, and printable ASCII. The empty string stands for
// DefaultType.
func CheckType(contentType string) error {
	if len(contentType) > MaxTypeLength {
		return fmt.Errorf("content type has %d bytes; at most %d are allowed", len(contentType), MaxTypeLength)
	}
	if strings.ContainsFunc(contentType, func(r rune) bool { return r < ' ' || r > '~' }) {
		return fmt.Errorf("content type %q is not printable ASCII", contentType)
	}
	return nil
}

// MaxEncodedLen returns the most that Encode returns for n bytes.
func MaxEncodedLen(n int) int { return base64.StdEncoding.EncodedLen(n) + maxOverhead }

// Encode returns the JSON value for data. It fails if CheckType does.
func Encode(data []byte, contentType string) ([]byte, error) {
	if err := CheckType(contentType); err != nil {
		return nil, err
	}
	end := beforeType + strconv.Quote(cmp.Or(contentType, DefaultType)) + "}" // Go and JSON quote printable ASCII alike
	text := make([]byte, 0, len(beforeData)+base64.StdEncoding.EncodedLen(len(data))+len(end))
	text = base64.StdEncoding.AppendEncode(append(text, beforeData...), data)
	return append(text, end...), nil
}

// Decode returns the bytes that a JSON value holds. ok is false for any other value.
func Decode(text []byte) (data []byte, contentType string, ok bool) {
	v, ok := Parse(text)
	if !ok {
		return nil, "", false
	}
	data, err := base64.StdEncoding.AppendDecode([]byte{}, v.Base64)
	return data, v.ContentType, err == nil
}

// Size returns the size with which a JSON value counts towards the limit on values: the number of its bytes if it holds
// bytes, and otherwise its length. Some JSON encoders escape characters of base64. That is free until the text is half as
// long again as the bytes.
func Size(text []byte) int {
	v, ok := Parse(text)
	if !ok {
		return len(text)
	}
	return max(v.Len(), (len(text)-MaxEncodedLen(1))/3*2)
}

// Value holds bytes that have been validated, but not decoded.
type Value struct {
	Base64      []byte
	ContentType string // never empty
	IsCopy      bool   // Base64 does not alias the parsed text
}

// Len returns the number of bytes.
func (v Value) Len() int {
	return base64.RawStdEncoding.DecodedLen(len(bytes.TrimRight(v.Base64, "=")))
}

// Parse is like Decode, but leaves the bytes encoded.
func Parse(text []byte) (v Value, ok bool) {
	if v, ok = parseCompact(text); !ok {
		v, ok = parseAnySpelling(text)
	}
	if !ok || CheckType(v.ContentType) != nil {
		return Value{}, false
	}
	v.ContentType = cmp.Or(v.ContentType, DefaultType)
	return v, true
}

// parseCompact parses the output of Encode without copying the data.
func parseCompact(text []byte) (v Value, ok bool) {
	rest, ok := bytes.CutPrefix(text, []byte(beforeData))
	if !ok {
		return v, false
	}
	v.Base64, rest, _ = bytes.Cut(rest, []byte(beforeType))
	if !bytes.HasSuffix(rest, []byte(`"}`)) || !isBase64(v.Base64) {
		return v, false
	}
	err := json.Unmarshal(rest[:len(rest)-1], &v.ContentType)
	return v, err == nil
}

// parseAnySpelling allows white space, escapes and either order of the fields. It stops at the first other field.
func parseAnySpelling(text []byte) (v Value, ok bool) {
	text = bytes.TrimSpace(text)
	if !bytes.HasPrefix(text, []byte("{")) {
		return v, false
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	next := func() json.Token {
		token, _ := decoder.Token() // nil after an error
		return token
	}
	next()
	fields := make(map[json.Token]string)
	for range 2 {
		name := next()
		if name != dataField && name != typeField {
			return v, false
		}
		if fields[name], ok = next().(string); !ok {
			return v, false
		}
	}
	v = Value{Base64: []byte(fields[dataField]), ContentType: fields[typeField], IsCopy: true}
	isComplete := len(fields) == 2 && next() == json.Delim('}') && decoder.InputOffset() == int64(len(text))
	return v, isComplete && isBase64(v.Base64)
}

// isBase64 reports whether text is standard base64 with padding. Unlike the decoder, it rejects line breaks.
func isBase64(text []byte) bool {
	digits := bytes.TrimRight(text, "=")
	if len(text)%4 != 0 || len(text)-len(digits) > 2 || bytes.ContainsAny(digits, "\r\n") {
		return false
	}
	var decoded [768]byte
	for chunk := range slices.Chunk(digits, base64.RawStdEncoding.EncodedLen(len(decoded))) {
		if _, err := base64.RawStdEncoding.Decode(decoded[:], chunk); err != nil {
			return false
		}
	}
	return true
}
