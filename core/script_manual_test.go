package core_test

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const scriptManual = "testdata/README.md"

// TestScriptManual checks that testdata/README.md lists the commands as their comments describe them. -rewrite
// regenerates the list.
func TestScriptManual(t *testing.T) {
	files, err := filepath.Glob("script_*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	var list strings.Builder
	commands := 0
	for _, path := range files {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		topic := strings.TrimSuffix(strings.TrimPrefix(path, "script_"), "_test.go")
		for _, declaration := range file.Decls {
			function, ok := declaration.(*ast.FuncDecl)
			if !ok || !strings.HasPrefix(function.Name.Name, "cmd") {
				continue
			}
			if topic != "" {
				list.WriteString("\n## " + topic + "\n\n| command | does |\n|---|---|\n")
				topic = ""
			}
			form, what, _ := strings.Cut(strings.Join(strings.Fields(function.Doc.Text()), " "), ": ")
			list.WriteString("| `" + strings.ReplaceAll(form, "|", `\|`) + "` | " + strings.ReplaceAll(what, "|", `\|`) + " |\n")
			commands++
		}
	}
	if known := len((*script)(nil).handlers()); commands != known {
		t.Errorf("%d commands have a comment, and %d are known", commands, known)
	}
	page, err := os.ReadFile(scriptManual)
	if err != nil {
		t.Fatal(err)
	}
	head, _, _ := strings.Cut(string(page), "\n## ")
	want := strings.TrimRight(head, "\n") + "\n" + list.String()
	if want == string(page) {
		return
	}
	if flag.Lookup("rewrite").Value.String() != "true" {
		t.Fatalf("%s is out of date: run go test ./core -run TestScriptManual -rewrite", scriptManual)
	}
	if err := os.WriteFile(scriptManual, []byte(want), 0o600); err != nil {
		t.Error(err)
	}
}
