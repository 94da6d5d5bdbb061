//go:build !js && !wasip1

package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestNodeAsksTheFeatureTable checks that only core/release/features.go knows which release enables a feature.
func TestNodeAsksTheFeatureTable(t *testing.T) {
	for _, dir := range []string{"core", "httpnode"} {
		err := filepath.WalkDir(filepath.Join("..", "..", "..", dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			for _, gate := range unnamedGates(t, path, nil) {
				t.Errorf("%s has %s; pass a release.Feature to Enables instead", path, gate)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestUnnamedGates(t *testing.T) {
	const source = `package p
		func compares() bool { return c.MinRelease >= release.V060 }
		func standsIn() bool { return m.monitor != nil }
		func guards() bool { return m.monitor != nil && m.monitor.IsCutOff() }
		func asks() bool { return c.Enables(release.Proxies) }`
	want := []string{"release.V060", "m.monitor != nil"}
	if got := unnamedGates(t, "p.go", source); !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}

var releaseNumber = regexp.MustCompile(`^V\d+$`)

// unnamedGates returns the releases that a file names, and its tests for the health monitor in functions that do not
// use the monitor. Such a test stands in for the release that introduced it.
func unnamedGates(t *testing.T, path string, source any) (gates []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	isMonitor := func(n ast.Node) bool {
		field, ok := n.(*ast.SelectorExpr)
		return ok && field.Sel.Name == "monitor"
	}
	for _, decl := range file.Decls {
		var tests []string
		mentions := 0
		for n := range ast.Preorder(decl) {
			switch n := n.(type) {
			case *ast.BinaryExpr:
				if isMonitor(n.X) {
					tests = append(tests, types.ExprString(n))
				}
			case *ast.SelectorExpr:
				if isMonitor(n) {
					mentions++
				} else if releaseNumber.MatchString(n.Sel.Name) {
					gates = append(gates, types.ExprString(n))
				}
			}
		}
		if mentions == len(tests) {
			gates = append(gates, tests...)
		}
	}
	return gates
}
