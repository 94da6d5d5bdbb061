package report

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// readme has ' in place of each backquote.
const readme = `# Values are lost

## To see it

In 'example.com/lib@v1.2.3', with [show.go](show.go), [fix.patch](fix.patch), [cut.sh](../cut.sh).

'''console
$ go run show.go
lost
$ git apply fix.patch
$ go run show.go
kept
'''

## Cause

See [this](https://example.com/1).

## Change

'''sh
go test -run TestNew .
go test ./...
'''

## Known

## For the sender

Private.
`

func write(t *testing.T, text string) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "lib")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{
		"README.md": strings.ReplaceAll(text, "'", "`"), Program: "package main\n", Patch: "+x\n", "../cut.sh": "exit\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestRead(t *testing.T) {
	for _, text := range []string{readme, strings.ReplaceAll(readme, "\n", "\r\n")} {
		r, err := Read(write(t, text))
		if err != nil {
			t.Fatal(err)
		}
		want := &Report{
			Dir: r.Dir, Name: "lib", Title: "Values are lost", Module: "example.com/lib@v1.2.3",
			Attachments: []string{"show.go", "fix.patch", "../cut.sh"},
			Steps:       []Step{{"go run show.go", "lost\n"}, {"git apply fix.patch", ""}, {"go run show.go", "kept\n"}},
			NewTest:     "go test -run TestNew .", OwnTests: []string{"go test ./..."},
			public: r.public,
		}
		if !reflect.DeepEqual(r, want) {
			t.Errorf("got  %+v\nwant %+v", r, want)
		}
	}
}

func TestRefused(t *testing.T) {
	for _, c := range []struct{ old, new, says string }{
		{"# Values", "Values", "no title"},
		{"## Known\n", "", "the sections are"},
		{"@v1.2.3", "", "names no `MODULE@VERSION`"},
		{"[show.go](show.go)", "show.go", "has to link"},
		{"$ git apply fix.patch\n", "", "git apply"},
		{"show.go\nkept", "other.go\nkept", "not those before it"},
		{"kept", "lost", "the output after the patch is that before it"},
		{"go test ./...\n", "", "and then the others"},
	} {
		_, err := Read(write(t, strings.Replace(readme, c.old, c.new, 1)))
		if err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("with %q for %q: %v, want %q", c.new, c.old, err, c.says)
		}
	}
}

func TestMarkdown(t *testing.T) {
	r, err := Read(write(t, readme))
	if err != nil {
		t.Fatal(err)
	}
	text, err := r.Markdown()
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"Values are lost\n\n## To see it", "with `show.go`, ", "[this](https://example.com/1)",
		"````go\npackage main\n````", "````diff\n+x\n````", "<code>cut.sh</code></summary>\n\n````sh\nexit\n````",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	if strings.Contains(text, "Private") {
		t.Errorf("the part for the sender is in\n%s", text)
	}
}
