package client

import (
	"bytes"
	"encoding"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"unicode/utf8"
)

// Package json replaces each byte of a string that is not valid UTF-8 with U+FFFD. If a whole value is such a string,
// the client instead writes those bytes as the lone surrogates U+DC80 to U+DCFF, as Python's error handler
// surrogateescape does. Wherever else package json would replace something, the client returns an error.

// escapes matches the escapes in a JSON string. Its group is the byte that a lone surrogate stands for.
var escapes = regexp.MustCompile(`(?i)\\ud[89ab]..\\ud[c-f]..|\\udc([89a-f].)|\\.`)

// loneSurrogates is like escapes, but its group is any lone surrogate.
var loneSurrogates = regexp.MustCompile(`(?i)\\ud[89ab]..\\ud[c-f]..|(\\ud[89a-f]..)|\\.`)

var errLoneSurrogate = errors.New("a string has a lone surrogate, which would become U+FFFD; decode it into a json.RawMessage")

// marshalLossless is like json.Marshal, but preserves a value that is a string of invalid UTF-8, and rejects one that
// contains such a string.
func marshalLossless(value any) ([]byte, error) {
	if s := stringIn(value); !utf8.ValidString(s) {
		return marshalBinaryString(s), nil
	}
	return marshalValidUTF8(value, true)
}

// stringIn returns the string that value is or points to, or "". It ignores types that have their own encoding.
func stringIn(value any) string {
	if p, ok := value.(*any); ok && p != nil {
		value = *p
	}
	switch value.(type) {
	case json.Marshaler, encoding.TextMarshaler, json.Number, *json.Number:
		return ""
	}
	if v := reflect.Indirect(reflect.ValueOf(value)); v.Kind() == reflect.String && !encodesItselfInV2(value) {
		return v.String()
	}
	return ""
}

// marshalBinaryString encodes a string without losing its invalid bytes.
func marshalBinaryString(s string) []byte {
	text := []byte{'"'}
	start := 0
	flush := func(end int) {
		quoted, _ := json.Marshal(s[start:end]) // strings always encode
		text = append(text, quoted[1:len(quoted)-1]...)
	}
	for i := range s {
		if r, size := utf8.DecodeRuneInString(s[i:]); r == utf8.RuneError && size == 1 {
			flush(i)
			text = fmt.Appendf(text, `\udc%02x`, s[i])
			start = i + 1
		}
	}
	flush(len(s))
	return append(text, '"')
}

// unmarshalValue is like json.Unmarshal, but reverses marshalBinaryString, and fails if it had to alter a string.
func unmarshalValue(text []byte, into any) error {
	if err := json.Unmarshal(text, into); err != nil {
		return err
	}
	if !bytes.Contains(text, []byte(`\ud`)) && !bytes.Contains(text, []byte(`\uD`)) {
		return nil
	}
	genuine := 0 // U+FFFD that the target is sure to have got from text
	if text[0] == '"' {
		restoreBinaryString(text, into)
		genuine = bytes.Count(text, []byte("\ufffd")) + bytes.Count(bytes.ToLower(text), []byte(`\ufffd`))
	}
	isLone := func(match []int) bool { return match[2] >= 0 }
	if _, isRaw := into.(*json.RawMessage); isRaw || !slices.ContainsFunc(loneSurrogates.FindAllSubmatchIndex(text, -1), isLone) {
		return nil
	}
	// The target may have skipped the string, or kept its text.
	if decoded, _ := marshalValue(into); bytes.Count(decoded, []byte("\ufffd")) > genuine {
		return errLoneSurrogate
	}
	return nil
}

// restoreBinaryString decodes the JSON string text again, if package json has decoded it into a plain string.
func restoreBinaryString(text []byte, into any) {
	switch target := into.(type) {
	case json.Unmarshaler, encoding.TextUnmarshaler: // it has decoded itself
	case *any:
		if _, isString := (*target).(string); isString {
			*target = unmarshalBinaryString(text)
		}
	default:
		if v := reflect.ValueOf(into).Elem(); v.Kind() == reflect.String && !decodesItselfInV2(into) {
			v.SetString(unmarshalBinaryString(text))
		}
	}
}

// unmarshalBinaryString decodes text, which must be a valid JSON string.
func unmarshalBinaryString(text []byte) string {
	var s []byte
	start := 1
	flush := func(end int) {
		var part string
		_ = json.Unmarshal(fmt.Appendf(nil, `"%s"`, text[start:end]), &part) // the text is cut only between escapes
		s = append(s, part...)
	}
	for _, match := range escapes.FindAllSubmatchIndex(text, -1) {
		if match[2] >= 0 {
			flush(match[0])
			s, _ = hex.AppendDecode(s, text[match[2]:match[3]])
			start = match[1]
		}
	}
	flush(bytes.LastIndexByte(text, '"'))
	return string(s)
}
