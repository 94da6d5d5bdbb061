//go:build !js && !wasip1

package foundtest

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program/found/internal/checkout"
)

// overlay makes a file for go build -overlay, in which a required module is as a patch makes it.
func overlay(t *testing.T, module, patch string) string {
	t.Helper()
	c := checkout.New(t, module)
	c.Add(t, patch)
	patch = filepath.Base(patch)
	replace := map[string]string{}
	for _, name := range c.Changes(t, patch) {
		replace[filepath.Join(c.Origin, name)] = filepath.Join(c.Dir, name)
	}
	c.Must(t, "git apply "+patch)
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "overlay.json")
	if err := os.WriteFile(file, list, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
