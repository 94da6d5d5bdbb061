// Package deepjson decodes responses whose values are nested too deeply for encoding/json.
//
// Nodes up to release 0.7.0 stored values of up to 10,000 levels, which is also the limit of encoding/json. A listing,
// an event or the result of a transaction adds levels around them.
package deepjson

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strconv"
	"strings"
)

// Unmarshal is like json.Unmarshal, but the members "value" and "previous" may have any depth. They must be decoded into
// struct fields of type json.RawMessage that are named Value and Previous.
func Unmarshal(text []byte, into any) error {
	err := json.Unmarshal(text, into)
	if err == nil || !strings.Contains(err.Error(), "exceeded max depth") {
		return err
	}
	shallow, values := cutValues(text)
	if err := json.Unmarshal(shallow, into); err != nil {
		return err
	}
	restoreValues(reflect.ValueOf(into).Elem(), values)
	return nil
}

// cutValues returns text, which has no white space, with a placeholder for each outermost member "value" or "previous".
// values maps the placeholders to the original texts.
func cutValues(text []byte) (shallow []byte, values map[string][]byte) {
	values = make(map[string][]byte)
	for len(text) > 0 {
		n := tokenLength(text)
		isValue := bytes.HasPrefix(text, []byte(`"value":`)) || bytes.HasPrefix(text, []byte(`"previous":`))
		shallow = append(shallow, text[:n]...)
		text = text[n:]
		if isValue {
			text = text[len(":"):]
			n = valueLength(text)
			placeholder := strconv.Itoa(len(values))
			values[placeholder] = bytes.Clone(text[:n])
			shallow = append(shallow, ":"+placeholder...)
			text = text[n:]
		}
	}
	return shallow, values
}

// tokenLength returns the length of the string at the start of text, or 1 if there is none.
func tokenLength(text []byte) int {
	if text[0] != '"' {
		return 1
	}
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(text)
}

// valueLength returns the length of the member's value at the start of text.
func valueLength(text []byte) int {
	for i, depth := 0, 0; i < len(text); i += tokenLength(text[i:]) {
		switch c := text[i]; {
		case c == '[' || c == '{':
			depth++
		case depth == 0 && (c == ',' || c == '}'):
			return i
		case c == ']' || c == '}':
			depth--
		}
	}
	return len(text)
}

// restoreValues replaces the placeholders in v, and in the structs and slices that it contains.
func restoreValues(v reflect.Value, values map[string][]byte) {
	if v.Kind() == reflect.Slice {
		for i := range v.Len() {
			restoreValues(v.Index(i), values)
		}
	}
	if v.Kind() != reflect.Struct {
		return
	}
	for field, content := range v.Fields() {
		if field.Name == "Value" || field.Name == "Previous" {
			content.SetBytes(values[string(content.Bytes())])
		} else if field.IsExported() {
			restoreValues(content, values)
		}
	}
}
