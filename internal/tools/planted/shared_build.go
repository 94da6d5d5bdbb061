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

// BugEnvVar is the environment variable that selects the active bug in a binary that has many bugs compiled in.
const BugEnvVar = "PLANTED_BUG"

// switchPackage is the path, and switchSource the code, of a generated package that reports which bug is active. The
// package exists only in the build overlay.
const (
	switchPackage = "internal/plantedbug"
	switchSource  = `package plantedbug

import "os"

var name = os.Getenv("` + BugEnvVar + `")

func Is(bug string) bool { return name == bug }
`
)

// buggyBody is the body that a function has when the named bug is planted.
type buggyBody struct{ bug, body string }

// sharedBuild combines many bugs into one build, so that the tree is compiled only once. Each function that a bug
// changes starts with a branch that runs the buggy body if that bug is active.
type sharedBuild struct {
	files    map[string]*sourceFile
	included map[string]bool // whether a bug is included, by name
}

// sourceFile is a source file with the buggy variants of its functions.
type sourceFile struct {
	text      string
	functions map[string]functionBody
	skeleton  string // the text without the function bodies
	variants  map[string][]buggyBody
}

type functionBody struct {
	begin, end int // byte offsets of the body, without its braces
	hasResults bool
	hasLabels  bool // labels cannot be duplicated within a function
}

func newSharedBuild(source *Source, bugs []Bug) (*sharedBuild, error) {
	t := &sharedBuild{files: make(map[string]*sourceFile), included: make(map[string]bool)}
	for _, bug := range bugs {
		changed, err := source.apply(bug.File)
		if err != nil {
			return nil, err
		}
		if t.included[bug.Name], err = t.tryAddBug(bug.Name, changed); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// tryAddBug includes a bug in the build. It returns false if the bug needs its own build, for example because it
// changes more than function bodies. changed holds the new file contents, by path.
func (t *sharedBuild) tryAddBug(bug string, changed map[string]string) (bool, error) {
	bodies := make(map[*sourceFile]map[string]string)
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		before := t.files[name]
		if before == nil {
			text, err := os.ReadFile(name)
			if err != nil {
				return false, err
			}
			if before, err = parseSourceFile(name, string(text)); err != nil {
				return false, err
			}
			t.files[name] = before
		}
		after, err := parseSourceFile(name, changed[name])
		if err != nil {
			return false, err
		}
		if after.skeleton != before.skeleton {
			return false, nil
		}
		bodies[before] = make(map[string]string)
		for key, f := range after.functions {
			old := before.functions[key]
			if body := after.text[f.begin:f.end]; body != before.text[old.begin:old.end] {
				if f.hasLabels || old.hasLabels {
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
			f.variants[key] = append(f.variants[key], buggyBody{bug, body})
		}
	}
	return true, nil
}

func parseSourceFile(name, text string) (*sourceFile, error) {
	set := token.NewFileSet()
	parsed, err := parser.ParseFile(set, name, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, fmt.Errorf("planted: %w", err)
	}
	f := &sourceFile{text: text, functions: make(map[string]functionBody), variants: make(map[string][]buggyBody)}
	var frame strings.Builder
	at := 0
	for _, declaration := range parsed.Decls {
		d, ok := declaration.(*ast.FuncDecl)
		if !ok || d.Body == nil {
			continue
		}
		place := functionBody{begin: set.Position(d.Body.Lbrace).Offset + 1, end: set.Position(d.Body.Rbrace).Offset, hasResults: d.Type.Results != nil}
		ast.Inspect(d.Body, func(n ast.Node) bool {
			_, label := n.(*ast.LabeledStmt)
			place.hasLabels = place.hasLabels || label
			return true
		})
		head := text[at:place.begin]
		frame.WriteString(head)
		// The key is the whole signature, since names need not be unique.
		f.functions[text[set.Position(d.Pos()).Offset:place.begin]] = place
		at = place.end
	}
	frame.WriteString(text[at:])
	f.skeleton = frame.String()
	return f, nil
}

// textWithBugSwitches returns the text of the file, in which each function that a bug changes begins with a branch to
// its buggy body.
func (f *sourceFile) textWithBugSwitches(module string) string {
	places := slices.SortedFunc(maps.Keys(f.variants), func(a, b string) int { return f.functions[a].begin - f.functions[b].begin })
	var b strings.Builder
	at := 0
	for _, key := range places {
		place := f.functions[key]
		b.WriteString(f.text[at:place.begin])
		at = place.begin
		for _, v := range f.variants[key] {
			fmt.Fprintf(&b, "\nif plantedbug.Is(%q) {%s", v.bug, v.body)
			if !place.hasResults {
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

// writeOverlay writes the source files, with the buggy variants of their functions, to dir. It returns the argument for
// the go command's -overlay flag.
func (t *sharedBuild) writeOverlay(root, module, dir string) (string, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return "", err
	}
	texts := map[string]string{filepath.Join(root, switchPackage, "plantedbug.go"): switchSource}
	for name, f := range t.files {
		if len(f.variants) > 0 {
			texts[name] = f.textWithBugSwitches(module)
		}
	}
	return WriteOverlay(texts, dir)
}
