package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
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
		want []string // names of the mutants, without the function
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
			text, found := changeBody(t, c.body, false)
			var names []string
			for _, m := range found {
				names = append(names, strings.TrimPrefix(m.name, "main: "))
			}
			if !slices.Equal(names, c.want) {
				t.Errorf("%q has the mutants\n%q, want\n%q", c.body, names, c.want)
			}
			checkTypes(t, text)
			baseline, _ := changeBody(t, c.body, true)
			checkTypes(t, baseline)
		})
	}
}

// TestConditions checks how the mutants of a condition are shown, and when the baseline records them as triggered.
func TestConditions(t *testing.T) {
	for _, c := range []struct{ condition, name, mutated, triggers string }{
		{"a && b || c", "without part a", "b || c", "(b) && !(c)"},
		{"a && b || c", "without part b", "a || c", "!(c)"},
		{"a && b || c", "without part c", "a && b", ""},
		{"!(a || b) && c", "without part a", "!(b) && c", "!(b) && (c)"},
		{"n < m && a", "or equal: n < m", "n <= m && a", "(n) == (m) && (a)"},
		{"n >= m", "not equal: n >= m", "n > m", "(n) == (m)"},
		{"n >= m", "not n >= m", "!(n >= m)", ""},
		{"a && reads(s)", "without part a", "reads(s)", "(reads(s))"},
		{"a && b && writes(s) && c", "without part a", "b && writes(s) && c", "(b)"},
		{"a && callsWriter()", "without part a", "callsWriter()", ""},
		{"a && m2.count()", "without part a", "m2.count()", ""},
		{"a && hook()", "without part a", "hook()", ""},
		{"a && func() bool { n = 2; return b }()", "without part a", "func() bool { n = 2; return b }()", ""},
	} {
		text, found := changeBody(t, "if "+c.condition+" {}", true)
		i := slices.IndexFunc(found, func(m mutant) bool { return m.name == "main: "+c.name })
		if i < 0 {
			t.Fatalf("%q has no mutant %q", c.condition, c.name)
		}
		if m := found[i]; m.original != c.condition || m.mutated != c.mutated {
			t.Errorf("%q, %s: got %q for %q, want %q", c.condition, c.name, m.mutated, m.original, c.mutated)
		}
		want := fmt.Sprintf("mutants0.Is(%d)", found[i].number)
		if c.triggers != "" {
			want = fmt.Sprintf("mutants0.Observe(%d, func() bool { return bool(%s) })", found[i].number, c.triggers)
		}
		if !strings.Contains(text, want) {
			t.Errorf("%q, %s: %s is missing in\n%s", c.condition, c.name, want, text[len(frame):])
		}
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
	hook    func() bool
)

type probes struct{ n int }

func (probes) probe(int) {}
func f(int, int)         {}
func g(int, bool)        {}

func (p *probes) count() bool { p.n++; return true }
func reads(s []int) bool      { sum := 0; for _, x := range s { sum += x }; return sum > len(s) }
func writes(s []int) bool     { s[0] = 1; return true }
func callsWriter() bool       { return writes(s) }

func main() {`

// changeBody puts all mutants into the body of a function.
func changeBody(t *testing.T, body string, isBaseline bool) (string, []mutant) {
	t.Helper()
	text := frame + body + "}\n"
	set, file, info := checkTypes(t, text)
	c := &mutator{set: set, info: info, path: "x.go", text: text, first: 1, seen: make(map[string]int)}
	c.isBaseline = isBaseline
	c.includes = func(int) bool { return true }
	c.purity = newPurityChecker()
	c.purity.addFile(file, info)
	c.mutateFunc(file.Decls[len(file.Decls)-1].(*ast.FuncDecl))
	// Stub the helpers of package on in the file itself.
	helpers := "type on struct{}\nvar mutants0 on\nfunc (on) Is(int) bool { return false }\n" +
		"func (on) Observe(int, func() bool) bool { return false }\n"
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
	info := &types.Info{
		Types:      make(map[ast.Expr]types.TypeAndValue),
		Defs:       make(map[*ast.Ident]types.Object),
		Uses:       make(map[*ast.Ident]types.Object),
		Selections: make(map[*ast.SelectorExpr]*types.Selection),
	}
	if _, err := new(types.Config).Check("x", set, []*ast.File{file}, info); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return set, file, info
}

// TestHarmlessMutantsExist checks that harmless.txt is updated when functions are renamed, and that none of its
// names fits the code of two packages.
func TestHarmlessMutantsExist(t *testing.T) {
	tier.Slow(t)
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	tree, err := loadTree(t.Context(), root, "core")
	if err != nil {
		t.Fatal(err)
	}
	all, err := readHarmlessMutants(filepath.Join(root, harmlessFile))
	if err != nil {
		t.Fatal(err)
	}
	mutants, _ := tree.instrumentForBaseline()
	for i := range all {
		packages := make(map[string]bool)
		for _, m := range mutants {
			if all[i:i+1].reason(m.name) != "" || strings.HasPrefix(m.name, all[i].name+" (") {
				packages[path.Dir(m.file)] = true
			}
		}
		if len(packages) != 1 {
			t.Errorf("the mutant %q is in the packages %v, want exactly one", all[i].name, slices.Sorted(maps.Keys(packages)))
		}
	}
}
