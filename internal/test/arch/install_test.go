//go:build !js && !wasip1

package arch

import (
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

// TestInstalledPrograms checks that "go install ./cmd/..." installs only the programs that are meant for users.
func TestInstalledPrograms(t *testing.T) {
	list := exec.Command("go", "list", "-find", "-f", `{{if eq .Name "main"}}{{.ImportPath}}{{end}}`, "./cmd/...")
	list.Dir = "../../.."
	packages, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for name := range strings.FieldsSeq(string(packages)) {
		got = append(got, path.Base(name))
	}
	if want := []string{"judge", "kvnode", "simulate", "tab", "try"}; !slices.Equal(got, want) {
		t.Errorf("it installs %v, want %v; development tools belong in internal/tools", got, want)
	}
}
