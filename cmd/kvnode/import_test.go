//go:build linux

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// importToMock imports text, and returns the sorted keys that were written. The server first responds with each of the
// given HTTP statuses and a body that is not JSON.
func importToMock(t *testing.T, text string, from int, statuses ...int) (code int, keys, stderr string) {
	t.Helper()
	var mu sync.Mutex
	var written []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if r.Method == http.MethodGet { // the client's discovery
			fmt.Fprint(w, `{"cluster":"c","repeat-window-seconds":300}`)
			return
		}
		if len(statuses) > 0 {
			http.Error(w, "<html>", statuses[0])
			statuses = statuses[1:]
			return
		}
		written = append(written, path.Base(r.URL.Path))
		fmt.Fprint(w, `{"committed":true,"results":[{}]}`)
	}))
	code, _, stderr = execute(t.Context(), nil, "import", server.URL, file(t, "input", text), "--from-line", fmt.Sprint(from))
	server.Close()
	slices.Sort(written)
	return code, strings.Join(written, " "), stderr
}

// TestImportReportsSkippedInput checks which entries of malformed or resumed input are imported, and which lines are
// reported. In the input, A, B and C stand for entries, and | for a newline.
func TestImportReportsSkippedInput(t *testing.T) {
	expand := strings.NewReplacer("|", "\n", "A", `{"key":"a","value":1}`, "B", `{"key":"b","value":1}`, "C", `{"key":"c","value":1}`)
	for _, test := range []struct {
		text         string
		from         int
		keys, report string
	}{
		{`{| "name":"5" disk",| "tags":[|  A,|  B| ]|}|C`, 1, "c", "lines 1 to 7:"},
		{`{|"name":"5" disk",|"tags":[|A,|B|]|}|C`, 1, "c", "lines 1 to 7:"},
		{`{|"tags":[|A|B|]|}|C`, 1, "c", "lines 1 to 6:"},
		{`{"key":"x","value":||A|B|C`, 1, "b c", "skipped 3 lines"},
		{`A,|{"key":"x","value":[|B,|C`, 1, "a", "lines 2 to 4:"},
		{`{"key":"x","value":["5" disk"]},|A,|B`, 1, "a b", "line 1:"},
		{`[A,null,B,"],",C]`, 1, "a b c", "skipped 2 lines"},
		{`[A,{"key":"x","value":"5" disk"},B,C]`, 1, "a", "may contain 3 entries"},
		{`[|A,|B,`, 3, "b", "ends inside an array"},
		{`[{"key":"a",|"value":1},{"key":"b",|"value":1}]`, 2, "b", ""},
		{`{"key":"x","value":[|A,|B|]}|C`, 2, "c", "in the middle"},
		{`header|A|B`, 3, "b", ""},
	} {
		code, keys, stderr := importToMock(t, expand.Replace(test.text), test.from)
		if keys != test.keys || (code == exitOK) != (test.report == "") || !strings.Contains(stderr, test.report) {
			t.Errorf("%s from line %d: exit code %d, keys %q, %s; want %q, %q", test.text, test.from, code, keys, stderr, test.keys, test.report)
		}
	}
}

// TestImportIgnoresNestedEntries deletes each byte of an indented object, and inserts punctuation before it. No such
// change may turn a nested object into an entry.
func TestImportIgnoresNestedEntries(t *testing.T) {
	const nested = `{"key":"env","value":1}`
	const object = "{\n  \"key\": \"a\",\n  \"value\": {\n    \"tags\": [\n      " + nested + ",\n      " + nested + "\n    ]\n  }\n}"
	for i := range len(object) {
		inputs := []string{object[:i] + object[i+1:]}
		for _, c := range `"{}[],:\` {
			inputs = append(inputs, object[:i]+string(c)+object[i:])
		}
		for _, input := range inputs {
			for arrays := range 2 {
				o := jsonObjectSplitter{arrays: arrays, emit: func(item inputItem) {
					if string(item.text) == nested {
						t.Errorf("line %d became an entry:\n%s", item.began, input)
					}
				}}
				for n, line := range strings.Split(input, "\n") {
					o.addLine(uint64(n+1), []byte(line))
				}
			}
		}
	}
}

func TestImportTimeZone(t *testing.T) {
	t.Parallel()
	// The key has expired in zones east of UTC, and is left out.
	input := file(t, "input", `{"key":"a","value":1,"expires":"`+time.Now().UTC().Format(time.DateTime)+`"}`)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"committed":true,"results":[{}]}`) }))
	defer server.Close()
	for _, test := range []struct {
		zone string
		code int
		want string
	}{
		{"", exitFailed, "the time has no zone, such as Z or +01:00; " + timeZoneHint},
		{"-01:00", exitOK, "1 line imported"},
		{"+01:00", exitOK, "1 line left out"},
		{"CST", exitUsage, `--time-zone is "CST"`},
		{"No/Where", exitUsage, `--time-zone is "No/Where"`},
	} {
		code, stdout, stderr := execute(t.Context(), nil, "import", server.URL, input, "--time-zone="+test.zone)
		if code != test.code || !strings.Contains(stdout+stderr, test.want) {
			t.Errorf("--time-zone=%s: exit code %d, %s%s; want %d, %q", test.zone, code, stdout, stderr, test.code, test.want)
		}
	}
}

func TestImportRetriesProxyErrors(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for status, retried := range map[int]bool{408: true, 429: true, 502: true, 503: true, 504: true, 401: false, 413: false} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			t.Parallel()
			code, keys, stderr := importToMock(t, `{"key":"a","value":1}`, 1, status)
			if (code == exitOK) != retried || (keys == "a") != retried {
				t.Errorf("exit code %d, keys %q, %s", code, keys, stderr)
			}
		})
	}
}
