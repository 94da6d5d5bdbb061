package pasted

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

const (
	isJSON = "Content-Type: application/json\n"
	isForm = "Content-Type: application/x-www-form-urlencoded\n"
)

func wantFile(t *testing.T, text string, want ...web.Request) {
	t.Helper()
	got, err := ParseFile([]byte(text))
	if err != nil || len(got) != len(want) {
		t.Fatalf("%d requests, want %d: %#v, %v", len(got), len(want), got, err)
	}
	for i := range got {
		if got[i] != want[i] {
			t.Errorf("\ngot  %#v\nwant %#v", got[i], want[i])
		}
	}
}

const commands = "# notes\n\n```sh\n$ curl x/a \\  \n  -d 'b\nc' | jq .\n```\nPUT /b \\\nc\ncurl x/c ;\ncurl x/d && curl x/e # last\n" +
	"curl ^\"x/f^\" &\ncurl ^\"x/g^\" ^\n  -X PUT\nfetch(\"/h\"); ;\n/i"

func TestSeveralCommands(t *testing.T) {
	wantFile(t, commands,
		web.Request{Method: "POST", Path: "/a", Body: "b\nc"}, web.Request{Method: "PUT", Path: "/b", Body: "c"},
		web.Request{Path: "/c"}, web.Request{Path: "/d"}, web.Request{Path: "/e"}, web.Request{Path: "/f"},
		web.Request{Method: "PUT", Path: "/g"}, web.Request{Method: "GET", Path: "/h"}, web.Request{Method: "GET", Path: "/i"})
}

func inUTF16(text string, order binary.AppendByteOrder) (data []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		data = order.AppendUint16(data, unit)
	}
	return data
}

func TestEncodings(t *testing.T) {
	for _, text := range []string{commands + "\nPUT /j é😀", archive, description} {
		want, err := ParseFile([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		crlf := strings.ReplaceAll(text, "\n", "\r\n")
		for name, data := range map[string][]byte{
			"mark": []byte("\ufeff" + text), "CRLF": []byte(crlf), "fenced": []byte("```text\n" + text + "\n```\n"),
			"little": inUTF16("\ufeff"+crlf, binary.LittleEndian), "big": inUTF16("\ufeff"+text, binary.BigEndian),
			"little without a mark": inUTF16(text, binary.LittleEndian), "big without a mark": inUTF16(text, binary.BigEndian),
		} {
			if got, err := ParseFile(data); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s: %v, %v", name, got, err)
			}
		}
	}
}

var invalidFiles = map[string]string{
	"":                              "contains no requests",
	"GET /a\n\nhello":               `line 3, "hello": cannot parse the request`,
	"{":                             "truncated",
	"{\n\"log\": [1}\n}":            "invalid JSON at line 2",
	`{"a":1}`:                       "neither an HTTP archive",
	`{"log":{"entries":[]}}`:        "contains no requests",
	`{"openapi":"3.0.0"}`:           "no operation",
	"openapi: 3.0.0\n\tpaths: {}":   "line 2",
	"openapi: 3.0.0\na: &a [*a]":    "aliases",
	`{"info":{},"item":[]}`:         "Postman",
	"PK\x03\x04":                    "compressed",
	"$session = New-Object Session": "PowerShell",

	"swagger: 2.0\npaths: {/a: {put: {parameters: [{name: b, in: Body}]}}}": `PUT /a: OpenAPI parameter b has an invalid location in its "in" field: "Body"`,
	"swagger: 2.0\npaths: {/a: {$ref: a.yaml}}":                             "other files are not supported (a.yaml)",
	`{"log":{"entries":[{"request":{"url":"http://x/a.css"}}]}}`:            "scripts, styles or images",
}

func TestInvalidFiles(t *testing.T) {
	for text, cause := range invalidFiles {
		if all, err := ParseFile([]byte(text)); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%q: %v, %v; want %q", text, all, err, cause)
		}
	}
}

// FuzzFile checks that parsing is deterministic and yields either an error or well-formed requests.
func FuzzFile(f *testing.F) {
	for _, text := range []string{commands, archive, description, swagger, schemas} {
		f.Add([]byte(text))
	}
	for line := range validLines {
		f.Add([]byte(line))
	}
	for _, refused := range []map[string]string{invalidLines, invalidFiles} {
		for text := range refused {
			f.Add([]byte(text))
		}
	}
	read := func(name string) (string, error) {
		if name == "" {
			return "", errors.New("no name")
		}
		return "a: b\n", nil
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _ = SplitShellWords(string(data))
		all, err := parseFile(data, read)
		if again, _ := parseFile(data, read); (err == nil) == (len(all) == 0) || !slices.Equal(all, again) {
			t.Fatalf("%v, %v; then %v", all, err, again)
		}
		for _, r := range all {
			if !strings.HasPrefix(r.Path, "/") || strings.ContainsAny(r.Method+r.Path, " \r\n") || strings.Contains(r.Header, "\n\n") {
				t.Fatalf("%#v", r)
			}
		}
	})
}
