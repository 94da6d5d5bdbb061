//go:build !js && !wasip1

package compile

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/build/constraint"
	"go/parser"
	"go/token"
	"slices"
)

// A change is an edit of a file of the standard library or of a module.
type change struct {
	file string // relative to GOROOT/src or to the module
	edit edit
	why  string // completes "so that ..."
}

// String describes the change completely, so it can be part of a cache key.
func (c change) String() string {
	return fmt.Sprintf("%s: %s: %s", c.file, c.edit.at, c.edit.name)
}

// apply returns a copy of source with the change. An error names the file, the declaration and the purpose.
func (c change) apply(source []byte) ([]byte, error) {
	changed, err := c.edit.apply(source)
	if err != nil {
		return nil, fmt.Errorf("cannot change %s so that %s: %w", c.file, c.why, err)
	}
	return changed, nil
}

// An edit rewrites the text of the node that a locator selects. All lines keep their numbers, so stack traces and compiler
// errors refer to the installed source. For that reason new text is one line, with semicolons between statements.
type edit struct {
	at      locator
	name    string // the operation and its arguments
	rewrite func(t *target) (string, error)
}

// A target is the node that an edit rewrites.
type target struct {
	file *ast.File
	node ast.Node
	text string
}

func parseGo(source []byte) (*ast.File, error) {
	return parser.ParseFile(token.NewFileSet(), "", source, parser.ParseComments|parser.SkipObjectResolution)
}

// apply returns a copy of source with the edit.
func (e edit) apply(source []byte) ([]byte, error) {
	file, err := parseGo(source)
	if err != nil {
		return nil, err
	}
	node, err := e.at.find(file)
	if err != nil {
		return nil, err
	}
	from, to := int(start(node)-file.FileStart), int(node.End()-file.FileStart)
	text, err := e.rewrite(&target{file, node, string(source[from:to])})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", e.at, err)
	}
	newline := []byte("\n")
	lost := bytes.Count(source[from:to], newline) - bytes.Count([]byte(text), newline)
	if lost < 0 {
		return nil, fmt.Errorf("%s: the new text adds lines", e.at)
	}
	changed := slices.Concat(source[:from], []byte(text), bytes.Repeat(newline, lost), source[to:])
	if _, err := parseGo(changed); err != nil {
		return nil, fmt.Errorf("%s: the result is not valid Go: %w", e.at, err)
	}
	return changed, nil
}

// start returns where a node begins. A function begins with its comment, which may hold compiler directives.
func start(n ast.Node) token.Pos {
	if f, ok := n.(*ast.FuncDecl); ok && f.Doc != nil {
		return f.Doc.Pos()
	}
	return n.Pos()
}

// replace puts text in the place of the node.
func (l locator) replace(text string) edit {
	return edit{l, fmt.Sprintf("replace %q", text), func(*target) (string, error) { return text, nil }}
}

// replaceBody replaces all statements of a function.
func (l locator) replaceBody(statements string) edit {
	return l.body().replace("{ " + statements + " }")
}

// remove deletes a statement or a declaration, with its keyword if it is not in a group.
func (l locator) remove() edit {
	return l.then("whole", func(file *ast.File, n ast.Node) []ast.Node {
		if d, ok := parent(file, n).(*ast.GenDecl); ok && !d.Lparen.IsValid() {
			n = d
		}
		return []ast.Node{n}
	}).replace("")
}

// wrap puts text on both sides of the node.
func (l locator) wrap(prefix, suffix string) edit {
	return edit{l, fmt.Sprintf("wrap %q %q", prefix, suffix), func(t *target) (string, error) { return prefix + t.text + suffix, nil }}
}

// require changes nothing, but fails like any edit if the node is missing.
func (l locator) require() edit { return l.wrap("", "") }

// before inserts statements before the statement that contains the node.
func (l locator) before(statements string) edit { return l.statement().wrap(statements+"; ", "") }

// after inserts statements after the statement that contains the node.
func (l locator) after(statements string) edit { return l.statement().wrap("", "; "+statements) }

// atStart inserts statements at the start of a function, or of the block of an if statement.
func (l locator) atStart(statements string) edit {
	return edit{l.body(), fmt.Sprintf("start with %q", statements), func(t *target) (string, error) {
		return "{ " + statements + ";" + t.text[len("{"):], nil
	}}
}

// treatAs makes the build constraint of a file treat the tag extra like the tag known, which it must mention.
func treatAs(extra, known string) edit {
	return substituteTag(known, &constraint.OrExpr{X: &constraint.TagExpr{Tag: known}, Y: &constraint.TagExpr{Tag: extra}})
}

// ignoreTag makes the build constraint of a file treat a tag, which it must mention, as never set.
func ignoreTag(tag string) edit { return substituteTag(tag, &constraint.TagExpr{Tag: "netsim_never"}) }

func substituteTag(tag string, by constraint.Expr) edit {
	return edit{buildConstraint(), fmt.Sprintf("substitute %s for %s", by, tag), func(t *target) (string, error) {
		old, err := constraint.Parse(t.text)
		if err != nil {
			return "", err
		}
		changed := substituted(old, tag, by).String()
		if changed == old.String() {
			return "", errors.New("no tag " + tag)
		}
		return "//go:build " + changed, nil
	}}
}

func substituted(e constraint.Expr, tag string, by constraint.Expr) constraint.Expr {
	switch e := e.(type) {
	case *constraint.AndExpr:
		return &constraint.AndExpr{X: substituted(e.X, tag, by), Y: substituted(e.Y, tag, by)}
	case *constraint.OrExpr:
		return &constraint.OrExpr{X: substituted(e.X, tag, by), Y: substituted(e.Y, tag, by)}
	case *constraint.NotExpr:
		return &constraint.NotExpr{X: substituted(e.X, tag, by)}
	case *constraint.TagExpr:
		if e.Tag == tag {
			return by
		}
	}
	return e
}
