package compat

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/sequitur-kv/sequitur/core/release"
)

// A session is a file of testdata/commands. The README there describes the format.
type session struct {
	path  string
	lines []*line
	files []txtar.File
}

// A line is a line of a session's script, with the results below it.
type line struct {
	text    string
	command string   // empty for a comment or a directive
	checked bool     // its result is compared
	fields  []string // the paths to compare besides the exit code
	since   release.Number

	results    map[release.Number]result
	excepted   []release.Number
	exceptions []string // the text of the lines that list them
}

// A result maps "exit" to the exit code of a command, and paths to the values in its output.
type result map[string]any

func (r result) String() string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(r) // it holds only decoded JSON
	return strings.TrimSpace(text.String())
}

// satisfies reports whether r has all the values of released. It may have more, since later releases add fields.
func (r result) satisfies(released result) bool {
	common := result{}
	for path := range released {
		if value, ok := r[path]; ok {
			common[path] = value
		}
	}
	return common.String() == released.String()
}

func readSession(t *testing.T, path string) *session {
	t.Helper()
	archive, err := txtar.ParseFile(path)
	if err != nil {
		t.Fatal(err)
	}
	s, since := &session{path: path, files: archive.Files}, release.V010
	for text := range strings.Lines(string(archive.Comment)) {
		text = strings.TrimSuffix(text, "\n")
		l := &line{text: text, since: since, results: map[release.Number]result{}}
		switch first, rest, _ := strings.Cut(text, " "); {
		case strings.HasPrefix(text, "\t"):
			if len(s.lines) == 0 || !s.lines[len(s.lines)-1].addResult(text) {
				t.Fatalf("%s: %q is neither a result nor an exception of a $ line", path, text)
			}
			continue
		case first == "since":
			if since = release.Parse(rest); since == 0 {
				t.Fatalf("%s: %q names no release", path, text)
			}
		case first == "$":
			command, fields, _ := strings.Cut(rest, "  # ")
			l.command, l.fields, l.checked = command, strings.Fields(fields), true
		case first != "#":
			l.command = text
		}
		s.lines = append(s.lines, l)
	}
	return s
}

// addResult parses a result or an exception, and reports whether it is valid.
func (l *line) addResult(text string) bool {
	head, rest, _ := strings.Cut(text[1:], ": ")
	head, isException := strings.CutPrefix(head, "except ")
	var r result
	if isException {
		l.exceptions = append(l.exceptions, text)
	} else if json.Unmarshal([]byte(rest), &r) != nil {
		return false
	}
	for word := range strings.FieldsSeq(head) {
		switch n := release.Parse(word); {
		case n == 0:
			return false
		case isException:
			l.excepted = append(l.excepted, n)
		default:
			l.results[n] = r
		}
	}
	return l.checked && rest != ""
}

// save rewrites the file. Releases with the same result share a line.
func (s *session) save(t *testing.T) {
	t.Helper()
	var script []string
	for _, l := range s.lines {
		var distinct []string
		numbers := map[string][]string{}
		for _, r := range release.Earlier() {
			if recorded, ok := l.results[r.Number]; ok {
				text := recorded.String()
				if !slices.Contains(distinct, text) {
					distinct = append(distinct, text)
				}
				numbers[text] = append(numbers[text], r.Number.String())
			}
		}
		script = append(script, l.text)
		for _, text := range distinct {
			script = append(script, fmt.Sprintf("\t%s: %s", strings.Join(numbers[text], " "), text))
		}
		script = append(script, l.exceptions...)
	}
	archive := &txtar.Archive{Comment: []byte(strings.Join(script, "\n") + "\n"), Files: s.files}
	if err := os.WriteFile(s.path, txtar.Format(archive), 0o644); err != nil {
		t.Fatal(err)
	}
}

// resultOf selects the fields of l from the output of its command.
func (l *line) resultOf(code int, stdout string) result {
	var values []any
	for decoder := json.NewDecoder(strings.NewReader(stdout)); ; {
		var value any
		if err := decoder.Decode(&value); err != nil {
			if err != io.EOF {
				values = nil
			}
			break
		}
		values = append(values, value)
	}
	var document any = values
	if len(values) == 1 {
		document = values[0]
	}
	r := result{"exit": code}
	for _, path := range l.fields {
		if path == "stdout" {
			r[path] = strings.TrimSpace(stdout)
		} else if value, ok := lookUp(document, strings.Split(path, ".")); ok {
			r[path] = value
		}
	}
	return r
}

// lookUp returns the value at a path, and reports whether it exists.
func lookUp(value any, path []string) (any, bool) {
	if len(path) == 0 {
		return value, true
	}
	switch value := value.(type) {
	case map[string]any:
		if member, ok := value[path[0]]; ok {
			return lookUp(member, path[1:])
		}
	case []any:
		if path[0] == "*" {
			all, exists := make([]any, len(value)), false
			for i, element := range value {
				found := false
				all[i], found = lookUp(element, path[1:])
				exists = exists || found
			}
			return all, exists
		}
		if i, err := strconv.ParseUint(path[0], 10, 16); err == nil && int(i) < len(value) {
			return lookUp(value[i], path[1:])
		}
	}
	return nil, false
}

func sessions(t *testing.T) (all []*session) {
	t.Helper()
	paths, _ := filepath.Glob("testdata/commands/*.txt") // the pattern is valid
	for _, path := range paths {
		all = append(all, readSession(t, path))
	}
	return all
}
