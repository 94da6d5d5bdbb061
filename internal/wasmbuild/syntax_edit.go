//go:build !js && !wasip1

package wasmbuild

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

// A fileEdit is an edit of one source file of the standard library or of a module, with its purpose.
type fileEdit struct {
	file string // relative to GOROOT/src or to the module
	edit nodeEdit
	why  string // completes "so that ..."
}

// String describes the edit completely, so the result can be part of a cache key.
func (c fileEdit) String() string {
	return fmt.Sprintf("%s: %s: %s", c.file, c.edit.at, c.edit.name)
}

// apply returns a copy of source with the edit applied. An error names the file, the declaration and the purpose.
func (c fileEdit) apply(source []byte) ([]byte, error) {
	changed, err := c.edit.apply(source)
	if err != nil {
		return nil, fmt.Errorf("cannot patch the file %s so that %s: %w", c.file, c.why, err)
	}
	return changed, nil
}

// A nodeEdit rewrites the text of the syntax node that a nodeLocator selects. All lines keep their numbers, so stack
// traces and compiler errors refer to the installed source. For that reason the new text is one line, with semicolons
// between statements.
type nodeEdit struct {
	at      nodeLocator
	name    string // the operation and its arguments
	rewrite func(t *editTarget) (string, error)
}

// An editTarget is the syntax node that a nodeEdit rewrites, with its file and its current text.
type editTarget struct {
	file *ast.File
	node ast.Node
	text string
}

// parseGo parses a source file with its comments.
func parseGo(source []byte) (*ast.File, error) {
	return parser.ParseFile(token.NewFileSet(), "", source, parser.ParseComments|parser.SkipObjectResolution)
}

// apply returns a copy of source in which the selected syntax node has been rewritten.
func (e nodeEdit) apply(source []byte) ([]byte, error) {
	file, err := parseGo(source)
	if err != nil {
		return nil, err
	}
	node, err := e.at.find(file)
	if err != nil {
		return nil, err
	}
	from, to := int(startPos(node)-file.FileStart), int(node.End()-file.FileStart)
	text, err := e.rewrite(&editTarget{file, node, string(source[from:to])})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", e.at, err)
	}
	newline := []byte("\n")
	lost := bytes.Count(source[from:to], newline) - bytes.Count([]byte(text), newline)
	if lost < 0 {
		return nil, fmt.Errorf("%s: the replacement has more lines than the code that it replaces, which would shift line numbers", e.at)
	}
	changed := slices.Concat(source[:from], []byte(text), bytes.Repeat(newline, lost), source[to:])
	if _, err := parseGo(changed); err != nil {
		return nil, fmt.Errorf("%s: the edited file is not valid Go: %w", e.at, err)
	}
	return changed, nil
}

// startPos returns where a node begins. A function begins with its comment, which may hold compiler directives.
func startPos(n ast.Node) token.Pos {
	if f, ok := n.(*ast.FuncDecl); ok && f.Doc != nil {
		return f.Doc.Pos()
	}
	return n.Pos()
}

// replace returns an edit that replaces the selected node with text.
func (l nodeLocator) replace(text string) nodeEdit {
	return nodeEdit{l, fmt.Sprintf("replace %q", text), func(*editTarget) (string, error) { return text, nil }}
}

// replaceBody replaces all statements of a function.
func (l nodeLocator) replaceBody(statements string) nodeEdit {
	return l.body().replace("{ " + statements + " }")
}

// remove deletes a statement or a declaration, with its keyword if it is not in a group.
func (l nodeLocator) remove() nodeEdit {
	return l.addStep("whole", func(file *ast.File, n ast.Node) []ast.Node {
		if d, ok := parentNode(file, n).(*ast.GenDecl); ok && !d.Lparen.IsValid() {
			n = d
		}
		return []ast.Node{n}
	}).replace("")
}

// wrap returns an edit that inserts prefix before the selected node and suffix after it.
func (l nodeLocator) wrap(prefix, suffix string) nodeEdit {
	return nodeEdit{l, fmt.Sprintf("wrap %q %q", prefix, suffix), func(t *editTarget) (string, error) { return prefix + t.text + suffix, nil }}
}

// requireMatch returns an edit that changes nothing, but fails like any other edit if the selected node is missing.
func (l nodeLocator) requireMatch() nodeEdit { return l.wrap("", "") }

// insertBefore inserts statements before the statement that contains the node.
func (l nodeLocator) insertBefore(statements string) nodeEdit {
	return l.enclosingStatement().wrap(statements+"; ", "")
}

// insertAfter inserts statements after the statement that contains the node.
func (l nodeLocator) insertAfter(statements string) nodeEdit {
	return l.enclosingStatement().wrap("", "; "+statements)
}

// insertAtStart inserts statements at the start of a function, or of the block of an if statement.
func (l nodeLocator) insertAtStart(statements string) nodeEdit {
	return nodeEdit{l.body(), fmt.Sprintf("start with %q", statements), func(t *editTarget) (string, error) {
		return "{ " + statements + ";" + t.text[len("{"):], nil
	}}
}

// treatBuildTagAs returns an edit of a file's build constraint, after which the build tag extra has the same effect as
// the tag known. The constraint must already mention the tag known.
func treatBuildTagAs(extra, known string) nodeEdit {
	return substituteTag(known, &constraint.OrExpr{X: &constraint.TagExpr{Tag: known}, Y: &constraint.TagExpr{Tag: extra}})
}

// ignoreBuildTag returns an edit of a file's build constraint that treats tag as never set. The constraint must mention
// tag.
func ignoreBuildTag(tag string) nodeEdit {
	return substituteTag(tag, &constraint.TagExpr{Tag: "netsim_never"})
}

func substituteTag(tag string, by constraint.Expr) nodeEdit {
	return nodeEdit{locateBuildConstraint(), fmt.Sprintf("substitute %s for %s", by, tag), func(t *editTarget) (string, error) {
		old, err := constraint.Parse(t.text)
		if err != nil {
			return "", err
		}
		changed := substituteTagInExpr(old, tag, by).String()
		if changed == old.String() {
			return "", errors.New("no tag " + tag)
		}
		return "//go:build " + changed, nil
	}}
}

func substituteTagInExpr(e constraint.Expr, tag string, by constraint.Expr) constraint.Expr {
	switch e := e.(type) {
	case *constraint.AndExpr:
		return &constraint.AndExpr{X: substituteTagInExpr(e.X, tag, by), Y: substituteTagInExpr(e.Y, tag, by)}
	case *constraint.OrExpr:
		return &constraint.OrExpr{X: substituteTagInExpr(e.X, tag, by), Y: substituteTagInExpr(e.Y, tag, by)}
	case *constraint.NotExpr:
		return &constraint.NotExpr{X: substituteTagInExpr(e.X, tag, by)}
	case *constraint.TagExpr:
		if e.Tag == tag {
			return by
		}
	}
	return e
}
