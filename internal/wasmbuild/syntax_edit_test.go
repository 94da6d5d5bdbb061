//go:build !js && !wasip1

package wasmbuild

import (
	"errors"
	"go/format"
	"strings"
	"testing"
)

const sample = `//go:build (red || green) && !blue

package shop

import "log"

import (
	"fmt"
	"os"
)

const limit = 10

const (
	small = 1
	large = 2
)

type Cart struct {
	items int // never negative
}

// Add mentions log.Print(n) and if n > limit { in a comment.
func (c *Cart) Add(n int, note string) error {
	if n > limit {
		return fmt.Errorf("%d items",
			n)
	}
	total := c.items + n
	log.Print(total)
again:
	c.items = total
	for c.items > large {
		goto again
	}
	return nil
}

//go:noinline
func Add(size int) Cart {
	switch size {
	case small, large:
		return Cart{items: 3}
	}
	os.Exit(1)
	os.Exit(2)
	panic(size)
}
`

func TestEdits(t *testing.T) {
	method, plain := locateFunc("Cart.Add"), locateFunc("Add")
	for _, test := range []struct {
		edit     nodeEdit
		old, new string // the only difference from sample
	}{
		{method.insertAtStart("a()"), "string) error {", "string) error { a();"},
		{method.funcName().replace("Put"), "Cart) Add(", "Cart) Put("},
		{plain.withSignature("(int) (Cart)").funcName().replace("New"), "func Add(", "func New("},
		{method.withSignature("(int, string) (error)").requireMatch(), "", ""},
		{method.callOf("log.Print").insertBefore("a()"), "\tlog.Print(total)", "\ta(); log.Print(total)"},
		{method.callOf("log.Print").insertAfter("a()"), "log.Print(total)", "log.Print(total); a()"},
		{method.callOf("log.Print").argument(0).wrap("-(", ")"), "Print(total)", "Print(-(total))"},
		{method.callOf("log.Print").enclosingStatement().remove(), "log.Print(total)", ""},
		{method.callOf("fmt.Errorf").replace("nil"), "fmt.Errorf(\"%d items\",\n\t\t\tn)", "nil\n"},
		{method.ifWithConditionOn("limit").condition().replace("false"), "\tif n > limit", "\tif false"},
		{method.ifWithConditionOn("limit").insertAtStart("a()"), "limit {\n", "limit { a();\n"},
		{method.ifWithConditionOn("n").containingReferenceTo("fmt.Errorf").insertAfter("a()"), "}\n\ttotal", "}; a()\n\ttotal"},
		{method.definitionOf("total").replace("total := 0"), "total := c.items + n", "total := 0"},
		{method.assignmentTo("c.items").value().replace("0"), "c.items = total", "c.items = 0"},
		{method.labeledStatement("again").insertBefore("a()"), "c.items = total", "a(); c.items = total"},
		{method.referenceTo("limit").replace("7"), "\tif n > limit", "\tif n > 7"},
		{plain.caseOf("large").returnValue().replace("Cart{}"), "Cart{items: 3}", "Cart{}"},
		{plain.literalElement("items").replace("4"), "items: 3", "items: 4"},
		{plain.replaceBody("a()"), sample[strings.Index(sample, "{\n\tswitch"):], "{ a() }" + strings.Repeat("\n", 9)},
		{plain.remove(), sample[strings.Index(sample, "//go:noinline"):], strings.Repeat("\n", 10)},
		{locateDecl("limit").value().replace("20"), "limit = 10", "limit = 20"},
		{locateDecl("limit").remove(), "const limit = 10", ""},
		{locateDecl("small").remove(), "small = 1", ""},
		{locateDecl("Cart").field("items").wrap("", "; more bool"), "items int", "items int; more bool"},
		{locateImport("log").remove(), `import "log"`, ""},
		{locateImport("os").replace(`os "other"`), `"os"`, `os "other"`},
		{treatBuildTagAs("pink", "red"), "red ||", "red || pink ||"},
		{treatBuildTagAs("navy", "blue"), "!blue", "!(blue || navy)"},
		{ignoreBuildTag("green"), "green", "netsim_never"},
	} {
		c := fileEdit{"shop.go", test.edit, "it works"}
		got, err := c.apply([]byte(sample))
		if want := strings.Replace(sample, test.old, test.new, 1); err != nil || string(got) != want {
			t.Errorf("%s: error %v, got:\n%s\nwant:\n%s", c, err, got, want)
		}
	}
}

