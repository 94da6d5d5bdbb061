package planted

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Variable is the environment variable that selects the active bug in a shared build.
const Variable = "PLANTED_BUG"

// switchPackage exists only in the overlay. It reports which bug is active.
const (
	switchPackage = "internal/plantedbug"
	switchSource  = `package plantedbug

import "os"

var name = os.Getenv("` + Variable + `")

func Is(bug string) bool { return name == bug }
`
)

// variant is the body that a function has with a bug.
type variant struct{ bug, body string }

// sharedBuild combines many bugs into one build, so that the tree is compiled only once. Each function that a bug
// changes starts with a branch that runs the buggy body if that bug is active.
type sharedBuild struct {
	files map[string]*file
	fits  map[string]bool // whether a bug is included, by name
}

// file is a source file with the buggy variants of its functions.
type file struct {
	text      string
	functions map[string]function
	frame     string // the text without the bodies
	variants  map[string][]variant
}

type function struct {
	begin, end int // of the body, without its braces
	results    bool
	labels     bool // labels cannot be duplicated within a function
}

func newSharedBuild(root string, bugs []Bug) (*sharedBuild, error) {
	t := &sharedBuild{files: make(map[string]*file), fits: make(map[string]bool)}
	for _, bug := range bugs {
		changed, err := changes(root, bug.File)
		if err != nil {
			return nil, err
		}
		if t.fits[bug.Name], err = t.add(bug.Name, changed); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// add includes a bug in the build. It returns false if the bug needs its own build, for example because it changes
// more than function bodies. changed holds the new file contents, by path.
func (t *sharedBuild) add(bug string, changed map[string]string) (bool, error) {
	bodies := make(map[*file]map[string]string)
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		before := t.files[name]
		if before == nil {
			text, err := os.ReadFile(name)
			if err != nil {
				return false, err
			}
			if before, err = parse(name, string(text)); err != nil {
				return false, err
			}
			t.files[name] = before
		}
		after, err := parse(name, changed[name])
		if err != nil {
			return false, err
		}
		if after.frame != before.frame {
			return false, nil
		}
		bodies[before] = make(map[string]string)
		for key, f := range after.functions {
			old := before.functions[key]
			if body := after.text[f.begin:f.end]; body != before.text[old.begin:old.end] {
				if f.labels || old.labels {
					return false, nil
				}
				bodies[before][key] = body
			}
		}
	}
	if !slices.ContainsFunc(slices.Collect(maps.Values(bodies)), func(b map[string]string) bool { return len(b) > 0 }) {
		return false, nil // functions with the same signature, such as init, share one entry
	}
	for f, changed := range bodies {
		for key, body := range changed {
			f.variants[key] = append(f.variants[key], variant{bug, body})
		}
	}
	return true, nil
}

func parse(name, text string) (*file, error) {
	set := token.NewFileSet()
	parsed, err := parser.ParseFile(set, name, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, fmt.Errorf("planted: %w", err)
	}
	f := &file{text: text, functions: make(map[string]function), variants: make(map[string][]variant)}
	var frame strings.Builder
	at := 0
	for _, declaration := range parsed.Decls {
		d, ok := declaration.(*ast.FuncDecl)
		if !ok || d.Body == nil {
			continue
		}
		place := function{begin: set.Position(d.Body.Lbrace).Offset + 1, end: set.Position(d.Body.Rbrace).Offset, results: d.Type.Results != nil}
		ast.Inspect(d.Body, func(n ast.Node) bool {
			_, label := n.(*ast.LabeledStmt)
			place.labels = place.labels || label
			return true
		})
		head := text[at:place.begin]
		frame.WriteString(head)
		// The key is the whole signature, since names need not be unique.
		f.functions[text[set.Position(d.Pos()).Offset:place.begin]] = place
		at = place.end
	}
	frame.WriteString(text[at:])
	f.frame = frame.String()
	return f, nil
}

// source returns the text of the file with all variants.
func (f *file) source(module string) string {
	places := slices.SortedFunc(maps.Keys(f.variants), func(a, b string) int { return f.functions[a].begin - f.functions[b].begin })
	var b strings.Builder
	at := 0
	for _, key := range places {
		place := f.functions[key]
		b.WriteString(f.text[at:place.begin])
		at = place.begin
		for _, v := range f.variants[key] {
			fmt.Fprintf(&b, "\nif plantedbug.Is(%q) {%s", v.bug, v.body)
			if !place.results {
				b.WriteString("\nreturn")
			}
			b.WriteString("\n}\n")
		}
	}
	b.WriteString(f.text[at:])
	begin := strings.Index("\n"+b.String(), "\npackage ")
	end := begin + strings.IndexByte(b.String()[begin:], '\n')
	return b.String()[:end] + fmt.Sprintf("; import %q", module+"/"+switchPackage) + b.String()[end:]
}

// overlay writes the files with their variants into dir, and returns the argument for -overlay.
func (t *sharedBuild) overlay(root, module, dir string) (string, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return "", err
	}
	texts := map[string]string{filepath.Join(root, switchPackage, "plantedbug.go"): switchSource}
	for name, f := range t.files {
		if len(f.variants) > 0 {
			texts[name] = f.source(module)
		}
	}
	return WriteOverlay(texts, dir)
}
