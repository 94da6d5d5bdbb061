package compat

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

// A session is a file of testdata/commands. The README there describes the format.
type session struct {
	path  string
	lines []*line
	files []txtar.File
}

// A line is a line of a session's script, with the result below it.
type line struct {
	text    string
	command string   // empty for a comment
	checked bool     // its result is compared
	fields  []string // the paths to compare besides the exit code
	want    string   // the recorded result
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

func readSession(t *testing.T, path string) *session {
	t.Helper()
	archive, err := txtar.ParseFile(path)
	must(t, err)
	s := &session{path: path, files: archive.Files}
	for text := range strings.Lines(string(archive.Comment)) {
		text = strings.TrimSuffix(text, "\n")
		l := &line{text: text}
		switch first, rest, _ := strings.Cut(text, " "); {
		case strings.HasPrefix(text, "\t"):
			if len(s.lines) == 0 || !s.lines[len(s.lines)-1].checked {
				t.Fatalf("%s: the result %q does not follow a $ line", path, text)
			}
			s.lines[len(s.lines)-1].want = text[1:]
			continue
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

// save rewrites the file.
func (s *session) save(t *testing.T) {
	t.Helper()
	archive := &txtar.Archive{Files: s.files}
	for _, l := range s.lines {
		archive.Comment = fmt.Appendln(archive.Comment, l.text)
		if l.checked {
			archive.Comment = fmt.Appendln(archive.Comment, "\t"+l.want)
		}
	}
	must(t, os.WriteFile(s.path, txtar.Format(archive), 0o644))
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
