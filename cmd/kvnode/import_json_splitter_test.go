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
		{"{\"a\":\"b\n{}", `1{"a":"b 2{}`},
		{"{\"a\":1\n{}", `1{"a":1| 2{}`},
		{"{\"a\":1,\n{}", `1{"a":1,| 2{}`},
		{"{\"a\":\n{}\n{}", `1{"a":|{}| 3{}`}, // only the third line shows that the first one was cut off
		{"[1, {}]\n{}", `11, {}] 2{}`},
	} {
		var got []string
		o := jsonObjectSplitter{emit: func(line uint64, object []byte) {
			got = append(got, strings.ReplaceAll(fmt.Sprintf("%d%s", line, object), "\n", "|"))
		}}
		for i, line := range strings.Split(test.text, "\n") {
			o.addLine(uint64(i+1), []byte(line))
		}
		if text := strings.Join(got, " "); text != test.want || o.depth > 0 {
			t.Errorf("%q gives %s, want %s", test.text, text, test.want)
		}
	}
}
