//go:build !js && !wasip1

package arch

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// TestDockerignoreKeepsImports checks that .dockerignore does not exclude any internal package that kvnode imports.
func TestDockerignoreKeepsImports(t *testing.T) {
	text, err := os.ReadFile("../../../.dockerignore")
	if err != nil {
		t.Fatal(err)
	}
	rules := strings.Fields(string(text))
	list := exec.Command("go", "list", "-deps", "./cmd/kvnode")
	list.Dir = "../../.."
	packages, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	for name := range strings.FieldsSeq(string(packages)) {
		if _, below, ours := strings.Cut(name, "/sequitur/internal/"); ours && !slices.Contains(rules, "!internal/"+below) {
			t.Errorf(".dockerignore lacks the line !internal/%s: kvnode imports it", below)
		}
	}
}
