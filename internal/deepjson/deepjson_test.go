package deepjson

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

type entry struct {
	Key             string
	Value, Previous json.RawMessage
}

type response struct {
	Value   json.RawMessage
	Entries []entry
	Next    string
}

var deepValue = strings.Repeat(`{"value":[`, 5000) + `"]}\\"` + strings.Repeat(`]}`, 5000)

func TestUnmarshal(t *testing.T) {
	text := `{"entries":[{"key":"value","value":1},{"key":"\"value\":","previous":` + deepValue + `,"value":null},{"key":"c"}],` +
		`"value":` + deepValue + `,"next":"n"}`
	want := response{
		Value: []byte(deepValue),
		Entries: []entry{
			{Key: "value", Value: []byte("1")},
			{Key: `"value":`, Value: []byte("null"), Previous: []byte(deepValue)},
			{Key: "c"},
		},
		Next: "n",
	}
	var got response
	if err := Unmarshal([]byte(text), &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %.50q, %v", got, err)
	}
}

func TestUnmarshalRejectsTruncatedText(t *testing.T) {
	text := `{"entries":[{"value":` + deepValue + `},{"value":"a\\"}]}`
	for cut := 1; cut < 30; cut++ {
		if err := Unmarshal([]byte(text[:len(text)-cut]), new(response)); err == nil {
			t.Errorf("a response without its last %d bytes was accepted", cut)
		}
	}
}
