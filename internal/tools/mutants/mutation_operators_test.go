package mutants

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestRules checks the mutants that each rule generates, and that the instrumented code type-checks.
func TestRules(t *testing.T) {
	for name, c := range map[string]struct {
		body string
		want []string // names of the mutants, without file and function
	}{
		"statements":       {"n++; x := n; n = x; _ = x", []string{"without n++", "without n = x"}},
		"returns":          {"for { if n > 0 { return }; n++; continue }", []string{"not n > 0", "or equal: n > 0", "without return", "without n++", "without continue"}},
		"parts":            {"if a && b || c { n = 2 }", []string{"without part a && b", "without part c", "without part a", "without part b", "without n = 2"}},
		"conditions":       {"if a { n = 2 }", []string{"not a", "without n = 2"}},
		"bounds":           {"a = n <= 3", []string{"without a = n <= 3", "not equal: n <= 3"}},
		"one":              {"n = n - 1", []string{"without n = n - 1", "without 1: n - 1"}},
		"truth":            {"a = true", []string{"without a = true", "not true"}},
		"arguments":        {"f(n, m)", []string{"without f(n, m)", "swapped f(n, m)"}},
		"other kinds":      {"g(n, a)", []string{"without g(n, a)"}},
		"greatest":         {"n = max(n, 0)", []string{"without n = max(n, 0)", "the other of max(n, 0)"}},
		"constants":        {"const k = 1 + 1; n = k", []string{"without n = k"}},
		"cases":            {"switch { case a: n = 1; default: n = 2 }", []string{"not a", "without n = 1", "without n = 2"}},
		"said twice":       {"n++; n++", []string{"without n++", "without n++ (2)"}},
		"heads of an if":   {"if n = 3; a { f(1, 2) }", []string{"not a", "without f(1, 2)"}},
		"shifts":           {"u = 1<<n - 1", []string{"without u = 1<<n - 1", "without 1: 1<<n - 1"}},
		"what is reported": {"m2.probe(1); f(1, 1)", []string{"without f(1, 1)"}},
		"memory let go":    {"clear(s); clear(k)", []string{"without clear(k)"}},
	} {
		t.Run(name, func(t *testing.T) {
			text, found := changeBody(t, c.body)
			var names []string
			for _, m := range found {
				names = append(names, strings.TrimPrefix(m.name, "x.go main: "))
			}
			if !slices.Equal(names, c.want) {
				t.Errorf("%q has the mutants\n%q, want\n%q", c.body, names, c.want)
			}
			checkTypes(t, text)
		})
	}
}

const frame = `package x

var (
	n, m    int
	u       uint64
	a, b, c bool
	m2      probes
	s       []int
	k       map[int]int
)

type probes struct{}

func (probes) probe(int) {}
func f(int, int)         {}
func g(int, bool)        {}
func main() {`

// changeBody puts all mutants into the body of a function.
func changeBody(t *testing.T, body string) (string, []mutant) {
	t.Helper()
	text := frame + body + "}\n"
	set, file, info := checkTypes(t, text)
	c := &mutator{set: set, info: info, path: "x.go", text: text, first: 1, seen: make(map[string]int)}
	c.mutateFunc(file.Decls[len(file.Decls)-1].(*ast.FuncDecl))
	// Stub the helpers of package on in the file itself.
	helpers := "type on struct{}\nvar mutants0 on\nfunc (on) Is(int) bool { return false }\n"
	changed := strings.NewReplacer("mutants0.Or", "or", "mutants0.Max", "greatest").Replace(c.edits.apply(text))
	return changed + helpers + "func or[T any](_ int, a, _ T) T { return a }\nfunc greatest(_, a, _ int) int { return a }\n", c.found
}

func checkTypes(t *testing.T, text string) (*token.FileSet, *ast.File, *types.Info) {
	t.Helper()
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, "x.go", text, parser.SkipObjectResolution)
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	info := &types.Info{Types: make(map[ast.Expr]types.TypeAndValue), Uses: make(map[*ast.Ident]types.Object)}
	if _, err := new(types.Config).Check("x", set, []*ast.File{file}, info); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return set, file, info
}

// TestHarmlessMutantsExist checks that harmless.txt is updated when files and functions are renamed.
func TestHarmlessMutantsExist(t *testing.T) {
	tier.Slow(t)
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	changed, err := instrumentTree(t.Context(), root, "core")
	if err != nil {
		t.Fatal(err)
	}
	all, err := readHarmlessMutants(filepath.Join(root, harmlessFile))
	if err != nil {
		t.Fatal(err)
	}
	for i := range all {
		if !slices.ContainsFunc(changed.mutants, func(m mutant) bool { return all[i : i+1].contains(m.name) }) {
			t.Errorf("no mutant is called %q", all[i].name)
		}
	}
}
