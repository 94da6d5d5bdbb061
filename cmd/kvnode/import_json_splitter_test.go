package main

import (
	"fmt"
	"strings"
	"testing"
)

// TestObjects checks that jsonObjectSplitter finds objects and their line numbers in various layouts, and that a
// malformed object does not swallow the following ones.
func TestObjects(t *testing.T) {
	for _, test := range []struct{ text, want string }{
		{"{}\n\n{\"a\":\"}\\\"\"}\n", `1{} 3{"a":"}\""}`},
		{"{},\r\n{} ,\n", `1{} 2{}`},
		{"[{},{}]", `1{} 1{}`},
		{"[\n  {},\n  {}\n]", `2{} 3{}`},
		{"[{\n\"a\": [\n{},\n{}\n]\n}, {\n\"b\":\n{}}]", `1{|"a": [|{},|{}|]|} 6{|"b":|{}}`},
		{"{}{}", `1{} 1{}`},
		{"key,value\n{}", `1key,value 2{}`},
		{"{} x\n{}", `1{} 1x 2{}`},
		{"{}}\n]\n{}", `1{} 1} 2] 3{}`},
		{"{\"a\":\"b\n{}", `1{"a":"b| 2{}`},
		{"{\"a\":1\n{}", `1{"a":1| 2{}`},
		{"{\"a\":1,\n{}", `1{"a":1,| 2{}`},
		{"{\"a\":\n{}\n{}", `1{"a":|{}| 3{}`}, // only the third line shows that the first one was cut off
		{"[1, {}]\n{}", `11 1{} 2{}`},
	} {
		var got []string
		o := jsonObjectSplitter{emit: func(item inputItem) {
			got = append(got, strings.ReplaceAll(fmt.Sprintf("%d%s", item.began, item.text), "\n", "|"))
		}}
		for i, line := range strings.Split(test.text, "\n") {
			o.addLine(uint64(i+1), []byte(line))
		}
		if text := strings.Join(got, " "); text != test.want || o.depth > 0 {
			t.Errorf("%q gives %s, want %s", test.text, text, test.want)
		}
	}
}

// TestTooLongLineInObject checks that an object is not imported without one of its lines.
func TestTooLongLineInObject(t *testing.T) {
	var got []inputItem
	o := jsonObjectSplitter{emit: func(item inputItem) { got = append(got, item) }}
	o.addLine(1, []byte(`{"key":"a","value":[`))
	o.addTooLongLine(2)
	o.addLine(3, []byte(`]}`))
	if len(got) != 1 || !got[0].tooLong || got[0].began != 1 || got[0].ended != 3 {
		t.Errorf("got %+v, want one item that is too long, on lines 1 to 3", got)
	}
}
