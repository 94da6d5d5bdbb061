package planted

import (
	"go/parser"
	"go/token"
	"strings"
	"testing"
)

// TestTogether checks that bugs within function bodies share a build, and that other edits, or edits of functions
// with labels, are built separately.
func TestTogether(t *testing.T) {
	tree := t.TempDir()
	source := writeFile(t, tree, "core/a.go", "package a\n\nconst one = 1\n\nfunc f() int { return one }\n\nfunc g() { f() }\n\nfunc h() {\nend:\n\tbreak end\n}\n")
	bug := func(name, old, replacement string) Bug {
		return Bug{Name: name, File: writeFile(t, tree, name+".txt", "x\nold\n"+old+"\nnew\n"+replacement+"\n")}
	}
	bugs := []Bug{
		bug("two", "func f() int { return one }", "func f() int { return 2 }"), bug("three", "func f() int { return one }", "func f() int { return 3 }"),
		bug("idle", "func g() { f() }", "func g() { }"), bug("constant", "const one = 1", "const one = 2"),
		bug("signature", "func g() { f() }", "func g(int) { f() }"), bug("label", "\tbreak end", "\treturn"),
	}
	all, err := newSharedBuild(readSource(t, tree), bugs)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"two": true, "three": true, "idle": true, "constant": false, "signature": false, "label": false} {
		if all.included[name] != want {
			t.Errorf("%s fits: %t", name, all.included[name])
		}
	}
	text := all.files[source].textWithBugSwitches("m")
	if _, err := parser.ParseFile(token.NewFileSet(), "a.go", text, parser.AllErrors); err != nil {
		t.Errorf("%v in\n%s", err, text)
	}
	for _, want := range []string{
		"package a; import \"m/internal/plantedbug\"\n", "func f() int {\nif plantedbug.Is(\"two\") { return 2 \n}\n\nif plantedbug.Is(\"three\") { return 3 \n}\n return one }",
		"func g() {\nif plantedbug.Is(\"idle\") { \nreturn\n}\n f() }", "const one = 1\n",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, text)
		}
	}
}
