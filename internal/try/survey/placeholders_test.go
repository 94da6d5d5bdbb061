package survey

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// TestForms checks where variants places the value in a body.
func TestForms(t *testing.T) {
	for body, want := range map[string][]string{
		"hello":               {"$value"},
		`{"a":"b","c":[1.5]}`: {`{"a":"$value","c":[1.5]}`, `{"a":"b","c":[$number]}`, `{"a":"b","c":[1.5]}`},
		"a=b&c=d":             {"a=$value&c=d", "a=b&c=$value", "a=b&c=d"},
		"x $value":            {"x $value"},
	} {
		var got []string
		for _, f := range placeholderVariants(&web.Request{Method: "PUT", Path: "/", Body: body}) {
			got = append(got, f.Body)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q", body, got)
		}
	}
}