func TestEditsThatDoNotFit(t *testing.T) {
	method, plain := locateFunc("Cart.Add"), locateFunc("Add")
	for _, test := range []struct {
		edit nodeEdit
		want string
	}{
		{locateFunc("Bag.Add").insertAtStart("a()"), "func Bag.Add: no match"},
		{locateDecl("total").remove(), "declaration of total: no match"},
		{locateImport("io").remove(), "import of io: no match"},
		{plain.callOf("log.Print").insertBefore("a()"), "func Add, call of log.Print: no match"},
		{plain.callOf("os.Exit").insertBefore("a()"), "func Add, call of os.Exit, statement: 2 matches, want 1"},
		{plain.callOf("panic").argument(1).replace("0"), "argument 1: no match"},
		{plain.withSignature("(int, int) (Cart)").requireMatch(), "with signature (int, int) (Cart): no match"},
		{plain.condition().replace("true"), "condition: no match"},
		{plain.insertBefore("a()"), "statement: no match"},
		{method.assignmentTo("total").remove(), "assignment to total: no match"},
		{method.ifWithConditionOn("n").containingReferenceTo("total").remove(), "using total: no match"},
		{method.insertAtStart("a(\n)"), "has more lines"},
		{method.insertAtStart("a("), "not valid Go"},
		{treatBuildTagAs("pink", "gree"), "build constraint: no tag gree"},
	} {
		_, err := fileEdit{"shop.go", test.edit, "it works"}.apply([]byte(sample))
		if err == nil || !strings.Contains(err.Error(), "shop.go so that it works") || !strings.Contains(err.Error(), test.want) {
			t.Errorf("got error %v, want the file, the purpose and %q", err, test.want)
		}
	}
}

func TestEditsIgnoreLayout(t *testing.T) {
	e := locateFunc("f").ifWithConditionOn("x").callOf("g").argument(1).replace("0")
	for _, source := range []string{
		"package p\nfunc f() { if x { g(1, 2) } }",
		"package p\n\nfunc f() {\n\tif x {\n\t\tg( // g(3, 4)\n\t\t\t1,\n\t\t\t2,\n\t\t)\n\t}\n}\n",
		"package p\r\n\r\n//line other.go:100\r\nfunc f() {\r\n\tif x { g(1, 2) }\r\n}\r\n",
	} {
		if got, err := e.apply([]byte(source)); err != nil || string(got) != strings.Replace(source, "2", "0", 1) {
			t.Errorf("%q: got %q, error %v", source, got, err)
		}
	}
}

// The description of a change is part of the name of a cached module, so changes with different results must differ in it.
func TestChangesHaveDistinctDescriptions(t *testing.T) {
	f, seen := locateFunc("f"), map[string]bool{}
	for _, e := range []nodeEdit{
		f.replace("a"), f.replace("b"), locateFunc("g").replace("a"), f.callOf("a").replace("a"), f.wrap("a", ""), f.wrap("", "a"),
		f.insertAtStart("a"), f.insertAtStart("b"), treatBuildTagAs("a", "b"), treatBuildTagAs("b", "a"),
	} {
		key := hashForFileName([]fileEdit{{file: "a.go", edit: e}})
		if seen[key] {
			t.Errorf("%s: %s has the key of another change", e.at, e.name)
		}
		seen[key] = true
	}
}

func TestChangesOfModule(t *testing.T) {
	dir := writeFiles(t, map[string]string{"shop.go": sample})
	h := modulePatch{edits: fileEditsWithReason("it works", "shop.go", locateDecl("small").value().replace("5"), locateDecl("large").value().replace("6"))}
	files, err := h.patchedFiles(dir)
	if err != nil || !strings.Contains(string(files["shop.go"]), "small = 5\n\tlarge = 6") {
		t.Errorf("two changes of one file: error %v, got:\n%s", err, files["shop.go"])
	}
	h.edits = fileEditsWithReason("it works", "shop.go", locateDecl("medium").remove())
	if _, err := h.patchedFiles(dir); !errors.Is(err, errPatchMismatch) {
		t.Errorf("a change for another version: got error %v, want %v", err, errPatchMismatch)
	}
}

func TestOnlyWasm(t *testing.T) {
	const main, chip = "cmd/compile/main.go", "cmd/compile/internal/ssa/rewriteCHIP.go"
	g := buildEnv{Root: writeFiles(t, map[string]string{
		"src/" + main: `package main
			import "cmd/compile/internal/chip"
			import "cmd/compile/internal/wasm"
			var all = map[string]any{"a": chip.Init, "b": chip.Init, "c": wasm.Init}`,
		"src/" + chip: `package ssa
			func rewriteValueCHIP(n int) bool { return rewriteValueCHIP_Add(n) }
			func rewriteValueCHIP_Add(int) bool`,
	})}
	files := map[string][]byte{}
	if err := g.removeNonWasmBackEnds(files); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string][2]string{main: {`"c": wasm.Init`, "chip"}, chip: {"rewriteValueCHIP(n int) bool", "_Add"}} {
		text, err := format.Source(files[g.stdlibPath(name)])
		if err != nil || !strings.Contains(string(text), want[0]) || strings.Contains(string(text), want[1]) {
			t.Errorf("%s must keep %q and lose %q: error %v, got:\n%s", name, want[0], want[1], err, text)
		}
	}
}
