// Package report reads the README of a finding. The README is the only description of the finding: the tests run its
// commands, and expect its output.
package report

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// The files that every finding has beside its README.
const (
	Program = "show.go"
	Patch   = "fix.patch"
)

// The sections of a README, in their order.
const (
	toSee   = "To see it"
	change  = "Change"
	private = "For the sender"
)

var sections = []string{toSee, "Cause", change, "Known", private}

// Report is a finding.
type Report struct {
	// Dir is its folder, and Name the last element of that.
	Dir, Name string
	Title     string
	// Module is the library, as PATH@VERSION.
	Module string
	// Attachments are the files, relative to Dir, that the commands expect in the root of the library.
	Attachments []string
	// Steps show the failure, apply the patch, and show that the failure is gone.
	Steps []Step
	// NewTest is the command that runs the test of the patch. OwnTests are those that run the library's other tests.
	NewTest  string
	OwnTests []string

	public string // the text for the maintainers, without the title
}

// Step is a command of the shell with its standard output.
type Step struct{ Command, Output string }

var (
	heading    = regexp.MustCompile(`(?m)^## (.*)\n`)
	module     = regexp.MustCompile("`([^`@ ]+@v[^` ]+)`")
	attachment = regexp.MustCompile(`\[([^\]]+)\]\(([^):#]+)\)`)
)

// Read reads the finding in a folder.
func Read(dir string) (*Report, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(filepath.Join(dir, "README.md"))
	if err != nil {
		return nil, err
	}
	r := &Report{Dir: dir, Name: filepath.Base(dir)}
	if err := r.parse(strings.ReplaceAll(string(text), "\r\n", "\n")); err != nil {
		return nil, fmt.Errorf("%s/README.md: %w", r.Name, err)
	}
	return r, nil
}

func (r *Report) parse(text string) error {
	title, body, _ := strings.Cut(text, "\n")
	var titled bool
	if r.Title, titled = strings.CutPrefix(title, "# "); !titled {
		return errors.New("the first line is no title")
	}
	r.public, _, _ = strings.Cut(body, "\n## "+private)

	var names []string
	for _, h := range heading.FindAllStringSubmatch(body, -1) {
		names = append(names, h[1])
	}
	if !slices.Equal(names, sections) {
		return fmt.Errorf("the sections are %q, want %q", names, sections)
	}
	parts := heading.Split(body, -1)[1:]
	return errors.Join(
		r.parseSteps(parts[slices.Index(sections, toSee)]),
		r.parseTests(parts[slices.Index(sections, change)]))
}

func (r *Report) parseSteps(section string) error {
	prose, transcript := fenced(section, "console")
	named := module.FindStringSubmatch(prose)
	if named == nil {
		return fmt.Errorf("%q names no `MODULE@VERSION` before its commands", toSee)
	}
	r.Module = named[1]
	for _, link := range attachment.FindAllStringSubmatch(prose, -1) {
		r.Attachments = append(r.Attachments, link[2])
	}
	if !slices.Contains(r.Attachments, Program) || !slices.Contains(r.Attachments, Patch) {
		return fmt.Errorf("%q has to link %s and %s before its commands", toSee, Program, Patch)
	}
	for line := range strings.Lines(transcript) {
		if command, is := strings.CutPrefix(line, "$ "); is {
			r.Steps = append(r.Steps, Step{Command: strings.TrimSpace(command)})
		} else if len(r.Steps) > 0 {
			r.Steps[len(r.Steps)-1].Output += line
		}
	}
	applied := slices.Index(r.Steps, Step{Command: "git apply " + Patch})
	if applied < 0 {
		return fmt.Errorf("%q has no block of the kind console with $ git apply %s", toSee, Patch)
	}
	before, after := r.Steps[:applied], r.Steps[applied+1:]
	if !slices.EqualFunc(before, after, func(a, b Step) bool { return a.Command == b.Command }) {
		return errors.New("the commands after the patch are not those before it")
	}
	if slices.Equal(before, after) {
		return errors.New("the output after the patch is that before it")
	}
	return nil
}

func (r *Report) parseTests(section string) error {
	_, block := fenced(section, "sh")
	commands := strings.Split(strings.TrimSpace(block), "\n")
	if len(commands) < 2 {
		return fmt.Errorf("%q has no block of the kind sh that runs the new test, and then the others", change)
	}
	r.NewTest, r.OwnTests = commands[0], commands[1:]
	return nil
}

// fenced returns the first block of code of a kind, and the text before it.
func fenced(text, kind string) (before, block string) {
	before, rest, _ := strings.Cut(text, "```"+kind+"\n")
	block, _, _ = strings.Cut(rest, "```")
	return before, block
}

// Markdown is the report as one text for a tracker: the title, an empty line, and the body with all attachments in it.
func (r *Report) Markdown() (string, error) {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n%s", r.Title, attachment.ReplaceAllString(r.public, "`$1`"))
	for _, name := range r.Attachments {
		content, err := os.ReadFile(filepath.Join(r.Dir, name))
		if err != nil {
			return "", err
		}
		language := strings.NewReplacer(".patch", "diff", ".", "").Replace(filepath.Ext(name))
		fmt.Fprintf(&b, "\n<details><summary><code>%s</code></summary>\n\n````%s\n%s````\n\n</details>\n",
			filepath.Base(name), language, content)
	}
	return b.String(), nil
}
